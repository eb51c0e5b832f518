//go:build system

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const fundIBAN = "DE02120300000000202051"

// TestButtonsForLines records a statement with a deposit, a transfer and two lines in doubt, and then corrects it.
func TestButtonsForLines(t *testing.T) {
	s := scene{newFund(t, "--with-payer city", ""), t}
	s.byAdmins("deposit --account treasury --amount 10.00 --reference start")
	ann := s.arrives("ann")
	if tasks := ann.sees("act", "Record a bank statement"); strings.Contains(tasks, "from a statement") {
		t.Errorf("there are several ways to record a statement:\n%s", tasks)
	}
	statement := s.file("statement.csv", "Date,Reference,Amount\n"+
		"2020-02-03,payer/city,500.00\n"+
		"2020-02-04,"+bankText+",70.00\n"+
		"2020-02-05,Kiosk,-4.90\n"+
		today()+","+s.listedTransfer(ann, "grant")+",-80.00\n")
	ann.begin("record-lines", "statement", statement)
	ann.press("record-lines", "Nothing was signed.", "name the bank account")
	ann.fill("statement", statement, "iban", fundIBAN)
	ann.press("record-lines", "This needs a decision.", "2020-02-04:+70.00")
	ann.look("line-question")
	ann.chooses("it is a deposit for treasury", "This needs a decision.", "2020-02-05:-4.90")
	ann.chooses("leave it undecided", "What you sign", "500.00 EUR", "70.00 EUR", "80.00 EUR")
	s.approvesLines(ann, "record-lines", "some rows are still open", "UNDECIDED")
	ann.look("undecided-lines")
	s.shows("accounts", `(?s)payer/city +500.00.*treasury +80.00`)
	s.shows("treasury withdrawals", "paid.*Hall")

	ann.begin("decide-line")
	s.decides(ann, "decide-line", "4.90 EUR")
	s.shows("accounts", `treasury +75.10`)

	ann.task("reopen-line", "reopen", "2020-02-04:+70.00")
	ann.press("reopen-line", "This needs a decision.", "2020-02-04:+70.00")
	ann.chooses("Ask no more", "What you sign")
	s.approvesLines(ann, "reopen-line", "UNDECIDED")
	s.shows("accounts", `treasury +5.10`)
	ann.task("decide-line", "decide", "2020-02-04:+70.00=payer/city")
	s.decides(ann, "decide-line", "payer/city")
	s.shows("accounts", `payer/city +570.00`)

	ann.task("void-line", "void", "2020-02-03:+500.00")
	s.decides(ann, "void-line", "500.00 EUR")
	s.shows("accounts", `payer/city +70.00`)
	ann.task("record-lines", "statement", statement, "iban", fundIBAN)
	ann.press("record-lines", "nothing new to record", "Void, so they do not count", "Reopen a line of the bank")
}

// chooses answers a question with the choice that has some words.
func (p *person) chooses(words string, texts ...string) {
	p.t.Helper()
	p.tabTo("input[type=radio]")
	for range value[int](p.t, p.tab, `document.querySelectorAll("input[type=radio]").length`) {
		if do(p.t, p.tab, chromedp.KeyEvent(kb.ArrowDown)); strings.Contains(value[string](p.t, p.tab, "document.activeElement.parentElement.textContent"), words) {
			p.press("answer", texts...)
			return
		}
	}
	p.t.Fatalf("no choice has %q:\n%s", words, p.sees(""))
}

// approvesLines lets an admin sign the open review of a form. Then ben approves its command.
func (s scene) approvesLines(p *person, form string, texts ...string) {
	s.t.Helper()
	outcome := p.sign(texts...)
	usedForms.Store(form, true)
	if n := value[int](s.t, p.tab, `document.querySelectorAll('a[href*="amount=666"], .rows b b, .rows code').length`); n > 0 {
		s.t.Errorf("the rows have a command, or the bank's text is more than text:\n%s", outcome)
	}
	s.by("ben", "command approve "+s.find(`(\w{12}) waits for`, outcome))
}
