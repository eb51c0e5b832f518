package fsm

import (
	"fmt"
	"strings"

	"golang.org/x/crypto/cryptobyte"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

// Limits of the outside witnesses. With the nodes, all their cosignatures fit the 10 KiB that witnesses accept.
const (
	MaxOutsideWitnesses = 8
	maxWitnessURL       = 200
)

const reasonWitnesses = "witnesses"

// SetWitnesses names the witnesses outside the committee.
type SetWitnesses struct {
	ThresholdHeader `doc:"Names all witnesses outside the committee (c2sp.org/tlog-witness). Nodes send them each final checkpoint, and publish their cosignatures."`
	Witnesses       []NamedWitness `json:"witnesses" doc:"at most 8; an empty list ends the witnessing"`
	Required        uint32         `json:"required" doc:"how many of them must cosign a checkpoint before nodes serve receipts under it; may be 0"`
}

// NamedWitness is one outside witness.
type NamedWitness struct {
	Key string `json:"key" doc:"its verifier key (vkey) for cosignature/v1: NAME+HASH+KEY"`
	URL string `json:"url" doc:"the address that /add-checkpoint follows; at most 200 bytes"`
}

// Outside returns the witnesses of the command, or the reason why no cluster accepts them.
func (b *SetWitnesses) Outside() (proof.Outside, error) {
	if len(b.Witnesses) > MaxOutsideWitnesses {
		return proof.Outside{}, fmt.Errorf("%d witnesses, want at most %d", len(b.Witnesses), MaxOutsideWitnesses)
	}
	o := proof.Outside{Required: int(min(b.Required, MaxOutsideWitnesses+1))}
	for i, named := range b.Witnesses {
		w, err := proof.OutsideWitness(named.Key, named.URL)
		if err == nil {
			_, err = signature.CheckPublicKey(w.Key)
		}
		if err == nil && (len(w.URL) > maxWitnessURL || strings.ContainsAny(w.URL, "@?")) {
			err = fmt.Errorf("its URL is public, so it may have at most %d bytes, no password and no query", maxWitnessURL)
		}
		if err != nil {
			return proof.Outside{}, fmt.Errorf("witness %d: %w", i+1, err)
		}
		o.Witnesses = append(o.Witnesses, w)
	}
	return o, o.Validate()
}

// Witnessing is the committee's decision about outside witnesses.
type Witnessing struct {
	proof.Outside
	// Since is the size of the journal at the decision.
	Since uint64
}

// Witnessing returns the outside witnesses. No rule of the state depends on their cosignatures.
func (v *View) Witnessing() Witnessing { return v.state.witnessing }

func (a *apply) setWitnesses(b *SetWitnesses) ([]Field, *Refusal) {
	outside, err := b.Outside()
	if err != nil || !a.s.areOutside(outside.Witnesses) {
		return nil, refuse(InvalidTarget, Field{"reason", reasonWitnesses})
	}

	a.s.witnessing = Witnessing{outside, a.s.edge.Size()}
	return []Field{number("witnesses", uint64(len(outside.Witnesses))), number("required", uint64(outside.Required))}, nil
}

// areOutside reports whether no witness has the key or the name of a node.
func (s *state) areOutside(witnesses []proof.Witness) bool {
	for _, w := range witnesses {
		if s.isNodeKey(w.Key) || strings.HasPrefix(w.KeyName, s.genesis.ClusterID()) {
			return false
		}
	}
	return true
}

func (w Witnessing) add(b *cryptobyte.Builder) {
	b.AddUint64(w.Since)
	b.AddUint32(uint32(w.Required))
	for _, witness := range w.Witnesses {
		addText(b, witness.VKey())
		addText(b, witness.URL)
	}
}

func (w *Witnessing) read(in *cryptobyte.String) bool {
	var decided SetWitnesses
	ok := in.ReadUint64(&w.Since) && in.ReadUint32(&decided.Required)
	for ok && !in.Empty() {
		var named NamedWitness
		ok = readText(in, &named.Key) && readText(in, &named.URL)
		decided.Witnesses = append(decided.Witnesses, named)
	}
	var err error
	w.Outside, err = decided.Outside()
	return ok && err == nil && w.Since > 0
}
