package treasury

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// The text is that of release e62c18a4.
func TestDeprecatedStatementText(t *testing.T) {
	until := api.Uint64(900)
	p := api.Position{
		Provider: "sunny", Asset: "BLOCK", Height: 7, Now: 1_760_000_000_000,
		Totals: api.PositionTotals{Credited: "2475", Released: "0", Held: "2475", Receivable: "1980", Available: "0", PaidOut: "0"},
		Markets: []api.PositionMarket{{
			Market: "energy", Held: "2475", Receivable: "1980", Settlements: 2, Rehearsals: 1,
			Due: []api.PositionDue{{Date: "2025-10-09", UntilHeight: until, At: 1_760_000_893_500, Amount: "2475", Settlements: 1}},
		}},
		Lines: []api.Settlement{
			{Market: "energy", Number: 1, Meter: "roof", Payer: "city", Net: "2475", Status: "held", ReleaseHeight: &until},
			{Market: "energy", Number: 2, Meter: "roof", Payer: "city", Net: "1980", Status: "receivable"},
		},
	}
	const want = `Provider sunny, inactive, at height 7, 2025-10-09 08:53:20 UTC. Amounts in minor units of BLOCK.

credited       2,475  all that was settled and paid for
  released         0  past its dispute window
    available      0
    paid out       0
  held         2,475  until its dispute windows end
receivable     1,980  settled; waits for its payer's money

Market energy: 2,475 held, 1,980 receivable, 2 settlements open, 1 rehearsal without money
  available on  amount  settlements  by height  about
  2025-10-09     2,475            1        900  2025-10-09 09:08:13 UTC

settlement  meter  payer    net  status      until height
energy/1    roof   city   2,475  held                 900
energy/2    roof   city   1,980  receivable             -
`
	if got := positionText(p, true); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := positionText(p, false); strings.Contains(got, "energy/1") {
		t.Errorf("without --lines:\n%s", got)
	}
}
