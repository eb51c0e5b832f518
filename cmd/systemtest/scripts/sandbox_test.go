//go:build system

package scripts

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// printedCommand matches a command on the screen of the sandbox, with its continued lines.
var printedCommand = regexp.MustCompile(`(?m)^  (?:\.|tallyvault) (?:.*\\\n)*.*`)

// startSandbox starts a sandbox in another terminal, and waits for its screen.
func (r *reader) startSandbox(flags string) *rig.Terminal {
	r.t.Helper()
	return r.start("tallyvault dev "+flags, "...\nCtrl-C stops the sandbox. ...")
}

// typeScreen checks the size of a sandbox's screen, types its four commands, and returns the last output.
func (r *reader) typeScreen(dev *rig.Terminal) (out string) {
	r.t.Helper()
	screen := r.asOnPage(dev.Output())
	commands := printedCommand.FindAllString(screen, -1)
	if len(commands) != 4 || strings.Count(screen, "\n") > 22 || widest(screen) >= 80 {
		r.t.Fatalf("want one screen with four commands:\n%s", screen)
	}
	for _, command := range commands {
		out = r.must(command)
	}
	return out
}

func widest(text string) (columns int) {
	for line := range strings.SplitSeq(text, "\n") {
		columns = max(columns, utf8.RuneCountInString(line))
	}
	return columns
}

func (r *reader) expect(status int, command string, patterns ...string) {
	r.t.Helper()
	out, got := r.run(command)
	if err := rig.Mismatch(out, got, status, patterns...); err != nil {
		r.t.Fatalf("%s: %v", command, err)
	}
}

func (r *reader) awaitOutput(command, pattern string) {
	r.t.Helper()
	rig.Await(r.t, command, func() error {
		out, _ := r.run(command)
		return rig.Lacks(out, pattern)
	})
}

func awaitScreen(t *testing.T, term *rig.Terminal, pattern string) {
	t.Helper()
	rig.Await(t, pattern, func() error {
		term.MustRun(t)
		return rig.Lacks(rig.Visible(term.Output()), pattern)
	})
}

// survivor returns an error if one of the processes still runs. A zombie has no command line.
func survivor(pids []string) error {
	for _, pid := range pids {
		if line, _ := os.ReadFile("/proc/" + pid + "/cmdline"); strings.HasPrefix(string(line), "tallyvault\x00") {
			return fmt.Errorf("process %s still runs: %q", pid, line)
		}
	}
	return nil
}

// stillEnding returns an error for a process that may still have its ports. A process that ends loses its command line
// first, and closes its files only with its last thread.
func stillEnding(pids []string) error {
	for _, pid := range pids {
		status, err := os.ReadFile("/proc/" + pid + "/status")
		hasEnded := strings.Contains(string(status), "State:\tZ") && strings.Contains(string(status), "Threads:\t1\n")
		if err == nil && !hasEnded {
			return fmt.Errorf("process %s has not ended yet", pid)
		}
	}
	return nil
}

// interruptSandbox presses Ctrl-C. The reader's shell must be connected.
func (r *reader) interruptSandbox(dev *rig.Terminal) {
	r.t.Helper()
	pids := strings.Fields(r.must("cat *.pid"))
	if survivor(pids) == nil {
		r.t.Fatalf("none of the processes %v runs before Ctrl-C", pids)
	}
	if err := dev.Interrupt(r.t); err != nil {
		r.t.Fatalf("Ctrl-C: %v", err)
	}
	if err := survivor(pids); err != nil {
		r.t.Fatal(err)
	}
	r.expect(2, "ls *.pid")
}

func TestSandboxContinuesWhereItStopped(t *testing.T) {
	t.Parallel()
	r := newReader(t, "curl")
	dev := r.startSandbox(`--dir "Ann's \$(box)"`)
	if out := r.typeScreen(dev); !strings.Contains(out, "to 1,003.5 kWh") {
		t.Fatal(out)
	}
	r.expect(0, "tallyvault rules raise --newest --key ann.key --key ben.key --submit", "the latest")
	r.expect(0, "curl -fsS http://127.0.0.1:7300/treasury", "10,000.00")
	r.expect(0, "tallyvault treasury rules --json", `"vote_window_epochs": ?"8640"`, `"timelock_epochs": ?"2"`, `"rollback_window_epochs": ?"2"`)
	r.expect(1, "tallyvault dev", "running already")
	r.expect(2, "tallyvault dev --host 0.0.0.0", "want a loopback address")
	r.expect(2, "tallyvault dev --port 65535", "want 1024 to 65512")
	r.expect(2, "tallyvault open --plain-address", "needs --read-only")
	r.must("tallyvault use --key ben.key")
	for _, name := range []string{"sunny", "olga", "omar", "audrey"} {
		r.must("tallyvault key rotate --overlap 0s --key " + name + ".key")
	}
	agent := strings.Fields(r.must("cat olga.pid"))
	r.must("tallyvault dev --revive")
	if err := survivor(agent); err != nil {
		t.Errorf("the agent with the ended key: %v", err)
	}
	r.interruptSandbox(dev)

	busy, err := net.Listen("tcp", r.host+":7312")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	r.expect(1, "tallyvault dev", "127.0.0.1:7312 is in use", "--port 7400")
	dev = r.startSandbox("--port 7400")
	if out := r.typeScreen(dev); !strings.Contains(out, "to 1,007 kWh") {
		t.Fatal(out)
	}
	r.expect(0, "tallyvault use", "ben.key")

	pids := strings.Fields(r.must("cat *.pid"))
	dev.Signal(t, syscall.SIGKILL)
	rig.Await(t, "the end of all children", func() error { return stillEnding(pids) })

	r.must(`mv "$PWD" /path/to/moved && cd /path/to && hash -r`)
	dev = r.startSandbox("--dir moved")
	if out := r.typeScreen(dev); !strings.Contains(out, "to 1,010.5 kWh") {
		t.Fatal(out)
	}
	r.expect(0, "curl -fsS http://127.0.0.1:7400/providers", "sunny")
	r.interruptSandbox(dev)
}

func TestSandboxGoesOnWithoutANode(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	dev := r.startSandbox("")
	r.must(". tallyvault-dev/env")
	r.must("kill -9 $(cat leader.pid)")
	awaitScreen(t, dev, `node-. has ended`)
	awaitScreen(t, dev, `node-. is the leader now`)

	// The agents judge: this is more than the meter can count.
	out, _ := r.run("tallyvault energy submit-reading --meter roof-1 --register 99999999 --key sunny.key --wait-closed")
	if !strings.Contains(out, "rejected") {
		t.Errorf("an impossible reading:\n%s", out)
	}

	r.awaitOutput("tallyvault status", "2 of 3 nodes are running")
	printed := printedCommand.FindAllString(r.asOnPage(dev.Output()), -1)
	r.must("mv genesis.json away")
	r.expect(1, printed[len(printed)-1], "genesis.json")
	r.must("kill -0 $(cat olga.pid) && mv away genesis.json") // the failure has stopped no agent
	r.must(printed[len(printed)-1])
	awaitScreen(t, dev, "All processes are running")
	r.must("kill -0 $(cat node-a.pid) && kill -0 $(cat node-b.pid) && kill -0 $(cat node-c.pid)")
	r.awaitOutput("tallyvault status", "3 of 3 nodes are running")
	r.interruptSandbox(dev)

	r.expect(1, "tallyvault dev --revive", "no sandbox is running")
	awaitScreen(t, r.newTerminal("tallyvault meter list --timeout 1h"), "No node of this cluster responds")
	r.must("echo { > oracle-policy.json")
	r.expect(1, "tallyvault dev", "oracle-policy.json", `Correct\sthat\sfile`)
	r.must("rm -r oracle-policy.json node-b")
	awaitScreen(t, r.startSandbox(""), "node-b has ended")
	r.expect(0, "tallyvault treasury balance", "10,000.00")
}

func TestAdviceInTheSandboxFitsItsReader(t *testing.T) {
	t.Parallel()
	r := newReader(t, "curl")
	r.startSandbox("")
	r.must(". tallyvault-dev/env")
	if out := r.must("tallyvault status"); strings.Contains(out, "roof-1") {
		t.Errorf("a new sandbox warns of its meter:\n%s", out)
	}
	page := r.must("curl -fsS http://127.0.0.1:7300/payers/city")
	if !strings.Contains(page, "tallyvault deposit") || strings.Contains(page, "audrey.key") {
		t.Errorf("want a command for the admins, without the auditor's key:\n%s", page)
	}
	r.expect(0, "tallyvault explain ann", `scopes\s+\w+ +yes +.*propose`)

	const propose = "tallyvault treasury submit --title Paint --amount 10000.01 "
	r.expect(1, propose+"--to nobody --key ben.key", "set-payee .* --post --key ben.key")
	r.expect(1, propose+"--to nobody --key audrey.key", "set-payee .* --post --key FILE")
	r.expect(1, propose+"--to sunny --key sunny.key", "Only admins propose")
	r.expect(0, "TALLYVAULT_OPEN=true "+propose+"--to sunny --key ben.key",
		"the payment needs 10,000.01 EUR", "Propose a payment of 10,000.01 EUR", `treasury open \w+ --key ben.key`)

	r.must("tallyvault key new --principal newcomer --role provider --genesis genesis.json --out new.key")
	r.expect(1, "tallyvault accounts --key new.key", "provider register FILE --post --key FILE")
	r.expect(0, "tallyvault provider register new.json", "Nothing was sent")
}

// The first sandbox stands for a real cluster, which the person has saved and named in her variables.
func TestSandboxOfAFundLeavesTheSavedClusterAlone(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	if err := r.startSandbox("--dir real").Interrupt(t); err != nil {
		t.Fatal(err)
	}
	r.must("tallyvault use --genesis real/genesis.json --key real/ben.key")
	r.must("export TALLYVAULT_GENESIS=/path/to/real/genesis.json TALLYVAULT_KEY=/path/to/real/ben.key")
	const fingerprint = "find /path/to/real /path/to/.config -type f -exec cksum {} + | sort"
	before := r.must(fingerprint)
	r.expect(1, "tallyvault dev --dir real/node-a", "is no sandbox")
	r.expect(1, "tallyvault dev --dir real --fund", "without a fund")

	dev := r.startSandbox("--fund")
	if out := r.typeScreen(dev); !strings.Contains(out, "differ by 1.12 USD") {
		t.Errorf("the verdict does not explain why less is accepted than claimed:\n%s", out)
	}
	r.awaitOutput("tallyvault claim list", `grant/sola/\S+ +4,735\.62 .* (held|payable)`)
	r.must("tallyvault use --key vera.key")
	r.interruptSandbox(dev)

	dev = r.startSandbox("")
	r.typeScreen(dev)
	r.awaitOutput("tallyvault claim list", `grant/kivu/.* (held|payable)`)
	month := regexp.MustCompile(`\d{4}-\d\d`).FindString(r.must("tallyvault claim list"))
	r.must("tallyvault claim submit mwanga.csv --key mwanga.key --month " + month)
	r.expect(0, "tallyvault claim sample --count 3 --out sample.json --key vera.key grant/mwanga/"+month, "--key PAYERS_KEY")
	if after := r.must(fingerprint); after != before {
		t.Errorf("the files of the real cluster were\n%s\nand are\n%s", before, after)
	}
}

func TestSandboxStartsAfterAnInterruptedFounding(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	// This is what a first start leaves if it is killed after the first node.
	r.must("mkdir tallyvault-dev && cd tallyvault-dev")
	r.must("tallyvault node init --name node-a --dir node-a --with-admin ann --peer-address 127.0.0.1:7311")
	r.must(`echo '{"version":1,"host":"127.0.0.1","port":7300,"month":"2026-11"}' > sandbox.json && cd ..`)
	if out := r.typeScreen(r.startSandbox("")); !strings.Contains(out, "to 1,003.5 kWh") {
		t.Fatal(out)
	}
	r.must("test -f interrupted/ann.key")
}
