//go:build system

package browser

import (
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// The limits of a first page with five jobs.
const (
	firstPageWords                  = 200
	firstPageWidth, firstPageHeight = 1280, 800
)

// The demo's past leaves a vote, a dispute, a meter that started again, and two transfers, which Ann orders together.
func TestFirstPageIsOneList(t *testing.T) {
	s := ownSite(t, `settled [1-9]`, "--days", "14", "--households", "6", "--pv", "8")
	const byAnn = " --post --yes --key keys/admin-ann.key"
	s.typed(t, "treasury payouts --by-hand"+byAnn)
	s.typed(t, "deposit --account payer/"+payer+" --amount 250.00 --reference january"+byAnn)
	ben := arrive(t, s, "keys/admin-ben")
	shown := ben.sees("/", "5 things wait for you.", "All 3 nodes work.", "Signed by Ann Miller.", "Energy in 7 days",
		"Vote on", "Decide the dispute", "started again", "Payers hold")
	if strings.Contains(shown, "Order the transfer") || strings.Contains(shown, "tallyvault ") {
		t.Errorf("the page repeats a posted payout, or has a command:\n%s", shown)
	}
	ben.hasShortFirstPage(5)

	for name, texts := range map[string][]string{provider: {"Delivered", "Earned", "Not paid", "started again"}, payer: {"Bought", "Balance"}} {
		member := arrive(t, s, "keys/"+name)
		member.sees("/", texts...)
		member.look("first-page-" + name)
		look(t, member.tab, "act/first-page-"+name, 390, "dark")
	}
}

// hasShortFirstPage checks that her first page has so many jobs with one button each, is short, fits a small
// laptop's window, and has no barriers.
func (p *person) hasShortFirstPage(jobs int) {
	p.t.Helper()
	p.sees("/")
	p.look("first-page")
	look(p.t, p.tab, "act/first-page", 390, "dark")
	look(p.t, p.tab, "act/first-page", firstPageWidth, "dark")
	do(p.t, p.tab, chromedp.EmulateViewport(firstPageWidth, firstPageHeight))
	shown := p.sees("")
	buttons := value[[]int](p.t, p.tab, `[...document.querySelectorAll(".w > .jobs > li")].map(row => row.querySelectorAll(".button, button").length)`)
	if len(buttons) != jobs || slices.Min(buttons) != 1 || slices.Max(buttons) != 1 {
		p.t.Errorf("the rows have %v buttons, want %d rows with one each:\n%s", buttons, jobs, shown)
	}
	if words := len(strings.Fields(shown)); words > firstPageWords {
		p.t.Errorf("the page has %d words:\n%s", words, shown)
	}
	if height := value[int](p.t, p.tab, "document.scrollingElement.scrollHeight"); height > firstPageHeight {
		p.t.Errorf("the page is %d px high", height)
	}
}
