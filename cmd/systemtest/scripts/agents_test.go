//go:build system

package scripts

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// tool runs another program in the fund's directory, and returns its output.
func (f *fund) tool(name string, args ...string) string {
	f.Helper()
	cmd := exec.CommandContext(context.WithoutCancel(f.Context()), name, args...)
	cmd.Dir, cmd.Env = f.dir, append(os.Environ(), f.env...)
	var messages bytes.Buffer
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		f.Fatalf("%s %q: %v\n%s", name, args, err, &messages)
	}
	return string(out)
}

func (f *fund) put(name, text string, mode fs.FileMode) {
	f.Helper()
	f.must(os.WriteFile(f.path(name), []byte(text), mode))
}

// as returns the same fund for a person with more variables.
func (f *fund) as(env ...string) *fund {
	return &fund{TB: f.TB, dir: f.dir, env: append(env, f.env...)}
}

// until waits for a state of files.
func (f *fund) until(what string, reached func() bool) {
	f.Helper()
	rig.Await(f, what, func() error {
		if !reached() {
			return errors.New("it is not reached")
		}
		return nil
	})
}

// socketDir returns a directory whose name is short enough for sockets.
func socketDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "agent") //nolint:usetesting // that of the test has a long name
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// withSSHAgent starts OpenSSH's agent with the keys of some names, and removes their private files. Each signature asks
// the program "touch", which counts it in the file "touches", and declines those beyond the number in the file "away".
func withSSHAgent(t *testing.T, f *fund, names ...string) *fund {
	socket := filepath.Join(socketDir(t), "socket")
	f.put("touch", `#!/bin/sh
cd "$(dirname "$0")"
case $1 in *password*|Again*) echo secret; exit;; esac
echo >>touches
test ! -e slow || test $(wc -l <touches) -le $(cat slow) || sleep 21
test ! -e away || test $(wc -l <touches) -le $(cat away)
`, 0o700)
	f.put("touches", "", 0o600)
	owner := f.as("SSH_AUTH_SOCK="+socket, "SSH_ASKPASS="+f.path("touch"), "SSH_ASKPASS_REQUIRE=force")
	agent := exec.CommandContext(t.Context(), "ssh-agent", "-D", "-a", socket)
	agent.Env = append(os.Environ(), owner.env...)
	rig.Start(t, agent)
	f.until("the agent", func() bool {
		list := exec.CommandContext(t.Context(), "ssh-add", "-l")
		list.Env = agent.Env
		failed, _ := errors.AsType[*exec.ExitError](list.Run())
		return failed != nil && failed.ExitCode() == 1 // no keys
	})
	for _, name := range names {
		f.tool("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", name)
		owner.tool("ssh-add", "-c", name)
		f.must(os.Remove(f.path(name)))
	}
	return owner
}

// withGPGAgent starts GnuPG's agent with one key, whose public half is in gus.pub.
func withGPGAgent(t *testing.T, f *fund) *fund {
	home := socketDir(t)
	f.must(os.WriteFile(filepath.Join(home, "gpg-agent.conf"), []byte("enable-ssh-support\n"), 0o600))
	owner := f.as("GNUPGHOME=" + home)
	t.Cleanup(func() { owner.tool("gpgconf", "--kill", "gpg-agent") })
	owner.tool("gpg", "--batch", "--passphrase", "", "--quick-generate-key", "gus", "ed25519", "auth")
	grip := regexp.MustCompile(`grp:+(\w+)`).FindStringSubmatch(owner.tool("gpg", "--list-secret-keys", "--with-keygrip", "--with-colons"))[1]
	f.must(os.WriteFile(filepath.Join(home, "sshcontrol"), []byte(grip+"\n"), 0o600))
	owner = owner.as("SSH_AUTH_SOCK=" + strings.TrimSpace(owner.tool("gpgconf", "--list-dirs", "agent-ssh-socket")))
	f.put("gus.pub", owner.tool("ssh-add", "-L"), 0o644)
	return owner
}

// touches checks how many signatures a command requests from the agent, and returns its output.
func (f *fund) touches(want int, line string) string {
	f.Helper()
	before := len(f.file("touches"))
	out := f.run("%s", line)
	if got := len(f.file("touches")) - before; got != want {
		f.Errorf("%s took %d touches, want %d", line, got, want)
	}
	return out
}

func firstGroup(pattern, text string) string {
	return regexp.MustCompile(pattern).FindStringSubmatch(text)[1]
}

// Two admins have no key file: dora's key is in OpenSSH's agent, and that of gus in GnuPG's.
func TestAdminsWithoutKeyFiles(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"ssh-agent", "gpg-agent", "gpg"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: no %s here", program)
		}
	}
	f := &fund{TB: t, dir: t.TempDir()}
	dora, gus := withSSHAgent(t, f, "dora", "dora-next", "vic", "sola"), withGPGAgent(t, f)
	dora.touches(3, "key new --principal dora --role admin --ssh dora.pub") // two probes and the proof
	dora.run("key new --principal vic --role oracle --ssh vic.pub --out vic.key")
	gus.run("key new --principal gus --role admin --ssh gus.pub")
	f.found("", "--admin-threshold 2 --block 1s")

	posted := dora.touches(2, "deposit --account treasury --amount 500.00 --reference one --key dora.pub --post --yes") // a token and the command
	dora.touches(1, "status --key dora.pub")
	gus.expect(0, "command approve --key gus.pub --yes "+firstGroup(`command approve (\w+)`, posted), "accepted: deposit")
	posted = gus.run("deposit --account treasury --amount 5.00 --reference two --key gus.pub --post --yes")
	dora.touches(2, "command approve --key dora.pub --yes "+firstGroup(`command approve (\w+)`, posted))
	posted = gus.run("deposit --account treasury --amount 6.00 --reference three --key gus.pub --post --yes")
	before := len(f.file("touches"))
	if dora.expect(1, "command approve --key dora.pub "+firstGroup(`command approve (\w+)`, posted), "not signed"); len(f.file("touches")) != before+1 {
		t.Error("the agent signed a command before its owner had agreed")
	}
	f.run("command decline --reason doubts --key ann.key %s", firstGroup(`command approve (\w+)`, posted))
	f.expect(1, "command approve --key ben.key "+firstGroup(`command approve (\w+)`, posted), `ann has declined \w+: "doubts"`)
	gus.expect(0, "command decline --reason wrong --key gus.pub "+firstGroup(`command approve (\w+)`, posted), "declined: deposit")

	f.put("pay.json", `{"title": "Cable", "destination": "payer/grant", "amount": "300", "vote_window_epochs": "60"}`, 0o600)
	payment := firstGroup(`disbursement (\w{64})`, dora.run("treasury submit pay.json --key dora.pub --yes"))
	f.put("slow", strconv.Itoa(len(f.file("touches"))+1), 0o600) // the wait for a touch is no part of --timeout
	dora.expect(0, "treasury open --key dora.pub --yes --timeout 20s "+payment, "Waiting for ssh-agent")
	f.must(os.Remove(f.path("slow")))
	dora.touches(2, "treasury vote --verdict approve --key dora.pub --yes "+payment)
	gus.expect(0, "treasury vote --verdict approve --key gus.pub --yes "+payment, "accepted: vote")
	dora.expect(0, "token --key dora.pub", `^ey\S+\n$`)

	agentsOfOthers(t, f, dora)
	failingAgents(f, dora)
	paperKeys(f, dora)
	smallTokens(t, f)

	dora.expect(1, "key rotate --ssh dora.pub --key dora.pub --yes", "registers no key twice")
	dora.touches(1, "key rotate --ssh dora-next.pub --key dora.pub --check")
	f.put("away", strconv.Itoa(len(f.file("touches"))+1), 0o600)  // after the token
	dora.expect(1, "key rotate --key dora.pub --yes", "declined") // and leaves no dora-2.key
	f.must(os.Remove(f.path("away")))
	dora.expect(0, "key rotate --key dora.pub --overlap 0s --yes", "now signs with dora-2.key")
	dora = dora.as("TALLYVAULT_SETTINGS_DIR=" + f.path("config"))
	dora.run("use --genesis genesis.json --key dora-2.key")
	dora.expect(0, "key rotate --key dora-2.key --ssh dora-next.pub --overlap 0s --yes", "now signs with dora-next.pub", "tallyvault use --key dora-next.pub")
	dora.run("accounts --key dora-next.pub")
	f.tool("ssh-keygen", "-q", "-t", "ed25519", "-N", "words", "-f", "gus-file")
	f.put("words", "words\n", 0o600)
	gus.expect(0, "key rotate --key gus.pub --ssh gus-file --passphrase-file words --yes", "now signs with gus-file")
	f.expect(0, "key revoke gus.json --key gus-file --passphrase-file words --yes", "its successor stays valid")
}

// agentsOfOthers lets a provider and an oracle agent sign through ssh-agent, in commands of few rows.
func agentsOfOthers(t *testing.T, f, agent *fund) {
	agent.run("key new --principal sola --role provider --ssh sola.pub")
	from, meters, results := monthAgo(1)+"-01", []string{meterTitles}, []string{"Meter|kWh"}
	for _, id := range strings.Fields("a b c d e f g h i j k l m n o p q r s t") {
		meters, results = append(meters, energyMeter("meter-"+id, "sola", from)), append(results, "meter-"+id+"|10")
	}
	f.write("agreements.csv", agreementTitles, "grant|sola|mwh|"+from+"||100.00|none|sola.json|Sola Ltd, account 1")
	f.write("meters.csv", meters...)
	f.write("in.csv", results...)
	f.write("new.csv", "meter|provider|payer|capacity|interval|decimals", "x|sola|grant|2kW|1h|6", "y|sola|grant|2kW|1h|6", "z|sola|grant|2kW|1h|6")
	f.expect(0, "agreement set agreements.csv --meters meters.csv --rows-per-command 7"+desk, "set_meters, 4 commands")

	f.put("away", strconv.Itoa(len(f.file("touches"))+1), 0o600) // after the token
	submit := "claim submit in.csv --key sola.pub --yes --month " + monthAgo(1)
	agent.expect(1, submit, `command of \d+ bytes: .* too long for the token`, "add --rows-per-command")
	f.must(os.Remove(f.path("away")))
	agent.touches(1+4, submit+" --rows-per-command 5")

	f.expect(0, "meter register --market mwh --file new.csv --key ann.key --check --rows-per-command 1", "3 commands")

	f.put("policy.json", `{"rules": [{"market": "mwh", "meter": "*", "max_delta_per_hour": "1"}]}`, 0o600)
	f.expect(0, "oracle policy check policy.json --key ann.key", "below the capacity of meter meter-a", "this concerns 20 meters")
	voter := agent.shell().Start("oracle agent --policy policy.json --key vic.key --rows-per-command 8")
	f.await("sola must send 20 rows again", "claim show --key ann.key grant/sola/"+monthAgo(1))
	voter.Kill()
}

// failingAgents checks the message for each way in which an agent gives no signature. None may wait for the timeout.
func failingAgents(f, dora *fund) {
	const read = "accounts --timeout 1h --key "
	f.put("away", "0", 0o600)
	before := len(f.file("touches"))
	if dora.expect(1, read+"dora.pub", "the touch, the PIN or the confirmation was declined"); len(f.file("touches")) != before+1 {
		f.Error("a declined touch was requested again")
	}
	f.must(os.Remove(f.path("away")))
	dora.tool("ssh-add", "-x")
	dora.expect(1, read+"dora.pub", "ssh-agent is locked or has no keys")
	dora.tool("ssh-add", "-X")
	dora.expect(1, read+"gus.pub", "ssh-agent does not have the key SHA256:")
	f.as("SSH_AUTH_SOCK=").expect(1, read+"dora.pub", "SSH_AUTH_SOCK names none")
	f.as("SSH_AUTH_SOCK="+f.path("gone")).expect(1, read+"dora.pub", "no ssh-agent responds at")
}

// paperKeys registers keys on paper in the running cluster.
func paperKeys(f, dora *fund) {
	paper := func(out, file string) { f.put(file, out[strings.Index(out, "tallyvault-key"):], 0o600) }
	paper(f.run("key new --principal eve --role admin --out eve.key --paper"), "eve-paper.key")
	f.expect(0, "admin register eve.json --key ann.key --post --yes", "Step 2 of 2")
	approve := f.command(f.Context(), "command approve --all --key ben.key")
	approve.Stdin = strings.NewReader("yes\nyes\n")
	out, _ := approve.CombinedOutput()
	if !regexp.MustCompile(`(?s)accepted: register_principal.*accepted: register_key`).Match(out) {
		f.Errorf("the key on paper was not registered after its owner:\n%s", out)
	}
	f.expect(0, "key revoke eve.json --key eve-paper.key --yes", "accepted: revoke_key")

	paper(f.run("key new --principal fay --role auditor --out fay.key --paper"), "fay-paper.key")
	f.run("key prove fay.json --key fay.key --out fay-first.json")
	f.run("auditor register fay-first.json" + desk)
	f.expect(0, "auditor register fay.json"+desk, "only the key on paper is left", "accepted: register_key")

	f.run("key new --principal fay --role auditor --ssh ben.key --paper --out other.json")
	f.expect(1, "auditor register other.json"+desk, "it was registered for admin ben")

	paper(dora.run("key new --principal dora --role admin --paper"), "dora-paper.key")
	f.run("key register dora-paper.json" + desk)
	f.run("accounts --key dora-paper.key")
}
