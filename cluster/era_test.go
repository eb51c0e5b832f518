package cluster

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cluster/policychain"
	"github.com/tallyvault/tallyvault/cluster/snapshot"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// eraRig drives a state machine and its journal through a recovery, without Raft.
type eraRig struct {
	*committee
	machine *fsm.Machine
	journal *journal.Journal
	at      int64
	cut     fsm.Cut
}

func newEraRig(t *testing.T) *eraRig {
	c := newCommittee(t)
	m, err := fsm.New(c.genesis)
	if err != nil {
		t.Fatal(err)
	}
	return &eraRig{committee: c, machine: m, journal: openJournal(t), at: c.genesis.CreatedAt}
}

func (r *eraRig) record(result *fsm.Result) {
	r.t.Helper()
	if result.Refused {
		r.t.Fatal("the entry is refused")
	}
	if result.Cut != nil {
		r.cut = *result.Cut
	}
	if err := writeResult(r.journal, result); err != nil {
		r.t.Fatal(err)
	}
}

func (r *eraRig) apply(e *fsm.Entry) {
	r.t.Helper()
	e.Number, e.At = r.machine.Number()+1, r.at
	r.record(r.machine.Apply(e.Encode(), e))
}

func (r *eraRig) checkpoint() proof.Checkpoint {
	return proof.Checkpoint{Origin: r.genesis.Origin(), Size: r.cut.Size, Root: r.cut.Root}
}

// tick applies a tick that marks a cut. These seats have cosigned the cut before.
func (r *eraRig) tick(seats ...int) {
	r.t.Helper()
	r.at += 1_000
	v := r.machine.View()
	e := &fsm.Entry{Cut: true}
	for _, i := range []int{0, 1} {
		s := fsm.ClockStatement{Node: uint8(i), At: r.at}
		copy(s.Sig[:], ed25519.Sign(r.keys[i].node, fsm.ClockStatementMessage(v.Cluster(), v.Era(), v.Tick()+1, r.at, 0)))
		e.ClockStatements = append(e.ClockStatements, s)
	}
	if len(seats) > 0 {
		e.Cosigned = &fsm.Cosigned{Cut: r.cut.Number}
	}
	for _, i := range seats {
		s := fsm.Cosignature{Node: uint8(i), Time: uint64(r.at / 1_000)}
		copy(s.Sig[:], ed25519.Sign(r.keys[i].cosigner, proof.CosignedMessage(s.Time, r.checkpoint())))
		e.Cosigned.Signatures = append(e.Cosigned.Signatures, s)
	}
	r.apply(e)
}

// replaceLast replaces the last node of the committee.
func (r *eraRig) replaceLast() {
	r.t.Helper()
	k, n := r.newNode(len(r.keys))
	signed, err := genesis.SignNode(n, k.node, k.cosigner)
	if err != nil {
		r.t.Fatal(err)
	}
	file, _, err := genesis.ReadSignedNode(signed.JSON())
	if err != nil {
		r.t.Fatal(err)
	}
	sealed, err := genesis.SealLogKey(rand.Reader, r.logKey(), n)
	if err != nil {
		r.t.Fatal(err)
	}
	body := fsm.ReplaceNode{ThresholdHeader: r.threshold(), Old: r.genesis.Nodes[2].Name, Node: file, SealedLogKey: sealed}
	r.apply(&fsm.Entry{Commands: []*fsm.Command{r.command(body, "replace_node", "alice", "bob")}})
	r.keys = append(r.keys, k)
	r.tick()
	r.tick(0, 1, 3)
	r.tick()
	if _, pending := r.machine.View().Pending(); pending {
		r.t.Fatal("the new node has not joined")
	}
}

// newNode returns a node for a seat. No two eras have nodes of the same name.
func (r *eraRig) newNode(seat int) (nodeKeys, genesis.Node) {
	k := nodeKeys{node: newKey(r.t), cosigner: newKey(r.t)}
	if _, err := rand.Read(k.sealing[:]); err != nil {
		r.t.Fatal(err)
	}
	return k, k.statement(7*len(r.genesis.Eras())+seat, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7_000 + seat})
}

func (r *eraRig) logKey() ed25519.PrivateKey {
	key, err := r.genesis.OpenLogKey(r.genesis.Nodes[0].Name, r.keys[0].sealing)
	if err != nil {
		r.t.Fatal(err)
	}
	return key
}

// note returns the final checkpoint of the newest cut.
func (r *eraRig) note() []byte {
	r.t.Helper()
	cp := r.checkpoint()
	line, err := proof.SignLog(cp.Origin, r.logKey(), cp)
	if err != nil {
		r.t.Fatal(err)
	}
	var signed []proof.Cosignature
	for _, i := range []int{0, 1} {
		signed = append(signed, proof.Cosign(r.genesis.CosignerName(r.genesis.Nodes[i]), r.keys[i].cosigner, uint64(r.at/1_000), cp))
	}
	return proof.Assemble(cp, line, signed)
}

func (r *eraRig) chain() []proof.Step {
	r.t.Helper()
	p := policychain.Prover{View: r.machine.View(), Journal: r.journal, Leaf: r.journal.Leaf, LogKey: r.logKey()}
	steps, err := p.Prove(r.checkpoint(), r.note())
	if err != nil {
		r.t.Fatal(err)
	}
	return steps
}

// recover begins an era with three new nodes. The recovery keys of the first two seats sign.
func (r *eraRig) recover() {
	r.t.Helper()
	plan, err := r.machine.View().PlanEra(r.note(), r.chain())
	if err != nil {
		r.t.Fatal(err)
	}
	plan.CreatedAt, plan.Reason = r.at, "two disks are lost"
	var keys []nodeKeys
	for i := range 3 {
		k, n := r.newNode(4 + i)
		keys, plan.Nodes = append(keys, k), append(plan.Nodes, n)
	}
	for _, n := range r.genesis.Nodes[:2] {
		plan.RecoverySigners = append(plan.RecoverySigners, n.RecoverySigner())
	}
	e, err := genesis.AssembleEra(rand.Reader, plan)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, n := range r.genesis.Nodes[:2] {
		if err := e.Sign(simKey(fmt.Sprint("recovery ", int(n.Name[len(n.Name)-1]-'a')))); err != nil {
			r.t.Fatal(err)
		}
	}
	for _, k := range keys {
		if err := e.Sign(k.node); err != nil {
			r.t.Fatal(err)
		}
	}
	result, err := r.machine.BeginEra(e)
	if err != nil {
		r.t.Fatal(err)
	}
	r.record(result)
	r.genesis, r.era, r.keys = r.machine.View().Genesis(), r.machine.View().Era(), keys
}

// A backup writes its chain before its checkpoint, so an interrupted run leaves a chain with later changes.
func TestEraIsPlannedWithANewerChain(t *testing.T) {
	r := newEraRig(t)
	r.tick()
	view, note := r.machine.View(), r.note()
	r.replaceLast()
	if plan, err := view.PlanEra(note, r.chain()); err != nil || len(plan.LogSignatures) != 0 {
		t.Errorf("the plan has %d signatures of changes: %v", len(plan.LogSignatures), err)
	}
}

// The genesis alone suffices to follow the committee through two recoveries, with a change of
// the committee in each era. Audits and snapshots pass them too.
func TestHistoryAcrossEras(t *testing.T) {
	r := newEraRig(t)
	founding := r.genesis
	r.tick()
	r.replaceLast()
	old := r.note()
	for range 2 {
		r.recover()
		r.tick()
		r.replaceLast()
	}
	steps, err := proof.ParseChain(proof.FormatChain(r.chain()))
	if err != nil {
		t.Fatal(err)
	}
	h, err := founding.VerifyChain(steps)
	if err != nil {
		t.Fatal(err)
	}
	v := r.machine.View()
	if len(steps) != 5 || h.Newest().Policy.Hash() != v.Policy().Hash() || h.Newest().Era != 2 {
		t.Errorf("%d steps lead to era %d", len(steps), h.Newest().Era)
	}
	for _, term := range h.Versions() {
		if term.Policy.Hash() != v.PolicyAt(term.From).Hash() {
			t.Errorf("from size %d on, the chain and the state have different policies", term.From)
		}
	}
	for _, note := range [][]byte{old, r.note()} {
		if _, _, err := h.VerifyCheckpoint(note); err != nil {
			t.Error(err)
		}
	}
	r.checkAudit(founding)
	r.checkTail(founding, steps)
}

func (r *eraRig) checkAudit(founding *genesis.Signed) {
	r.t.Helper()
	var leaves sliceSource
	err := r.journal.Leaves(0, r.journal.Size(), func(_ uint64, leaf []byte) error {
		leaves = append(leaves, bytes.Clone(leaf))
		return nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	report, err := audit.Run(r.t.Context(), audit.Config{Genesis: founding, Source: leaves, Checkpoint: r.note(), Workers: 1})
	if err != nil || !report.Clean() || report.Digest != r.machine.View().Digest() {
		r.t.Errorf("audit: %v, %v", err, report.FirstMismatch)
	}
}

// checkTail sends a snapshot whose tail begins with the genesis.
func (r *eraRig) checkTail(founding *genesis.Signed, steps []proof.Step) {
	r.t.Helper()
	base, err := snapshot.GenesisBase(founding)
	if err != nil {
		r.t.Fatal(err)
	}
	file := completeFile{snapshot.Snapshot{Base: base, State: r.machine.View(), Chain: proof.FormatChain(steps), Evidence: r.note()}, r.journal.Leaves}
	receiver := snapshot.Receiver{
		Genesis: founding, Verify: newVerifier().verify,
		KnownTrees: func(uint64) ([]proof.Checkpoint, error) { return nil, nil },
		FetchProof: func(uint64, uint64, func(tlog.TreeProof) error) error { return nil },
	}
	state, err := receiver.Read(bytes.NewReader(file.bytes(r.t)))
	if err != nil || state.Machine.View().Digest() != r.machine.View().Digest() {
		r.t.Errorf("snapshot: %v", err)
	}
}
