//go:build system

package browser

import (
	"context"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// The first page that a browser opens changes to the days of its zone, and later ones come in that zone.
func TestDaysInTheBrowsersZone(t *testing.T) {
	t.Parallel()
	const zone = "Pacific/Chatham"
	ctx, cancel := chromedp.NewContext(shared.browser, chromedp.WithNewBrowserContext()) // other tabs must not get its cookie
	t.Cleanup(cancel)
	do(t, ctx)
	ctx, end := context.WithTimeout(ctx, tabLife)
	t.Cleanup(end)
	_, err := chromedp.Call(ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: zone})
	must(t, err)
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)+"markets/energy"))
	until(t, ctx, `document.querySelector("#delivered").innerText.includes("`+zone+`")`)
	if next := value[string](t, ctx, `fetch("../meters").then(answer => answer.text())`); !strings.Contains(next, `data-zone="`+zone+`"`) {
		t.Errorf("the list of meters is not in %s", zone)
	}
}
