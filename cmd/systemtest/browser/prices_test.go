//go:build system

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// The demo's market with a series shows its prices and its gap, also on a phone.
func TestPagesOfASeries(t *testing.T) {
	t.Parallel()
	ctx := shared.tab(t)
	for _, page := range []struct{ who, path, pattern string }{
		{admin, "markets/solar", `Now\s+0\.\d+ EUR per kWh\s+Priced until`},
		{"sun-coop", "meters/solar-roof-3", `Latest gaps[\s\S]*per kWh on average`},
	} {
		do(t, ctx, chromedp.Navigate(shared.pagesOf(t, page.who)+page.path))
		must(t, rig.Lacks(text(t, ctx), page.pattern))
		for _, width := range []int64{1280, 390} {
			look(t, ctx, page.path, width, "light")
			look(t, ctx, page.path, width, "dark")
		}
	}
}
