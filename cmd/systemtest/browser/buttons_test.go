//go:build system

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// The tests of the buttons use the forms that a usual month does not need. Typed commands set the scene, give the second
// signature and check the effect. Each subtest has its own tabs, and can run alone.

// A scene is a fund within one test.
type scene struct {
	*site
	t *testing.T
}

// play runs a subtest.
func (s *site) play(t *testing.T, name string, test func(scene)) {
	t.Run(name, func(t *testing.T) { test(scene{s, t}) })
}

func (s scene) arrives(name string) *person { return arrive(s.t, s.site, name) }

// by types a command that one person signs.
func (s scene) by(name, line string) string {
	s.t.Helper()
	return s.typed(s.t, line+" --yes --key "+name+".key")
}

// byAdmins types a command that two admins sign.
func (s scene) byAdmins(line string) string {
	s.t.Helper()
	return s.by("cleo", line+" --submit --key ben.key")
}

// shows waits until the output of a command matches a pattern.
func (s scene) shows(line, pattern string) string {
	s.t.Helper()
	return s.shell(s.t).Await(line+" --key cleo.key --genesis genesis.json", pattern)
}

// file writes a file into the fund's directory, and returns its path.
func (s scene) file(name, text string) string {
	path := filepath.Join(s.dir, name)
	must(s.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// fileHas checks that a download matches all patterns.
func (s scene) fileHas(path string, patterns ...string) {
	s.t.Helper()
	must(s.t, rig.Lacks(string(awaitFile(s.t, path)), patterns...))
}

// find returns the first group of a pattern in a text.
func (s scene) find(pattern, text string) string {
	s.t.Helper()
	must(s.t, rig.Lacks(text, pattern))
	return regexp.MustCompile(pattern).FindStringSubmatch(text)[1]
}

// newKey creates the key file NAME.key, and returns the path of its public file.
func (s scene) newKey(name, flags string) string {
	s.typed(s.t, "key new --out "+name+".key "+flags)
	return filepath.Join(s.dir, name+".json")
}

// decides lets an admin sign a form. Then ben approves its command.
func (s scene) decides(p *person, form, words string) {
	s.t.Helper()
	p.signs(form, words, "waits for")
	p.seesNoCommand()
	s.by("ben", "command approve "+s.find(`(\w{12}) waits for`, p.sees("")))
}

// signsAlone signs a form that needs no second signature.
func (p *person) signsAlone(form, words string) {
	p.t.Helper()
	p.signs(form, words, accepted)
	p.seesNoCommand()
}

func (p *person) seesNoCommand() {
	p.t.Helper()
	if shown := text(p.t, p.tab); strings.Contains(shown, "tallyvault ") {
		p.t.Errorf("the page has a command:\n%s", shown)
	}
}

// goesTo waits for the link with some words on a page, and follows it. It returns the path of the new page.
func (p *person) goesTo(path, words string) string {
	p.t.Helper()
	p.sees(path, words)
	link := fmt.Sprintf(`[...document.links].find(a => a.textContent.includes(%q)).getAttribute("href")`, words)
	p.follow(fmt.Sprintf("a[href=%q]", value[string](p.t, p.tab, link)))
	return p.place()
}

// place returns the path of the page.
func (p *person) place() string {
	return strings.TrimPrefix(value[string](p.t, p.tab, "location.href"), p.pages)
}

// company registers a company with an agreement, and submits its claim of 100 kWh at 1.00 for each of some meters.
// It returns the name of the claim.
func (s scene) company(name string, meters int) string {
	now := time.Now().UTC()
	month := now.AddDate(0, 0, -now.Day()).Format("2006-01")
	register, results := "meter,market,provider,payer,capacity,interval,decimals,counts from,start\n", "Meter,kWh\n"
	for i := range meters {
		register += fmt.Sprintf("%s-%d,mwh,%[1]s,grant,2kW,1h,6,%[3]s-01,0\n", name, i+1, month)
		results += fmt.Sprintf("%s-%d,100\n", name, i+1)
	}
	s.newKey(name, "--role provider --principal "+name)
	s.file("meters.csv", register)
	s.file("results.csv", results)
	s.file("deal.csv", "payer,provider,market,from,price,ceiling,key file,account\n"+
		fmt.Sprintf("grant,%s,mwh,%s-01,1.00/kWh,5000.00,%[1]s.json,%[1]s account 1\n", name, month))
	s.byAdmins("deposit --account payer/grant --amount 5000.00 --reference for-" + name)
	s.byAdmins("agreement set deal.csv --meters meters.csv")
	s.by(name, "claim submit results.csv --month "+month)
	return "grant/" + name + "/" + month
}

// verifies lets vera accept all rows of a claim.
func (s scene) verifies(claim string) {
	sheet := strings.ReplaceAll(claim, "/", "-") + ".csv"
	s.typed(s.t, "claim sheet "+claim+" --key vera.key --out "+sheet)
	s.by("vera", "claim sign "+sheet)
}

func TestButtonsForMembers(t *testing.T) {
	fund := newFund(t, "", "")
	fund.play(t, "a new verifier", registerVerifier)
	fund.play(t, "a lost key", replaceLostKey)
	fund.play(t, "the page People", manageKeys)
	fund.play(t, "a key in an agent", rotateKeyInAgent)
	fund.play(t, "a company's terms", changeTerms)
	fund.play(t, "a delayed command", vetoDelayedCommand) // the last, since the delay stays
}

func registerVerifier(s scene) {
	ann := s.arrives("ann")
	ann.task("register", "role", "Verifier", "public", s.newKey("otto", "--principal otto --role oracle"))
	s.decides(ann, "register", "Registers otto as oracle")
	s.shows("explain oracle/otto", "otto")

	ann.task("weight", "oracle", "otto", "market", "connections", "weight", "3")
	s.decides(ann, "weight", "Gives oracle otto the weight 3 in market connections")
	s.shows("oracle list", `otto.*3`)
}

func replaceLostKey(s scene) {
	s.byAdmins("auditor register " + s.newKey("lost", "--principal ida --role auditor"))
	lost := s.find(`(\w{32}) +ida`, s.shows("key list", "ida"))
	ann := s.arrives("ann")
	ann.task("replace-key", "public", s.newKey("found", "--principal ida --role auditor"), "replaces", "ida")
	s.decides(ann, "replace-key", "Revokes key "+lost)
	if keys := s.shell(s.t).Await("key list --key found.key --genesis genesis.json", "ida"); strings.Contains(keys, lost) {
		s.t.Errorf("the lost key %s is still listed:\n%s", lost, keys)
	}
}

func manageKeys(s scene) {
	const page, owner = "people?name=roof", "--principal roof --role provider"
	s.byAdmins("provider register " + s.newKey("roof", owner))
	ann := s.arrives("ann")
	ann.sees(page, "submit_reading")
	ann.begin("give-key", "public", s.newKey("device", owner), "gateway", " ")
	ann.signs("give-key", "Give roof a new key", "waits for")
	id := s.find(`(\w{12}) waits for`, ann.sees(""))
	ann.sees(page, "A command waits for signatures")
	s.by("ben", "command approve "+id)

	ann.sees(page, "Scopes: read, submit_reading\n")
	ann.begin("revoke-key")
	s.decides(ann, "revoke-key", "roof")

	ann.sees(page, "expired or revoked")
	ann.begin("remove")
	s.decides(ann, "remove", "Revoke ALL keys of roof")
	ann.sees(page, "No valid key")
}

// rotateKeyInAgent checks that no button moves a key out of a token.
func rotateKeyInAgent(s scene) {
	if _, err := exec.LookPath("ssh-agent"); err != nil {
		s.t.Skip("no ssh-agent")
	}
	socket, private := filepath.Join(shared.logs, "agent"), filepath.Join(s.dir, "token") // the path of a socket must be short
	s.t.Setenv("SSH_AUTH_SOCK", socket)
	s.t.Cleanup(func() { _ = os.Remove(socket) })
	rig.Start(s.t, exec.CommandContext(s.t.Context(), "ssh-agent", "-D", "-a", socket))
	must(s.t, exec.CommandContext(s.t.Context(), "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", private).Run())
	rig.Await(s.t, "the agent", func() error { return exec.CommandContext(s.t.Context(), "ssh-add", private).Run() })
	s.byAdmins("auditor register " + s.newKey("dora", "--principal dora --role auditor --ssh token.pub"))

	dora := s.arrives("dora")
	dora.task("rotate")
	dora.press("rotate", "Nothing was signed.", "key is in ssh-agent", "key rotate --ssh")
	if files, _ := filepath.Glob(filepath.Join(s.dir, "dora*")); len(files) != 2 {
		s.t.Errorf("her files are %q, want only the key file and the public one", files)
	}
}

func changeTerms(s scene) {
	s.company("sola", 1)
	ann := s.arrives("ann")
	ann.sees("agreements", "sola")
	ann.follow(`a[href$="/agreements/grant/sola"]`)
	ann.begin("amend", "ceiling", "7000.00")
	s.decides(ann, "amend", "ceiling: 7,000.00 EUR")
	ann.sees("agreements", "of 7,000.00 EUR")

	ann.sees("providers/sola", "sola account 1")
	ann.begin("account", "object", "sola", "address", "Sola Ltd, "+austrianIBAN)
	s.decides(ann, "account", austrianIBAN+`" as the only payment address of sola`)
	s.shows("account list", "sola.*"+austrianIBAN)
}

const austrianIBAN = "AT611904300234573201"

func vetoDelayedCommand(s scene) {
	s.byAdmins("admin rules --delay 1h")
	id := s.find(`identity (\w{64})`, s.byAdmins("account set grant Stranger,~"+austrianIBAN))
	ann := s.arrives("ann")
	ann.goesTo("/", "set_account")
	ann.fill("reason", "not our account")
	ann.signsAlone("veto-command", "Stops the waiting command "+id)
	s.shows("explain "+id, "veto")
}
