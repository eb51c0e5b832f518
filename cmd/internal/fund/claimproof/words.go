package claimproof

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// shownMeters bounds the meters that one clause names. The JSON output has all.
const shownMeters = 20

// limits returns the facts that the proof cannot show. The page has the same list.
func (r Report) limits() string {
	last := "that the claim has no further rows, that no money went another way, or that nothing happened after this file was made"
	if r.Complete {
		last = "that no row waits for a verdict, that no other sample was drawn, that no money went another way, or that nothing happened after the seals"
	}
	return `This does not prove:
  - that the meters exist, show these values, and were visited: the verifier vouches for that;
  - that the money arrived: the admins have recorded the answer of the bank;
  - ` + last + ".\n"
}

// CompletenessWords says whether receipts can be missing in the proof, and names its gaps.
func (r Report) CompletenessWords() string {
	gaps := strings.Join(r.Gaps.Clauses(), "; ")
	if r.Complete {
		text := fmt.Sprintf("It has %s, sealed by %s.", r.Extent(), words.Line(phrase.List(r.SealedBy, "and")))
		if gaps != "" {
			text += "\nRows that were open or returned then are in no figure: there is " + gaps + "."
		}
		return text
	}
	text := fmt.Sprintf("Genuine receipts, but %s: %s. Ask for a sealed proof.", r.Extent(), r.NotShown)
	if gaps != "" {
		text += "\nINCOMPLETE: it has " + gaps + ". Rows are open or returned, or somebody took receipts out."
	}
	return text
}

// Clauses returns one for each kind of gap.
func (g Gaps) Clauses() (list []string) {
	add := func(missing string, meters []string) {
		if len(meters) > 0 {
			named := words.Line(strings.Join(words.FirstOf(meters, shownMeters), ", "))
			list = append(list, fmt.Sprintf("%s for %s (%s)", missing, phrase.Count(uint64(len(meters)), "meter"), named))
		}
	}
	add("no settlement", g.Unsettled)
	add("no notice of the cut", g.NoNotice)
	if g.NoAgreement {
		list = append(list, "no agreement")
	}
	return list
}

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
	return b.String() + "\n" + r.limits()
}
