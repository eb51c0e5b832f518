package twin

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

func (h *history) prove() {
	h.rememberSeals()
	if c, found := pick(h, h.claims().list.Claims); found {
		h.checkProof(c)
	}
}

func parametersOf(c api.Claim, members string) string {
	return fmt.Sprintf(`{"payer":%q,"provider":%q,"month":%q,%s}`, c.Payer, c.Provider, c.Month, members)
}

// sealedProof has the seals of two nodes.
func (h *history) sealedProof(c api.Claim) claimproof.File {
	page := must(nodeless.Read(h.node, nodeless.Evidence, parametersOf(c, `"more":true,"checkpoint":true`)))
	file := claimproof.New(c, nil)
	file.Add(page)
	var seals []api.ClaimSeal
	for _, node := range h.view().Genesis().Nodes[1:] {
		seals = append(seals, h.sealBy(node.Name, c, must(proof.ReadCheckpoint([]byte(page.Checkpoint)))))
	}
	file.AddSeals(page.Checkpoint, seals)
	if h.sealBy("any", c, proof.Checkpoint{Size: h.node.Awaited}).Leaves != file.Seals[0].Leaves {
		h.fail("the node waits for %d leaves, and %s has changed since", h.node.Awaited, c.Name())
	}
	return *file
}

// checkAllProofs ends a history. Altering a proof takes long, so only the test in Chromium gets each claim.
func (h *history) checkAllProofs() {
	h.checkPastSeals()
	every := 6
	if *proofsFolder != "" {
		every = 1
	}
	for i, c := range h.claims().list.Claims {
		h.checkProof(c)
		if _, settled := h.owed[parse(c)]; settled && i%every == 0 {
			h.checkAltered(c)
		}
	}
}

// checkProof compares the figures of a node with those that a donor computes from the claim's proof.
func (h *history) checkProof(c api.Claim) {
	if _, settled := h.owed[parse(c)]; !settled {
		return
	}
	report, err := claimproof.Verify(h.verifier(), jsonOf(h.sealedProof(c)))
	if err != nil {
		h.fail("the proof of %s does not verify: %v", c.Name(), err)
	}
	if got, want := provable(report.Claim.Amounts), provable(c.Amounts); got != want {
		h.fail("the proof of %s has %s, and the node %s", c.Name(), jsonOf(got), jsonOf(want))
	}
	if !report.Complete || report.Gaps.NoAgreement || len(report.Gaps.NoNotice) > 0 {
		h.fail("the whole proof of %s: %s", c.Name(), report.CompletenessWords())
	}
	h.count("proof")
}

// provable leaves out the amounts that depend on open readings, or on other claims.
func provable(a api.ClaimAmounts) api.ClaimAmounts {
	a.Claimed, a.Open, a.SetOff, a.Overpaid = "", "", "", ""
	return a
}
