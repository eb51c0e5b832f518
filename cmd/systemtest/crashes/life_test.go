//go:build system && linux

package crashes

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Kinds of steps that more than one phase expects.
const (
	snapshotFinished = "sync after rename raft/snapshots/*.tmp"
	snapshotUnlinked = "unlink raft/snapshots/*.tmp/state.bin"
	snapshotOffered  = "unlink offered.tmp"
	logSynced        = "sync raft/log.db"
	journalMarked    = "rename journal/mark.tmp"
	indexSynced      = "sync statements.db"
	membersReplaced  = "rename members.json.tmp"
)

// A committee lives through all that changes the directory of a node. It must continue after a crash at any step.
func TestCrashAtEachStep(t *testing.T) {
	restarts := newRestarts(t)
	l := found(t, restarts.add)
	restarts.committee = l.committee
	// Restarts slow the traced nodes down. In the full run that would add steps, and so ever more restarts.
	beside := testrun.Size(restartsAtOnce/2, 0)
	restarts.allow(beside)
	defer func() {
		l.kill()
		l.recorder.finish()
		t.Logf("%d crashes, at %d kinds of steps", restarts.count, len(l.recorder.known))
		restarts.allow(restartsAtOnce - beside)
		restarts.running.Wait()
	}()
	l.firstStart()
	l.steadyWrites()
	l.postedCommand()
	l.orderlyStop()
	l.catchingUp()
	l.newIndex()
	l.refusedSnapshot()
	l.replacement()
	if testrun.Full() {
		l.longJournal()
	}
	l.kill()
	l.recoveries()
}

// A life is a site whose nodes are traced.
type life struct {
	*site
	facts facts
}

func found(t *testing.T, crashed func(crash)) *life {
	s := newSite(t)
	s.recorder = newRecorder(t, s.root, crashed)
	g, err := genesis.Preset(genesis.ProfileCustom)
	must(t, err)
	g.EpochBlocks = 3 // each epoch has a new image
	g.Markets = g.Markets[:1]
	s.committee, err = trial.NewCommittee(trial.Config{
		Name: "crashes", Dir: t.TempDir(), Genesis: g, Oracles: 3,
		Nodes:   []trial.NodeAddresses{s.addresses[nodeA], s.addresses[nodeB], s.addresses[nodeC]},
		NodeDir: func(i int) string { return s.path(nodeNames[i]) },
	})
	must(t, err)
	return &life{site: s}
}

// begin begins a phase.
func (l *life) begin(name, node string, expected ...string) {
	l.recorder.begin(phase{name: name, node: node, expected: expected})
}

// end waits for the expected steps of the phase.
func (l *life) end() {
	l.t.Helper()
	l.await(l.recorder.phase.name, func(context.Context) error { return l.recorder.missing() })
}

// endWithDeposits is end for steps that need entries in the log.
func (l *life) endWithDeposits() {
	l.t.Helper()
	l.await(l.recorder.phase.name, func(context.Context) error {
		l.deposit()
		return l.recorder.missing()
	})
}

// acknowledged passes the facts on to all later crashes.
func (l *life) acknowledged(o client.Outcome) {
	l.facts.last = o
	l.recorder.change(func() { l.recorder.facts = l.facts })
}

func (l *life) deposit() {
	o := l.submit(nodeA, trial.Deposit("payer/"+l.facts.payer, 1, fmt.Sprint("deposit ", l.facts.deposits)))
	l.facts.deposits++
	l.acknowledged(o)
}

func (l *life) firstStart() {
	l.begin("first start", nodeA, "rename genesis.json.*", "rename raft/log.db.mark.tmp", "rename cluster.json.tmp", "rename api.key.tmp",
		"sync after rename cluster.json.tmp", "rename signed.json.tmp", "rename checkpoint.tmp", logSynced, journalMarked, indexSynced)
	for _, name := range l.facts.members() {
		l.start(name, l.facts)
	}
	l.awaitReady(l.facts.members()...)
	l.await("the newest rules are active", func(ctx context.Context) error { return l.committee.ActivateRules(ctx, l.client(nodeA)) })
	l.end()
}

func (l *life) steadyWrites() {
	l.begin("steady writes", nodeA, snapshotFinished, "rename raft/snapshots/*", snapshotUnlinked, "link raft/snapshots/*.tmp/image-*",
		"unlink raft/snapshots/*.tmp/image-*", "unlink journal/index/*.gen", "sync raft/log.db.mark", logSynced, journalMarked,
		"write signed.json.tmp", "sync signed.json.tmp", "exchange signed.json.tmp", "sync after exchange signed.json.tmp",
		"write checkpoint.tmp", "sync checkpoint.tmp", "exchange checkpoint.tmp", "sync after exchange checkpoint.tmp")
	_, err := l.committee.RegisterPrincipal(l.t.Context(), l.client(nodeA), "city", genesis.RolePayer)
	must(l.t, err)
	l.facts.payer = "city"
	l.endWithDeposits()
}

func (l *life) postedCommand() {
	l.begin("posted command", nodeA, "rename inbox/*.json.tmp", "unlink inbox/*.json")
	e, err := l.committee.SignAsAdmins(trial.Deposit("treasury", 1, "posted"))
	must(l.t, err)
	first := e
	first.Signatures = e.Signatures[:1]
	_, err = l.client(nodeA).Post(l.t.Context(), first)
	must(l.t, err)
	o, err := l.client(nodeA).Submit(l.t.Context(), e)
	must(l.t, err)
	l.acknowledged(o)
	l.await("the inbox is emptied", func(ctx context.Context) error {
		_, err := l.client(nodeA).Inbox(ctx)
		must(l.t, err)
		return l.recorder.missing()
	})
}

func (l *life) orderlyStop() {
	l.begin("orderly stop", nodeC, "rename policy-chain.tmp", "rename audited.tmp")
	l.stop(nodeC)
	l.end()
}

// outrun makes deposits until the logs and the snapshots of the running nodes begin after the journal of a stopped one.
func (l *life) outrun() {
	images := func() []string {
		paths, _ := filepath.Glob(l.path("node-[ab]/raft/snapshots/*[0-9]/image-*")) // the pattern is valid
		for i, path := range paths {
			paths[i] = filepath.Base(path)
		}
		return paths
	}
	old := images()
	l.await("the others have newer images", func(context.Context) error {
		l.deposit()
		if now := images(); slices.ContainsFunc(now, func(image string) bool { return slices.Contains(old, image) }) {
			return fmt.Errorf("they have %v", now)
		}
		return nil
	})
}

func (l *life) catchingUp() {
	l.outrun()
	l.begin("catching up", nodeC, snapshotOffered, snapshotFinished, logSynced, journalMarked, "write journal/leaves/*.plain")
	l.start(nodeC, l.facts)
	l.awaitReady(nodeC)
	l.endWithDeposits()
}

// newIndex gives a node the index of another layout, as an upgrade does.
func (l *life) newIndex() {
	l.stop(nodeC)
	path := l.path(nodeC, "statements.db")
	l.recorder.change(func() {
		index, err := os.ReadFile(path)
		must(l.t, err)
		must(l.t, os.WriteFile(path, bytes.ReplaceAll(index, []byte(" layout "), []byte(" layoux ")), 0o600))
	})
	l.begin("new index", nodeC, "unlink statements.db", "write statements.db", indexSynced)
	l.start(nodeC, l.facts)
	l.awaitReady(nodeC)
	l.checkStatement(nodeC, l.facts)
	l.end()
}

// refusedSnapshot lengthens the file in which a node receives a snapshot, so that the node refuses it.
func (l *life) refusedSnapshot() {
	l.stop(nodeC)
	l.outrun()
	l.begin("refused snapshot", nodeC, "rename offered.tmp", "rename refused/*.json.tmp")
	l.recorder.change(func() {
		l.recorder.before = func(node, kind string) {
			if node == nodeC && kind == "write offered.tmp" && os.Truncate(l.path(nodeC, "offered.tmp"), 1<<20) == nil {
				l.recorder.before = nil
			}
		}
	})
	l.start(nodeC, l.facts)
	l.endWithDeposits()
	l.awaitReady(nodeC)
}

func (l *life) replacement() {
	e := l.replaceCommand()
	o, err := l.client(nodeA).Submit(l.t.Context(), e)
	must(l.t, err)
	l.facts.join = filepath.Join(l.t.TempDir(), "join.json")
	must(l.t, os.WriteFile(l.facts.join, e.JSON(), 0o600))
	l.acknowledged(o)
	old := l.release(nodeC)
	l.begin("replacement", nodeD, "rename join.json.*", "rename cluster.json.tmp", membersReplaced, snapshotOffered, snapshotFinished, logSynced, journalMarked)
	l.start(nodeD, l.facts)
	l.awaitLeaving(old)
	l.awaitReady(nodeD)
	l.endWithDeposits()
	l.recorder.change(func() {
		if _, made := l.recorder.spare["rename removed.json.tmp"]; !made {
			l.t.Error("the replaced node has not recorded its end")
		}
	})
}

// replaceCommand makes the directory of the new node, and the command that admits it.
func (l *life) replaceCommand() envelope.Envelope {
	at := l.addresses[nodeD]
	var node genesis.Node
	l.recorder.change(func() {
		var err error
		node, _, err = nodedir.Init(l.path(nodeD), nodedir.NodeAddresses{Name: nodeD, PeerAddress: at.Peer, APIAddress: "https://" + at.API}, "", rand.Reader)
		must(l.t, err)
	})
	text, err := os.ReadFile(l.path(nodeD, "node.json"))
	must(l.t, err)
	statement, err := envelope.Parse(text)
	must(l.t, err)
	founder, err := nodedir.Open(l.path(nodeA), nil)
	must(l.t, err)
	logKey, err := founder.LogKey(l.committee.Genesis)
	must(l.t, err)
	sealed, err := genesis.SealLogKey(rand.Reader, logKey, node)
	must(l.t, err)
	signed := genesis.SignedNode{Payload: statement.Payload, NodeSignature: statement.Signatures[0].Sig, CosignerSignature: statement.Signatures[1].Sig}
	e, err := l.committee.SignAsAdmins(&fsm.ReplaceNode{Old: nodeC, Node: signed, SealedLogKey: sealed})
	must(l.t, err)
	return e
}

// longJournal sends deposits until a segment of the journal is sealed, and a run of its index is written.
func (l *life) longJournal() {
	l.recorder.begin(phase{name: "long journal", node: nodeA, large: true, expected: []string{
		"rename journal/leaves/*.sealed.tmp", "unlink journal/leaves/*.plain", "rename journal/outcomes/*.sealed.tmp", "rename journal/index/*.run.tmp",
	}})
	const atOnce, enough = 500, 100_000
	for sent := 0; sent < enough && l.recorder.missing() != nil; sent += atOnce {
		batch := make([]envelope.Envelope, atOnce)
		for i := range batch {
			var err error
			batch[i], err = l.committee.SignAsAdmins(trial.Deposit("treasury", 1, fmt.Sprint("many ", sent+i)))
			must(l.t, err)
		}
		for _, result := range l.client(nodeA).SubmitBatch(l.t.Context(), batch) {
			must(l.t, result.Err)
			l.acknowledged(result.Outcome)
		}
	}
	l.end()
}

// recoveries traces the start from some crashes, and so adds crashes during the recovery from a crash.
func (l *life) recoveries() {
	l.recoverFrom("steady writes", snapshotUnlinked, snapshotUnlinked, "unlink raft/snapshots/*.tmp")
	l.recoverFrom("steady writes", journalMarked, "truncate journal/leaves/*.plain", "truncate journal/hashes", "unlink journal/index/*.gen")
	l.recoverFrom("catching up", snapshotFinished, logSynced, "sync raft/log.db.mark")
}

func (l *life) recoverFrom(phase, kind string, expected ...string) {
	var c crash
	l.recorder.change(func() {
		c = l.recorder.first[[2]string{phase, kind}]
		must(l.t, os.RemoveAll(l.root))
		must(l.t, c.files.writeTo(l.root))
		l.recorder.facts = c.facts
	})
	l.begin("recovery from "+c.String(), c.node, expected...)
	for _, name := range c.members() {
		l.start(name, c.facts)
	}
	l.awaitReady(c.members()...)
	l.end()
	l.kill()
}
