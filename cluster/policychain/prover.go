// Package policychain proves every change of the committee and every new era from genesis on
// (package proof has the format). Nothing of the chain is stored: entry headers contain the
// cosignatures of each transition, era files contain the last checkpoint of the era before,
// and the signature of a log key is deterministic.
package policychain

import (
	"errors"
	"fmt"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// A Prover makes policy chains from the data of one node.
type Prover struct {
	View    *fsm.View
	Journal *journal.Journal
	Leaf    func(i uint64) ([]byte, error)
	LogKey  ed25519.PrivateKey // of the current era
}

// A link is the fact that one step of the chain proves: a change of the committee, or a new era.
type link struct {
	change  fsm.Change
	members []fsm.Member
	logLine string // signature line of the log under the transition; "" in the current era
	origin  string
	cluster *genesis.Signed
	era     *genesis.SignedEra // nil for a change
}

// Prove returns the steps that a final checkpoint includes.
func (p *Prover) Prove(published proof.Checkpoint, note []byte) ([]proof.Step, error) {
	if published.Size == 0 {
		return nil, nil
	}
	links := p.links(published)
	steps := make([]proof.Step, len(links))
	// Each step is proven under the note with which the next one begins, because the same
	// committee cosigned it. The last step is proven under the newest note.
	size := published.Size
	for i := len(links) - 1; i >= 0; i-- {
		var err error
		if l := links[i]; l.era != nil {
			steps[i].Era, size, note, err = p.proveEra(l.era, size, note)
		} else {
			steps[i], size, note, err = p.proveChange(l, size, note)
		}
		if err != nil {
			return nil, err
		}
	}
	return steps, nil
}

// links lists the steps that a checkpoint includes, oldest first.
func (p *Prover) links(published proof.Checkpoint) (links []link) {
	eras := p.View.Genesis().Eras()
	for i, past := range p.View.PastEras() {
		origin := past.Founding.Origin()
		last, _ := proof.ReadCheckpoint([]byte(eras[i].Checkpoint)) // valid in every state
		if origin == published.Origin {
			last = published
		}
		for n, c := range fsm.EffectiveBefore(past.Changes, last.Size) {
			line := proof.LogLine(origin, past.Founding.LogKey, eras[i].LogSignatures[n])
			links = append(links, link{change: c, members: past.Members(), logLine: line, origin: origin, cluster: past.Founding})
		}
		if origin == published.Origin {
			return links
		}
		links = append(links, link{era: eras[i]})
	}
	for _, c := range fsm.EffectiveBefore(p.View.Changes(), published.Size) {
		links = append(links, link{change: c, members: p.View.Members(), origin: p.View.Origin(), cluster: p.View.Genesis()})
	}
	return links
}

// proveEra proves an era file under a note of its era. It returns the last checkpoint of the
// era before.
func (p *Prover) proveEra(e *genesis.SignedEra, size uint64, note []byte) (*proof.EraStep, uint64, []byte, error) {
	last, err := proof.ReadCheckpoint([]byte(e.Checkpoint))
	if err != nil {
		return nil, 0, nil, err
	}
	file, err := p.ProveLeaf(e.Start.Size, size, note)
	if err != nil {
		return nil, 0, nil, fmt.Errorf("prove era %d: %w", e.Number, err)
	}
	path, err := p.Journal.ProveTree(size, last.Size)
	if err != nil {
		return nil, 0, nil, fmt.Errorf("prove that era %d continues the journal: %w", e.Number, err)
	}
	return &proof.EraStep{File: file, Path: path}, last.Size, []byte(e.Checkpoint), nil
}

// proveChange proves a change whose effect is under the note. It returns the transition.
func (p *Prover) proveChange(l link, size uint64, note []byte) (s proof.Step, before uint64, transition []byte, err error) {
	if s.Effective, err = p.ProveLeaf(l.change.Ended, size, note); err == nil {
		transition, err = p.transition(l)
	}
	if err == nil {
		s.Decided, err = p.ProveLeaf(l.change.Decided, l.change.Cut.Size, transition)
	}
	if err != nil {
		return s, 0, nil, fmt.Errorf("prove change %d of the committee: %w", l.change.Number, err)
	}
	return s, l.change.Cut.Size, transition, nil
}

// ProveLeaf returns the receipt file of a leaf under a given note.
func (p *Prover) ProveLeaf(i, size uint64, note []byte) ([]byte, error) {
	leaf, err := p.Leaf(i)
	if err != nil {
		return nil, err
	}
	path, err := p.Journal.ProveRecord(size, i)
	if err != nil {
		return nil, err
	}
	return proof.FormatProof(leaf, i, path, note), nil
}

// transition rebuilds the note that put a change into effect, from the entry header that
// has its cosignatures.
func (p *Prover) transition(l link) ([]byte, error) {
	leaf, err := p.Leaf(l.change.Header)
	if err != nil {
		return nil, err
	}
	if len(leaf) == 0 || leaf[0] != fsm.LeafHeader {
		return nil, fmt.Errorf("leaf %d is not an entry header", l.change.Header)
	}
	header, _, err := fsm.DecodeHeader(leaf[1:])
	if err != nil {
		return nil, err
	}
	if header.Cosigned == nil {
		return nil, errors.New("the entry header has no cosignatures")
	}
	cp := proof.Checkpoint{Origin: l.origin, Size: l.change.Cut.Size, Root: l.change.Cut.Root}
	line := l.logLine
	if line == "" {
		if line, err = proof.SignLog(l.origin, p.LogKey, cp); err != nil {
			return nil, err
		}
	}
	var cosigned []proof.Cosignature
	for _, s := range header.Cosigned.Signatures {
		if int(s.Node) >= len(l.members) {
			return nil, fmt.Errorf("no member has seat %d", s.Node)
		}
		m := l.members[s.Node]
		cosigned = append(cosigned, proof.NewCosignature(l.cluster.CosignerName(m.Node), m.CosignerKey, s.Time, s.Sig))
	}
	return proof.Assemble(cp, line, cosigned), nil
}

// FinalNote rebuilds the note of the newest cut that the state records as final, from the entry
// header that has its cosignatures.
func (p *Prover) FinalNote() ([]byte, error) {
	final := p.View.Final()
	if final.Size == 0 {
		return nil, errors.New("the journal records no final cut")
	}
	for i := final.Size; i < p.View.TreeSize(); i++ {
		leaf, err := p.Leaf(i)
		if err != nil {
			return nil, err
		}
		if len(leaf) == 0 || leaf[0] != fsm.LeafHeader {
			continue
		}
		header, _, err := fsm.DecodeHeader(leaf[1:])
		if err != nil {
			return nil, err
		}
		if header.Cosigned != nil && header.Cosigned.Cut == final.Number {
			return p.transition(link{change: fsm.Change{Cut: final, Header: i}, members: p.View.Members(), origin: p.View.Origin(), cluster: p.View.Genesis()})
		}
	}
	return nil, fmt.Errorf("no entry header has the cosignatures of cut %d", final.Number)
}
