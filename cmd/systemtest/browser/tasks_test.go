//go:build system

package browser

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/tallyvault/tallyvault/cmd/internal/office/forms"
)

// newFund founds an empty fund with the admins ann, ben and cleo, the payer grant and the verifier vera.
// people are further flags for the first node, and flags those for the genesis.
func newFund(t *testing.T, people, flags string) *site {
	s := foundFund(t, people, flags)
	s.raise(t, "--newest", 4)
	s.checkGenesis(t)
	return s
}

// raise activates a protocol version.
func (s *site) raise(t *testing.T, flags string, rules int) {
	s.typed(t, "rules raise --key ann.key --key ben.key --submit --yes "+flags)
	s.shell(t).Await("rules show --key ann.key --genesis genesis.json", fmt.Sprint("follows rules ", rules))
}

func TestButtonActivatesTheRules(t *testing.T) {
	s := foundFund(t, "", "--asset-symbol USD")
	ann, ben := arrive(t, s, "ann"), arrive(t, s, "ben")
	ann.sees("/", "Activate the latest protocol version")
	ann.begin("rules")
	ann.signs("rules", "rules 4", postedForAll)
	ben.sees("/", "Approve or decline")
	ben.signs("approve", "rules 4", accepted)
	s.shell(t).Await("rules show --key ann.key --genesis genesis.json", "follows rules 4")

	// A command of that version has no form, and is approved like any other.
	s.typed(t, "market set --market spot --for-series --unit-price 80 --key ann.key --key cleo.key --submit --yes")
	s.typed(t, "market prices set --market spot --highest 4/kWh --flat 0.08/kWh --key ann.key --post --yes")
	ben.sees("/", "Approve or decline")
	ben.signs("approve", "0.08 USD per kWh", accepted)
	ben.sees("/markets/spot", "Priced until", "4.00 USD per kWh")
}

// foundFund is newFund, but the committee still follows its first rules.
func foundFund(t *testing.T, people, flags string) *site {
	s := &site{dir: t.TempDir()}
	in, nodes := s.shell(t), []string{"fund", "agency", "verifier"}
	for i, with := range []string{"--with-admin ann --with-payer grant " + people, "--with-admin ben", "--with-admin cleo --with-oracle vera"} {
		in.InitNode(nodes[i], nodes[i], with+" --recovery-sheet "+nodes[i]+".sheet")
	}
	keys, _ := filepath.Glob(filepath.Join(s.dir, "*.json"))
	in.Expect(0, "genesis create --name minigrids --preset fund --profile demo --out genesis.json "+flags+
		" fund/node.json agency/node.json verifier/node.json "+strings.Join(keys, " "))
	for _, name := range nodes {
		in.Expect(0, "genesis sign genesis.json --yes --dir "+name)
	}
	for _, name := range nodes {
		s.programs = append(s.programs, s.shell(t, "TALLYVAULT_GENESIS=genesis.json").Serve(name, ""))
	}
	in.Await("rules show --key ann.key --genesis genesis.json", "rules 1")
	return s
}

// follow opens a link with the keyboard, and waits for a page with the texts.
func (p *person) follow(selector string, texts ...string) string {
	p.t.Helper()
	p.tabTo(selector)
	_, err := chromedp.RunResponse(p.tab, chromedp.KeyEvent(kb.Enter))
	must(p.t, err)
	return p.sees("", texts...)
}

// begin follows the page's first link to a form, and fills it in.
func (p *person) begin(form string, fields ...string) {
	p.t.Helper()
	p.follow(fmt.Sprintf(`a[href$="/new/%s"], a[href*="/new/%[1]s?"]`, form))
	p.fill(fields...)
}

// task is begin from the page Tasks.
func (p *person) task(form string, fields ...string) {
	p.t.Helper()
	p.sees("act", "Your work as")
	p.begin(form, fields...)
}

// fill takes pairs of a field's name and its text, the first letters of a choice, or the paths of files on one line each.
// A space ticks a box.
func (p *person) fill(fields ...string) {
	p.t.Helper()
	for pair := range slices.Chunk(fields, 2) {
		selector := fmt.Sprintf("main [name=%s]", pair[0])
		p.tabTo(selector) // selects the text that the field has
		if value[bool](p.t, p.tab, `document.activeElement.type == "file"`) {
			do(p.t, p.tab, chromedp.SetUploadFiles(chromedp.CSS(selector), strings.Split(pair[1], "\n")))
		} else {
			do(p.t, p.tab, chromedp.KeyEvent(pair[1]))
		}
	}
}

// save saves the first download of the page, and returns its path.
func (p *person) save() string {
	p.t.Helper()
	dir := p.t.TempDir()
	_, err := chromedp.Call(p.tab, cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir})
	must(p.t, err)
	p.enter("#downloads a", kb.Enter)
	path := filepath.Join(dir, strings.TrimPrefix(value[string](p.t, p.tab, "document.activeElement.textContent"), "Save "))
	awaitFile(p.t, path)
	return path
}

// downloads presses the button of a form that only reads, and returns the path of its file.
func (p *person) downloads(button string, texts ...string) string {
	p.t.Helper()
	p.press(button, append(texts, "Your download is ready.")...)
	usedForms.Store(button, true)
	return p.save()
}

// usedForms has the ids of the forms with which a test has signed or downloaded.
var usedForms sync.Map

// unusedForms returns the other ids, if all tests have run.
func unusedForms() (ids []string) {
	if flag.Lookup("test.run").Value.String() != "" || flag.Lookup("test.skip").Value.String() != "" {
		return nil
	}
	for _, f := range forms.All() {
		if _, used := usedForms.Load(f.ID); !used {
			ids = append(ids, f.ID)
		}
	}
	return ids
}
