//go:build system

package migrate

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
)

var (
	program    = flag.String("program", "", "the built tallyvault; tests with nodes are skipped without it")
	oldProgram = flag.String("old-program", "", "the built tallyvault of e62c18a4")
	update     = flag.Bool("update", false, "let TestSystemLiving write "+stored+" anew")
)

// patience bounds every wait.
const patience = 3 * time.Minute

// command splits a line at spaces. A "~" stands for a space within an argument.
func (s shell) command(ctx context.Context, line string) *exec.Cmd {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "~", " ")
	}
	c := exec.CommandContext(ctx, s.program, args...)
	c.Dir, c.Env = s.dir, []string{"XDG_CONFIG_HOME=" + s.path("config"), "TZ=UTC"}
	return c
}

func (s shell) try(line string) (output string, status int) {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	c := s.command(ctx, line)
	out, _ := c.CombinedOutput()
	return string(out), c.ProcessState.ExitCode()
}

// want runs a line, and checks its exit status and that its output matches all patterns.
func (s shell) want(status int, line string, patterns ...string) string {
	s.Helper()
	out, got := s.try(line)
	s.check(line, out, got, status, patterns)
	return out
}

func (s shell) check(line, out string, got, status int, patterns []string) {
	s.Helper()
	if got != status {
		s.Fatalf("%s: exit status %d, want %d:\n%s", line, got, status, out)
	}
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(out) {
			s.Fatalf("%s: the output lacks %s:\n%s", line, p, out)
		}
	}
}

func (s shell) run(format string, args ...any) string {
	s.Helper()
	return s.want(0, fmt.Sprintf(format, args...))
}

// killed is want for a line that is killed again and again, each time a little later, until it ends by itself.
func (s shell) killed(status int, line string, patterns ...string) {
	s.Helper()
	kills := 0
	for life := 10 * time.Millisecond; life < patience; life += life / 8 {
		ctx, cancel := context.WithTimeout(s.Context(), life)
		c := s.command(ctx, line)
		out, _ := c.CombinedOutput()
		cancel()
		if c.ProcessState != nil && c.ProcessState.Exited() {
			s.Logf("killed %d times: %s", kills, line)
			s.check(line, string(out), c.ProcessState.ExitCode(), status, patterns)
			return
		}
		kills++
	}
	s.Fatalf("%s does not end", line)
}

// await repeats a line until it succeeds with an output that matches.
func (s shell) await(line, pattern string) string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	for {
		out, status := s.try(line)
		if status == 0 && regexp.MustCompile(pattern).MatchString(out) {
			return out
		}
		if pause(ctx, time.Second/4) != nil {
			s.check(line, out, status, 0, []string{pattern})
		}
	}
}

// initNodes creates nodes in directories with these names, and returns the flags that name their files.
func (s shell) initNodes(dirs ...string) (flags string) {
	addresses, err := trial.FreeAddresses(2 * len(dirs))
	s.must(err)
	for i, dir := range dirs {
		s.run("node init --name node-%s --dir %s --peer-address %s --api-address https://%s", dir, dir, addresses[2*i], addresses[2*i+1])
		flags += " --node " + dir + "/node.json"
	}
	return flags
}

// serve starts a node, and returns the function that stops it in order.
func (s shell) serve(dir, flags string) (stop func()) {
	c := s.command(context.Background(), "serve --ops-addr= --dir "+dir+" "+flags)
	s.must(c.Start())
	stop = func() {
		c.Process.Signal(syscall.SIGTERM)
		c.Wait()
	}
	s.Cleanup(stop)
	return stop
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
