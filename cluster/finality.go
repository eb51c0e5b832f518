package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// finality is the part of every node in making cuts final: it signs the cuts that it has
// applied, and publishes checkpoints that enough nodes have signed.
type finality struct {
	origin    string
	members   *memberList
	logKey    ed25519.PrivateKey
	signer    *cosign.Signer
	published *cosign.Publication
	// signatures are those of all members, with which they detect an old copy of their directory.
	signatures *newestSignatures
	replica    *replica
	clock      func() time.Time
	evidence   *cosign.Archive
	alarms     *localAlarms
	storage    *storagefault.Set
	fail       func(error)
	log        *slog.Logger
	// maySignWithGap reports whether this node may sign a cut of a state although its journal is incomplete.
	maySignWithGap func(*fsm.View) bool

	cutApplied       signal // fires when a cut was applied
	cosignatureAdded signal // fires when this node has signed
	newestChanged    signal // fires when the result of newest changes
	forked           signal // fires when fork is set

	fork atomic.Pointer[cosign.Fork] // nil while the committee has one history
	// heldBack is set while a gap keeps this node from signing.
	heldBack atomic.Bool

	mu              sync.Mutex
	ownCosignatures []ownCosignature        // the newest last
	early           *cosign.FinalCheckpoint // a checkpoint beyond the state or journal of this node
}

// keptCosignatures is how many of its own cosignatures a node keeps for a leader that
// requests them late.
const keptCosignatures = 16

type ownCosignature struct {
	checkpoint  proof.Checkpoint
	cosignature proof.Cosignature
}

func (f *finality) checkpoint(cut fsm.Cut) proof.Checkpoint {
	return proof.Checkpoint{Origin: f.origin, Size: cut.Size, Root: cut.Root}
}

// run signs each new cut until ctx ends. It skips cuts that come faster than signatures
// reach the disk.
func (f *finality) run(ctx context.Context) {
	for {
		cut, opened := f.cutApplied.next(), f.replica.gapChanged.next()
		err := f.sign()
		if err == nil {
			err = f.publishEarly()
		}
		if err != nil {
			f.fail(err)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-cut:
		case <-opened:
		}
	}
}

// sign cosigns the newest cut, unless the node has an alarm, cannot check the cut, or has
// signed it already.
func (f *finality) sign() error {
	view := f.replica.view.Load()
	cut := view.Cut()
	tree := f.treeToSign(view)
	f.heldBack.Store(tree == nil)
	if cut.Size == 0 || tree == nil || f.hasStopped(view) {
		return nil
	}
	cp := f.checkpoint(cut)
	if _, ok := f.cosignatureOf(cut.Size); ok {
		return nil
	}
	cosignature, err := f.signer.Sign(cp, f.signingTime(view), f.replica.index.Load(), tree)
	if errors.Is(err, cosign.ErrOlder) || journal.IsRepairable(err) {
		// A replay passes cuts that were signed before the restart. Corrupt hashes wait for the scrub.
		return nil
	}
	if err != nil {
		return fmt.Errorf("cosign cut %d of %d leaves: %w", cut.Number, cut.Size, err)
	}
	f.mu.Lock()
	f.ownCosignatures = append(f.ownCosignatures, ownCosignature{cp, cosignature})
	if len(f.ownCosignatures) > keptCosignatures {
		f.ownCosignatures = append([]ownCosignature(nil), f.ownCosignatures[1:]...)
	}
	f.mu.Unlock()
	f.cosignatureAdded.fire()
	return nil
}

// treeToSign returns the tree that proves that the cut of a state continues this node's last signature, or nil if the
// node must wait for its journal. That happens after a snapshot that begins beyond the last signature.
func (f *finality) treeToSign(view *fsm.View) cosign.Tree {
	recent := f.replica.recent.Load()
	if recent == nil {
		return f.replica.journal.ProvenTree()
	}
	if !recent.advance(view.Cut().Size, f.signer.Last().Size) || !f.maySignWithGap(view) {
		return nil
	}
	return recent
}

// hasStopped reports whether an alarm keeps this node from using its cosigning key.
func (f *finality) hasStopped(view *fsm.View) bool {
	return len(view.Alarms()) > 0 || f.alarms.ledgerBroken() || f.hasForked()
}

// signingTime returns this node's clock in unix seconds, kept between the time of the
// signed state and the allowance above it. Readers judge the age of a checkpoint by its
// cosignatures, and a wrong clock must not mislead them.
func (f *finality) signingTime(view *fsm.View) uint64 {
	now := view.Now()
	held := min(max(f.clock().UnixMilli(), now), now+int64(view.Genesis().AllowanceMs))
	return uint64(held / 1_000)
}

// cosignatureOf returns this node's cosignature on exactly that size.
func (f *finality) cosignatureOf(size uint64) (ownCosignature, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, o := range f.ownCosignatures {
		if o.checkpoint.Size == size {
			return o, true
		}
	}
	return ownCosignature{}, false
}

// awaitCosignature waits for this node's cosignature on that size. If the node has
// already signed a larger size, it returns the newest cosignature instead.
func (f *finality) awaitCosignature(ctx context.Context, size uint64) (ownCosignature, error) {
	for {
		signed := f.cosignatureAdded.next()
		if o, ok := f.cosignatureOf(size); ok {
			return o, nil
		}
		f.mu.Lock()
		var newest ownCosignature
		if n := len(f.ownCosignatures); n > 0 {
			newest = f.ownCosignatures[n-1]
		}
		f.mu.Unlock()
		if newest.checkpoint.Size > size {
			return newest, nil
		}
		if !await(ctx, signed) {
			return ownCosignature{}, ctx.Err()
		}
	}
}

// publish publishes a checkpoint that meets the policy, once this node has computed the
// same root. If this node computed another root, it must not continue, unless its own root was final first.
func (f *finality) publish(n cosign.FinalCheckpoint) error {
	if f.hasForked() {
		return nil
	}
	if !f.canCompare(n) {
		f.mu.Lock()
		better := f.early == nil || improves(n, *f.early)
		if better {
			f.early = &n
		}
		f.mu.Unlock()
		if better {
			f.newestChanged.fire()
		}
		return nil
	}
	root, err := f.replica.journal.ProvenTree().Root(n.Size)
	if journal.IsRepairable(err) {
		return nil // the leader sends the note again
	}
	if err != nil {
		return fmt.Errorf("publish a checkpoint of %d leaves: %w", n.Size, err)
	}
	if root != n.Root {
		fork := f.verifyFork(cosign.ProveFork(n, f.published.Newest(), f.replica.journal.ProvenTree()))
		if fork != nil && fork.Second.Checkpoint == n.Checkpoint {
			f.adoptFork(fork)
			return nil
		}
		return divergedError(proof.Checkpoint{Origin: f.origin, Size: n.Size, Root: root}, n.Checkpoint, n.Cosigners)
	}
	news, err := f.published.Advance(n)
	if news {
		f.newestChanged.fire()
		err = errors.Join(f.signatures.add(cosign.ValidCosignatures(f.members.policyAt, n.Note)), f.completeEvidence(n))
	}
	return err
}

// canCompare reports whether this node has computed the roots of a checkpoint and of the published one.
func (f *finality) canCompare(n cosign.FinalCheckpoint) bool {
	return max(n.Size, f.published.Newest().Size) <= f.replica.view.Load().TreeSize() && f.replica.journalComplete()
}

// divergedError reports that this node's own state is wrong.
func divergedError(ours, theirs proof.Checkpoint, cosigners []string) error {
	return fmt.Errorf("this node has computed root %s for %d leaves, but %v have cosigned %s: "+
		"its state has diverged and it must be rebuilt from its peers. Keep its directory: if another node was restored from an old copy, "+
		"it may have the original history (runbooks/recover-committee.md#two-histories)", ours.Root, ours.Size, cosigners, theirs.Root)
}

// verifyNote verifies a note under the policy of its size, as far as this node knows it.
// A note beyond this node's state is verified again when the node gets there. A member
// list that only a peer has sent is no basis for verification.
func (f *finality) verifyNote(note []byte) (cosign.FinalCheckpoint, error) {
	if f.members.unconfirmed() {
		return cosign.FinalCheckpoint{}, errMembersUnconfirmed
	}
	return cosign.VerifyCheckpoint(f.members.policyAt, note)
}

var errMembersUnconfirmed = errors.New("this node is joining and cannot verify checkpoints before its own state contains the members")

// publishEarly publishes a checkpoint that arrived before its entries.
func (f *finality) publishEarly() error {
	f.mu.Lock()
	n := f.early
	if n == nil || !f.canCompare(*n) {
		f.mu.Unlock()
		return nil
	}
	f.early = nil
	f.mu.Unlock()
	judged, err := f.verifyNote(n.Note)
	if err != nil {
		f.log.Warn("a checkpoint that arrived before its entries does not meet the policy of its size", "size", n.Size, "error", err)
		return nil
	}
	return f.publish(judged)
}

// newest returns the newest checkpoint that meets the policy, published here or not.
func (f *finality) newest() cosign.FinalCheckpoint {
	published := f.published.Newest()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.early != nil && f.early.Size > published.Size {
		return *f.early
	}
	return published
}

// findContradictions searches a note for cosignatures that contradict this node's
// computation, whether or not the note meets the policy: a dishonest leader may show two
// roots to two nodes. It checks only sizes that this node has reached.
func (f *finality) findContradictions(note []byte) {
	text, _, _ := strings.Cut(string(note), "\n\n")
	cp, err := proof.ParseCheckpoint(text + "\n")
	if err != nil || cp.Size > f.replica.view.Load().TreeSize() || !f.replica.journalComplete() {
		return
	}
	root, err := f.replica.journal.ProvenTree().Root(cp.Size)
	if err != nil || root == cp.Root {
		return
	}
	ours := proof.Checkpoint{Origin: f.origin, Size: cp.Size, Root: root}
	_, signed := cosign.ValidCosignatures(f.members.policyAt, note)
	for _, s := range signed {
		f.recordContradiction(cosign.Evidence{Node: s.Witness.Name, Key: s.Witness.Key, Signed: cp, Cosignature: s.Cosignature, Computed: ours})
	}
}

// recordContradiction stores a valid cosignature on another root than this node's,
// together with the committee's checkpoint of that size if there is one.
func (f *finality) recordContradiction(e cosign.Evidence) {
	if !e.Valid() {
		return
	}
	path, err := f.keepEvidence(e)
	f.alarms.raise(AlarmEvidence)
	f.log.Error("a peer has cosigned another root than this node computed",
		"peer", e.Node, "size", e.Signed.Size, "theirs", e.Signed.Root.String(), "ours", e.Computed.Root.String(), "file", path, "error", err)
}

// keepEvidence writes evidence. If the disk fails, that is repeated; the limit of files is no such failure.
func (f *finality) keepEvidence(e cosign.Evidence) (path string, err error) {
	keep := func() (string, error) {
		path, err := f.evidence.Keep(e)
		if err != nil {
			return "", err
		}
		return path, f.completeEvidence(f.published.Newest())
	}
	repeat := func() error {
		if _, err := keep(); storagefault.OfFile(err) {
			return err
		}
		return nil
	}
	if path, err = keep(); storagefault.OfFile(err) {
		f.storage.Report(storagefault.Operation{Part: storagefault.Evidence, Name: e.Node, Repeat: repeat}, err)
	}
	return path, err
}

// completeEvidence adds a published checkpoint to evidence that lacks one.
func (f *finality) completeEvidence(n cosign.FinalCheckpoint) error {
	if n.Note == nil || !f.replica.journalComplete() {
		return nil
	}
	if err := f.evidence.Complete(n, f.replica.journal.ProvenTree()); !journal.IsRepairable(err) {
		return err
	}
	return nil // the next checkpoint completes it
}

// recordHeader keeps the cosignatures in an applied header. Those of a far member may be on no published note.
func (f *finality) recordHeader(view *fsm.View, signed *fsm.Cosigned) {
	cut, known := view.CutNumbered(signed.Cut)
	if !known {
		return
	}
	members := view.Members()
	for _, s := range signed.Signatures {
		m := members[s.Node]
		f.signatures.record(m.Name, f.checkpoint(cut), proof.NewCosignature(f.members.genesis.CosignerName(m.Node), m.CosignerKey, s.Time, s.Sig))
	}
}

// push sends each new checkpoint to one peer until ctx ends. A note does not wait for the answer to the one before it.
func (c *cosignatureCollector) push(ctx context.Context, peer string) {
	var pushing sync.WaitGroup
	defer pushing.Wait()
	var sent cosign.FinalCheckpoint
	open := 0
	results := make(chan peerReply[cosign.FinalCheckpoint], maxPushes)
	for {
		changed := c.finality.newestChanged.next()
		if n := c.finality.newest(); open < maxPushes && improves(n, sent) {
			sent = n
			open++
			pushing.Go(func() { results <- peerReply[cosign.FinalCheckpoint]{peer, n, c.pushNote(ctx, peer, n.Note)} })
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case r := <-results:
			open--
			if r.err != nil && !improves(sent, r.answer) {
				sent = cosign.FinalCheckpoint{}
			}
		case <-time.After(c.again):
			if c.monitor.list([]string{peer})[0].Status.FinalSize < sent.Size {
				sent = cosign.FinalCheckpoint{}
			}
		}
	}
}

// pushNote sends a note once. After a failure it returns when the next attempt is due.
func (c *cosignatureCollector) pushNote(ctx context.Context, peer string, note []byte) error {
	pushing, cancel := transfer.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := c.calls.pushCheckpoint(pushing, peer, note)
	if err != nil {
		pause(ctx, callPause)
	}
	return err
}

// improves reports whether a checkpoint is newer than another, or the same with more cosignatures.
func improves(n, old cosign.FinalCheckpoint) bool {
	return n.Size > old.Size || n.Size == old.Size && len(n.Cosigners) > len(old.Cosigners)
}
