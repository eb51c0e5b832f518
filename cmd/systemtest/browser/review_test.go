//go:build system

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestUsualReviewsAreShort(t *testing.T) {
	rules := filepath.Join(t.TempDir(), "rules.json")
	must(t, os.WriteFile(rules, []byte(treasuryRules), 0o600))
	s := scene{newFund(t, "", "--treasury "+rules), t}
	s.byAdmins("deposit --account treasury --amount 1000.00 --reference start")
	ann, ben := s.arrives("ann"), s.arrives("ben")

	ann.task("propose", "to", "grant", "amount", "3,00", "title", "Installation à Thiès", "open", " ")
	ann.press("propose", "Nothing was signed.", "Amount: want an amount")
	ann.look("mistake")
	ann.fill("amount", "300.00")
	ann.signsAlone("propose", "Installation à Thiès")
	id := filepath.Base(ann.landed)
	page := "payments/" + id
	ann.sees(page, "Vote for it")
	ann.signsShort("vote-for", "vote", "300.00 EUR", "grant")
	ann.landedOn(page)

	s.by("ben", "treasury vote --verdict approve "+id)
	ben.sees("/", "Confirm “Installation")
	s.by("cleo", "treasury execute "+id)
	s.by("ben", "treasury execute "+id)
	ann.sees(page, "Roll it back")
	ann.fill("reason", "wrong invoice")
	ann.signsShort("rollback", "rollback", "300.00 EUR", "grant")
	ann.landedOn(page)
	ben.sees("/", "Approve or decline")
	ben.signsShort("approve", "rollback-approval", "300.00 EUR", "grant", "wrong invoice")
	ben.landedOn(page)

	s.byAdmins("deposit --account payer/grant --amount 300.00 --reference spare")
	s.by("grant", "treasury withdraw --amount 90.00 --payee Société~Lumière,~compte~0042")
	ann.task("payouts", "by-hand", " ")
	ann.signsShort("payouts", "payout", "90.00 EUR", "Société Lumière")
	ben.sees("/", "Approve or decline")
	ben.signsShort("approve", "payout-approval", "90.00 EUR", "Société Lumière")

	ann.task("rotate")
	ann.signsShort("rotate", "rotation")
}

// signsShort signs a review, which must show the texts within 120 words and one window.
func (p *person) signsShort(button, name string, texts ...string) {
	p.t.Helper()
	p.press(button, "What you sign")
	shown := p.awaitWork()
	includes(p.t, shown, texts...)
	if n := len(strings.Fields(shown[:strings.LastIndex(shown, "Sign")])); n > 120 {
		p.t.Errorf("the %s has %d words before Sign:\n%s", name, n, shown)
	}
	p.look("review-" + name)
	do(p.t, p.tab, chromedp.EmulateViewport(1280, 800))
	if height := value[int](p.t, p.tab, "document.scrollingElement.scrollHeight"); height > 800 {
		p.t.Errorf("the %s is %d px high", name, height)
	}
	p.sign("Signed")
}
