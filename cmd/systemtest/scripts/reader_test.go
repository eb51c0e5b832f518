//go:build system

package scripts

import (
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/pages"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

var pause = flag.Duration("pause", 0, "time that a slow reader takes before each block with the directive slow")

// A reader types the console blocks of a page into a shell, and compares what she sees with the page:
//
//	newReader(t).follow("docs/quickstart.md")
//
// [pages.Matcher] says which differences are allowed. If the page shows no output for a command, any will do. A command
// must end with status 0, unless the page shows its refusal. With -v, or after a failure, the test prints the real transcript.
// A page writes the test's directory as /path/to, and its loopback address as 127.0.0.1.
//
// Lines of the form <!-- test: DIRECTIVE --> above a block say what the prose tells a person:
//
//	retry           time passes: repeat each command until it has the shown output
//	await COMMAND   time passes: first repeat this hidden command until it succeeds
//	varies REGEXP   such text, or its one group, differs between runs; later commands get the real value
//	fails           each command fails, though its output is no refusal of tallyvault
//	interrupt TEXT  first press Ctrl-C in the terminal whose command contains the text
//	slow            first wait for the time of -pause, since a deadline is running
//	skip REASON     do not run the block
type reader struct {
	*bash
	matcher    pages.Matcher
	terminals  map[string]*rig.Terminal // by their commands
	transcript string                   // the output of all commands so far
}

// longRunning matches the commands that run until Ctrl-C. Each gets a terminal of its own.
var longRunning = regexp.MustCompile(`^tallyvault (serve|dev|open)($| )`)

// newReader opens a shell in an empty directory. It skips the test if one of the programs is missing.
func newReader(t *testing.T, programs ...string) *reader {
	t.Helper()
	return &reader{bash: newBash(t, programs), terminals: map[string]*rig.Terminal{}}
}

// follow types all console blocks of a page, or those below the given headings. It returns the number of commands.
func (r *reader) follow(page string, headings ...string) int {
	r.t.Helper()
	commands := consoleCommands(r.t, page, headings...)
	for _, e := range commands {
		r.enter(e)
	}
	return len(commands)
}

// consoleCommands returns the commands that follow types.
func consoleCommands(t *testing.T, page string, headings ...string) []pages.Example {
	t.Helper()
	all, err := pages.Read(repository, page)
	if err != nil {
		t.Fatal(err)
	}
	all = slices.DeleteFunc(all, func(e pages.Example) bool {
		selected := len(headings) == 0 || slices.Contains(headings, e.Heading)
		return !selected || e.Console == nil || e.Console.Has("skip")
	})
	if len(all) == 0 {
		t.Fatalf("%s has no console block %q", page, headings)
	}
	return all
}

// enter types one command of a page. The test goes on after a wrong output, so that one run shows them all.
func (r *reader) enter(e pages.Example) {
	r.t.Helper()
	c := e.Console
	if c.First {
		r.prepare(e)
	}
	command := r.matcher.Fill(c.Typed)
	switch {
	case longRunning.MatchString(command) && !c.Fails():
		r.start(command, c.Output, c.Arguments("varies")...)
	case c.Has("retry"):
		r.retry(e.String(), command, c)
	default:
		out, status := r.run(command)
		r.log(command, out)
		if err := checkStatus(c, status); err != nil {
			r.t.Fatalf("%s\n\t%v", e, err)
		}
		if err := r.checkOutput(c, out); err != nil {
			r.t.Errorf("%s\n\tMISMATCH: %v", e, err)
		}
	}
}

// prepare follows the directives that come before the first command of a block.
func (r *reader) prepare(e pages.Example) {
	r.t.Helper()
	for _, d := range e.Console.Block {
		argument := r.matcher.Fill(d.Argument)
		switch d.Name {
		case "await":
			r.retry(argument, argument, &pages.Console{})
		case "interrupt":
			if err := r.terminal(argument).Interrupt(r.t); err != nil {
				r.t.Fatalf("Ctrl-C of %s: %v", argument, err)
			}
		case "slow":
			<-time.After(*pause)
		case "retry", "varies", "fails": // these concern each command
		default:
			r.t.Fatalf("%s\n\thas the unknown directive %q; reader_test.go lists all", e, d.Name)
		}
	}
}

// retry repeats a command until its status and output are those of the page.
func (r *reader) retry(what, command string, c *pages.Console) {
	r.t.Helper()
	var out string
	defer func() { r.log(command, out) }()
	rig.Await(r.t, what, func() error {
		var status int
		out, status = r.run(command)
		if err := checkStatus(c, status); err != nil {
			return err
		}
		return r.checkOutput(c, out)
	})
}

// start runs a command in a new terminal, and waits until its output begins as shown.
func (r *reader) start(command, shown string, varying ...string) *rig.Terminal {
	r.t.Helper()
	term := r.newTerminal(command)
	r.terminals[command] = term
	defer func() { r.log(command, r.asOnPage(term.Output())) }()
	rig.Await(r.t, command, func() error {
		term.MustRun(r.t)
		out := r.asOnPage(term.Output())
		wholeLines := out[:strings.LastIndex(out, "\n")+1]
		return r.matcher.Match(shown+"\n...", wholeLines, varying...)
	})
	return term
}

// terminal returns the one terminal in which a command with this text still runs.
func (r *reader) terminal(text string) *rig.Terminal {
	r.t.Helper()
	var found []*rig.Terminal
	for command, term := range r.terminals {
		if strings.Contains(command, text) && term.Running() {
			found = append(found, term)
		}
	}
	if len(found) != 1 {
		r.t.Fatalf("%d running commands contain %q, want one", len(found), text)
	}
	return found[0]
}

// log adds a command to the transcript, in the form of a console block.
func (r *reader) log(command, out string) {
	r.transcript += out + "\n"
	fmt.Fprintln(r.t.Output(), strings.TrimSpace("$ "+command+"\n"+out))
}

func (r *reader) checkOutput(c *pages.Console, out string) error {
	if strings.TrimSpace(c.Output) == "" {
		return nil
	}
	return r.matcher.Match(c.Output, out, c.Arguments("varies")...)
}

func checkStatus(c *pages.Console, status int) error {
	if c.Fails() && status == 0 {
		return errors.New("the page shows a failure, but the command succeeds")
	}
	if !c.Fails() && status != 0 {
		return fmt.Errorf("the command ends with status %d", status)
	}
	return nil
}

func TestReaderTypesAsAPersonDoes(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.follow("cmd/systemtest/scripts/testdata/reader.md")
	if _, status := r.run("false"); checkStatus(&pages.Console{}, status) == nil {
		t.Error("a failed command passes")
	}
	if _, status := r.run("true"); checkStatus(&pages.Console{Output: "refused: vote"}, status) == nil {
		t.Error("a successful command passes for a refusal")
	}
}
