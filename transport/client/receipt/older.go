package receipt

import (
	"encoding/json"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
	"github.com/tallyvault/tallyvault/transport/api"
)

// TrustGenesisFile makes a verifier from the text of a genesis file of any release, also of
// e62c18a4, which [genesis.Parse] does not read. chain is the JSON document that nodes serve at
// /v1/policy. It may be nil if the committee never changed.
func TrustGenesisFile(file, chain []byte) (*Verifier, error) {
	c := api.PolicyChain{Chain: string(proof.FormatChain(nil))}
	if chain != nil {
		c.Chain = ""
		if err := json.Unmarshal(chain, &c); err != nil {
			return nil, wrong(fmt.Errorf("the policy chain is not JSON: %w", err))
		}
	}
	o, err := readOrigin(file)
	if err != nil {
		return nil, wrong(err)
	}
	return o.trust(c)
}

// origin is a genesis of any release. Exactly one of its pointers is set.
type origin struct {
	hash    [32]byte
	current *genesis.Signed
	older   *e62c18a4.Signed
}

func readOrigin(file []byte) (origin, error) {
	if e62c18a4.IsGenesis(file) {
		g, err := e62c18a4.ParseGenesis(file)
		if err != nil {
			return origin{}, err
		}
		return origin{hash: g.Hash, older: g}, nil
	}
	g, err := genesis.Parse(file)
	if err != nil {
		return origin{}, err
	}
	return origin{hash: g.Hash, current: g}, nil
}

func (o origin) trust(c api.PolicyChain) (*Verifier, error) {
	if o.current != nil {
		return trust(o.current, c)
	}
	steps, err := proof.ParseChain([]byte(c.Chain))
	if err != nil {
		return nil, err
	}
	history, err := proof.VerifyChain(o.older.Policy(), steps)
	if err != nil {
		return nil, err
	}
	return &Verifier{History: history, Release: e62c18a4.Name, Assumes: assumesGenesis(o.hash, o.older.ShortHash())}, nil
}
