package receipt

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Verifier verifies receipts of one journal.
type Verifier struct {
	// History has the committee for every size of the journal. It is nil after TrustPolicy with a file that names
	// no committee.
	History *proof.History
	Genesis *genesis.Signed // nil after TrustPolicy, and for a genesis of release e62c18a4
	// Release is "e62c18a4" if the genesis is of that release, and otherwise "".
	Release string
	// Assumes lists the facts that the verifier takes on trust, as the rest of a sentence that
	// begins with "This assumes".
	Assumes string

	policy    *proof.PolicyFile // after TrustPolicy
	witnesses *proof.PolicyFile // after Require
	unchecked bool              // the chain names outside witnesses as required
}

// TrustPolicy makes a verifier from the text of a policy file, without any check of its
// keys. name is the name of the file, for messages.
func TrustPolicy(text []byte, name string) (*Verifier, error) {
	t, err := proof.ParsePolicy(text)
	if err != nil {
		return nil, wrongFile(name, err)
	}
	v := &Verifier{
		policy:  &t,
		Assumes: fmt.Sprintf("that %s is the true policy of %s: its keys were believed, not checked", name, originsOf(t)),
	}
	if committee, found := t.Committee(); found {
		v.History, err = proof.VerifyChain(committee, nil)
	}
	return v, err
}

// Require makes the verifier also demand the cosignatures of outside witnesses. text is a policy file without a
// log, so it stays valid when the committee changes. name is the name of the file, for messages.
func (v *Verifier) Require(text []byte, name string) error {
	t, err := proof.ParseWitnesses(text)
	if err == nil && t.Quorum == proof.NoQuorum {
		err = errors.New("its quorum is none, so it demands no witness")
	}
	if err != nil {
		return wrongFile(name, err)
	}
	v.witnesses = &t
	return nil
}

// wrongFile names the file in an error of its parser, which begins with "policy: " as the message of wrong does.
func wrongFile(name string, err error) error {
	return wrong(fmt.Errorf("%s: %s", name, strings.TrimPrefix(err.Error(), "policy: ")))
}

// TrustGenesisHash makes a verifier from the SHA-256 of the genesis payload and a policy
// chain: the JSON document that nodes serve at /v1/policy.
func TrustGenesisHash(hash [32]byte, chain []byte) (*Verifier, error) {
	var c api.PolicyChain
	if err := json.Unmarshal(chain, &c); err != nil {
		return nil, wrong(fmt.Errorf("the policy chain is not JSON: %w", err))
	}
	g, err := readOrigin(c.Genesis)
	if err != nil {
		return nil, wrong(fmt.Errorf("the policy chain's genesis: %w", err))
	}
	if g.hash != hash {
		return nil, wrong(fmt.Errorf("the policy chain begins with genesis %x, not with %x", g.hash, hash))
	}
	v, err := g.trust(c)
	if err != nil {
		return nil, err
	}
	if c.Policy != "" && c.Policy != string(v.History.Newest().Policy.Format()) {
		return nil, wrong(errors.New("the policy that the chain ends with does not follow from it"))
	}
	return v, nil
}

// TrustGenesis makes a verifier from a genesis and the committee's changes since: the
// member "chain" of the document that nodes serve at /v1/policy.
// It may be "" if there were none.
func TrustGenesis(g *genesis.Signed, changes string) (*Verifier, error) {
	if changes == "" {
		changes = string(proof.FormatChain(nil))
	}
	return trust(g, api.PolicyChain{Chain: changes})
}

// TrustGenesisChain is like TrustGenesis, given the whole JSON document that nodes serve at /v1/policy.
func TrustGenesisChain(g *genesis.Signed, chain []byte) (*Verifier, error) {
	var c api.PolicyChain
	if err := json.Unmarshal(chain, &c); err != nil {
		return nil, wrong(fmt.Errorf("the policy chain is not JSON: %w", err))
	}
	return trust(g, c)
}

func trust(g *genesis.Signed, c api.PolicyChain) (*Verifier, error) {
	if err := g.CheckSigned(); err != nil {
		return nil, wrong(err)
	}
	history, err := c.History(g)
	if err != nil {
		return nil, err
	}
	return &Verifier{History: history, Genesis: g, unchecked: c.Witnesses+c.AllWitnesses != "", Assumes: assumesGenesis(g.Hash, g.ShortHash())}, nil
}

func assumesGenesis(hash [32]byte, short string) string {
	return fmt.Sprintf("that %x is the hash of the true genesis (short hash %s), and that the chain leaves out no change of the committee that was in effect; all else follows from it", hash, short)
}

// wrong marks an error as one about the policy.
func wrong(err error) error { return &proof.Error{Part: proof.PartPolicy, Err: err} }

// originsOf names the logs of a policy. A file of any author may have any characters in them.
func originsOf(t proof.PolicyFile) string {
	text := fmt.Sprintf("%.255s", phrase.Escape(t.Logs[0].Origin))
	if slices.ContainsFunc(t.Logs, func(l proof.Log) bool { return l.Origin != t.Logs[0].Origin }) {
		text += " or another one in the file"
	}
	return text
}

// Rule describes the newest policy in words.
func (v *Verifier) Rule() string {
	t, from := v.policy, uint64(0)
	if t == nil {
		t, from = new(v.History.Newest().Policy.File()), v.History.Newest().From
	}
	rule := fmt.Sprintf("journal %s, cosigned by %s", originsOf(*t), t.Words())
	if from > 0 {
		rule += fmt.Sprintf(" from size %d on, and below by the committees before", from)
	}
	switch {
	case v.witnesses != nil:
		rule += "; and by " + v.witnesses.Words()
	case v.unchecked:
		rule += "; the outside witnesses that the committee requires were NOT checked (tallyvault receipt verify RECEIPT --witnesses FILE)"
	}
	return rule
}
