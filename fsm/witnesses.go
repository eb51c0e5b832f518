package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

// Limits of the outside witnesses. With those of the nodes, all their cosignatures fit half of a signed note.
const (
	MaxOutsideWitnesses = 8
	maxWitnessURL       = 200
)

const reasonWitnesses = "witnesses"

// SetWitnesses names the witnesses outside the committee.
type SetWitnesses struct {
	ThresholdHeader `doc:"Names all witnesses outside the committee (c2sp.org/tlog-witness). Nodes send them final checkpoints, and publish their cosignatures."`
	Witnesses       []NamedWitness `json:"witnesses" doc:"at most 8; an empty list ends the witnessing"`
	Required        uint32         `json:"required" doc:"how many of them must cosign a checkpoint before nodes serve receipts under it; may be 0"`
}

// NamedWitness is one outside witness.
type NamedWitness struct {
	Key string `json:"key" doc:"its verifier key (vkey) for cosignatures: NAME+HASH+KEY; Ed25519 (type 0x04), or from protocol version 2 on ML-DSA-44 (type 0x06)"`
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
		if err == nil && !w.IsMLDSA() {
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

func (b *SetWitnesses) apply(a *apply, _ []string) ([]Field, *Refusal) {
	outside, err := b.Outside()
	if err != nil || slices.ContainsFunc(outside.Witnesses, a.s.isInside) || outside.HasMLDSA() && a.s.rules.number < rules2 {
		return nil, refuse(InvalidTarget, Field{"reason", reasonWitnesses})
	}

	a.s.witnessing = Witnessing{outside, a.s.edge.Size()}
	return []Field{number("witnesses", uint64(len(outside.Witnesses))), number("required", uint64(outside.Required))}, nil
}

// isInside reports whether a witness has the key or the name of a node.
func (s *state) isInside(w proof.Witness) bool {
	return s.isNodeKey(w.Key) || strings.HasPrefix(w.KeyName, s.genesis.ClusterID())
}

func (c *coder) witnessing(w *Witnessing) {
	decided := SetWitnesses{Required: uint32(w.Required)}
	c.U64(&w.Since)
	c.U32(&decided.Required)
	for i := 0; c.More(i < len(w.Witnesses)); i++ {
		var named NamedWitness
		if !c.Reading() {
			named = NamedWitness{w.Witnesses[i].VKey(), w.Witnesses[i].URL}
		}
		c.Text(&named.Key, &named.URL)
		decided.Witnesses = append(decided.Witnesses, named)
	}
	if c.Reading() {
		var err error
		w.Outside, err = decided.Outside()
		c.Fail(err)
	}
}
