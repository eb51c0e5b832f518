//go:build system

package browser

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

const passphrase = "five unrelated words at least"

// A newcomer is a person with a folder of settings of her own. She gives open neither a key nor a genesis.
type newcomer struct {
	*person
	settings, passphrase string
}

// startWith starts open with a folder of settings, and opens its entrance.
func startWith(t *testing.T, settings string) newcomer {
	t.Helper()
	temp := t.TempDir()
	in := rig.Shell{TB: t, Dir: temp, Env: []string{"TALLYVAULT_SETTINGS_DIR=" + settings, "TMPDIR=" + temp}}
	p := &person{t: t, tab: shared.tab(t), open: in.Start("open --no-browser --act"), temp: temp}
	entrance, err := p.open.Printed(`http://\S+`)
	must(t, err)
	p.allowScripts(false)
	do(t, p.tab, chromedp.Navigate(entrance))
	p.pages = strings.TrimSuffix(value[string](t, p.tab, "location.href"), "start")
	return newcomer{p, settings, passphrase}
}

// firstStart creates a key in the browser, and returns the path of the downloaded public key file. When the admins
// have registered it, [newcomer.comeIn] leads to the normal pages.
func firstStart(t *testing.T, s *site, name, displayName, role string) (n newcomer, public string) {
	t.Helper()
	n = startWith(t, t.TempDir())
	n.chooseGenesis(s)
	n.enter("input[name=principal]", name)
	n.enter("input[name=display-name]", displayName)
	n.enter("select[name=role]", role)
	n.enter("input[name=new-passphrase]", passphrase)
	n.enter("input[name=repeated]", passphrase)
	n.look("start-key")
	n.press("create", "You are not registered yet.", n.settings)
	return n, n.savePublic(name)
}

func (n newcomer) savePublic(name string) (public string) {
	t := n.t
	dir := t.TempDir()
	_, err := chromedp.Call(n.tab, cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir})
	must(t, err)
	n.enter("#public", kb.Enter)
	public = filepath.Join(dir, name+".json")
	awaitFile(t, public)
	return public
}

func (n newcomer) pick(path string) {
	n.t.Helper()
	n.tabTo("input[type=file]")
	do(n.t, n.tab, chromedp.SetUploadFiles(chromedp.CSS("input[type=file]"), []string{path}))
}

// checkGenesis returns the text from which an operator reads the short hash aloud.
func (s *site) checkGenesis(t *testing.T) string {
	if s.checked == "" {
		s.checked = s.shell(t).Expect(0, "genesis verify genesis.json")
	}
	return s.checked
}

func (n newcomer) chooseGenesis(s *site) {
	n.t.Helper()
	n.pick(filepath.Join(s.dir, "genesis.json"))
	n.press("genesis", "Compare the short hash.")
	includes(n.t, s.checkGenesis(n.t), "read aloud: "+value[string](n.t, n.tab, `document.querySelector("#hash").textContent`))
	n.look("start-compare")
	n.press("same", "Create or choose your key.")
}

func (n newcomer) comeIn() {
	n.t.Helper()
	n.sees("start", "You are registered.")
	n.look("start-registered")
	n.press("enter", "This browser can act")
}

// startAgain ends open, starts it again, types the passphrase, and waits for a page with the texts.
func (n newcomer) startAgain(texts ...string) newcomer {
	n.t.Helper()
	rig.Stop(n.t, n.open)
	if strings.Contains(n.open.Output(), n.passphrase) {
		n.t.Error("open has printed the passphrase")
	}
	n.person = startWith(n.t, n.settings).person
	n.look("start-unlock")
	n.enter("input[name=passphrase]", n.passphrase)
	n.press("unlock", texts...)
	return n
}

func TestFirstStart(t *testing.T) {
	s := ownSite(t, `The nodes run until`, "--fund")
	s.shell(t).Expect(2, "open", "no node to talk to")
	company, public := firstStart(t, s, "tana", "Tana Power Ltd", "provider")
	company = company.startAgain("You are not registered yet.", "Save tana.json")
	company.look("start-waiting")
	company.savePublic("tana") // a download must not stop the reloads

	ben := startWith(t, t.TempDir())
	checkEntrance(t, ben.person)
	ben.pick(filepath.Join(s.dir, "ben.key"))
	ben.press("genesis", "It looks like a private key.")
	ben.look("start-genesis")
	ben.chooseGenesis(s)
	ben.pick(filepath.Join(s.dir, "ben.key"))
	ben.press("choose", "admin ben")
	ben.comeIn()
	ben = moveKey(t, ben)
	s.typed(t, "provider register "+public+" --key ann.key --post --yes")
	ben.sees("/", "Approve or decline", "tana")
	ben.signs("approve", "tana", accepted)

	company.sees("", "You are registered.") // the page loads again by itself
	company = company.startAgain("with the permissions of Tana Power Ltd", "This browser can act")

	s.shell(t, "TALLYVAULT_SETTINGS_DIR="+company.settings, "TALLYVAULT_PASSPHRASE="+passphrase).Expect(0, "key rotate --overlap 0s --yes --wait-final")
	company = company.startAgain("This key is no longer valid.")
	company.look("start-ended")
	rig.Stop(t, s.programs...)
	company.sees("start", "No node is reachable.")
	company.look("start-no-node")
}

// checkEntrance checks the guards around the pages of a first start.
func checkEntrance(t *testing.T, p *person) {
	entrance, err := p.open.Printed(`http://\S+`)
	must(t, err)
	for address, want := range map[string]int{
		entrance:          http.StatusGone,
		p.pages + "start": http.StatusForbidden,
		entrance[:strings.LastIndex(entrance, "/")] + "/start": http.StatusNotFound,
		strings.Replace(p.pages, "127.0.0.1", "localhost", 1):  http.StatusNotFound,
	} {
		if status, _ := get(t, address); status != want {
			t.Errorf("%s has status %d, want %d", address, status, want)
		}
	}
}

// moveKey moves a person's saved key away, and chooses it at her next start. A script gets an error instead.
func moveKey(t *testing.T, n newcomer) newcomer {
	rig.Stop(t, n.open)
	keys, _ := filepath.Glob(filepath.Join(n.settings, "clusters", "*", "*.key"))
	moved := filepath.Join(t.TempDir(), "backup.key")
	must(t, os.Rename(keys[0], moved))
	rig.Shell{TB: t, Dir: n.temp, Env: []string{"TALLYVAULT_SETTINGS_DIR=" + n.settings}}.Expect(2, "open --no-browser", "the key saved by")
	n = startWith(t, n.settings)
	n.sees("", "A file of your last start is missing.", "Create or choose your key.")
	n.pick(moved)
	n.press("choose", "You are registered.")
	n.comeIn()
	return n
}
