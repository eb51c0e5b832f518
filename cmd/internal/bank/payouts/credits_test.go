package payouts

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/files/sepa"
)

// ledger is what the cluster knows in these tests.
func ledger() Deposits {
	day := func(n int) time.Time { return time.Date(2026, 12, n, 12, 0, 0, 0, time.UTC) }
	recorded := []Deposit{
		{Account: "payer/city", Amount: "6000", Reference: "RE-2026-77", At: day(24)},
		{Account: "payer/city", Amount: "7000", Reference: "old", At: day(10)},
		{Account: "payer/city", Amount: "5500", Reference: "NTRY-99", At: day(24)},
	}
	return Deposits{
		Accounts: []string{"payer/city", "payer/town", "provider/sun-coop", "provider/sun-coop.north", "provider/sun_east", "provider/sun"},
		Waiting: []Deposit{
			{Account: "payer/town", Amount: "70000", Reference: "W1", At: day(24), Waits: "9f3a"},
			{Account: "provider/sun", Amount: "70000", Reference: "W2", At: day(24), Waits: "77aa"},
		},
		Named: func(reference string) (*Deposit, error) {
			for _, d := range recorded {
				if strings.ToLower(d.Reference) == reference {
					return &d, nil
				}
			}
			return nil, nil
		},
		Since: func(account string, since time.Time) (list []Deposit, err error) {
			for _, d := range recorded {
				if d.Account == account && !d.At.Before(since) {
					list = append(list, d)
				}
			}
			return list, nil
		},
	}
}

func TestMatchCredits(t *testing.T) {
	for name, c := range map[string]struct{ text, amount, reference, returned, want string }{
		"an account":                       {"payer/city December", "1.00", "B1", "", "for payer/city"},
		"a longer name":                    {"Strom provider/sun-coop.north.", "1.00", "B1", "", "for provider/sun-coop.north"},
		"in capitals":                      {"PAYER/TOWN", "1.00", "B1", "", "for payer/town"},
		"a broken line":                    {"provider/sun coop", "1.00", "B1", "", "can mean provider/sun or provider/sun-coop"},
		"a replaced sign":                  {"provider/sun east 12", "1.00", "B1", "", "can mean provider/sun or provider/sun_east"},
		"a beginning":                      {"payer/cit", "1.00", "B1", "", `"payer/cit", which does not exist`},
		"an unknown account":               {"payer/city.north", "1.00", "B1", "", `"payer/city.north", which does not exist`},
		"two accounts":                     {"payer/city payer/town", "1.00", "B1", "", "names payer/city and payer/town"},
		"no account":                       {"December", "1.00", "$(id)", "", "names no account such as payer/city: tallyvault deposit --account ACCOUNT --amount 1.00 --reference '$(id)'"},
		"no reference":                     {"payer/city", "1.00", "", "", "no reference of its own"},
		"a small number":                   {"payer/city", "1.00", "7", "", "for payer/city"},
		"a part of a sum":                  {"payer/city", "1.00", "BK7781/1", "", "for payer/city"},
		"recorded":                         {"payer/city", "55.00", "ntry-99", "", "recorded before, for payer/city"},
		"recorded, without an account":     {"December", "55.00", "NTRY-99", "", "recorded before, for payer/city"},
		"another amount":                   {"payer/city", "56.00", "NTRY-99", "", "recorded with another amount: 55.00 EUR for payer/city"},
		"typed by hand":                    {"payer/city RE-2026-77", "60.00", "B1", "", `perhaps recorded before: payer/city has a deposit of the same amount since 2026-12-24, with the reference "RE-2026-77"`},
		"the same amount, long before":     {"payer/city", "70.00", "B1", "", "for payer/city"},
		"a return":                         {"payer/city", "1.00", "B1", "AC04", "no deposit"},
		"a return without a mark":          {"TV-20261223-221530-3F9A-0001 payer/city", "1.00", "B1", "", "came back"},
		"dollars":                          {"payer/city", "1,00", "B1", "", "does not have this currency"},
		"waiting for signatures":           {"payer/town", "700.00", "W1", "", "waits for signatures: tallyvault command approve 9f3a"},
		"prepared for somebody else":       {"payer/city", "700.00", "W2", "", "ANOTHER deposit with its reference waits for signatures, for provider/sun instead of payer/city"},
		"waiting, with another reference":  {"payer/town", "700.00", "B9", "", "perhaps recorded before"},
		"an account behind another letter": {"xpayer/city", "1.00", "B1", "", "names no account"},
	} {
		b := sepa.Booking{Date: "2026-12-23", Credit: true, Amount: c.amount, Currency: "EUR", BankID: c.reference, Text: c.text, Returned: c.returned}
		list, err := MatchCredits([]sepa.Booking{b}, euro, ledger())
		if err != nil || len(list) != 1 || !strings.Contains(list[0].String(), c.want) || list[0].Ready() != strings.HasPrefix(c.want, "for ") {
			t.Errorf("%s: %v, %v\nwant %s", name, list, err, c.want)
		}
	}
}

// One problem leaves the others alone, and what a file has twice counts once.
func TestCreditsOfOneFile(t *testing.T) {
	b := sepa.Booking{Date: "2026-12-23", Credit: true, Amount: "60.00", Currency: "EUR", BankID: "RE-2026-77", Text: "payer/city"}
	next, unknown, other := b, b, b
	next.BankID, unknown.BankID, unknown.Text, other.BankID, other.Text = "B2", "B3", "payer/citi", "B2", "payer/town"
	list, err := MatchCredits([]sepa.Booking{b, unknown, next, next, other}, euro, ledger())
	got := ""
	for _, c := range list {
		got += c.String()[strings.LastIndex(c.String(), `": `)+3:] + "\n"
	}
	const want = `recorded before, for payer/city
, which does not exist: tallyvault deposit --account ACCOUNT --amount 60.00 --reference B3
for payer/city
it is in the file twice
another payment in the file has the same reference: record it by hand
`
	if got = strings.ReplaceAll(got, `its text names "payer/citi"`, ""); err != nil || got != want {
		t.Errorf("%v\n%s", err, got)
	}
}
