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
	for _, s := range r.Samples {
		fmt.Fprintf(&b, "Sample: %s Units were struck out on %d of them.\n", s.Words(d), s.Struck)
		if s.Replaced > 0 {
			fmt.Fprintf(&b, "  %s of the draw were replaced or rejected later, or are still open.\n", phrase.Count(uint64(s.Replaced), "reading"))
		}
	}
	switch {
	case len(r.Samples) == 0:
		b.WriteString("Sample: none is in this proof.\n")
	case r.Unsampled > 0:
		fmt.Fprintf(&b, "  %s came later, and took part in no draw.\n", phrase.Count(uint64(r.Unsampled), "reading"))
	}
	b.WriteString(words.WalkedDisputes(r.walked))
	for _, p := range r.walked.Unknown {
		fmt.Fprintf(&b, "Only the known parts of the receipt in leaf %d were checked: a newer release wrote it.\n", p.Leaf)
	}
	if r.Unexplained != "" {
		fmt.Fprintf(&b, "NOT EXPLAINED: %s of the payments. Releases are missing in this proof.\n", money.Amount(r.Unexplained))
	}
	return b.String() + "\n" + limits
}

// Words describes a draw in one or two sentences.
func (s Drawn) Words(d words.Describer) string {
	text := fmt.Sprintf("%d of %s, drawn by %s and %s.", len(s.Meters), phrase.Count(uint64(s.Of), "meter"), d.Signer(s.sample.Verifier.KeyID()), d.Signer(s.sample.Payer.KeyID()))
	if s.sample.Earlier > 0 {
		text += fmt.Sprintf(" This was draw %d for the claim, so ask for the earlier ones.", s.sample.Earlier+1)
	}
	if !s.Known {
		text += " The genesis does not name both keys, so ask the committee whose they are."
	}
	return text
}
