//go:build system

package browser

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// questions are those that people have, with the ends of the addresses that they click from the first page.
// Headings are on the last page in any case. So the answer is a pattern with a figure, and where the command line
// answers the question too, the page must have the same figures.
var questions = []struct {
	who, question string
	clicks        []string // at most three
	answer        string   // pattern of the text of the last page
	command       string   // of the command line
	figures       string   // pattern whose groups are on the page
}{
	{
		provider, "Where is my money?",
		[]string{"/members", "/providers/" + provider},
		`[\d,]+\.\d\d EUR booked in all`,
		"explain provider/" + provider, `([\d,]+\.\d\d) EUR available, ([\d,]+\.\d\d) held`,
	},
	{provider, "Did my readings count?", []string{"/members", "/providers/" + provider}, `\d kWh[\s\S]*?(Counted|Being checked|Earned nothing|Not reporting)`, "", ""},
	{
		payer, "How long does my money last?",
		[]string{"/members", "/payers/" + payer},
		`the money lasts for (more than )?\d+ \w+`,
		"explain payer/" + payer, `has ([\d,]+\.\d\d) EUR`,
	},
	{admin, "What do we pay, and why does it wait?", []string{"/treasury", "/payments"}, `Vote open|Approved|Draft`, "treasury list", `"([^"]+)"`},
	{
		admin, "Who voted for this payment?",
		[]string{"/treasury", `/payments\?status=finalized`, `/payments/\w{8,}`},
		`for it\n.*\d`,
		"treasury list --status finalized", `^[^"]*?([0-9a-f]{64})`,
	},
	{admin, "What is broken?", nil, `All is well|Nothing is urgent|is down|(One|\d+) things? (needs?|waits?)`, "", ""},
	{admin, "Which node is silent?", []string{"/nodes"}, `\d of 3 nodes works?[\s\S]*node-c\s+(reachable|unreachable)`, "", ""},
	{admin, "How can I prove it?", []string{"/journal", `/journal/\d+`}, `receipt verify receipt-\d+\.tlog-proof`, "", ""},
}

func TestQuestionsInThreeClicks(t *testing.T) {
	for _, q := range questions {
		t.Run(q.question, func(t *testing.T) {
			t.Parallel()
			if len(q.clicks) > 3 {
				t.Errorf("it takes %d clicks", len(q.clicks))
			}
			ctx := shared.tab(t)
			do(t, ctx, chromedp.Navigate(shared.pagesOf(t, q.who)))
			for _, end := range q.clicks {
				click(t, ctx, end)
			}
			if shown := text(t, ctx); !regexp.MustCompile(q.answer).MatchString(shown) {
				t.Errorf("the last page has no answer %s:\n%s", q.answer, shown)
			}
			if q.command != "" {
				compare(t, ctx, q.figures, func() string { return shared.run(t, q.who, q.command) })
			}
		})
	}
}

func text(t *testing.T, ctx context.Context) string {
	t.Helper()
	return value[string](t, ctx, `document.querySelector("main").innerText`)
}

// compare checks that the page has the figures of a command. Money can move between the two, but hardly each time.
func compare(t *testing.T, ctx context.Context, figures string, command func() string) {
	t.Helper()
	missing, said := "", ""
	for range 5 {
		said = command()
		do(t, ctx, chromedp.Reload())
		if missing = lacking(text(t, ctx), regexp.MustCompile(figures).FindAllStringSubmatch(said, -1)); missing == "" {
			return
		}
	}
	t.Errorf("the page lacks %s of:\n%s", missing, said)
}

// lacking returns the first figure that is not on a page, or "".
func lacking(page string, found [][]string) string {
	for _, groups := range found {
		for _, figure := range groups[1:] {
			if !strings.Contains(page, figure) {
				return figure
			}
		}
	}
	if len(found) == 0 {
		return "any figure"
	}
	return ""
}

// click follows the first visible link whose address ends like a pattern, and waits for its page. It finds and
// clicks in one step, since the page may change at any time.
func click(t *testing.T, ctx context.Context, end string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	find := fmt.Sprintf(`[...document.links].find(a => a.checkVisibility() && /%s$/.test(a.href))`, strings.ReplaceAll(end, "/", `\/`))
	if value[bool](t, ctx, find+` === undefined`) {
		t.Fatalf("there is no link to %s:\n%s", end, value[string](t, ctx, `document.body.innerText.slice(0, 1000)`))
	}
	answer, err := chromedp.RunResponse(ctx, chromedp.Evaluate[chromedp.Void](find+`.click()`))
	if err != nil {
		t.Fatalf("following the link to %s: %v", end, err)
	}
	if answer.Status != 200 {
		t.Errorf("the page at %s has status %d", end, answer.Status)
	}
}
