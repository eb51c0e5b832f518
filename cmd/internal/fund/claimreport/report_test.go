package claimreport

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

var dollars = phrase.Money{Symbol: "USD", Decimals: 2}

func proofOf(provider, month string, upTo int64, results api.ClaimResults, amounts api.ClaimAmounts) Proof {
	claimview.AddAmounts(&amounts, api.ClaimAmounts{Claimed: results.Owed.Amount, Accepted: results.Owed.Amount, Owed: results.Owed.Amount})
	return Proof{
		Claim:        api.Claim{Payer: "grant", Provider: provider, Month: month, Results: []api.ClaimResults{results}, Amounts: amounts},
		Completeness: claimproof.Completeness{Complete: upTo > 0, UpTo: upTo},
	}
}

func owed(market, unit, units, amount string) api.ClaimResults {
	return api.ClaimResults{Market: market, Unit: unit, Owed: api.ClaimPart{Units: units, Amount: amount}}
}

// winter has two companies in different markets, no claim in December, and a house that was corrected after its payment.
func winter(t *testing.T, lastSealed int64, h Heading) (Report, string) {
	t.Helper()
	r, err := AddUp([]Proof{
		proofOf("sola", "2027-01", 2_000, owed("mwh", "MWh", "0.0405", "506"), api.ClaimAmounts{Claimed: "101", Struck: "100", Held: "506"}),
		proofOf("sola", "2026-11", 1_000, owed("mwh", "MWh", "1.2", "15000"), api.ClaimAmounts{Paid: "15000"}),
		proofOf("kivu", "2026-11", lastSealed, owed("connections", "connection", "3", "105000"),
			api.ClaimAmounts{Claimed: "35000", Accepted: "35000", Corrected: "35000", Paid: "140000", Overpaid: "35000", Recovered: "20000"}),
	})
	if err != nil {
		t.Fatal(err)
	}
	page, err := r.Page(h, dollars)
	if err != nil {
		t.Fatal(err)
	}
	return r, string(page)
}

// Stored reports are compared with these keys and texts, in this order. So they must never change.
const storedFigures = `completeness: all decisions up to 1970-01-01 00:00:01 UTC
all net connections: 3 connections; all net mwh: 1,240.5 kWh; all owed: 1,205.06 USD; all paid: 1,550.00 USD
name of a row: kivu; of kivu net connections: 3 connections; of kivu net mwh: 0 kWh; of kivu owed: 1,050.00 USD; of kivu paid: 1,400.00 USD
name of a row: sola; of sola net connections: 0 connections; of sola net mwh: 1,240.5 kWh; of sola owed: 155.06 USD; of sola paid: 150.00 USD
all net connections: 3 connections; all net mwh: 1,240.5 kWh; all owed: 1,205.06 USD; all paid: 1,550.00 USD
name of a row: 2026-11; of 2026-11 net connections: 3 connections; of 2026-11 net mwh: 1,200 kWh; of 2026-11 owed: 1,200.00 USD; of 2026-11 paid: 1,550.00 USD
name of a row: 2027-01; of 2027-01 net connections: 0 connections; of 2027-01 net mwh: 40.5 kWh; of 2027-01 owed: 5.06 USD; of 2027-01 paid: 0.00 USD
money claimed: 1,556.07 USD; money struck: -1.00 USD; money rounding: -0.01 USD; money corrected: -350.00 USD; money owed: 1,205.06 USD
money paid: 1,550.00 USD; money held: 5.06 USD; money overpaid: -350.00 USD; money owed: 1,205.06 USD
name of a row: grant/kivu/2026-11; grant/kivu/2026-11 visits: not shown; grant/kivu/2026-11 owed: 1,050.00 USD; grant/kivu/2026-11 paid: 1,400.00 USD
name of a row: grant/sola/2026-11; grant/sola/2026-11 visits: not shown; grant/sola/2026-11 owed: 150.00 USD; grant/sola/2026-11 paid: 150.00 USD
name of a row: grant/sola/2027-01; grant/sola/2027-01 visits: not shown; grant/sola/2027-01 owed: 5.06 USD; grant/sola/2027-01 paid: 0.00 USD
`

const addedFigures = `added: grant/kivu/2026-11: grant/kivu/2026-11; added: grant/kivu/2026-11 corrected: 350.00 USD
added: grant/kivu/2026-11 recovered: 200.00 USD; added: grant/kivu/2026-11 outstanding: 150.00 USD
added: In all: In all; added: In all corrected: 350.00 USD; added: In all recovered: 200.00 USD; added: In all outstanding: 150.00 USD
`

func TestPagesAndVerifiersWithoutRecoveredMoney(t *testing.T) {
	r, page := winter(t, 3_000, Heading{})
	older, _ := explorer.ReportIn(regexp.MustCompile(`<data data-added .*?</data>`).ReplaceAll([]byte(page), nil))
	if err := r.comparePage(older); err != nil || len(r.remarksOn(older)) != 1 {
		t.Errorf("an older page gives %v and %q", err, r.remarksOn(older))
	}
	if found := strings.Count(page, `<data value="`); found != len(older.Figures) {
		t.Errorf("an older verifier finds %d figures, want %d", found, len(older.Figures))
	}
}

func TestFiguresOfAPage(t *testing.T) {
	r, page := winter(t, 3_000, Heading{})
	saved, _ := explorer.ReportIn([]byte(page))
	var got strings.Builder
	for _, f := range saved.Figures {
		fmt.Fprintf(&got, "%s: %s\n", f.Key, f.Text)
	}
	if got.String() != strings.ReplaceAll(storedFigures+addedFigures, "; ", "\n") {
		t.Errorf("the page has\n%s", &got)
	}
	if chart := fmt.Sprint(r.chart()); chart != "[{2026-11 120000} {2026-12 0} {2027-01 506}]" {
		t.Errorf("the chart has %s", chart)
	}
}

func TestOneUnsealedProofLeavesTheReportOpen(t *testing.T) {
	if r, page := winter(t, 0, Heading{}); r.Complete || strings.Contains(page+r.Words(dollars, terminal.None), "all decisions") {
		t.Errorf("the report says %q", r.Extent())
	}
}

func TestEachChangedFigureIsFound(t *testing.T) {
	const name = `<data value="all paid">9</data></script>`
	r, page := winter(t, 3_000, Heading{Cluster: name, Names: map[string]string{"sola": name}})
	compare := func(page string) error {
		saved, _ := explorer.ReportIn([]byte(page))
		return r.comparePage(saved)
	}
	if err := compare(page); err != nil {
		t.Fatalf("a name must stay text: %v", err)
	}
	for _, change := range [][2]string{{"</data>", "0</data>"}, {"<data ", "<span "}} {
		parts := strings.Split(page, change[0])
		for i := 1; i < len(parts); i++ {
			if compare(strings.Join(parts[:i], change[0])+change[1]+strings.Join(parts[i:], change[0])) == nil {
				t.Errorf("figure %d passes with %q", i, change[1])
			}
		}
	}
	if compare(page+name) == nil {
		t.Error("a further figure passes")
	}
}

func TestOtherUnitsAreNotAddedUp(t *testing.T) {
	_, err := AddUp([]Proof{
		proofOf("sola", "2026-11", 1, owed("heat", "MWh", "1", "1"), api.ClaimAmounts{}),
		proofOf("sola", "2026-12", 0, owed("heat", "GWh", "1", "1"), api.ClaimAmounts{}),
	})
	if err == nil {
		t.Error("one unsealed proof gives the unit of all")
	}
}

func TestThePageNamesAChangedUnit(t *testing.T) {
	r, _ := winter(t, 3_000, Heading{})
	r.Proofs[0].Warnings = []string{"The admins have changed a unit."}
	if page, err := r.Page(Heading{}, dollars); !strings.Contains(string(page), "does not confirm its units") {
		t.Errorf("the page is silent: %v", err)
	}
}
