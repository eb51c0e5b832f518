package conditions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

const (
	// FinalityDelay is how old the newest checkpoint may be while commands or receipts wait for one.
	FinalityDelay = 4 * time.Second
	// ClockTolerance is the greatest error of a clock.
	ClockTolerance = 5 * time.Second
	// A disk is low, or full, when less of it is free, in percent.
	LowDisk, FullDisk = 15, 5

	// CertificateNotice is how long before its end a certificate should be renewed.
	CertificateNotice = 14 * day

	// BackupNotice is how old the newest backup may be. Backups are made daily.
	BackupNotice = 3 * day

	day       = 24 * time.Hour
	keyNotice = 7 * day
)

// reached returns how many active members this node reaches, itself included.
func (s *Sight) reached() (count int) {
	for _, name := range waiting.ActiveMembers(s.View) {
		if name == s.Node || slices.ContainsFunc(s.Status.Peers, func(p cluster.PeerStatus) bool { return p.Name == name && p.Reached }) {
			count++
		}
	}
	return count
}

// lastLoss returns when the newest answer of a peer came that is silent now, or 0 if there is none.
func (s *Sight) lastLoss() (at int64) {
	for _, p := range s.Status.Peers {
		if p.Seen && !p.Reached {
			at = max(at, s.ms()-p.Ago.Milliseconds())
		}
	}
	return at
}

// silentNodes finds the members that do not answer this one.
func (s *Sight) silentNodes() (found []Finding) {
	if len(s.Status.OnlyCalling) >= s.K() && s.isCutOff() {
		return nil // the fault is not theirs
	}
	for _, m := range s.Members() {
		i := slices.IndexFunc(s.Status.Peers, func(p cluster.PeerStatus) bool { return p.Name == m.Name })
		if m.Standing() != fsm.Active || i < 0 || s.Status.Peers[i].Reached || s.starting() {
			continue
		}
		f := Finding{Object: m.Name, Sentence: fmt.Sprintf("%s does not answer %s.", m.Name, s.Node)}
		if h := s.health(); h.Spare() > 0 { // otherwise a condition about the committee has the figures
			f.Sentence += " " + Reserve(h.Members, len(h.Voters), h.Needed)
		}
		if p := s.Status.Peers[i]; p.Seen {
			f.Since = s.ms() - p.Ago.Milliseconds()
		}
		found = append(found, f)
	}
	return found
}

// starting reports whether this node does not take part yet. Then it knows nothing about the others.
func (s *Sight) starting() bool { return s.Status.Role == cluster.RoleStopped }

// mayBeOutdated reports whether the node's state may be an old one, as while it applies its log after a start.
func (s *Sight) mayBeOutdated() bool { return len(s.Status.NotReady) > 0 }

// lastTick returns when the cluster last worked, as seen from this node.
func (s *Sight) lastTick() int64 {
	if s.Status.LastTickMs < 0 {
		return 0
	}
	return s.ms() - s.Status.LastTickMs
}

func (s *Sight) notFinal() []Finding {
	if s.fetchesJournal() { // it publishes no checkpoint meanwhile
		return nil
	}
	if s.IsFinal(s.FinalSize) || s.starting() || s.ms()-s.CheckpointAt < FinalityDelay.Milliseconds() || s.isCutOff() {
		return nil
	}
	if s.CheckpointAt == 0 {
		return []Finding{{Object: Committee, Sentence: fmt.Sprintf("Outcomes do not become final: there is no checkpoint yet, and %d nodes must cosign it.", s.K())}}
	}
	return []Finding{{Object: Committee, Since: s.CheckpointAt, Sentence: fmt.Sprintf(
		"Outcomes do not become final: the newest checkpoint is %s old, and %d nodes must cosign the next one.",
		phrase.Duration(s.ms()-s.CheckpointAt), s.K())}}
}

// Reserve says how many more nodes may fail for a while, and how many may be lost for good.
func Reserve(members, running, needed int) string {
	spare := "No further node may fail for a while"
	if running > needed {
		spare = phrase.Count(uint64(running-needed), "more node") + " may fail for a while"
	}
	return spare + ". " + Losable(members, needed)
}

// Losable says how many nodes can be replaced at once: the others must be enough to cosign the change.
func Losable(members, needed int) string {
	return fmt.Sprintf("%d of the %d may be lost for good; with more, only a recovery helps (runbooks/recover-committee.md).", members-needed, members)
}

func (s *Sight) paused() []Finding {
	found := slices.Clone(s.Paused)
	for i := range found {
		if s.RecoveryPaused() {
			found[i].Advice = &Advice{admins, "tallyvault treasury withdrawals", "recover-committee.md#compare-the-bank-statement"}
		}
	}
	return found
}

// refusedEntries groups the refused entries by leader.
func (s *Sight) refusedEntries() (found []Finding) {
	for _, e := range s.Refused {
		leader := cmp.Or(e.Leader, fmt.Sprintf("the leader of term %d", e.Term))
		if !slices.ContainsFunc(found, func(f Finding) bool { return f.Object == leader }) {
			found = append(found, Finding{Object: leader, Since: e.At.UnixMilli(), Sentence: fmt.Sprintf(
				"%s logged an entry that no honest program writes: %s. It changed nothing. Check that node's program, disk and memory, then move the evidence away (refused/entries).",
				sentence.Capital(leader), e.Reason)})
		}
	}
	return found
}

// hostileMembers finds the members that others suspect. One node can lie about another. Of f+1 nodes, one is honest.
func (s *Sight) hostileMembers() (found []Finding) {
	needed, active := max(s.Faulty()+1, 2), waiting.ActiveMembers(s.View)
	for _, m := range s.Members() {
		reporters := slices.DeleteFunc(s.nodesWith(func(node cluster.Status) bool { return slices.Contains(node.Suspects, m.Name) }), func(node string) bool {
			return node == m.Name || !slices.Contains(active, node)
		})
		if m.Standing() == fsm.Retired || len(reporters) == 0 {
			continue
		}
		verdict := "This is a proof."
		if len(reporters) < needed {
			verdict = fmt.Sprintf("This is no proof: %d nodes must report it, since one can lie.", needed)
		}
		slices.Sort(reporters)
		found = append(found, Finding{Object: m.Name, Sentence: fmt.Sprintf("%s sends messages that no honest program sends, as %d of %d nodes report (%s). %s",
			m.Name, len(reporters), len(active), strings.Join(reporters, ", "), verdict)})
	}
	return found
}

func (s *Sight) fullDisk() []Finding { return s.diskBelow(FullDisk, 0) }
func (s *Sight) lowDisk() []Finding  { return s.diskBelow(LowDisk, FullDisk) }

// machine is what this node knows about a node's machine.
type machine struct {
	node        string
	free, total uint64        // of the disk, in bytes
	clockError  time.Duration // its clock minus the committee's time
	asOf        string        // follows the figures of a silent node
}

// machines returns those of this node and of its peers. A silent peer has the figures of its last answer,
// because silence does not free a disk.
func (s *Sight) machines() []machine {
	all := []machine{{node: s.Node, free: s.Disk.Free, total: s.Disk.Total, clockError: s.ClockError}}
	for _, p := range s.Status.Peers {
		m := machine{node: p.Name, free: p.Status.DiskFree, total: p.Status.DiskTotal, clockError: time.Duration(p.Status.ClockErrorMs) * time.Millisecond}
		if !p.Reached {
			m.asOf = ", as of its last answer"
		}
		all = append(all, m)
	}
	return all
}

// diskBelow finds the disks whose free share is below the first limit and not below the second one.
func (s *Sight) diskBelow(percent, least uint64) (found []Finding) {
	for _, m := range s.machines() {
		if m.total == 0 {
			continue
		}
		if free := m.free * 100 / m.total; free < percent && free >= least {
			found = append(found, Finding{Object: m.node, Sentence: fmt.Sprintf("The disk of %s has %d %% left (%s)%s. A node with a full disk stops.", m.node, free, phrase.Bytes(m.free), m.asOf)})
		}
	}
	return found
}

func (s *Sight) wrongClocks() (found []Finding) {
	for _, m := range s.machines() {
		if m.clockError.Abs() <= ClockTolerance {
			continue
		}
		direction := "ahead of"
		if m.clockError < 0 {
			direction = "behind"
		}
		found = append(found, Finding{Object: m.node, Sentence: fmt.Sprintf("The clock of %s is %s %s the committee's time%s.", m.node, phrase.Duration(m.clockError.Abs().Milliseconds()), direction, m.asOf)})
	}
	return found
}

// versions returns the names of the nodes by the version that they reported last.
func (s *Sight) versions() map[string][]string {
	nodes := map[string][]string{s.Version: {s.Node}}
	for _, p := range s.Status.Peers {
		if version := p.Status.Version; version != "" {
			nodes[version] = append(nodes[version], p.Name)
		}
	}
	return nodes
}

func (s *Sight) otherVersions() []Finding {
	nodes := s.versions()
	if len(nodes) < 2 {
		return nil
	}
	var parts []string
	for _, version := range slices.Sorted(maps.Keys(nodes)) {
		slices.Sort(nodes[version])
		parts = append(parts, fmt.Sprintf("%s on %s", version, strings.Join(nodes[version], ", ")))
	}
	return []Finding{{Object: Committee, Sentence: "The nodes run different releases: " + strings.Join(parts, "; ") + "."}}
}

func (s *Sight) endingCertificate() []Finding {
	left := time.Duration(s.CertificateEnds-s.ms()) * time.Millisecond
	if s.CertificateEnds == 0 || left > CertificateNotice {
		return nil
	}
	return []Finding{{Object: s.Node, Sentence: fmt.Sprintf("The TLS certificate of %s ends on %s.", s.Node, waiting.Date(s.CertificateEnds))}}
}

// oldBackup looks at the newest backup that any node knows. Without one, the age of the cluster counts.
func (s *Sight) oldBackup() []Finding {
	since := s.Status.BackupAt
	for _, p := range s.Status.Peers {
		since = max(since, p.Status.BackupAt)
	}
	sentence := "The newest backup of the journal is %s old. If all disks are lost, everything since then is lost too."
	if since == 0 {
		since = s.ms() - waiting.BlocksMs(s.View, s.Height())
		sentence = "No backup of the journal is known, and the cluster is %s old. If all disks are lost, all balances are lost too."
	}
	age := s.ms() - since
	if s.starting() || age <= BackupNotice.Milliseconds() {
		return nil
	}
	return []Finding{{Object: Committee, Since: since, Sentence: fmt.Sprintf(sentence, phrase.Duration(age))}}
}

// sorted orders findings from a map by their object.
func sorted(found []Finding) []Finding {
	slices.SortFunc(found, func(a, b Finding) int { return strings.Compare(a.Object, b.Object) })
	return found
}
