//go:build system

package scripts

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

type runKey struct{}

// A scriptRun is a running script, as the test that the rig needs.
type scriptRun struct {
	testing.TB
	script *testscript.TestScript
	nodes  map[string]*rig.Process
}

func runOf(ts *testscript.TestScript) *scriptRun {
	run := ts.Value(runKey{}).(*scriptRun)
	run.script = ts
	return run
}

// Fatalf names the line of the script.
func (r *scriptRun) Fatalf(format string, args ...any) { r.script.Fatalf(format, args...) }

// Cleanup runs before the directory of the script is removed.
func (r *scriptRun) Cleanup(cleanUp func()) { r.script.Defer(cleanUp) }

func (r *scriptRun) node(name string) *rig.Process {
	if r.nodes[name] == nil {
		r.Fatalf("the script has started no node %s", name)
	}
	return r.nodes[name]
}

// scriptProcess prepares a process with the directory and the settings of a script.
func scriptProcess(ts *testscript.TestScript, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = ts.MkAbs("."), []string{rig.AmpleSpace}
	for _, name := range []string{"PATH", "GOGC", "XDG_CONFIG_HOME", "HOME", "TALLYVAULT_GENESIS", "TALLYVAULT_KEY", "TALLYVAULT_API"} {
		if value := ts.Getenv(name); value != "" {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	return cmd
}

// serve NAME FLAG...: runs tallyvault serve in the background and returns when it has printed
// its addresses. Its output is in NAME.out, its log in NAME.log.
func serveProcess(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: serve NAME FLAG...")
	}
	run, name := runOf(ts), args[0]
	out, err := os.Create(ts.MkAbs(name + ".out"))
	ts.Check(err)
	defer out.Close()
	cmd := rig.Shell{TB: run, Dir: ts.MkAbs(".")}.Command(context.Background(), "serve", args[1:]...)
	cmd.Stdout = out
	node := rig.StartLogged(run, cmd, ts.MkAbs(name+".log"))
	run.nodes[name] = node
	rig.Await(run, "the addresses of "+name, func() error {
		running := node.Running() // a node that must end may do so right after its addresses
		err := rig.Lacks(ts.ReadFile(name+".out"), `(?m)^ops .*\n`)
		if err != nil && !running {
			ts.Fatalf("%s has ended: %v", name, node.Wait(run))
		}
		return err
	})
}

// pages NAME FLAG...: runs tallyvault open in the background, and sets a variable to the address of its pages.
func servePages(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: pages NAME FLAG...")
	}
	cmd := scriptProcess(ts, "tallyvault", append([]string{"open", "--no-browser"}, args[1:]...)...)
	cmd.Env = []string{"HOME=" + ts.Getenv("HOME"), "TALLYVAULT_GENESIS=" + ts.Getenv("TALLYVAULT_GENESIS")} // only the flags name a key
	const before = "The pages are at "
	said, err := rig.Start(runOf(ts), cmd).Printed(before + `\S+`)
	ts.Check(err)
	ts.Setenv(args[0], strings.TrimSuffix(strings.TrimPrefix(said, before), "/"))
}

// crash NAME: kills a node.
func crash(ts *testscript.TestScript, neg bool, args []string) {
	run := runOf(ts)
	node := run.node(args[0])
	node.MustRun(run)
	node.Kill()
}

// hangup NAME: sends SIGHUP to a node.
func hangup(ts *testscript.TestScript, neg bool, args []string) {
	run := runOf(ts)
	run.node(args[0]).Signal(run, syscall.SIGHUP)
}

// halt NAME...: stops nodes with SIGTERM and checks that they exit without an error.
func halt(ts *testscript.TestScript, neg bool, args []string) {
	run := runOf(ts)
	var nodes []*rig.Process
	for _, name := range args {
		nodes = append(nodes, run.node(name))
	}
	rig.Stop(run, nodes...)
}

// interrupt NAME...: stops nodes as Ctrl-C does, and checks that they exit without an error.
func interrupt(ts *testscript.TestScript, neg bool, args []string) {
	run := runOf(ts)
	for _, name := range args {
		run.node(name).Signal(run, syscall.SIGINT)
	}
	for _, name := range args {
		ts.Check(run.node(name).Wait(run))
	}
}

// ends NAME REGEXP: waits until a node ends by itself with an error, and checks its log.
func ends(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: ends NAME REGEXP")
	}
	run := runOf(ts)
	node := run.node(args[0])
	if node.Wait(run) == nil {
		ts.Fatalf("%s ended without an error", args[0])
	}
	ts.Check(rig.Lacks(node.Output(), args[1]))
}

// killat FILE COMMAND...: kills a command as soon as a file appears. The command may get a little further, or even succeed.
func killAt(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: killat FILE COMMAND...")
	}
	run := runOf(ts)
	command := rig.Start(run, scriptProcess(ts, args[1], args[2:]...))
	look := time.NewTicker(100 * time.Microsecond) // with the pauses of rig.Await, the command would finish
	defer look.Stop()
	for deadline := time.Now().Add(rig.Patience); command.Running(); <-look.C {
		if _, err := os.Stat(ts.MkAbs(args[0])); err == nil || time.Now().After(deadline) {
			command.Kill()
			ts.Check(err)
			return
		}
	}
	if err := command.Wait(run); err != nil {
		ts.Fatalf("it ended by itself: %v", err)
	}
}
