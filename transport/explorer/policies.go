package explorer

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
)

// policyFrom is the policy for checkpoints of a size on, for the script that checks receipts.
type policyFrom struct {
	From   uint64 `json:"from"`
	Policy string `json:"policy"`
	// Units are those of the markets in the genesis. Only the first policy has them.
	Units map[string]string `json:"units,omitempty"`
}

// policiesOf returns the policies that a chain proves, for the script that checks receipts. The outside witnesses count
// from the size on at which the committee required them.
func policiesOf(chain api.PolicyChain, trusted *genesis.Signed) ([]policyFrom, error) {
	history, err := chain.History(trusted)
	if err != nil {
		return nil, err
	}
	outside, err := chain.Outside()
	if err != nil {
		return nil, err
	}
	var list []policyFrom
	versions, since := history.Versions(), uint64(chain.WitnessesFrom)
	for i, version := range versions {
		if version.From < since {
			list = append(list, policyFrom{From: version.From, Policy: string(version.Policy.Format())})
		}
		if i == len(versions)-1 || versions[i+1].From > since {
			list = append(list, policyFrom{From: max(version.From, since), Policy: string(version.Policy.FormatWith(outside))})
		}
	}
	return list, nil
}

// policyFor returns the policy for the checkpoint in a receipt file.
func policyFor(list []policyFrom, file []byte) string {
	p, _ := proof.ParseProof(file) // the script reports a malformed file
	cp, _ := proof.ReadCheckpoint(p.Note)
	for _, from := range slices.Backward(list) {
		if from.From <= cp.Size {
			return from.Policy
		}
	}
	return list[0].Policy
}

// genesis returns the genesis that the reader trusts, or else that of the node.
func (v *visit) genesis(chain api.PolicyChain) (*genesis.Signed, error) {
	if trusted := v.pages.config.Genesis; trusted != nil {
		return trusted, nil
	}
	return genesis.Parse(chain.Genesis)
}

// policies reads the policies of the committee since the genesis. Each must follow from the one before it.
func (v *visit) policies() ([]policyFrom, error) {
	chain, err := try(v, api.GetPolicy, nil)
	if err != nil {
		return nil, err
	}
	trusted, err := v.genesis(chain)
	if err != nil {
		return nil, err
	}
	list, err := policiesOf(chain, trusted)
	if err != nil {
		return nil, &api.Problem{
			Status: http.StatusBadGateway, Cause: "The keys that the node sent do not follow from the genesis.", Detail: err.Error(),
			Recovery: "Do not trust this node. Report it to its operator.",
		}
	}
	list[0].Units = map[string]string{}
	for _, m := range trusted.Markets {
		list[0].Units[m.Market] = m.Unit
	}
	return list, nil
}

// policies serves the keys of the committee, with which the browser checks receipts.
func (p *Pages) policies(w http.ResponseWriter, r *http.Request) {
	v := p.visit(r)
	list, err := v.policies()
	if err != nil {
		p.refuse(w, v, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(list) // the reader may have gone
}

// groupsOf are the groups of digits that people compare once. They stand for the keys of the committee, and for
// how its money is written: with other decimals, a genuine amount looks a hundred times greater. The script of
// a saved receipt computes them too.
func groupsOf(policy string, money phrase.Money) string {
	for strings.HasPrefix(policy, "#") { // comments do not count
		_, policy, _ = strings.Cut(policy, "\n")
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%smoney %s %d\n", policy, money.Symbol, money.Decimals))
	h := hex.EncodeToString(sum[:8])
	return h[:4] + " " + h[4:8] + " " + h[8:12] + " " + h[12:]
}
