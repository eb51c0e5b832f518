package agreement

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/readonce"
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

// plannedKinds are the commands of the steps.
var plannedKinds = []fsm.Type{fsm.TypeRegisterPrincipal, fsm.TypeSetAccount, fsm.TypeSetAgreement, fsm.TypeSetMeters}

// A plan collects the commands that rows need, and their problems.
type plan struct {
	state
	c        *cli.Context
	money    phrase.Money
	calendar entered.Calendar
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
		ctx, cancel := readingLimit(c)
		defer cancel()
		node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: !signing.ModeOf(c).Addressed()})
		if err != nil {
			return err
		}
		defer node.Close()
		comparesPosted := signing.ModeOf(c).Post || signing.ModeOf(c).Check
		if comparesPosted {
			defer readonce.Ahead(ctx, func(ctx context.Context) { _, _ = node.InboxOf(ctx, plannedKinds...) })()
		}
		if err := p.read(ctx, node); err != nil {
			if signing.ModeOf(c).Addressed() {
				return fmt.Errorf("requesting the present state: %w", err)
			}
			shell.WarnOfInput(c, "the present state is unknown (%s), so all counts as new. The cluster refuses that for an agreement that it has.", words.Reason(err))
		} else if comparesPosted {
			p.addPosted(signing.Posted(ctx, c, node, plannedKinds...))
		}
		if err := errors.Join(fill(c.Context, p), p.refusal()); err != nil {
			return shell.WithAdvice(err, "Nothing was signed.")
		}
		return p.sign()
	}
}

// readingLimit is [signing.Checking], but a preview of --post or --submit needs the nodes too, and retries until --timeout.
func readingLimit(c *cli.Context) (context.Context, context.CancelFunc) {
	if signing.ModeOf(c).Addressed() {
		return shell.TimeLimit(shell.ShareReads(c.Context, c), c)
	}
	return signing.Checking(c)
}

func newPlan(c *cli.Context) (*plan, error) {
	if err := shell.RequireFlags(c, "genesis"); err != nil {
		return nil, err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	p := &plan{state: stateOf(g), c: c, calendar: entered.Calendar{Now: time.Now().Truncate(time.Second)}}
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
		place = "column " + title + ": "
	case shell.HasFlag(p.c.Command, title):
		place = "--" + title + ": "
	}
	if r.has(cell) {
		place += fmt.Sprintf("%.80q: ", r.cells[cell])
	}
	p.problems = append(p.problems, problem{r.line, place + fmt.Sprintf(format, args...)})
}

// warn notes a doubt about a flag or a cell.
func (p *plan) warn(format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf(format, args...))
}

// firstOf returns the first different texts of a list.
func firstOf(texts []string) []string {
	seen := map[string]bool{}
	texts = slices.DeleteFunc(texts, func(text string) bool { twice := seen[text]; seen[text] = true; return twice })
	return words.FirstOf(texts, words.ShownProblems)
}

func (p *plan) refusal() error {
	if len(p.problems) == 0 {
		return nil
	}
	slices.SortStableFunc(p.problems, func(a, b problem) int { return a.line - b.line })
	var texts []string
	var rows []words.Row
	for _, one := range slices.Compact(p.problems) {
		rows = append(rows, words.Row{Line: one.line, Text: one.text})
		if one.line > 0 {
			one.text = fmt.Sprintf("%s: line %d, %s", p.sheet, one.line, one.text)
		}
		texts = append(texts, one.text)
	}
	return shell.WithRows(errors.New(strings.Join(firstOf(texts), "\n")), p.sheet, rows)
}

// encode returns a payload in a form that can be compared.
func encode(payload any) string { return string(strict.Encode(payload)) }

// sign has the commands signed that are not posted yet, as one batch.
func (p *plan) sign() error {
	var remaining []signing.Step
	for i, step := range steps {
		if p.unchanged[i] > 0 {
			shell.PrintMessage(p.c, "Left out: %s, unchanged\n", phrase.Count(p.unchanged[i], step.noun))
		}
		payloads := slices.DeleteFunc(p.payloads[i], func(b any) bool { return p.posted[encode(b)] })
		if posted := len(p.payloads[i]) - len(payloads); posted > 0 {
			shell.PrintMessage(p.c, "Left out: %s, posted already: tallyvault command pending\n", phrase.Count(uint64(posted), step.noun))
		}
		if len(payloads) > 0 {
			remaining = append(remaining, signing.Step{Command: step.command, Title: step.file, N: len(payloads), Build: func(at int, h fsm.ThresholdHeader) any {
				payload := reflect.ValueOf(payloads[at]).Elem()
				payload.FieldByName("ThresholdHeader").Set(reflect.ValueOf(h))
				return payload.Interface()
			}})
		}
	}
	for _, text := range firstOf(p.warnings) {
		shell.WarnOfInput(p.c, "%s", text)
	}
	if len(remaining) == 0 {
		shell.PrintMessage(p.c, "There is nothing to sign.\n")
	}
	return signing.RunSteps(p.c, remaining)
}
