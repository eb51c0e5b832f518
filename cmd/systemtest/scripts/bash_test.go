//go:build system

package scripts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// Pages show this host and this directory. Each test has others, so the ports of a page are free.
const (
	pageHost = "127.0.0.1"
	pageHome = "/path/to"
)

// commandLoop reads commands from a pipe, so that the terminal shows only their output and the typed answers.
// It prints each exit status between two record separators.
const commandLoop = `while IFS= read -r -d '' -u 3 _typed; do eval "$_typed" 3<&-; printf '\036%d\036' $?; done`

var exitStatus = regexp.MustCompile("\x1e(\\d+)\x1e")

// A bash is one shell in a terminal. Its variables, functions and directory last from one command to the next.
type bash struct {
	t        *testing.T
	dir      string // stands for pageHome
	host     string // stands for pageHost
	screen   *rig.Terminal
	commands *os.File
	seen     int // bytes of the screen that belong to earlier commands
}

func newBash(t *testing.T, programs []string) *bash {
	t.Helper()
	testrun.NeedsManyHosts(t) // the pages have fixed ports
	for _, program := range append(programs, "bash") {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: no %s here; the examples of the page were NOT run", program)
		}
	}
	received, commands, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer received.Close()
	t.Cleanup(func() { commands.Close() })
	b := &bash{t: t, dir: t.TempDir(), host: strings.TrimSuffix(loopback.Private(), ":0"), commands: commands}
	cmd := exec.Command("bash", "-c", commandLoop)
	cmd.Dir, cmd.ExtraFiles = b.dir, []*os.File{received}
	cmd.Env = append(cmd.Environ(), rig.CalmRaft, "TERM=xterm",
		"XDG_CONFIG_HOME="+b.dir+"/.config", "XDG_STATE_HOME="+b.dir+"/.local/state", "XDG_DATA_HOME="+b.dir+"/.local/share")
	b.screen = rig.StartInTerminal(t, cmd)
	return b
}

// run types a command, answers each of its questions with yes, and returns what the terminal shows.
func (b *bash) run(command string) (out string, status int) {
	b.t.Helper()
	if _, err := b.commands.WriteString(b.asInTest(command) + "\x00"); err != nil {
		b.t.Fatalf("%s: %v", command, err)
	}
	var end []int
	answered := 0
	rig.Await(b.t, command, func() error {
		b.screen.MustRun(b.t)
		out = b.screen.Output()[b.seen:]
		if end = exitStatus.FindStringSubmatchIndex(out); end != nil {
			return nil
		}
		if len(out) > answered && strings.HasSuffix(out, "[yes/no] ") {
			answered = len(out)
			b.screen.Type(b.t, "yes\n")
		}
		return fmt.Errorf("it still runs:\n%s", out)
	})
	b.seen += end[1]
	status, _ = strconv.Atoi(out[end[2]:end[3]]) // it has only digits
	return b.asOnPage(out[:end[0]]), status
}

// must is run for a command that has to succeed.
func (b *bash) must(command string) string {
	b.t.Helper()
	out, status := b.run(command)
	if status != 0 {
		b.t.Fatalf("%s: exit status %d\n%s", command, status, out)
	}
	return out
}

// newTerminal runs a command in another terminal, with the directory and the exported variables of this shell.
func (b *bash) newTerminal(command string) *rig.Terminal {
	b.t.Helper()
	// The program must not open the developer's browser.
	dir := b.t.TempDir()
	if err := os.Symlink("/bin/true", filepath.Join(dir, "xdg-open")); err != nil {
		b.t.Fatal(err)
	}
	b.must(fmt.Sprintf(`{ export -p; printf 'cd %%q\n' "$PWD"; } > '%s/state'`, dir))
	cmd := exec.Command("bash", "-c", `. "$0/state"; PATH=$0:$PATH; unset BROWSER; exec `+b.asInTest(command), dir)
	if strings.HasPrefix(command, "tallyvault dev") {
		cmd.Env = append(cmd.Environ(), "TALLYVAULT_HOST="+b.host)
	}
	term := rig.StartInTerminal(b.t, cmd)
	b.t.Cleanup(func() {
		if term.Running() {
			term.Interrupt(b.t) // its children end before their directory is removed
		}
	})
	return term
}

func (b *bash) asInTest(command string) string {
	return strings.NewReplacer(pageHost, b.host, pageHome, b.dir).Replace(command)
}

func (b *bash) asOnPage(output string) string {
	return strings.NewReplacer(b.host, pageHost, b.dir, pageHome).Replace(rig.Visible(output))
}
