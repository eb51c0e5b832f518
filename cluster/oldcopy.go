package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

// saveSignaturesEvery limits how often the newest signatures are written. A crash of all nodes loses those of the
// last seconds, and then a copy that is as young is not detected.
const saveSignaturesEvery = 10 * time.Second

// An OldCopyError reports that a node's directory is an older copy of itself, such as a restored backup: a peer has
// a signature of this node on a larger journal than the directory knows, or on another one.
// The node has forgotten votes and entries.
type OldCopyError struct {
	Node, Peer string
	Signed     uint64 // leaves under the newest signature in the directory
	Known      uint64 // leaves under the signature that the peer has
}

func (e *OldCopyError) Error() string {
	if e.Known <= e.Signed {
		return fmt.Sprintf("the data directory of node %s is an old copy, and has a second history: %s has the original one, "+
			"with a signature of this node on another root for %d leaves. Stop all nodes, %s", e.Node, e.Peer, e.Known, forkAdvice)
	}
	return fmt.Sprintf("the data directory of node %s is an old copy: its newest signature is for %d leaves, but %s has one of this node for %d leaves. "+
		"The directory lacks votes and acknowledged entries, so the node must not start with it. If you still have the newest directory, start with that one; "+
		"otherwise %s. If status reports two histories, follow runbooks/recover-committee.md#two-histories instead", e.Node, e.Signed, e.Peer, e.Known, replaceAdvice)
}

// newestSignatures holds the newest cosignature of each member that was on a published checkpoint or in the log.
type newestSignatures struct {
	mu      sync.Mutex
	file    *durable.Rewriter
	of      map[string]cosignatureAnswer
	savedAt time.Time
}

// openNewestSignatures reads the file of an earlier run. The file helps other nodes, and loses nothing of this one.
// So a damaged one counts as missing.
func openNewestSignatures(path string) (*newestSignatures, error) {
	s := &newestSignatures{file: durable.NewRewriter(path), of: map[string]cosignatureAnswer{}}
	data, err := limited.ReadSmall(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the newest signatures of the members: %w", err)
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal(data, &members)
	for name, text := range members {
		var a cosignatureAnswer
		if json.Unmarshal(text, &a) == nil { // the members of a stamp are no objects
			s.of[name] = a
		}
	}
	return s, nil
}

// record keeps a valid cosignature of a member. It is saved with those of a later checkpoint.
func (s *newestSignatures) record(member string, cp proof.Checkpoint, c proof.Cosignature) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cp.Size > s.of[member].Size {
		s.of[member] = cosignatureAnswer{cp.Size, cp.Root[:], c.Line()}
	}
}

func (s *newestSignatures) recordAll(cp proof.Checkpoint, signed []cosign.ValidCosignature) {
	for _, one := range signed {
		s.record(one.Witness.Name, cp, one.Cosignature)
	}
}

// add records the cosignatures on a published checkpoint.
func (s *newestSignatures) add(cp proof.Checkpoint, signed []cosign.ValidCosignature) error {
	s.recordAll(cp, signed)
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.savedAt) < saveSignaturesEvery {
		return nil
	}
	s.savedAt = time.Now()
	data, err := json.Marshal(s.of)
	if err != nil {
		return fmt.Errorf("save the newest signatures of the members: %w", err)
	}
	return s.file.Write(append(data, '\n'))
}

func (s *newestSignatures) get(member string) cosignatureAnswer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.of[member]
}

// A signedAnswer has the newest cosignature of the caller that a node knows. Its size is 0 if there is none.
type signedAnswer struct {
	cosignatureAnswer
	historyReport
}

func (n *Node) serveSigned(w http.ResponseWriter, r *http.Request) error {
	var theirs historyReport
	if err := json.NewDecoder(r.Body).Decode(&theirs); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read the request: %w", err)
	}
	if !n.compareHistory(r.Context(), theirs) {
		return r.Context().Err()
	}
	return writeJSON(w, signedAnswer{n.finality.signatures.get(peer.Caller(r.Context())), n.finality.history()})
}

// requestSigned requests the newest cosignature of this node that a peer knows, and exchanges histories with it.
func (n *Node) requestSigned(ctx context.Context, member string) (a signedAnswer, err error) {
	var own historyReport
	if !n.config.DryRun { // it must not change the peer either
		own = n.finality.history()
	}
	return a, n.calls.json(ctx, member, http.MethodGet, pathSigned, nil, own, &a)
}

// awaitSigned repeats requestSigned until the peer responds. It returns false if ctx ends first.
func (n *Node) awaitSigned(ctx context.Context, member string) (signedAnswer, bool) {
	for {
		calling, cancel := transfer.WithTimeout(ctx, callTimeout)
		a, err := n.requestSigned(calling, member)
		cancel()
		if err == nil || !pause(ctx, startPause) {
			return a, err == nil
		}
	}
}

// confirmDirectory requests this node's newest cosignature from each peer, and lets Raft communicate once f+1 of them
// have answered, so at least one honest peer. Every signature is on disk before it leaves the node. So a newer one proves
// that the directory is an old copy. No peer can invent one, because only this node has the key.
//
// Raft is open meanwhile, so that a node whose peers are lost still shows its records.
func (n *Node) confirmDirectory(ctx context.Context) {
	text := "for its peers to confirm that its data directory is not an old copy"
	n.waitingFor.Store(&text)
	var wait sync.WaitGroup
	defer wait.Wait()
	ctx, outdated := context.WithCancel(ctx)
	defer outdated()
	wait.Go(func() { n.replayEarly(ctx) })
	wait.Go(func() { n.haltAtFork(ctx) })
	searched := make(chan struct{})
	wait.Go(func() {
		defer close(searched)
		if e := n.findNewerEra(ctx); e != nil {
			outdated()
			n.endInEra(e)
		}
	})
	select {
	case <-searched:
	case <-time.After(eraWait): // on a long link the search goes on
	}
	if ctx.Err() != nil {
		return
	}
	n.members.runPerPeer(ctx, n.confirmWith)
}

// confirmWith checks the directory against a peer at the start. It repeats the check until the journal can decide
// it, and while this node applies no ticks: the peer may have begun another history while the two were apart.
func (n *Node) confirmWith(ctx context.Context, peer string) {
	var shown signedAnswer
	for due, decided := true, false; ; {
		if due {
			var ok bool
			if shown, ok = n.awaitSigned(ctx, peer); !ok || !n.compareHistory(ctx, shown.historyReport) || n.finality.hasForked() {
				return
			}
			n.describeContradiction(peer, shown.Final)
		}
		if due || !decided {
			decided = n.confirmSigned(peer, shown.cosignatureAnswer)
		}
		if !pause(ctx, n.config.idleTick) {
			return
		}
		due = time.Since(time.Unix(0, n.lastTick.Load())) > nearTicks*n.config.idleTick
	}
}

// confirmSigned ends the node or counts a peer's confirmation. It returns false if the journal cannot show the root under the
// signature yet. The node takes part meanwhile, because it may need a leader for its replay.
func (n *Node) confirmSigned(peer string, shown cosignatureAnswer) (decided bool) {
	decided = n.finality.signer.Last().Size <= n.journal.Size() && n.replica.journalComplete()
	if err := n.checkSigned(peer, shown); err != nil {
		n.fail(errors.Join(err, writeStamped(n.dir.oldCopy(), shownSignature{peer, shown})))
	} else if n.raftHeld.confirm(peer) {
		n.waitingFor.Store(nil)
	}
	return decided
}

// shownSignature is the content of old-copy.json.
type shownSignature struct {
	Peer string `json:"peer"`
	cosignatureAnswer
}

// checkStoredProofs refuses a directory that was found to be an old copy, because the peer with the proof may be down now.
func (n *Node) checkStoredProofs() error {
	fork, err := ReadFork(n.config.Dir, n.finality.origin, n.members.policyAt)
	if err != nil {
		return err
	}
	n.finality.adoptFork(fork)
	if fork != nil && slices.Contains(fork.Restored, n.self.Name) {
		return n.finality.forkError()
	}
	shown, err := readStamped[shownSignature](n.dir.oldCopy())
	if err != nil {
		return fmt.Errorf("%w; only an old copy of a node has this file, so %s", err, replaceAdvice)
	}
	if shown == nil {
		return nil
	}
	return n.checkSigned(shown.Peer, shown.cosignatureAnswer)
}

// checkSigned returns an error if a peer's answer proves that this node has signed a larger journal than its directory
// knows, or another one. It ignores an answer that is not this node's signature.
func (n *Node) checkSigned(from string, a cosignatureAnswer) error {
	if len(a.Root) != tlog.HashSize {
		return nil
	}
	last := n.finality.signer.Last()
	cp := proof.Checkpoint{Origin: n.finality.origin, Size: a.Size, Root: tlog.Hash(a.Root)}
	otherRoot := cosign.ProveFork(cosign.FinalCheckpoint{Checkpoint: cp}, cosign.FinalCheckpoint{Checkpoint: last}, n.journal) != nil
	if a.Size <= last.Size && !otherRoot {
		return nil
	}
	if signature, err := proof.ParseCosignature(a.Line); err == nil && signature.Verify(n.self.CosignerKey, cp) {
		return &OldCopyError{Node: n.self.Name, Peer: from, Signed: last.Size, Known: a.Size}
	}
	n.config.Logger.Warn("a peer sent a signature that is not this node's", "peer", from, "size", a.Size)
	return nil
}
