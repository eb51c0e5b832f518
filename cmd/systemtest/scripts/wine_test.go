//go:build system

package scripts

import (
	"errors"
	"flag"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

var windowsProgram = flag.String("windows-program", "", "absolute path of the program for Windows; .ci/wine must run the tests")

// wineProgram returns a script that runs the program for Windows.
func wineProgram(t *testing.T) string {
	if *windowsProgram == "" {
		t.Skip("make full STEPS=windows runs it")
	}
	path := filepath.Join(t.TempDir(), "tallyvault")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexec wine "+phrase.Quote(*windowsProgram)+` "$@"`), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// All people work on Windows, and the nodes on Linux.
func TestMonthUnderWine(t *testing.T) {
	program := wineProgram(t)
	q := quietMonth{newFund(t, "", "--dispute-window 1s"), monthAgo(1)}
	q.program = program
	q.expect(0, "version", "windows/amd64")
	q.expect(1, "serve --dir fund", "a node does not run on Windows")

	q.run("key new --principal sola --role provider --out sola.key")
	q.write("agreements.csv", agreementTitles, "grant|sola|mwh|"+q.month+"-01||100.00|5000.00|sola.json|Sola Ltd, account 1")
	q.write("meters.csv", meterTitles, energyMeter("m-1", "sola", q.month+"-01"))
	q.run("agreement set agreements.csv --meters meters.csv" + desk)
	q.byAdmins("deposit --account payer/grant --amount 5000.00 --reference tranche-1")

	q.write("März 1.xlsx", "Meter|kWh", "m-1|40")
	q.by("sola", "claim submit --yes März~1.xlsx --month "+q.month)
	q.by("vera", `claim sample --count 1 --out vera's\samples --month `+q.month, `claim sample "vera's\\samples" --key`)
	q.by("grant", `claim sample vera's\samples`)
	q.by("vera", `claim sample vera's\samples`)
	q.by("vera", `claim sheet --sample vera's\samples --out check.xlsx --month `+q.month)
	q.fill("check.xlsx", "checked.xlsx", "m-1 Visit=pass")
	q.by("vera", "claim sign checked.xlsx --yes")

	q.await("payable", "claim list --key ann.key --month "+q.month)
	q.byAdmins("claim pay --month " + q.month)
	q.by("ann", "claim pay --out transfers.csv --month "+q.month)
	q.writeBankStatement("transfers.csv")
	q.byAdmins("treasury record-payout --statement bank.csv")
	q.by("ann", `claim proof --sample vera's\samples --out report --month `+q.month)
	q.by("donor", `receipt verify .\report`, "report: verified", `4\.00 USD`)

	q.auditOnWindows()
	q.servicesOnWindows()
	q.openOnWindows()
	q.by("sola", "key rotate --yes")
	q.program = ""
	q.by("donor", "receipt verify report", "report: verified")
}

// auditOnWindows runs each command twice, so that it replaces its files.
func (q quietMonth) auditOnWindows() {
	node := firstGroup(`(https://[\d.:]+)`, q.run("node show fund/node.json"))
	for range 2 {
		q.by("ann", "audit --state audit.state --journal "+node)
		q.by("ann", `mirror copies\mirror --entries`)
		q.by("ann", `backup save copies\backup`)
	}
	q.by("donor", `backup verify copies\backup --full`)
}

func (q quietMonth) servicesOnWindows() {
	q.put("policy.json", `{"rules": [{"market": "mwh", "meter": "*"}]}`, 0o600)
	voter := q.shell().Start("oracle agent --key vera.key --policy policy.json --decision-log decisions")
	defer voter.Kill()
	watcher := q.shell().Start("watch --events --key ann.key --exec echo~delivered>>events")
	defer watcher.Kill()
	rig.Await(q, "the files of the agent and of watch", func() error {
		voter.MustRun(q)
		watcher.MustRun(q)
		decisions, _ := os.ReadFile(q.path("decisions"))
		events, _ := os.ReadFile(q.path("events"))
		return errors.Join(rig.Lacks(string(decisions), "vera"), rig.Lacks(string(events), `delivered\s+delivered`))
	})
}

// openOnWindows starts the program as a double click does: alone in a console, and without arguments.
func (q quietMonth) openOnWindows() {
	q.env = nil
	q.run("use --genesis genesis.json --key sola.key")
	defer q.run("use --clear")
	inProfile := func(pattern string) []string {
		found, _ := filepath.Glob(filepath.Join(os.Getenv("WINEPREFIX"), "drive_c/users/*", pattern))
		return found
	}
	if len(inProfile("AppData/Roaming/tallyvault/context.json")) != 1 {
		q.Error("the settings are not in AppData")
	}
	startFiles := func() []string {
		return append(inProfile("Temp/tallyvault-open-*"), inProfile("AppData/Local/Temp/tallyvault-open-*")...)
	}
	window := rig.StartInTerminal(q, q.command(q.Context(), ""))
	_, err := window.Printed("starts")
	q.must(err)
	page, err := os.ReadFile(startFiles()[0])
	q.must(err)
	first, err := visitPage(firstGroup(`url=([^"]+)`, string(page)))
	q.must(err)
	q.must(rig.Lacks(first, "minigrids", "sola"))
	q.must(window.Interrupt(q))
	if left := startFiles(); len(left) > 0 {
		q.Errorf("it has left %s", left)
	}
}

func TestWindowStaysAfterAnErrorUnderWine(t *testing.T) {
	s := rig.Shell{TB: t, Dir: t.TempDir(), Program: wineProgram(t), Env: []string{"TALLYVAULT_GENESIS=missing.json"}}
	s.Expect(2, "", "tallyvault demo") // without a console, it prints the help
	window := rig.StartInTerminal(t, s.Command(t.Context(), ""))
	if _, err := window.Printed(`(?s)missing\.json.*Enter`); err != nil {
		t.Fatal(err)
	}
	window.MustRun(t)
	window.Type(t, "\r")
	if window.Wait(t) == nil {
		t.Error("the exit status is 0")
	}
}

func TestPassphraseUnderWine(t *testing.T) {
	s := rig.Shell{TB: t, Dir: t.TempDir(), Program: wineProgram(t)}
	window := rig.StartInTerminal(t, s.Command(t.Context(), "key new --principal ann --role admin --out ann.key --encrypt"))
	for _, prompt := range []string{"(?i)passphrase", "Repeat"} {
		if _, err := window.Printed(prompt); err != nil {
			t.Fatal(err)
		}
		window.TypeSecret(t, "correct horse bättery\r")
	}
	if err := window.Wait(t); err != nil || strings.Contains(window.Output(), "horse") {
		t.Fatalf("%v: %s", err, window.Output())
	}
	if err := os.Chmod(filepath.Join(s.Dir, "ann.key"), 0o600); err != nil { // Wine gives the user's group her rights
		t.Fatal(err)
	}
	typed := func(string) (string, error) { return "correct horse bättery", nil }
	if _, err := keyfile.Read(filepath.Join(s.Dir, "ann.key"), typed); err != nil {
		t.Errorf("on Linux: %v", err)
	}
}

// visitPage returns the page to which an address leads a new browser.
func visitPage(address string) (string, error) {
	cookies, _ := cookiejar.New(nil) // it never fails
	response, err := (&http.Client{Jar: cookies}).Get(address)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	return string(page), err
}
