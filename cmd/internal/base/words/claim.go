package words

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ClaimTable writes the results of a claim by market, and where its money is.
func ClaimTable(money phrase.Money, c api.Claim) string {
	return claimTable(money, c, c.Lines())
}

// ProvenClaimTable is [ClaimTable] for a proof, which cannot see money that was set off. So its payable and overpaid
// amounts can differ from a node's, and have other titles.
func ProvenClaimTable(money phrase.Money, c api.Claim) string {
	rests := []api.ClaimReason{
		{Reason: "Paid above the owed amount", ClaimPart: api.ClaimPart{Amount: c.Amounts.Overpaid}},
		{Reason: "Not paid under this claim", ClaimPart: api.ClaimPart{Amount: c.Payable}},
	}
	c.Payable = ""
	c.Amounts.Overpaid = ""
	lines := c.Lines()
	for _, rest := range rests {
		if rest.Amount != "" && rest.Amount != "0" {
			lines = append(lines, rest)
		}
	}
	return claimTable(money, c, lines)
}

func claimTable(money phrase.Money, c api.Claim, amounts []api.ClaimReason) string {
	var rows [][]string
	for _, r := range c.Results {
		rows = append(rows, []string{r.Market, "", ""})
		for _, line := range r.Lines() {
			rows = append(rows, []string{"  " + line.Reason, unit.ForPeople(line.Units, r.Unit), money.Amount(line.Amount)})
		}
	}
	rows = append(rows, []string{"In all", "", ""})
	for _, line := range amounts {
		rows = append(rows, []string{"  " + line.Reason, "", money.Amount(line.Amount)})
	}
	var b strings.Builder
	b.WriteString(Columns(rows, 1, 2))
	for _, p := range c.Transfers() {
		fmt.Fprintf(&b, "Bank reference %s: %s, %s.\n", p.Reference, money.Amount(p.Amount), c.StateOf(p))
		if p.Returned != "" && p.Returned != p.Amount {
			fmt.Fprintf(&b, "  The amount that came back is %s.\n", money.Amount(p.Returned))
		}
	}
	if c.Rehearsal {
		b.WriteString("Settlements in a rehearsal move no money.\n")
	}
	return b.String()
}

// LinesOf returns the lines of an agreement in the form of the rules.
func LinesOf(a api.Agreement) []oracle.Line {
	return Each(a.Lines, func(l api.AgreementLine) oracle.Line {
		line := oracle.Line{Market: l.Market, From: l.From, Until: l.Until}
		if l.UnitPrice != nil {
			line.Priced = true
			line.UnitPrice = uint64(*l.UnitPrice)
		}
		return line
	})
}
