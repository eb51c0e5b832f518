package fsm

import (
	"fmt"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// logKey returns the private log key of an era: Assemble draws it first.
func logKey(t interface{ Fatal(...any) }, era int) ed25519.PrivateKey {
	_, key, err := ed25519.GenerateKey(&noise{n: byte(era)})
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// note returns the signed note of a cut, cosigned by the leader's seats.
func (r *rig) note(cut Cut) []byte {
	r.t.Helper()
	g := r.m.View().Genesis()
	cp := proof.Checkpoint{Origin: g.Origin(), Size: cut.Size, Root: cut.Root}
	line, err := proof.SignLog(cp.Origin, logKey(r.t, len(g.Eras())), cp)
	if err != nil {
		r.t.Fatal(err)
	}
	var cosigned []proof.Cosignature
	for _, i := range r.cosignerSeats {
		m, _ := r.m.View().Member(uint8(i))
		cosigned = append(cosigned, proof.Cosign(g.CosignerName(m.Node), r.cosigner[i], uint64(r.now/1000), cp))
	}
	return proof.Assemble(cp, line, cosigned)
}

// nextEra returns the signed file of the next era: three new nodes follow, and the recovery
// keys of the first two seats sign.
func (r *rig) nextEra(change ...func(*genesis.Era)) *genesis.SignedEra {
	r.t.Helper()
	v := r.m.View()
	e := genesis.Era{
		Cluster: v.Cluster(), Number: uint64(len(v.PastEras())) + 1, Previous: v.Era(), CreatedAt: r.now, Reason: "two disks are lost",
		Start: genesis.Start{Size: v.TreeSize(), Root: v.Root(), Entry: v.Number()}, Checkpoint: string(r.note(v.Cut())),
	}
	for _, c := range EffectiveBefore(v.Changes(), v.Cut().Size) {
		signed := ed25519.Sign(logKey(r.t, int(e.Number)-1), []byte(r.m.state.checkpoint(c.Cut).Text()))
		e.LogSignatures = append(e.LogSignatures, [64]byte(signed))
	}
	for i := range 3 {
		e.Nodes = append(e.Nodes, newNode(fmt.Sprintf("new-%d%c", e.Number, 'a'+i), i))
	}
	for _, m := range r.m.state.committee()[:2] {
		e.RecoverySigners = append(e.RecoverySigners, m.RecoverySigner())
	}
	for _, f := range change {
		f(&e)
	}
	return r.signEra(e)
}

// signEra signs with all keys that the file names.
func (r *rig) signEra(e genesis.Era) *genesis.SignedEra {
	r.t.Helper()
	return r.signEraWith(&noise{n: byte(e.Number)}, e)
}

// signEraWith draws the log key of the era from random.
func (r *rig) signEraWith(random *noise, e genesis.Era) *genesis.SignedEra {
	r.t.Helper()
	signed, err := genesis.AssembleEra(random, e)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, s := range e.RecoverySigners {
		err = signed.Sign(testKey(s.Node + " recovery"))
	}
	for _, n := range e.Nodes {
		if err == nil {
			err = signed.Sign(testKey(n.Name))
		}
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return signed
}

// begin begins an era. From then on, the rig is a leader of the new committee.
func (r *rig) begin(e *genesis.SignedEra) *Result {
	r.t.Helper()
	result, err := r.m.BeginEra(e)
	if err != nil {
		r.t.Fatal(err)
	}
	r.log = append(r.log, result.Leaves[0])
	r.genesis, r.last, r.cut, r.node, r.cosigner = r.m.View().Genesis(), result, nil, nil, nil
	r.clockSeats, r.cosignerSeats = []int{0, 1}, []int{0, 1}
	r.addMemberKeys()
	return result
}

// repeat applies a record of the rig's log: an entry, or the file of an era.
func (r *rig) repeat(m *Machine, logged []byte) *Result {
	r.t.Helper()
	if logged[0] == LeafEra {
		result, err := m.ReplayLeaf(logged)
		if err != nil {
			r.t.Fatal(err)
		}
		return result
	}
	e, _ := DecodeEntry(logged)
	return m.Apply(logged, e)
}
