package twin

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/claimproof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

func (h *history) prove() {
	if c, found := pick(h, h.claims().list.Claims); found {
		h.checkProof(c)
	}
}

// checkProof compares the figures of a node with those that a donor computes from the claim's proof.
func (h *history) checkProof(c api.Claim) {
	if _, settled := h.owed[parse(c)]; !settled {
		return
	}
	parameters := fmt.Sprintf(`{"payer":%q,"provider":%q,"month":%q,"more":true}`, c.Payer, c.Provider, c.Month)
	page := must(nodeless.Read(h.node, nodeless.Evidence, parameters))
	file := claimproof.File{Format: claimproof.Format, Claim: c.Name(), Units: map[string]string{}, Commands: page.Commands, Bundles: []api.Bundle{page.Bundle}}
	if page.More != nil {
		file.More = append(file.More, *page.More)
	}
	for _, r := range page.Readings {
		file.Readings = append(file.Readings, receipt.ReadingText{Command: r.Command, Position: r.Position, Text: r.Text})
	}
	report, err := claimproof.Verify(h.verifier(), jsonOf(file))
	if err != nil {
		h.fail("the proof of %s does not verify: %v", c.Name(), err)
	}
	if got, want := provable(report.Claim.Amounts), provable(c.Amounts); got != want {
		h.fail("the proof of %s has %s, and the node %s", c.Name(), jsonOf(got), jsonOf(want))
	}
	h.count("proof")
}

// provable leaves out the amounts that depend on open readings, or on other claims.
func provable(a api.ClaimAmounts) api.ClaimAmounts {
	a.Claimed, a.Open, a.SetOff, a.Overpaid = "", "", "", ""
	return a
}
