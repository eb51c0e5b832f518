package agreement

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/client"
)

// The steps of a plan, in the order in which they must take effect. Meters come last, so that no reading
// is paid without its agreement.
const (
	companyStep = iota
	accountStep
	agreementStep
	meterStep
)

var steps = [...]struct{ command, noun, file string }{
	companyStep:   {"register_principal", "registration", "providers"},
	accountStep:   {"set_account", "account", "accounts"},
	agreementStep: {"set_agreement", "agreement", "agreements"},
	meterStep:     {"set_meters", "meter list", "meters"},
}

// A plan collects the commands that rows need, and their problems.
type plan struct {
	state
	c        *cli.Context
	money    phrase.Money
	calendar words.Calendar
	sheet    string // path, or "" for flags

	payloads  [len(steps)][]any // pointers, with empty headers
	unchanged [len(steps)]uint64
	problems  []problem
	warnings  []string
}

// A problem is a mistake in a line of the sheet, or elsewhere if the line is 0.
type problem struct {
	line int
	text string
}

// planned returns an action that fills a plan, and then has its commands signed.
func planned(fill func(context.Context, *plan) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		p, err := newPlan(c)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(c.Context, signing.Patience(c))
		defer cancel()
		node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: !sends(c)})
		if err != nil {
			return err
		}
		defer node.Close()
		if err := p.read(ctx, node, c.Bool("post") || c.Bool("check")); err != nil {
			if sends(c) {
				return fmt.Errorf("requesting the present state: %w", err)
			}
			shell.PrintMessage(c, "warning: the present state is unknown (%s), so all counts as new. The cluster refuses that for an agreement that it has.\n", words.Reason(err))
		}
		ctx, cancel = context.WithTimeout(c.Context, c.Duration("timeout"))
		defer cancel()
		if err := errors.Join(fill(ctx, p), p.refusal()); err != nil {
			return shell.WithAdvice(err, "Nothing was signed.")
		}
		return p.sign()
	}
}

func sends(c *cli.Context) bool { return c.Bool("post") || c.Bool("submit") }

func newPlan(c *cli.Context) (*plan, error) {
	if err := shell.RequireFlags(c, "genesis"); err != nil {
		return nil, err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	p := &plan{state: stateOf(g), c: c, calendar: words.Calendar{Now: time.Now().Truncate(time.Second)}}
	if c.IsSet("tz") {
		if p.calendar.Zone, err = intervals.ParseZone(c.String("tz")); err != nil {
			return nil, shell.Usage("--tz: %v", err)
		}
	}
	p.money, err = shell.TypedMoney(c)
	return p, err
}

// problem notes what is wrong with a cell, and names its place and its value.
func (p *plan) problem(r row, cell int, format string, args ...any) {
	place := ""
	switch title := titles[cell][0]; {
	case r.line > 0:
		place = fmt.Sprintf("%s: line %d, column %s: ", p.sheet, r.line, title)
	case shell.HasFlag(p.c.Command, title):
		place = "--" + title + ": "
	}
	if r.has(cell) {
		place += fmt.Sprintf("%.80q: ", r.cells[cell])
	}
	p.problems = append(p.problems, problem{r.line, place + fmt.Sprintf(format, args...)})
}

func (p *plan) warn(format string, args ...any) {
	p.warnings = append(p.warnings, "warning: "+fmt.Sprintf(format, args...))
}

// firstOf writes the first different texts of a list, each on a line.
func firstOf(texts []string) string {
	seen := map[string]bool{}
	texts = slices.DeleteFunc(texts, func(text string) bool { twice := seen[text]; seen[text] = true; return twice })
	if more := len(texts) - signing.ShownProblems; more > 0 {
		texts = append(texts[:signing.ShownProblems], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, "\n")
}

func (p *plan) refusal() error {
	if len(p.problems) == 0 {
		return nil
	}
	slices.SortStableFunc(p.problems, func(a, b problem) int { return a.line - b.line })
	var texts []string
	for _, one := range p.problems {
		texts = append(texts, one.text)
	}
	return errors.New(firstOf(texts))
}

// encode returns a payload in a form that can be compared.
func encode(payload any) string { return string(strict.Encode(payload)) }

// remainingSteps leaves out the commands that are posted, and returns the steps that have others.
func (p *plan) remainingSteps() (remaining []int) {
	for i, step := range steps {
		if p.unchanged[i] > 0 {
			shell.PrintMessage(p.c, "Left out: %s, unchanged\n", phrase.Count(p.unchanged[i], step.noun))
		}
		all := len(p.payloads[i])
		if p.payloads[i] = slices.DeleteFunc(p.payloads[i], func(b any) bool { return p.posted[encode(b)] }); len(p.payloads[i]) < all {
			shell.PrintMessage(p.c, "Left out: %s, posted already: tallyvault command pending\n", phrase.Count(uint64(all-len(p.payloads[i])), step.noun))
		}
		if len(p.payloads[i]) > 0 {
			remaining = append(remaining, i)
		}
	}
	return remaining
}

// sign has the commands signed, with one question for each step. It stops at the first step that fails.
func (p *plan) sign() error {
	c, remaining, out := p.c, p.remainingSteps(), p.c.String("out")
	if len(p.warnings) > 0 {
		shell.PrintMessage(c, "%s\n", firstOf(p.warnings))
	}
	switch {
	case len(remaining) == 0:
		shell.PrintMessage(c, "There is nothing to sign.\n")
		return nil
	case len(remaining) > 1 && out == "" && !sends(c) && !c.Bool("check"):
		return shell.Usage("this takes several commands: add --post and your --key, or name their files with --out")
	}
	for n, i := range remaining {
		if len(remaining) > 1 {
			shell.PrintMessage(c, "\nStep %d of %d: the %s\n", n+1, len(remaining), steps[i].file)
		}
		if ending := filepath.Ext(out); len(remaining) > 1 && out != "" {
			_ = c.Set("out", fmt.Sprintf("%s-%d-%s%s", strings.TrimSuffix(out, ending), n+1, steps[i].file, ending)) // it takes any text
		}
		err := signing.RunSeveral(c, steps[i].command, len(p.payloads[i]), func(at int, h fsm.ThresholdHeader) any {
			payload := reflect.ValueOf(p.payloads[i][at]).Elem()
			payload.FieldByName("ThresholdHeader").Set(reflect.ValueOf(h))
			return payload.Interface()
		})
		if err != nil {
			return err
		}
	}
	if len(remaining) > 1 && !c.Bool("submit") && !c.Bool("check") {
		shell.PrintMessage(c, "\nThe steps must take effect in this order.\n")
	}
	return nil
}
