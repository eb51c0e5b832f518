package conditions

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func publicKey(name string) [32]byte {
	seed := sha256.Sum256([]byte(name))
	return [32]byte(ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey))
}

// newMachine returns the state machine of three nodes.
func newMachine(t *testing.T) *fsm.Machine { return newMachineOf(t, 3) }

// newMachineOf returns the state of a committee of n nodes, with the admin ann and other principals.
func newMachineOf(t *testing.T, n int, others ...genesis.Principal) *fsm.Machine {
	t.Helper()
	return newMachineWith(t, n, func(*genesis.Genesis) {}, others...)
}

// newMachineWith is newMachineOf with a change of the genesis.
func newMachineWith(t testing.TB, n int, shape func(*genesis.Genesis), others ...genesis.Principal) *fsm.Machine {
	t.Helper()
	g, err := genesis.Preset(genesis.ProfileDemo)
	if err != nil {
		t.Fatal(err)
	}
	g.Name, g.CreatedAt, g.AdminThreshold, g.Faulty = "conditions", 1, 1, genesis.DefaultFaulty(n)
	for i := range n {
		name := fmt.Sprintf("node-%c", 'a'+i)
		g.Nodes = append(g.Nodes, genesis.Node{
			Name: name, NodeKey: publicKey(name), CosignerKey: publicKey(name + " cosigner"), SealingKey: publicKey(name + " sealing"),
			RecoveryKey: publicKey(name + " recovery"),
			PeerAddress: fmt.Sprintf("127.0.0.1:%d", 7000+i), APIAddress: fmt.Sprintf("https://127.0.0.1:%d", 8000+i),
		})
	}
	seed := sha256.Sum256([]byte("ann"))
	key := ed25519.NewKeyFromSeed(seed[:])
	possession := genesis.Possession{Principal: "ann", Role: genesis.RoleAdmin, Key: publicKey("ann")}
	g.Principals = append([]genesis.Principal{{Principal: "ann", Role: genesis.RoleAdmin, PublicKey: publicKey("ann"), Proof: possession.Prove(key)}}, others...)
	shape(&g)
	signed, err := genesis.Assemble(rand.Reader, g)
	if err != nil {
		t.Fatal(err)
	}
	m, err := fsm.New(signed)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// decideRules lets ann decide to follow rules 2.
func decideRules(t *testing.T, m *fsm.Machine) {
	t.Helper()
	decide(t, m, fsm.TypeRaiseRules, fsm.RaiseRules{ThresholdHeader: headerFor(m.View()), Rules: 2, Release: "v2"})
}

// requiringWitness returns a state in which receipts need one outside witness.
func requiringWitness(t *testing.T) *fsm.View {
	t.Helper()
	m, named := newMachine(t), fsm.NamedWitness{Key: proof.CosignerVKey("w", publicKey("w")), URL: "https://w.example"}
	decide(t, m, fsm.TypeSetWitnesses, fsm.SetWitnesses{ThresholdHeader: headerFor(m.View()), Witnesses: []fsm.NamedWitness{named}, Required: 1})
	return m.View()
}

func headerFor(v *fsm.View) fsm.ThresholdHeader {
	return fsm.ThresholdHeader{Cluster: v.Cluster(), Era: v.Era(), IssuedAt: v.Now(), ExpiresAt: v.Now() + 1_000}
}

// decide applies ann's command as the first entry.
func decide(t *testing.T, m *fsm.Machine, tag fsm.Type, body any) {
	t.Helper()
	v, kind, payload, seed := m.View(), tag.PayloadType(), strict.Encode(body), sha256.Sum256([]byte("ann"))
	c, refusal := fsm.FromEnvelope(envelope.Envelope{
		PayloadType: kind, Payload: payload, Signatures: []envelope.Signature{envelope.Sign(ed25519.NewKeyFromSeed(seed[:]), kind, payload)},
	})
	if refusal != nil {
		t.Fatal(refusal)
	}
	e := &fsm.Entry{Number: 1, At: v.Now(), Commands: []*fsm.Command{c}}
	if o := m.Apply(e.Encode(), e).Outcomes[0]; o.Refusal != nil {
		t.Fatal(o.Refusal)
	}
}

// Each kind of trouble of a node or the committee is found from the view of one node, and nothing
// is found when all is well.
func TestCommittee(t *testing.T) {
	witnessed := requiringWitness(t)
	now := time.UnixMilli(1_800_000_000_000)
	machine := newMachine(t)
	idle := machine.View()
	decided := newMachine(t)
	decideRules(t, decided)
	raised := decided.View()
	machine.Apply([]byte("rubbish"), nil)
	uncovered := machine.View() // has a leaf that no checkpoint covers
	failedWitness := func(err error, length time.Duration) []witness.Status {
		return []witness.Status{{Witness: proof.Witness{KeyName: "w"}, Failure: err, Since: now.Add(-length)}}
	}
	for _, c := range []struct {
		name   string
		change func(s *Sight)
		want   []string
	}{
		{"all well", func(*Sight) {}, nil},
		{"one node is down", func(s *Sight) { s.Status.Peers[1].Reached = false }, []string{"one_more_failure_stops_us", "node_silent"}},
		{"two nodes are down", func(s *Sight) {
			s.Status.Peers[0].Reached, s.Status.Peers[1] = false, cluster.PeerStatus{Name: "node-c"}
		}, []string{"no_majority", "node_silent", "node_silent"}},
		{"this node is starting", func(s *Sight) {
			s.Status = cluster.Status{Role: cluster.RoleStopped, Peers: []cluster.PeerStatus{{Name: "node-b"}, {Name: "node-c"}}}
		}, nil},
		{"a node answers and stores nothing", func(s *Sight) { s.Status.Peers[1].Status.NotReady = []string{"waiting"} }, []string{"one_more_failure_stops_us"}},
		{"two others miss each other", func(s *Sight) { s.Status.Peers[1].Status.Links = map[string]bool{"node-b": false} }, []string{"one_more_failure_stops_us"}},
		{"no leader reaches this node", func(s *Sight) {
			s.Status.Leader, s.Status.NotReady, s.Status.Peers[0].Status.Leader = "", []string{"there is no leader"}, "node-b"
			s.View, s.CheckpointAt = uncovered, 1
		}, []string{"one_more_failure_stops_us", "node_cut_off"}},
		{"this node cannot call out", func(s *Sight) {
			s.Status.Leader, s.Status.OnlyCalling = "", []string{"node-b", "node-c"}
			s.Status.Peers[0].Reached, s.Status.Peers[1].Reached = false, false
		}, []string{"node_cut_off"}},
		{"no leader", func(s *Sight) { s.Status.Leader = "" }, []string{"no_majority"}},
		{"nothing becomes final", func(s *Sight) {
			s.CheckpointAt, s.View = now.Add(-time.Minute).UnixMilli(), uncovered
		}, []string{"not_final"}},
		{"nothing has ever become final", func(s *Sight) { s.CheckpointAt, s.FinalSize, s.View = 0, 0, uncovered }, []string{"not_final"}},
		{"this node cosigns while it fetches its journal", func(s *Sight) {
			s.CheckpointAt, s.FinalSize, s.View = 0, 0, uncovered
			s.Status.NotReady, s.Status.VotesOnly = []string{"the journal is not complete yet"}, true
		}, nil},
		{"a leader's refused entries", func(s *Sight) {
			s.Refused = []cluster.RefusedEntry{{Leaf: 4, Leader: "node-b", Reason: "it does not decode", At: now}, {Leaf: 5, Leader: "node-b"}, {Leaf: 9, Term: 3}}
		}, []string{"refused_entry", "refused_entry"}},
		{"an alarm of all nodes", func(s *Sight) { s.Status.Alarms = []string{fsm.AlarmConservation} }, []string{fsm.AlarmConservation}},
		{"an alarm of this node", func(s *Sight) { s.Status.LocalAlarms = []string{cluster.AlarmClock} }, []string{cluster.AlarmClock}},
		{"an alarm of another node", func(s *Sight) { s.Status.Peers[0].Status.LocalAlarms = []string{cluster.AlarmClock} }, []string{cluster.AlarmClock}},
		{"a member that others suspect", func(s *Sight) {
			s.Status.Suspects, s.Status.Peers[0].Status.Suspects = []string{"node-c"}, []string{"node-c", "no-member"}
		}, []string{cluster.AlarmHostile}},
		{"a member that only suspects itself", func(s *Sight) { s.Status.Suspects = []string{"node-a"} }, nil},
		{"a disk with little space", func(s *Sight) { s.Disk.Free = 14 }, []string{"disk_low"}},
		{"a disk with almost none", func(s *Sight) { s.Disk.Free = 4 }, []string{"disk_full"}},
		{"a clock that is behind", func(s *Sight) { s.ClockError = -6 * time.Second }, []string{"clock_off"}},
		{"another node's disk and clock", func(s *Sight) {
			s.Status.Peers[0].Status = cluster.Status{Version: "v1", DiskTotal: 100, DiskFree: 4, ClockErrorMs: 7_000}
		}, []string{"disk_full", "clock_off"}},
		{"trouble of a node that is silent now", func(s *Sight) {
			s.Status.Leader, s.Status.Peers[0].Reached = "node-a", false
			s.Status.Peers[0].Status = cluster.Status{Version: "v2", DiskTotal: 100, DiskFree: 12, ClockErrorMs: 7_000, LocalAlarms: []string{cluster.AlarmClock}}
		}, []string{cluster.AlarmClock, "one_more_failure_stops_us", "node_silent", "disk_low", "clock_off", "versions_differ"}},
		{"this node's clock is ahead, and all is final a moment later", func(s *Sight) {
			s.ClockError, s.Clock, s.View = time.Minute, now.Add(time.Minute), uncovered
		}, []string{"clock_off"}},
		{"another version", func(s *Sight) { s.Status.Peers[1].Status.Version = "v2" }, []string{"versions_differ"}},
		{"a backup that was made today, as another node knows", func(s *Sight) {
			s.Status.BackupAt, s.Status.Peers[0].Status.BackupAt = now.Add(-9*day).UnixMilli(), now.Add(-day).UnixMilli()
		}, nil},
		{"a witness that has just failed", func(s *Sight) { s.View, s.Witnesses = witnessed, failedWitness(errors.New("no"), time.Second) }, nil},
		{"an optional witness that fails", func(s *Sight) { s.Witnesses = failedWitness(errors.New("no"), time.Minute) }, []string{"witness_silent"}},
		{"a required witness that fails", func(s *Sight) {
			s.View, s.Witnesses = witnessed, failedWitness(errors.New("no"), time.Minute)
		}, []string{"receipts_delayed", "witness_silent"}},
		{"a witness with another root", func(s *Sight) { s.Witnesses = failedWitness(&witness.Refusal{Status: 422}, time.Minute) }, []string{"witness_contradicts"}},
		{"a witness with a longer journal", func(s *Sight) {
			s.Witnesses = failedWitness(&witness.Refusal{Status: 409, Size: 99}, time.Minute)
		}, []string{"witness_contradicts"}},
		{"a witness ahead of a node that catches up", func(s *Sight) {
			s.Witnesses, s.Status.Lag = failedWitness(&witness.Refusal{Status: 409, Size: 99}, time.Minute), 9
		}, []string{"witness_silent"}},
		{"an old backup", func(s *Sight) { s.Status.BackupAt = now.Add(-4 * day).UnixMilli() }, []string{"backup_old"}},
		{"two nodes that know the next rules", func(s *Sight) {
			s.Status.KnownRules, s.Status.Peers[0].Status.KnownRules, s.Status.Peers[1].Status.KnownRules = 2, 2, 1
		}, []string{"rules_inactive"}},
		{"a starting node that has not applied their activation yet", func(s *Sight) {
			s.Status.KnownRules, s.Status.Peers[0].Status.KnownRules, s.Status.Peers[0].Status.Rules = 2, 2, 2
		}, nil},
		{"nodes that all start", func(s *Sight) {
			s.Status.KnownRules, s.Status.Peers[0].Status.KnownRules, s.Status.NotReady = 2, 2, []string{"no recent clock tick"}
		}, []string{"one_more_failure_stops_us"}},
		{"one node that knows them", func(s *Sight) { s.Status.KnownRules, s.Status.Peers[0].Status.KnownRules = 2, 1 }, nil},
		{"a node that does not know the decided rules", func(s *Sight) { s.View, s.Status.Peers[0].Status.KnownRules = raised, 1 }, []string{"node_behind"}},
		{"a certificate that ends", func(s *Sight) { s.CertificateEnds = now.Add(13 * day).UnixMilli() }, []string{"certificate_ending"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &Sight{
				View: idle, FinalSize: idle.TreeSize(), Node: "node-a", Version: "v1", Clock: now, CheckpointAt: now.UnixMilli(),
				Status: cluster.Status{Leader: "node-b", Peers: []cluster.PeerStatus{
					{Name: "node-b", Seen: true, Reached: true, Status: cluster.Status{Version: "v1"}}, {Name: "node-c", Seen: true, Reached: true, Status: cluster.Status{Version: "v1"}},
				}},
				Disk: diskspace.Space{Total: 100, Free: 50},
			}
			c.change(s)
			var got []string
			for _, f := range checkTwice(t, s) {
				got = append(got, f.Name)
				if f.Object == "" || f.Sentence == "" || f.Since == 0 || f.Actor == "" || f.Command == "" || f.Severity != api.Critical && f.Severity != api.Warning {
					t.Errorf("incomplete: %+v", f)
				}
				if (f.Name == "rules_inactive" || f.Name == "node_behind") && !strings.Contains(f.Sentence, "protocol version") {
					t.Errorf("%s does not use the manual's term: %s", f.Name, f.Sentence)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("found %v, want %v", got, c.want)
			}
		})
	}
}

// One node's word is no proof. The sentence names those that report a member.
func TestReportsOfHostileMembers(t *testing.T) {
	s := &Sight{View: newMachine(t).View(), Node: "node-a", Status: cluster.Status{
		Suspects: []string{"node-b"}, Peers: []cluster.PeerStatus{{Name: "node-b"}, {Name: "node-c"}, {Name: "stranger"}},
	}}
	for i, want := range []string{
		"node-b sends messages that no honest program sends, as 1 of 3 nodes report (node-a). This is no proof: 2 nodes must report it, since one can lie.",
		"node-b sends messages that no honest program sends, as 2 of 3 nodes report (node-a, node-c). This is a proof.",
	} {
		if found := s.hostileMembers(); len(found) != 1 || found[0].Object != "node-b" || found[0].Sentence != want {
			t.Errorf("case %d: %+v", i, found)
		}
		for j := range s.Status.Peers {
			s.Status.Peers[j].Status.Suspects = []string{"node-b"}
		}
	}
}

// Of five nodes, one cannot hide that the safeguards of a later protocol version are off.
func TestOnePeerDoesNotHideInactiveRules(t *testing.T) {
	s := &Sight{View: newMachineOf(t, 5).View(), Node: "node-a", Status: cluster.Status{KnownRules: 2}}
	for _, name := range []string{"node-b", "node-c", "node-d", "node-e"} {
		s.Status.Peers = append(s.Status.Peers, cluster.PeerStatus{Name: name, Seen: true, Reached: true, Status: cluster.Status{KnownRules: 2}})
	}
	for i, want := range []int{1, 0} {
		s.Status.Peers[i].Status.Rules = 2
		if found := s.inactiveRules(); len(found) != want {
			t.Errorf("%d peers claim the next rules: %v", i+1, found)
		}
	}
}

// Of five nodes one may lie. So four must run, not just a majority.
func TestMajorityIsNotEnough(t *testing.T) {
	view, now := newMachineOf(t, 5).View(), time.UnixMilli(1_800_000_000_000)
	for down, want := range []string{"", "one_more_failure_stops_us", "no_majority"} {
		s := &Sight{
			View: view, FinalSize: view.TreeSize(), Node: "node-a", Clock: now, CheckpointAt: now.UnixMilli(),
			Status: cluster.Status{Leader: "node-a"}, Disk: diskspace.Space{Total: 100, Free: 50},
		}
		for i, name := range []string{"node-b", "node-c", "node-d", "node-e"} {
			s.Status.Peers = append(s.Status.Peers, cluster.PeerStatus{Name: name, Seen: true, Reached: i >= down})
		}
		got := ""
		for _, f := range checkTwice(t, s) {
			if f.Object == Committee {
				got += f.Name
			}
		}
		if got != want {
			t.Errorf("%d nodes are down: found %q, want %q", down, got, want)
		}
	}
}

// checkTwice returns what a watcher finds at its second look. Then it has no more patience.
func checkTwice(t *testing.T, s *Sight) (found []Found) {
	synctest.Test(t, func(*testing.T) {
		w := NewWatcher(func() *Sight { return s })
		w.Check()
		<-time.After(every)
		found = w.Check().Found
	})
	return found
}

// An election or a start raises nothing. A condition keeps the time at which it was first seen.
func TestPatience(t *testing.T) {
	s := &Sight{View: newMachine(t).View(), Node: "node-a", Clock: time.UnixMilli(5_000), CheckpointAt: 5_000}
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher(func() *Sight { return s })
		for i, leader := range []string{"", "node-b", "", "", ""} {
			s.Status.Leader, s.Status.Peers = leader, []cluster.PeerStatus{{Name: "node-b", Reached: true}, {Name: "node-c", Reached: true}}
			s.Status.LastTickMs = -1
			s.Clock = s.Clock.Add(every)
			found := w.Check().Found
			if raised := i >= 3; raised != (len(found) == 1) || raised && found[0].Since != time.UnixMilli(5_000).Add(3*every).UnixMilli() {
				t.Errorf("look %d: %+v", i, found)
			}
			<-time.After(every)
		}
	})
}

// An oracle is silent while readings are decided without it. A late vote or a new one ends that.
func TestOracleHistory(t *testing.T) {
	var h *oracleHistory
	for i, step := range []struct {
		record oracle.OracleRecord
		silent bool
	}{
		{oracle.OracleRecord{Highest: 5, Silent: 9}, false}, // from before this node looked
		{oracle.OracleRecord{Highest: 5, Silent: 10}, true},
		{oracle.OracleRecord{Highest: 5, Silent: 12}, true},
		{oracle.OracleRecord{Highest: 8, Silent: 9, Late: 3}, false},
		{oracle.OracleRecord{Highest: 8, Silent: 10, Late: 3}, true},
		{oracle.OracleRecord{Highest: 12, Silent: 10, Late: 3}, false},
		{oracle.OracleRecord{Highest: 12, Silent: 10, Late: 3}, false},
	} {
		h = h.next(step.record, int64(i+1)*1_000)
		if (h.silentSince != 0) != step.silent {
			t.Errorf("step %d: silent since %d", i, h.silentSince)
		}
	}
}

// A meter that sends is not silent, and units that oracles exclude are lost until a reading counts as a whole.
func TestMeterHistory(t *testing.T) {
	var h meterHistory
	for i, step := range []struct {
		meter  oracle.Meter
		sentAt int64
		lost   uint64
	}{
		{oracle.Meter{BaseMeasuredAt: 10, Uncredited: 1}, 1, 0},
		{oracle.Meter{BaseMeasuredAt: 10, Uncredited: 1}, 1, 0},
		{oracle.Meter{BaseMeasuredAt: 10, Uncredited: 2}, 3, 0},
		{oracle.Meter{BaseMeasuredAt: 20, Excluded: 700}, 4, 700},
		{oracle.Meter{BaseMeasuredAt: 20, Excluded: 700, Uncredited: 1}, 5, 700},
		{oracle.Meter{BaseMeasuredAt: 30, Excluded: 900}, 6, 200},
		{oracle.Meter{BaseMeasuredAt: 40, Excluded: 900}, 7, 0},
		{oracle.Meter{BaseMeasuredAt: 50}, 8, 0}, // the register fell back
	} {
		h = h.next(step.meter, 0, int64(i+1))
		if h.sentAt != step.sentAt || h.lost != step.lost {
			t.Errorf("step %d: %+v", i, h)
		}
	}
}
