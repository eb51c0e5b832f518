package words

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// ClaimTable writes the results of a claim by market, and where its money is.
func ClaimTable(money phrase.Money, c api.Claim) string {
	var rows [][]string
	for _, r := range c.Results {
		rows = append(rows, []string{r.Market, "", ""})
		for _, line := range r.Lines() {
			rows = append(rows, []string{"  " + line.Reason, unit.ForPeople(line.Units, r.Unit), money.Amount(line.Amount)})
		}
	}
	rows = append(rows, []string{"In all", "", ""})
	for _, line := range c.Amounts.Lines() {
		rows = append(rows, []string{"  " + line.Reason, "", money.Amount(line.Amount)})
	}
	var b strings.Builder
	b.WriteString(Columns(rows, 1, 2))
	for _, p := range c.Payments {
		fmt.Fprintf(&b, "Bank reference %s: %s, %s.\n", p.Reference, money.Amount(p.Amount), cmp.Or(map[string]string{"sent": "not confirmed by the bank yet"}[p.State], p.State))
	}
	if c.Rehearsal {
		b.WriteString("Settlements in a rehearsal move no money.\n")
	}
	return b.String()
}
