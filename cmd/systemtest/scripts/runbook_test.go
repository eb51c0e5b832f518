//go:build system

package scripts

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

// follow PAGE HEADING [STEP] [OLD=NEW...]: runs the commands below a heading of a runbook, or those of one numbered step, with
// names replaced. It answers their questions with yes, and leaves out systemctl. A node runs in the background, under the name of
// its directory. All output is in stdout. With "!", a command must fail.
func follow(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 {
		ts.Fatalf("usage: follow PAGE HEADING [STEP] [OLD=NEW...]")
	}
	commands, names := runbookCommands(ts, args[0], args[1], args[2:])
	var posted pages.Posted
	for _, text := range commands {
		text = names.Replace(posted.Fill(text))
		ts.Logf("%s", text)
		if words := strings.Fields(text); strings.HasPrefix(text, "tallyvault serve ") {
			name := words[slices.Index(words, "--dir")+1]
			serveProcess(ts, neg, slices.Concat([]string{name}, words[2:], []string{"--ops-addr", "127.0.0.1:0"}))
			continue
		}
		cmd := scriptProcess(ts, "bash", "-c", text)
		cmd.Stdin = strings.NewReader("yes\n")
		out, err := cmd.CombinedOutput()
		_, _ = ts.Stdout().Write(out)
		posted.Scan(string(out))
		if err != nil && neg {
			return
		}
		if err != nil {
			ts.Fatalf("%s: %s\n\tdoes not work: %v", args[0], text, err)
		}
	}
	if neg {
		ts.Fatalf("no command fails")
	}
}

// runbookCommands returns the commands that the arguments of follow select, and the replacement of their names.
func runbookCommands(ts *testscript.TestScript, page, heading string, args []string) (commands []string, _ *strings.Replacer) {
	examples, err := pages.Read(repository, "runbooks/"+page)
	ts.Check(err)
	step, names := 0, []string{"sudo -u tallyvault ", "", "sudo ", ""}
	for _, arg := range args {
		if before, after, pair := strings.Cut(arg, "="); pair {
			names = append(names, before, after)
			continue
		}
		step, err = strconv.Atoi(arg)
		ts.Check(err)
	}
	replacer := strings.NewReplacer(names...)
	for _, e := range examples {
		text := replacer.Replace(e.Command())
		if e.Heading == heading && (step == 0 || e.Step == step) && !e.Inline && !e.JSON && !strings.HasPrefix(text, "systemctl ") {
			commands = append(commands, e.Command())
		}
	}
	if len(commands) == 0 {
		ts.Fatalf("%s has no such command below %q", page, heading)
	}
	return commands, replacer
}

func scriptProcess(ts *testscript.TestScript, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = ts.MkAbs(".")
	for _, name := range []string{"PATH", "HOME", "XDG_CONFIG_HOME", "TALLYVAULT_GENESIS", "TALLYVAULT_KEY"} {
		cmd.Env = append(cmd.Env, name+"="+ts.Getenv(name))
	}
	return cmd
}

// killat FILE COMMAND...: kills a command as soon as a file appears. The command may get a little further, or even succeed.
func killAt(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: killat FILE COMMAND...")
	}
	var out strings.Builder
	cmd := scriptProcess(ts, args[1], args[2:]...)
	cmd.Stdout, cmd.Stderr = &out, &out
	ts.Check(cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	look := time.NewTicker(100 * time.Microsecond)
	defer look.Stop()
	for deadline := time.Now().Add(bound); ; {
		select {
		case err := <-ended:
			if err != nil {
				ts.Fatalf("it ended by itself: %v\n%s", err, &out)
			}
			return
		case <-look.C:
		}
		if _, err := os.Stat(ts.MkAbs(args[0])); err == nil || time.Now().After(deadline) {
			_ = cmd.Process.Kill()
			<-ended
			ts.Check(err)
			return
		}
	}
}

// ends NAME REGEXP: waits until a node ends by itself with an error, and checks its log.
func ends(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: ends NAME REGEXP")
	}
	select {
	case err := <-processes(ts)[args[0]].ended:
		if log := ts.ReadFile(args[0] + ".log"); err == nil || !regexp.MustCompile(args[1]).MatchString(log) {
			ts.Fatalf("%s ended with %v, want an error and %s\n%s", args[0], err, args[1], log)
		}
	case <-time.After(bound):
		ts.Fatalf("%s does not end\n%s", args[0], ts.ReadFile(args[0]+".log"))
	}
}
