//go:build system

package browser

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestAgreementsAndDelays looks at the parts of the pages that need rules 2. It changes the rules of the admins, so it has
// a demo of its own.
func TestAgreementsAndDelays(t *testing.T) {
	const provider = "grid-coop" // its households use energy at every hour
	own := ownSite(t, `settled [1-9]`, "--households", "2", "--pv", "2")
	signed := " --submit --yes --wait-final --key " + own.dir + "/keys/admin-ben.key"
	for _, command := range []string{
		"agreement set --payer " + payer + " --provider " + provider + " --market energy --from 2020-01-01 --price 900.00 --ceiling 0.01",
		"account set " + provider + " AT611904300234573201",
		"treasury budget set --amount 20000.00 --period 1h",
		"treasury debit --account treasury --amount 4.90 --reference fee-1 --note fee",
		"treasury debit --account treasury --amount 9000000.00 --reference wrong-1 --note mistake",
		"admin rules --delay 1h",
		"account set " + provider + " DE89370400440532013000",
	} {
		own.run(t, admin, command+signed)
	}
	pages, tab := own.pagesOf(t, admin), shared.tab(t)
	agreement := "agreements/" + payer + "/" + provider
	do(t, tab, chromedp.Navigate(pages+agreement))
	until(t, tab, `document.body.innerText.includes("An agreement cut settlement")`)
	for path, want := range map[string]string{
		"": "command set_account", "agreements": "900.00 EUR per kWh", agreement: "Waiting", "treasury": "9,000,000.00 EUR are set aside",
		"providers/" + provider: "DE89370400440532013000", "payers/" + payer: "of 0.01 EUR",
	} {
		do(t, tab, chromedp.Navigate(pages+path))
		until(t, tab, `document.body.innerText.includes("`+want+`")`)
		for _, width := range []int64{1280, 390} {
			look(t, tab, "agreed/"+path, width, "light")
		}
	}

	if _, debt := get(t, pages+"find?q=wrong-1"); !strings.Contains(debt, "It is booked as soon as the account can cover it") {
		t.Errorf("the owed debit is not found:\n%s", debt)
	}

	// A notice is a receipt that checks itself, and so is the agreement.
	_, cuts := get(t, pages+agreement)
	cut := regexp.MustCompile(`(?s)An agreement cut.*?/journal/(\d+)"`).FindStringSubmatch(cuts)[1]
	own.run(t, admin, "treasury debit --account treasury --amount 1.00 --reference fee-2 --note fee"+signed) // now the cut is final
	_, decisions := get(t, pages+"journal?kind=threshold")
	terms := regexp.MustCompile(`(?s)set the agreement.*?/journal/(\d+)"`).FindStringSubmatch(decisions)[1]
	for leaf, want := range map[string]string{
		cut:   `(?s)An agreement cut settlement energy/\d+\s+Of meter \S+, 0 kWh lie outside its dates, and [\d.,]+ kWh wait.*Ceiling\s+0.01 EUR`,
		terms: `(?s)Decision of the admins: set agreement.*energy at 900.00 EUR per unit, from `,
	} {
		_, file := get(t, pages+"papers/"+leaf)
		if shown := openFile(t, tab, file); !strings.Contains(shown, "this receipt is genuine") || !regexp.MustCompile(want).MatchString(shown) {
			t.Errorf("receipt %s lacks %s:\n%s", leaf, want, shown)
		}
	}
}
