//go:build system

package migrate

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

var (
	oldProgram = flag.String("old-program", "", "the built tallyvault of e62c18a4")
	update     = flag.Bool("update", false, "let TestSystemLiving write "+stored+" anew")
)

func TestMain(m *testing.M) { rig.Main(m) }

func (s shell) rig() rig.Shell {
	return rig.Shell{TB: s.T, Dir: s.dir, Program: s.program, Env: []string{"XDG_CONFIG_HOME=" + s.path("config"), "HOME=" + s.dir}}
}

func (s shell) want(status int, line string, patterns ...string) string {
	s.Helper()
	return s.rig().Expect(status, line, patterns...)
}

func (s shell) run(format string, args ...any) string {
	s.Helper()
	return s.want(0, fmt.Sprintf(format, args...))
}

// killed is want for a line that is killed again and again, each time a little later, until it ends by itself.
func (s shell) killed(status int, line string, patterns ...string) {
	s.Helper()
	kills := 0
	for life := 10 * time.Millisecond; life < rig.Patience; life += life / 8 {
		ctx, cancel := context.WithTimeout(s.Context(), life)
		c := s.rig().Command(ctx, line)
		out, _ := c.CombinedOutput()
		cancel()
		if c.ProcessState != nil && c.ProcessState.Exited() {
			s.Logf("killed %d times: %s", kills, line)
			s.must(rig.Mismatch(string(out), c.ProcessState.ExitCode(), status, patterns...))
			return
		}
		kills++
	}
	s.Fatalf("%s does not end", line)
}

// initNodes creates nodes in directories with these names, and returns the flags that name their files.
func (s shell) initNodes(dirs ...string) (flags string) {
	for _, dir := range dirs {
		s.rig().InitNode("node-"+dir, dir, "")
		flags += " --node " + dir + "/node.json"
	}
	return flags
}

func (s shell) tar(args ...string) {
	if out, err := exec.Command("tar", slices.Concat([]string{"-C", s.dir}, args)...).CombinedOutput(); err != nil {
		s.Fatalf("tar: %v: %s", err, out)
	}
}

// balances returns the accounts that are not empty.
func (s shell) balances(flags string) map[string]string {
	var accounts []struct{ Account, Balance string }
	s.must(json.Unmarshal([]byte(s.run("accounts --json %s", flags)), &accounts))
	all := map[string]string{}
	for _, a := range accounts {
		if a.Balance != "0" {
			all[a.Account] = a.Balance
		}
	}
	return all
}
