//go:build system

package browser

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// TestClaims looks at the pages of a fund, and opens the proof of a claim and altered copies of it. Then its
// people act in their browsers.
func TestClaims(t *testing.T) {
	month := time.Now().UTC().AddDate(0, 0, -time.Now().UTC().Day()).Format("2006-01")
	own := ownSite(t, `The nodes run until`, "--fund")
	pages, _ := open(t, own.shell(t), "--no-browser", "--key", "ann.key")
	tab := shared.tab(t)
	for _, page := range [][2]string{{"claims", "The bank has paid 4,500.00 USD"}, {"claims/grant/kivu/" + month, "Struck out: not working"}, {"agreements/grant/mwanga", month}} {
		do(t, tab, chromedp.Navigate(pages+page[0]))
		until(t, tab, `document.body.innerText.includes("`+page[1]+`")`)
		for _, width := range []int64{1280, 390} {
			look(t, tab, "fund/"+page[0], width, "light")
		}
	}

	t.Run("roles", func(t *testing.T) { lookAtFund(t, own, month) })

	own.typed(t, "claim proof grant/mwanga/"+month+" --out mwanga-proof --key ann.key")
	// The proof adds the receipts up with its own script. Each of its lines must be one of the node's page.
	var file []byte
	var shown string
	lines := regexp.MustCompile(`(Claimed|Struck out: [a-z ]+|Beyond the agreement|Accepted) [\d,.]+ (kWh|connections?) [\d,.]+ USD`)
	figures := func(text string) []string {
		return slices.Sorted(slices.Values(lines.FindAllString(strings.Join(strings.Fields(strings.ReplaceAll(text, "−", "")), " "), -1)))
	}
	for _, company := range []string{"mwanga", "kivu"} {
		do(t, tab, chromedp.Navigate(pages+"claims/grant/"+company+"/"+month))
		want := figures(value[string](t, tab, "document.body.innerText"))
		var err error
		if file, err = os.ReadFile(filepath.Join(own.dir, company+"-proof.html")); err != nil {
			t.Fatal(err)
		}
		if shown = openFile(t, tab, string(file)); len(want) < 5 || !slices.Equal(figures(shown), want) {
			t.Errorf("want %q in the proof:\n%s", want, shown)
		}
	}
	for _, width := range []int64{1280, 390} {
		look(t, tab, "fund/proof", width, "light")
	}
	for _, want := range []string{
		"this proof is genuine", "grant paid", "20 of 300 meters were drawn", "3 of 20 visits failed", "from 280 other rows of mwh",
		"1 dismissed, 1 upheld", "What this does not prove",
	} {
		if !strings.Contains(shown, want) {
			t.Errorf("the proof lacks %q:\n%s", want, shown)
		}
	}
	for old, changed := range map[string]string{`\\\"40000\\\"`: `\\\"90000\\\"`, `\"count\":20`: `\"count\":4`, `\"claim\":\"grant/kivu`: `\"claim\":\"grant/sola`} {
		if shown := openFile(t, tab, strings.Replace(string(file), old, changed, 1)); !strings.Contains(shown, "Do not trust") || strings.Contains(shown, "USD") {
			t.Errorf("with %s, the proof shows:\n%s", changed, shown)
		}
	}
	t.Run("report", func(t *testing.T) { lookAtReport(t, own, month) })
	t.Run("units", func(t *testing.T) { checkChangedUnit(t, pages, string(file)) })
	t.Run("acting", func(t *testing.T) { act(t, own, month) })
}
