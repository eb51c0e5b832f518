package signing

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// A Step is the commands of one kind in a work that needs several kinds.
type Step struct {
	Command, Title string
	N              int
	Build          func(i int, h fsm.ThresholdHeader) any
}

// RunSteps runs the steps that have commands as one batch, until one fails. With several steps, --out names files
// for each: set-1-accounts.json and set-2-meters.json for set.json.
func RunSteps(c *cli.Context, steps []Step) error {
	steps = slices.DeleteFunc(steps, func(s Step) bool { return s.N == 0 })
	if len(steps) == 0 {
		return nil
	}
	if c.String("out") == "" && ModeOf(c).ToFile() {
		if len(steps) > 1 {
			return shell.Usage("this takes several commands: add --post and your --key, or name their files with --out")
		} else if steps[0].N > 1 {
			return shell.Usage("this takes %d commands: add --post and your --key, or name their files with --out", steps[0].N)
		}
	}
	j, err := jobOfSteps(c, steps)
	if err != nil {
		return err
	}
	if len(steps) == 1 || isAttended(c) {
		return j.finish(j.run())
	}
	return j.finish(j.eachStep(func(n int, step *job) (Results, error) {
		shell.PrintMessage(c, "\nStep %d of %d: the %s\n", n+1, len(steps), steps[n].Title)
		return step.run()
	}))
}

// isAttended reports whether a person answers the questions. A script gets a question for each step of a batch, since
// its prepared answers would otherwise sign more than it means to.
func isAttended(c *cli.Context) bool {
	return shell.InPage(c) || terminal.IsKeyboard(c.App.Reader) && !c.Bool("yes")
}

// jobOfSteps builds the unsigned commands, with the times that make them a [batch].
func jobOfSteps(c *cli.Context, steps []Step) (*job, error) {
	headers, err := HeadersFor(c)
	if err != nil {
		return nil, err
	}
	j, err := newJob(c)
	if err != nil {
		return nil, err
	}
	j.author, j.onward, j.steps = true, repeatRun, steps
	for n, s := range steps {
		list, err := Multisig{Name: s.Command, N: s.N, Build: func(i int, h fsm.ThresholdHeader) (any, error) {
			h.ExpiresAt -= int64(len(steps) - 1 - n)
			return s.Build(i, h), nil
		}}.unsigned(headers)
		if err != nil {
			return nil, err
		}
		j.list = append(j.list, list...)
	}
	return j, nil
}

// eachStep calls do with a job for each step. It stops after a step with a failure, since later ones may depend on it.
func (j *job) eachStep(do func(n int, step *job) (Results, error)) (all Results, err error) {
	if len(j.steps) <= 1 {
		return do(0, j)
	}
	first := 0
	for n, s := range j.steps {
		step := j.takeStep(n, first)
		results, err := do(n, step)
		step.releaseAll()
		all = append(all, results...)
		if err != nil {
			return all, err
		}
		first += s.N
		if rest := len(j.list) - first; rest > 0 && slices.ContainsFunc(results, func(r Result) bool { return r.Failed }) {
			shell.PrintMessage(j.c, "NOT sent: %s after step %d of %d, which has failed. When that is resolved, %s\n",
				phrase.Count(uint64(rest), "command"), n+1, len(j.steps), j.onward)
			break
		}
	}
	if j.mode.ToFile() {
		shell.PrintMessage(j.c, "\nThe steps must take effect in this order.\n")
	}
	j.adviseApproval(all.waiting())
	return all, nil
}

// takeStep returns the job of the step that begins at the given command, and moves its stored commands there.
func (j *job) takeStep(n, first int) *job {
	end := first + j.steps[n].N
	step := *j
	step.steps, step.stored, step.isStep = nil, nil, true
	step.earlier, step.list = j.list[:first], j.list[first:end]
	step.later += len(j.list) - end
	if j.out != "" && j.out != "-" {
		step.out = withSuffix(j.out, fmt.Sprintf("%d-%s", n+1, j.steps[n].Title))
	}
	for _, e := range step.list {
		if s := j.storedAs(e); s != nil {
			step.stored = append(step.stored, s)
		}
	}
	j.stored = slices.DeleteFunc(j.stored, func(s *storedCommand) bool { return slices.Contains(step.stored, s) })
	return &step
}
