//go:build system

package browser

import (
	"context"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// A person uses the pages of a fund with the keyboard, and without their scripts.
type person struct {
	t      *testing.T
	tab    context.Context
	pages  string // the address of the first page
	landed string // the path of the page to which her last signature has returned
	open   *rig.Process
	temp   string // its directory for temporary files
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// typed runs a command in the directory of a fund, for the steps that the pages do not have.
func (s *site) typed(t *testing.T, line string) string {
	t.Helper()
	return s.shell(t).Expect(0, line+" --genesis genesis.json")
}

// arrive starts tallyvault open. Its browser is a script that notes the address, which a tab then opens.
func arrive(t *testing.T, s *site, name string, flags ...string) *person {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "xdg-open"), []byte("#!/bin/sh\nprintf %s \"$1\" >"+dir+"/a && mv "+dir+"/a "+dir+"/address\n"), 0o700))
	in := s.shell(t, "PATH="+dir+string(filepath.ListSeparator)+os.Getenv("PATH"), "TMPDIR="+dir)
	address, program := open(t, in, append([]string{"--key", s.dir + "/" + name + ".key"}, flags...)...)
	if !strings.Contains(strings.Join(flags, " "), "--no-browser") {
		address = string(awaitFile(t, filepath.Join(dir, "address")))
	}
	p := &person{t: t, tab: shared.tab(t), open: program, temp: dir}
	p.allowScripts(false)
	do(t, p.tab, chromedp.Navigate(address))
	p.pages = value[string](t, p.tab, "location.href")
	return p
}

func awaitFile(t *testing.T, path string) (file []byte) {
	t.Helper()
	rig.Await(t, path, func() (err error) {
		file, err = os.ReadFile(path)
		if err == nil && len(file) == 0 {
			return errors.New("it is empty")
		}
		return err
	})
	return file
}

// sees waits until the page has all texts. With a path, it loads that page again and again.
func (p *person) sees(path string, texts ...string) string {
	p.t.Helper()
	pause := map[bool]time.Duration{true: 50 * time.Millisecond, false: time.Second}[path == ""] // a key may read only so much
	for end := time.Now().Add(patience); ; <-time.After(pause) {
		if path != "" {
			do(p.t, p.tab, chromedp.Navigate(p.pages+strings.TrimPrefix(path, "/")))
		}
		shown, err := chromedp.Run(p.tab, chromedp.Evaluate[string](`document.readyState == "complete" ? document.body.innerText : ""`))
		complete := err == nil // a page that loads itself again may be between two documents
		for _, text := range texts {
			complete = complete && strings.Contains(shown, text)
		}
		if complete {
			return shown
		}
		if time.Now().After(end) {
			p.t.Fatalf("the page lacks one of %q (%v):\n%s", texts, err, shown)
		}
	}
}

// skipAhead moves the focus to the stop before the next element that matches a selector. Each key is slow, and a page
// without scripts cannot trap the focus on the way.
const skipAhead = `(selector => {
	const stops = [...document.querySelectorAll("a[href], button, input, select, summary")].filter(e => e.checkVisibility());
	const here = stops.indexOf(document.activeElement);
	const next = stops.findIndex((e, i) => i >= here && e.matches(selector));
	if (next > here) stops[next - 1]?.focus();
	return true;
})(%q)`

// tabTo presses Tab until an element has the focus.
func (p *person) tabTo(selector string) {
	p.t.Helper()
	value[bool](p.t, p.tab, fmt.Sprintf(skipAhead, selector))
	for range 200 {
		if value[bool](p.t, p.tab, fmt.Sprintf("document.activeElement.matches(%q)", selector)) {
			return
		}
		do(p.t, p.tab, chromedp.KeyEvent(kb.Tab))
	}
	p.t.Fatalf("the keyboard does not reach %s:\n%s", selector, p.sees(""))
}

func (p *person) enter(selector, text string) {
	p.t.Helper()
	p.tabTo(selector)
	do(p.t, p.tab, chromedp.KeyEvent(text))
}

// press presses a button, and waits for a page with the texts.
func (p *person) press(button string, texts ...string) string {
	p.t.Helper()
	p.tabTo("button[value=" + button + "]")
	const invalid = `document.activeElement.formNoValidate ? "" : document.activeElement.form.querySelector(":invalid")?.name ?? ""`
	if field := value[string](p.t, p.tab, invalid); field != "" {
		p.t.Fatalf("the browser does not send the form, because of the field %s:\n%s", field, p.sees(""))
	}
	_, err := chromedp.RunResponse(p.tab, chromedp.KeyEvent(kb.Enter))
	must(p.t, err)
	return p.sees("", texts...)
}

// signs presses a button, checks the words of the question, and signs.
func (p *person) signs(button, words string, outcome ...string) {
	p.t.Helper()
	p.press(button, "read on this computer")
	if shown := value[string](p.t, p.tab, `document.querySelector("main").textContent`); !strings.Contains(shown, words) {
		p.t.Errorf("the question lacks %q:\n%s", words, shown)
	}
	p.look(button + "-question")
	p.sign(outcome...)
	usedForms.Store(button, true)
	p.look(button + "-outcome")
}

// sign ticks the cautions of a review, and signs. If that returns to an object's page, she opens the details.
func (p *person) sign(texts ...string) string {
	p.t.Helper()
	for range value[int](p.t, p.tab, `document.querySelectorAll(".warning input").length`) {
		p.enter(".warning input:not(:checked)", " ")
	}
	p.press("sign")
	p.landed = ""
	if shown := p.awaitWork(); strings.Contains(shown, "Details and receipts") {
		p.landed, _, _ = strings.Cut("/"+p.place(), "?")
		if strings.Contains(shown, postedForAll) {
			includes(p.t, shown, "Signed by ") // the page lists the command
		}
		look(p.t, p.tab, "act/notice"+p.landed, 1280, "light")
		p.follow("#notice a")
	}
	return p.sees("", texts...)
}

// landedOn checks the page to which her last signature has returned.
func (p *person) landedOn(path string) {
	p.t.Helper()
	if p.landed != "/"+path {
		p.t.Errorf("signing has returned to %q, want /%s:\n%s", p.landed, path, p.sees(""))
	}
}

func (p *person) look(name string) {
	p.t.Helper()
	for _, width := range []int64{390, 1280} {
		look(p.t, p.tab, "act/"+name, width, "light")
	}
	if axe, err := os.ReadFile(os.Getenv("AXE")); err == nil && !strings.Contains(name, "sheet-") { // the demo has little time for a contest
		p.allowScripts(true)
		value[int](p.t, p.tab, string(axe)+";0")
		barriers(p.t, p.tab, name, false)
		p.allowScripts(false)
	}
}

func (p *person) allowScripts(allowed bool) {
	_, err := chromedp.Call(p.tab, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !allowed})
	must(p.t, err)
}

// upload downloads the sheet of the claim on the page, changes it, and chooses it in the form.
func (p *person) upload(name string, change func(csv string) string) {
	p.t.Helper()
	saved := p.downloads("csv", "Save "+name)
	filled := filepath.Join(filepath.Dir(saved), "filled.csv")
	must(p.t, os.WriteFile(filled, []byte(change(string(awaitFile(p.t, saved)))), 0o600))
	p.follow("a.up", "The sheet")
	do(p.t, p.tab, chromedp.SetUploadFiles(chromedp.CSS("input[type=file]"), []string{filled}))
}

const accepted = "Signed and accepted."

const layoutTitle = "Check how your file is read."

// act lets the people of a fund do their work without a terminal.
func act(t *testing.T, s *site, month string) {
	s.typed(t, "market set --market mwh --dispute-window 1h --dispute-time 1h --key ann.key --key ben.key --submit --yes") // time for the contest
	ann, ben := arrive(t, s, "ann"), arrive(t, s, "ben", "--no-browser", "--act")
	approveAndDecline(t, s, ann, ben)
	pay(t, s, ann, ben)
	claim(t, s, month, ann, ben)
	for _, flags := range [][]string{{"--read-only"}, {"--no-browser"}} {
		reader := arrive(t, s, "cleo", flags...)
		if reader.sees("claims/grant/kivu/"+month, "This browser is read-only."); value[int](t, reader.tab, `document.querySelectorAll("form[method=post]").length`) > 0 {
			t.Errorf("with %s, the page has a form", flags)
		}
	}
}

func approveAndDecline(t *testing.T, s *site, ann, ben *person) {
	s.typed(t, "deposit --account treasury --amount 99.00 --reference wrong --key ann.key --post --yes")
	ben.sees("/", "Approve or decline: Credit 99.00 USD")
	ben.look("now")
	ben.press("approve", "What you sign")
	ben.press("cancel", "Nothing was signed.")
	ben.sees("/", "Credit 99.00 USD")
	ben.press("approve", "What you sign")
	ben.begin("decline", "reason", "--yes <b>no</b>")
	ben.signs("decline", `"--yes <b>no</b>"`, "You have declined.")

	s.typed(t, "deposit --account treasury --amount 50.00 --reference right --key ann.key --post --yes")
	ben.sees("/", "Credit 50.00 USD")
	ben.signs("approve", "Credit 50.00 USD", accepted, "Receipts")
	ben.landedOn("treasury")

	// A command that its reader has signed takes a question too, since it may take effect.
	posted := s.typed(t, "deposit --account treasury --amount 7.00 --reference late --key ann.key --post --yes")
	ann.sees("/treasury", "Credit 7.00 USD")
	value[bool](t, ann.tab, `document.querySelector("button[value=decline]").outerHTML = '<button name="verb" value="approve" formnovalidate>Send</button>'; true`)
	ann.enter("#posted summary", kb.Enter)
	ann.press("approve", "You have signed this before")
	ben.sees("/treasury", "Credit 7.00 USD")
	ben.enter("#posted summary", kb.Enter)
	ben.enter("input[name=reason]", "no")
	ben.press("decline", "What you decline")
	s.typed(t, "command approve --key cleo.key --yes "+regexp.MustCompile(`command approve (\w+)`).FindStringSubmatch(posted)[1])
	ben.sign("Nothing was signed.", "it is too late")
}

func pay(t *testing.T, s *site, ann, ben *person) {
	propose := func(title string) (page string) {
		must(t, os.WriteFile(filepath.Join(s.dir, "pay.json"), []byte(`{"title": "`+title+`", "destination": "payer/grant", "amount": "300", "vote_window_epochs": "60"}`), 0o600))
		return "payments/" + regexp.MustCompile(`disbursement (\w{64})`).FindStringSubmatch(s.typed(t, "treasury submit pay.json --key ann.key --yes"))[1]
	}
	ben.sees(propose("Twice"), "Twice")
	ben.enter("input[name=reason]", "paid already")
	ben.signs("veto", "paid already", accepted)

	page := propose("Cable")
	ann.sees(page, "Cable")
	ann.press("open-vote", `"Cable"`, "3.00 USD")
	propose("Meanwhile") // with the nonce of the open question
	ann.sign("your key has signed something else")
	ann.sees(page, "Cable")
	ann.signs("open-vote", "Opens", accepted)
	ann.sees(page, "Vote for it")
	ann.look("payment")
	ann.press("vote-for", `3.00 USD`, `"Cable"`, "Vote FOR")
	sendOthers(t, ann)
	ben.sees(page, "Vote for it")
	ben.signs("vote-for", "Votes FOR", accepted, "ben voted")
	ben.tabTo("#receipts a")
	_, err := chromedp.RunResponse(ben.tab, chromedp.KeyEvent(kb.Enter))
	must(t, err)
	ben.sees("", "Cable", "Receipt")
	ann.sees(page, "\nBooked\n", "2 for it; 2 needed")
}

// sendOthers copies the form on a person's page, with its secrets, to another origin. That is refused. Then she signs,
// and a repetition of the very same form is refused too.
func sendOthers(t *testing.T, p *person) {
	question := value[string](t, p.tab, "location.href")
	form := value[string](t, p.tab, `document.querySelector("main form").outerHTML`)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, regexp.MustCompile(`action="[^"]*"`).ReplaceAllString(form, `action="`+html.EscapeString(question)+`"`))
	}))
	defer other.Close()
	do(t, p.tab, chromedp.Navigate(other.URL)) // the same host, so the browser sends the cookie
	p.press("sign", "This form is not from this web UI.")
	if status, _ := get(t, question); status != http.StatusForbidden {
		t.Errorf("another browser got the question with status %d", status)
	}

	do(t, p.tab, chromedp.Navigate(question))
	p.press("sign", accepted)
	value[bool](t, p.tab, fmt.Sprintf(`document.querySelector("main").innerHTML = %q; true`, form))
	p.press("sign", "This form was already sent", accepted)
}

func claim(t *testing.T, s *site, month string, ann, ben *person) {
	must(t, os.WriteFile(filepath.Join(s.dir, "more.csv"), []byte(strings.ReplaceAll("meter,market,provider,payer,capacity,interval,decimals,counts from,start\n"+
		"tana-1,mwh,tana,grant,2kW,1h,6,M-01,0\ntana-2,mwh,tana,grant,2kW,1h,6,M-01,0\ntana-3,mwh,tana,grant,2kW,1h,6,M-01,0\n", "M-", month+"-")), 0o600))
	must(t, os.WriteFile(filepath.Join(s.dir, "deal.csv"), []byte("payer,provider,market,from,price,ceiling,key file,account\ngrant,tana,mwh,"+month+"-01,100.00,none,tana.json,Tana Ltd account 1\n"), 0o600))
	must(t, os.WriteFile(filepath.Join(s.dir, "tana.csv"), []byte("Meter,kWh\ntana-1,11\ntana-2,22\ntana-3,33\n"), 0o600))
	s.typed(t, "key new --principal tana --role provider --out tana.key")
	s.typed(t, "agreement set deal.csv --meters more.csv --key ann.key --key ben.key --submit --yes")
	s.shell(t).Await("market show mwh --key ann.key --genesis genesis.json", "dispute window 3,600 blocks")
	s.typed(t, "claim submit tana.csv --key tana.key --yes --month "+month)
	vera, tana := arrive(t, s, "vera"), arrive(t, s, "tana")
	page, file := "claims/grant/tana/"+month, "grant-tana-"+month+".csv"
	replace := func(pairs ...string) func(string) string { return strings.NewReplacer(pairs...).Replace }

	vera.sees(page, "Check the verdicts")
	vera.look("claim")
	vera.upload(file, replace("22,22,", "22,23,"))
	vera.press("sign-sheet", "Nothing was signed.", "filled.csv", "Line 3")
	vera.look("bad-sheet")
	leaveQuestion(t, vera, page, file)
	vera.sees(page, "Check the verdicts")
	vera.upload(file, replace("22,22,", "22,0,not_found", "33,33,", "33,30,not_working"))
	vera.signs("sign-sheet", "tana-2: 0 kWh of 22 kWh (not_found)", accepted, "tana earned", "2.50 USD struck out")

	tana.sees(page, "Check the contest")
	tana.upload(file, replace("not_found,", "not_found,x"))
	tana.signs("contest-sheet", "dispute", accepted)
	ann.sees("/", "Decide the dispute of tana")
	ann.tabTo(`a[href*="/disputes/"]`)
	_, err := chromedp.RunResponse(ann.tab, chromedp.KeyEvent(kb.Enter))
	must(t, err)
	ann.sees("", "tana is right")
	ann.look("dispute")
	dispute := strings.TrimPrefix(value[string](t, ann.tab, "location.href"), ann.pages)
	for part, refusal := range map[string]string{"5": "has no unit", "5 MWh": "more than is disputed"} {
		ann.enter("main summary", kb.Enter)
		ann.enter("input[name=upheld]", part)
		ann.press("uphold-part", "Nothing was signed.", refusal)
		ann.sees(dispute, "tana is right")
	}
	ann.enter("input[name=note]", "second visit")
	ann.signs("uphold", "second visit", "The other admins see it now.")
	ann.sees(dispute, "An admin has signed a decision")
	if now := ben.sees("/", "Approve or decline: "); strings.Contains(now, "Decide the dispute") {
		t.Errorf("a posted decision is listed twice:\n%s", now)
	}
	ben.signs("approve", "second visit", accepted)
	ben.landedOn(dispute)
	tana.sees(page, "restored after a contest")
}

// leaveQuestion leaves a question about a sheet open. The sheet may name customers, so no temporary file has it.
func leaveQuestion(t *testing.T, p *person, page, file string) {
	p.sees(page, "Check the verdicts")
	p.upload(file, strings.TrimSpace)
	p.press("sign-sheet", "What you sign")
	files, err := os.ReadDir(p.temp)
	must(t, err)
	for _, f := range files {
		if f.Name() != "xdg-open" && f.Name() != "address" { // those of arrive
			t.Errorf("open has written the temporary file %s", f.Name())
		}
	}
}
