package claimproof

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// limits are the facts that no proof of a claim can show. The page has the same list.
const limits = `This does not prove:
  - that the meters exist and show these values: the verifier vouches for that;
  - that the money arrived: the admins have recorded the answer of the bank;
  - that the claim has no further rows, that no money went another way, or that nothing happened after this file was made.
`

// Summary returns a clause with the main amounts.
func (r Report) Summary(money phrase.Money) string {
	a := r.Claim.Amounts
	parts := []string{money.Amount(a.Accepted) + " accepted"}
	if a.Corrected != "0" {
		parts = append(parts, money.Amount(a.Corrected)+" corrected")
	}
	if a.Owed != a.Accepted {
		parts = append(parts, money.Amount(a.Owed)+" owed")
	}
	parts = append(parts, money.Amount(a.Paid)+" paid")
	if n := len(r.Claim.Returns); n > 0 {
		parts = append(parts, phrase.Count(uint64(n), "transfer")+" came back")
	}
	return strings.Join(parts, ", ")
}

// Words describes a verified proof.
func (r Report) Words(d words.Describer, money phrase.Money) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Claim %s: %s, %s.\n\n", r.Claim.Name(), phrase.Count(uint64(r.Claim.Rows), "meter"), r.Summary(money))
	fmt.Fprintf(&b, "%s\n", words.ProvenClaimTable(money, r.Claim))
	if r.agreement != nil {
		fmt.Fprintf(&b, "Agreement: version %s, signed by %s.\n", r.agreement.Fact("version"), phrase.List(r.agreement.Signers, "and"))
	}
	fmt.Fprintf(&b, "Readings: %s, accepted by %s. The provider's signature was verified for %s.\n",
		phrase.Number(uint64(r.Readings)), phrase.List(r.Oracles, "and"), phrase.Number(uint64(r.Signed)))
	b.WriteString(r.sampleWords(d))
	b.WriteString(words.WalkedDisputes(r.walked))
	for _, p := range r.walked.Unknown {
		fmt.Fprintf(&b, "Only the known parts of the receipt in leaf %d were checked: a newer release wrote it.\n", p.Leaf)
	}
	if r.Unexplained != "" {
		fmt.Fprintf(&b, "NOT EXPLAINED: %s of the payments. Releases are missing in this proof.\n", money.Amount(r.Unexplained))
	}
	return b.String() + "\n" + limits
}
