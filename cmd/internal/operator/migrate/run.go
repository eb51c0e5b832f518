package migrate

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// maxPosted bounds the commands that wait for other admins. An inbox takes 100 of each admin, and 1 MiB.
const maxPosted = 20

// Run is the work of some keys in the new cluster.
type Run struct {
	// Confirm shows what the keys are about to sign. Its error ends the run.
	Confirm func(lines []string) error

	dir      *Dir
	genesis  *genesis.Signed
	signers  []*signer
	deposits map[string]api.Deposit     // that were found, by reference
	posted   map[envelope.Identity]bool // commands that the nodes have
	begun    map[string]bool            // meters whose first reading was found to be the old register
	sent     map[string]bool            // meters whose register was accepted since the last pause
	voted    map[string]bool            // by oracle and identity of the reading; a late vote is in no tally
}

// A signer is a key at hand.
type signer struct {
	command.Signer
	node reader
	who  api.Reader // zero until the new cluster knows the key
}

// NewRun prepares the work of these keys. The caller must call Close.
func (d *Dir) NewRun(g *genesis.Signed, access Access, keys []crypto.Signer) (*Run, error) {
	r := &Run{dir: d, genesis: g, deposits: map[string]api.Deposit{}, posted: map[envelope.Identity]bool{}, begun: map[string]bool{}, sent: map[string]bool{}, voted: map[string]bool{}}
	for _, key := range keys {
		if slices.ContainsFunc(r.signers, func(s *signer) bool { return s.KeyID() == keysign.ID(key) }) {
			continue
		}
		node, err := access.dial(g, key)
		if err != nil {
			return nil, err
		}
		r.signers = append(r.signers, &signer{Signer: command.Signer{External: key, Cluster: g.Cluster, Era: g.Era()}, node: node})
	}
	return r, nil
}

// Close closes the connections.
func (r *Run) Close() {
	for _, s := range r.signers {
		s.node.Close()
	}
}

// Check compares the whole new cluster with the state. The first key must be an admin's or an auditor's.
func (r *Run) Check(ctx context.Context) (_ Report, err error) {
	first := r.signers[0]
	if first.who, err = get(ctx, first.node, api.GetReader, nil); err != nil {
		return Report{}, err
	}
	if !first.who.Everything {
		return Report{}, fmt.Errorf("%s %s may not read all balances: pass the key of an admin or an auditor. tallyvault migrate apply shows your own part", first.who.Role, first.who.Principal)
	}
	s := r.newSurvey(first)
	err = s.all(ctx)
	return s.result(), err
}

// Apply signs what is due until nothing more is. With waiting it goes on until its report is complete or has a
// problem, and calls waiting with each report before a pause.
func (r *Run) Apply(ctx context.Context, waiting func(Report)) (Report, error) {
	for {
		report, progress, err := r.round(ctx)
		switch {
		case err != nil || len(report.Problems) > 0 && !progress:
			return report, err
		case progress:
			continue
		case report.Complete || waiting == nil || !slices.ContainsFunc(r.signers, func(s *signer) bool { return s.who.Role != "" }):
			return report, nil
		}
		waiting(report)
		clear(r.sent)
		if err := wait.Sleep(ctx, 2*time.Second); err != nil {
			return report, err
		}
	}
}

func (r *Run) newSurvey(s *signer) *survey {
	return &survey{Run: r, node: s.node, seen: map[string]bool{}, Report: Report{Migration: r.dir.ID()}}
}

func (s *survey) result() Report {
	r := s.Report
	r.Meters = len(s.seen)
	for _, carried := range s.seen {
		if carried {
			r.CarriedMeters++
		}
	}
	r.Complete = len(r.Waiting) == 0 && len(r.Problems) == 0
	// Programs get empty lists, and no null.
	r.Accounts, r.Waiting = append([]AccountReport{}, r.Accounts...), append([]Item{}, r.Waiting...)
	r.Problems, r.Unproven, r.Notes = append([]string{}, r.Problems...), append([]string{}, r.Unproven...), append([]string{}, r.Notes...)
	return r
}

// round lets each key sign once, and reports whether the cluster has accepted something. The report is from before.
func (r *Run) round(ctx context.Context) (_ Report, progress bool, err error) {
	unregistered, err := r.identify(ctx)
	if err != nil {
		return Report{}, false, err
	}
	total := r.newSurvey(r.signers[0])
	total.Waiting = unregistered
	if s := r.readerOfAll(); s != nil {
		total = r.newSurvey(s)
		if err := total.all(ctx); err != nil {
			return Report{}, false, err
		}
	}
	if progress, err = r.signDecisions(ctx, total); progress || err != nil {
		return total.result(), progress, err
	}
	for _, s := range r.signers {
		if s.who.Role != genesis.RoleProvider && s.who.Role != genesis.RoleOracle {
			continue
		}
		part := r.newSurvey(s)
		if err := part.part(ctx, s.who); err != nil {
			return Report{}, false, err
		}
		if !total.Whole {
			maps.Copy(total.seen, part.seen)
			total.Waiting, total.Problems = union(total.Waiting, part.Waiting), union(total.Problems, part.Problems)
		}
		signed, err := total.signBaselines(ctx, s, part.baselines)
		if err != nil {
			return Report{}, false, err
		}
		progress = progress || signed
	}
	return total.result(), progress, nil
}

// union appends the elements that a list lacks.
func union[T comparable](list, more []T) []T {
	has := map[T]bool{}
	for _, v := range list {
		has[v] = true
	}
	return append(list, slices.DeleteFunc(more, func(v T) bool { return has[v] })...)
}

// readerOfAll returns a registered admin or auditor, or nil.
func (r *Run) readerOfAll() *signer {
	for _, s := range r.signers {
		if s.who.Role == genesis.RoleAdmin || s.who.Role == genesis.RoleAuditor {
			return s
		}
	}
	return nil
}

// identify requests the owners of the keys. For those that the new cluster lacks, it writes a proof.
func (r *Run) identify(ctx context.Context) (unregistered []Item, err error) {
	for _, s := range r.signers {
		if s.who.Role != "" {
			continue
		}
		if known, err := r.isKnown(ctx, s); err != nil {
			return nil, err
		} else if known {
			continue
		}
		path, err := r.dir.Prove(s.External, r.genesis.Cluster)
		if err != nil {
			return nil, fmt.Errorf("the new cluster does not accept the key %s: %w", s.KeyID(), err)
		}
		k, _ := r.dir.keyOf(s.External)
		unregistered = append(unregistered, Item{"key", k.String(), "send its new proof " + path + " to all admins, who put it into " + ProofsName + " and run migrate apply"})
	}
	return unregistered, nil
}

// isKnown reports whether the new cluster accepts a key, and then sets its owner.
func (r *Run) isKnown(ctx context.Context, s *signer) (_ bool, err error) {
	if admin := r.readerOfAll(); admin != nil { // nodes count the request of an unknown key as a violation
		_, err := get(ctx, admin.node, api.GetKeys, url.Values{"key": {s.KeyID().String()}})
		if client.IsCode(err, string(fsm.NotFound)) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	s.who, err = get(ctx, s.node, api.GetReader, nil)
	if refused, ok := errors.AsType[*client.Refused](err); ok && refused.Fields["token"] != "" {
		return false, nil
	}
	return err == nil, err
}

// signDecisions signs the missing threshold commands with the admins' keys, and gives them to the nodes.
func (r *Run) signDecisions(ctx context.Context, s *survey) (progress bool, err error) {
	var admins []crypto.Signer
	var node reader
	people := map[string]bool{}
	for _, a := range r.signers {
		if k := s.keys[a.KeyID().String()]; k.Live && slices.Contains(k.Scopes, "threshold") && !people[k.Principal] {
			admins, node, people[k.Principal] = append(admins, a.External), a.node, true
		}
	}
	if len(admins) == 0 || len(s.decisions) == 0 {
		return false, nil
	}
	decisions := s.decisions
	if len(admins) < int(r.genesis.AdminThreshold) {
		decisions = decisions[:min(len(decisions), maxPosted)]
		if err := r.notePosted(ctx, node, slices.Collect(maps.Keys(people))); err != nil {
			return false, err
		}
	}
	var commands []envelope.Envelope
	var lines []string
	for _, d := range decisions {
		e := command.Unsigned(d.name, d.payload(r.header(d, node.Now())))
		s.Waiting[d.item].Next = "another admin runs migrate apply with the same proofs, or tallyvault command approve " + phrase.Quote(e.Identity().String()[:12])
		if !r.posted[e.Identity()] {
			commands, lines = append(commands, e), append(lines, d.name+": "+d.subject)
		}
	}
	if len(commands) == 0 {
		return false, nil
	}
	if err := r.Confirm(lines); err != nil {
		return false, err
	}
	for i, e := range commands {
		submitted, err := r.post(ctx, node, e, admins)
		if err := s.noteRefusal(lines[i], err); err != nil {
			return false, err
		}
		progress = progress || submitted
	}
	return progress, nil
}

// notePosted notes the commands that these admins have signed before, and that wait for others.
func (r *Run) notePosted(ctx context.Context, node reader, admins []string) error {
	ctx, cancel := transfer.WithTimeout(ctx, node.timeout)
	defer cancel()
	inbox, err := node.Inbox(ctx)
	for _, p := range inbox.Commands {
		r.posted[p.Command.Identity()] = p.Missing() > 0 && !slices.ContainsFunc(admins, p.WaitsFor)
	}
	return err
}

// header returns the same header for every admin, so that the nodes join their signatures. It changes every
// 15 days, and is valid for 30.
func (r *Run) header(d decision, now time.Time) fsm.ThresholdHeader {
	const period = fsm.MaxThresholdTTLMs / 2
	created := r.genesis.Founding().CreatedAt
	issued := created + max(0, now.UnixMilli()-created)/period*period
	salt := sha256.Sum256([]byte(r.dir.ID() + d.name))
	return fsm.ThresholdHeader{Cluster: r.genesis.Cluster, Era: r.genesis.Era(), Salt: [16]byte(salt[:16]), IssuedAt: issued, ExpiresAt: issued + 2*period}
}

func (r *Run) post(ctx context.Context, node reader, e envelope.Envelope, admins []crypto.Signer) (accepted bool, err error) {
	if e, err = command.SignWith(e, admins...); err != nil {
		return false, err
	}
	ctx, cancel := transfer.WithTimeout(ctx, node.timeout)
	defer cancel()
	posted, err := node.Post(ctx, e)
	err = cmp.Or(err, posted.Err)
	r.posted[e.Identity()] = err == nil
	return err == nil && posted.Submitted, err
}

// noteRefusal makes a refusal a problem in the report, so that the other commands go on. It returns other errors.
func (s *survey) noteRefusal(subject string, err error) error {
	refused, ok := errors.AsType[*client.Refused](err)
	if ok {
		s.Problems = append(s.Problems, fmt.Sprintf("%s was refused (%s): %s %s", subject, refused.Code, refused.Cause, refused.Recovery))
	} else if err != nil {
		return fmt.Errorf("%s: %w; it is safe to run this again", subject, err)
	}
	return nil
}

// describe names a reading of a baseline.
func describe(m Meter) string {
	return "register " + phrase.Decimal(m.Register, m.Decimals) + " of meter " + m.Meter
}
