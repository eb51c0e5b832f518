package accounting

import (
	"maps"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// TestMonthsFollowEachOther compares the balances at the end of a month with those at the start of
// the next one. Income and expenses become the results of earlier months.
func TestMonthsFollowEachOther(t *testing.T) {
	months := []string{"2026-08", "2026-09", "2026-10", "2026-11", "2026-12"}
	for i, month := range months[1:] {
		carried := map[string]*big.Int{}
		for account, balance := range booksOf(t, months[i]).closing {
			if temporary(account) {
				account = results
			}
			add(carried, posting{account, balance})
		}
		maps.DeleteFunc(carried, func(_ string, balance *big.Int) bool { return balance.Sign() == 0 })
		opening := booksOf(t, month).opening
		if !maps.EqualFunc(carried, opening, func(a, b *big.Int) bool { return a.Cmp(b) == 0 }) {
			t.Errorf("%s ends with %v, but %s begins with %v", months[i], carried, month, opening)
		}
	}
}

// TestMonthStaysTheSame writes a month that is over again, after the cluster went on.
func TestMonthStaysTheSame(t *testing.T) {
	all := autumn()
	var texts [2]strings.Builder
	for i, receipts := range [][][]byte{all[:6], all} {
		period, _ := Month("2026-10")
		e := exportOf(t, []string{"2026-11-01", "2026-12-24"}[i], receipts...)
		e.Index += 50
		b, err := New(e, euros, period)
		if err == nil {
			err = addAll(b, receipts...)
		}
		if err == nil {
			err = b.WriteJournal(&texts[i])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if texts[0].String() != texts[1].String() {
		t.Errorf("October was\n%s\nand is now\n%s", texts[0].String(), texts[1].String())
	}
}

func TestBooksRejectDifferences(t *testing.T) {
	first, second := deposited("2026-10-09", "treasury", large, "1"), deposited("2026-10-09", "payer/city", "5", "2")
	export := exportOf(t, "2026-10-10", first, second)
	for _, test := range []struct {
		name     string
		receipts [][]byte
		want     string
	}{
		{"a receipt is missing", [][]byte{first}, "account external/BLOCK has debits of " + large},
		{"a receipt too many", [][]byte{first, second, second}, "account external/BLOCK has debits of"},
		{"another account", [][]byte{first, deposited("2026-10-09", "payer/gone", "5", "2")}, "account payer/city has debits of 0 and credits of 0 in the receipts, but 0 and 5 in the export"},
	} {
		b, err := New(export, euros, Period{})
		if err != nil {
			t.Fatal(err)
		}
		if err := addAll(b, test.receipts...); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: error %v, want one with %q", test.name, err, test.want)
		}
	}
	export.Accounts[0].Asset = "USD"
	if _, err := New(export, euros, Period{}); err == nil {
		t.Error("an account in another currency was accepted")
	}
}

// TestBooksEndWithTheExport adds a receipt that is newer than the export.
func TestBooksEndWithTheExport(t *testing.T) {
	b, err := New(exportOf(t, "2026-10-10"), euros, Period{})
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Add(100, deposited("2026-10-09", "treasury", "1", "1")); err != nil || len(b.transactions) > 0 {
		t.Errorf("error %v, %d transactions", err, len(b.transactions))
	}
}

// TestNames shows the name of a payer, and not for a payee with the same id.
func TestNames(t *testing.T) {
	e := exportOf(t, "2026-12-24", autumn()...)
	for i := range e.Accounts {
		if e.Accounts[i].Account == "payer/city" {
			e.Accounts[i].DisplayName = "City of Linz"
		}
	}
	b, err := New(e, euros, Period{})
	if err == nil {
		err = addAll(b, autumn()...)
	}
	if err != nil {
		t.Fatal(err)
	}
	if text := journalOf(t, b); !strings.Contains(text, "(10) City of Linz (city) | bank, 1 / x, deposit") || !strings.Contains(text, " acme | ") {
		t.Error(text)
	}
}

func TestMeanPricesAreNamed(t *testing.T) {
	for _, c := range []struct {
		series api.ExportedSeries
		want   string
	}{
		{api.ExportedSeries{Market: "spot", Unit: "MWh", Start: 99}, ", 8 kWh at 50.63 EUR per MWh (0.05063 EUR per kWh) on average"},
		{api.ExportedSeries{Market: "spot", Unit: "MWh", Start: 100}, ""},
		{api.ExportedSeries{Market: "other", Unit: "MWh", Start: 99}, ""},
	} {
		b := Books{export: api.TreasuryExport{Series: []api.ExportedSeries{c.series}}, money: euros}
		got := b.describe(&fsm.SettlementReceipt{Market: "spot", Settlement: 3, Meter: "roof", Provider: "sunny", Delta: 8_000, Decimals: 6, UnitPrice: 5_063, ToMeasuredAt: 100})
		if want := "settlement spot/3: meter roof of sunny" + c.want; got.text != want {
			t.Errorf("%q, want %q", got.text, want)
		}
	}
}

func TestPeriods(t *testing.T) {
	month, err := Month("2026-12")
	if days, err2 := Days("2026-12-01", "2027-01-01"); err != nil || err2 != nil || month != days {
		t.Errorf("%v, %v; %v, %v", month, err, days, err2)
	}
	for _, bad := range [][2]string{{"2026-12-01", "2026-12-01"}, {"2026-12-02", "2026-12-01"}, {"1.12.2026", ""}, {"", "2026-13-01"}} {
		if p, err := Days(bad[0], bad[1]); err == nil {
			t.Errorf("%q was accepted as %v", bad, p)
		}
	}
	if p, err := Month("2026-13"); err == nil {
		t.Errorf("month 13 was accepted as %v", p)
	}
	if _, err := New(exportOf(t, "2026-11-30"), euros, month); err == nil {
		t.Error("a month that has not begun was accepted")
	}
}

// TestPageExplainsAccounts requires every group of accounts in the chart of accounts.
func TestPageExplainsAccounts(t *testing.T) {
	page, err := os.ReadFile("../../../../../runbooks/accounting.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range slices.Concat(groups, (&Books{days: &bankDays{}}).groups()) {
		if !strings.Contains(string(page), "`"+g.name+"` ") {
			t.Errorf("runbooks/accounting.md does not explain %s", g.name)
		}
	}
	for account := range booksOf(t, "").closing {
		if !slices.ContainsFunc(groups, func(g group) bool { return strings.HasPrefix(account, g.name) }) {
			t.Errorf("%s belongs to no group", account)
		}
	}
}

// Parts of receipts that a newer release has added count only if the export shows that they moved no money.
func TestBooksOfANewerRelease(t *testing.T) {
	first, second := deposited("2026-10-09", "treasury", "9", "1"), deposited("2026-10-09", "payer/city", "5", "2")
	noted := []byte(strings.TrimSuffix(string(first), "}") + `,"memo":"x"}`)
	gift := []byte(strings.Replace(string(second), "threshold", "gift", 1))
	for want, receipts := range map[string][][]byte{
		"": {noted, second, gift},
		`does not understand kind = "gift" in the receipt in leaf 11`: {first, gift},
		`does not understand memo = "x" in the receipt in leaf 10`:    {noted},
	} {
		b, err := New(exportOf(t, "2026-10-10", first, second), euros, Period{})
		if err != nil {
			t.Fatal(err)
		}
		if err := addAll(b, receipts...); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}
