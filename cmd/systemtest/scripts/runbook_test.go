//go:build system

package scripts

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
)

// follow PAGE HEADING [STEP] [OLD=NEW...]: runs the commands below a heading of a runbook, or those of one numbered step, with
// names replaced. It answers their questions with yes, and leaves out systemctl. A node runs in the background, under the name of
// its directory. A second admin approves a posted command if the page omits that step. All output is in stdout. With "!", a command must fail.
func follow(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 {
		ts.Fatalf("usage: follow PAGE HEADING [STEP] [OLD=NEW...]")
	}
	commands, names := runbookCommands(ts, args[0], args[1], args[2:])
	var posted pages.Posted
	for len(commands) > 0 {
		e := commands[0]
		commands = commands[1:]
		text := names.Replace(posted.Fill(e.Command()))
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
		if approval := pages.Approval(e, string(out)); approval != "" {
			commands = slices.Insert(commands, 0, pages.Example{Text: approval})
		}
	}
	if neg {
		ts.Fatalf("no command fails")
	}
}

// runbookCommands returns the commands that the arguments of follow select, and the replacement of their names.
func runbookCommands(ts *testscript.TestScript, page, heading string, args []string) (commands []pages.Example, _ *strings.Replacer) {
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
			commands = append(commands, e)
		}
	}
	if len(commands) == 0 {
		ts.Fatalf("%s has no such command below %q", page, heading)
	}
	return commands, replacer
}
