//go:build system

package meters

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/loopback"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestMain(m *testing.M) { rig.Main(m) }

// asAdmins ends a multisig command.
const asAdmins = " --key ann.key --key ben.key --submit --yes"

// sandbox is a running "tallyvault dev", and a shell in its directory.
type sandbox struct{ rig.Shell }

// sandboxes counts them, so that each has its own ports on a machine with one loopback address.
var sandboxes atomic.Int64

func newSandbox(t testing.TB) sandbox {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "sandbox")
	host, _, _ := net.SplitHostPort(loopback.Private())
	dev := rig.Shell{TB: t, Dir: filepath.Dir(dir)}.Start(fmt.Sprintf("dev --dir sandbox --host %s --port %d", host, 17300+100*sandboxes.Add(1)))
	await(t, dev, "Ctrl-C stops the sandbox")
	t.Cleanup(func() { rig.Stop(t, dev) })
	return sandbox{rig.Shell{TB: t, Dir: dir, Env: []string{"TALLYVAULT_SETTINGS_DIR=" + filepath.Join(dir, "settings")}}}
}

func await(t testing.TB, p *rig.Process, pattern string) string {
	t.Helper()
	found, err := p.Printed(pattern)
	must(t, err)
	return found
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s sandbox) write(name, text string) {
	s.Helper()
	must(s, os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600))
}

// pipe runs a line with an input, and checks its exit status and output.
func (s sandbox) pipe(input string, status int, line string, patterns ...string) {
	s.Helper()
	cmd := s.Command(s.Context(), line)
	cmd.Stdin = strings.NewReader(input)
	out, _ := cmd.CombinedOutput()
	if err := rig.Mismatch(string(out), cmd.ProcessState.ExitCode(), status, patterns...); err != nil {
		s.Fatalf("%s: %v", line, err)
	}
}

// decode runs a line, checks its exit status, and decodes its result.
func (s sandbox) decode(status int, line string, into any) {
	s.Helper()
	cmd := s.Command(s.Context(), line+" --json")
	var messages bytes.Buffer
	cmd.Stderr = &messages
	out, _ := cmd.Output()
	if err := json.Unmarshal(out, into); err != nil || cmd.ProcessState.ExitCode() != status {
		s.Fatalf("%s: exit status %d, want %d: %v\n%s%s", line, cmd.ProcessState.ExitCode(), status, err, out, &messages)
	}
}

// holdForAWeek gives the energy market the dispute window for late data, so that no settlement is released during a test.
func (s sandbox) holdForAWeek(flags string) {
	s.Helper()
	s.Expect(0, "market set --from-start --dispute-window 7d "+flags+asAdmins)
}

func (s sandbox) settlements() (list []api.Settlement) {
	s.Helper()
	s.decode(0, "settlements --key audrey.key", &list)
	return list
}

func (s sandbox) killNodes() {
	s.Helper()
	for _, node := range []string{"node-a", "node-b", "node-c"} {
		text, err := os.ReadFile(filepath.Join(s.Dir, node+".pid"))
		must(s, err)
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		must(s, err)
		process, err := os.FindProcess(pid)
		must(s, err)
		must(s, process.Kill())
	}
}
