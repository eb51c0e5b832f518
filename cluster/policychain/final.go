package policychain

import (
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
)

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
