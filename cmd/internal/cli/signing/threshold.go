package signing

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// A Multisig is threshold commands of one kind, which take one question.
type Multisig struct {
	Name  string
	N     int
	Build func(i int, h fsm.ThresholdHeader) (any, error)
	// Out is the file for the commands, or "". Several get a file each: meters-1.json and so on for meters.json.
	Out string
	// Keep, if set, saves the signed commands before they are sent. It returns the advice for a run that breaks off,
	// which must lead to [Resend]. Without it the advice is a second run, so the cluster must count no row twice.
	Keep func(signed []envelope.Envelope) (resume string, err error)
}

// Run builds the commands, and takes them as far as the flags say. A command that is refused does not stop the others,
// and is no error: its result has the reason. There are no results if nothing was sent.
func (m Multisig) Run(c *cli.Context) (Results, error) {
	j, err := m.job(c)
	if err != nil || m.N == 0 {
		return nil, err
	}
	return j.run()
}

// job builds the unsigned commands, all with the same time.
func (m Multisig) job(c *cli.Context) (*job, error) {
	headers, err := HeadersFor(c)
	if err != nil {
		return nil, err
	}
	list := make(batch, m.N)
	for i := range list {
		h, err := headers.Threshold()
		if err != nil {
			return nil, err
		}
		payload, err := m.Build(i, h)
		if err != nil {
			return nil, err
		}
		if list[i], err = Unsigned(m.Name, payload); err != nil {
			return nil, err
		}
	}
	j, err := newJob(c, list...)
	j.author, j.out, j.keep = true, m.Out, m.Keep
	j.onward = repeatRun
	return j, err
}

// RunThreshold runs one threshold command, for which --out names the file.
func RunThreshold(c *cli.Context, name string, build func(h fsm.ThresholdHeader) (any, error)) error {
	one := Multisig{Name: name, N: 1, Out: c.String("out"), Build: func(_ int, h fsm.ThresholdHeader) (any, error) { return build(h) }}
	j, err := one.job(c)
	if err != nil {
		return err
	}
	return j.finish(j.run())
}

// RunSeveral is like [RunThreshold] for work that may need several commands.
func RunSeveral(c *cli.Context, name string, n int, build func(i int, h fsm.ThresholdHeader) any) error {
	return RunSteps(c, []Step{{Command: name, N: n, Build: build}})
}

// A Step is the commands of one kind in a work that needs several kinds.
type Step struct {
	Command, Title string
	N              int
	Build          func(i int, h fsm.ThresholdHeader) any
}

// RunSteps runs each step that has commands, until one fails. With several steps, --out names files
// for each: set-1-accounts.json and set-2-meters.json for set.json.
func RunSteps(c *cli.Context, steps []Step) error {
	steps = slices.DeleteFunc(steps, func(s Step) bool { return s.N == 0 })
	mode, several := ModeOf(c), len(steps) > 1
	if len(steps) > 0 && c.String("out") == "" && mode.ToFile() {
		if several {
			return shell.Usage("this takes several commands: add --post and your --key, or name their files with --out")
		} else if steps[0].N > 1 {
			return shell.Usage("this takes %d commands: add --post and your --key, or name their files with --out", steps[0].N)
		}
	}
	var earlier batch
	for n, s := range steps {
		out := c.String("out")
		if several {
			shell.PrintMessage(c, "\nStep %d of %d: the %s\n", n+1, len(steps), s.Title)
		}
		if several && out != "" && out != "-" {
			out = withSuffix(out, fmt.Sprintf("%d-%s", n+1, s.Title))
		}
		j, err := Multisig{Name: s.Command, N: s.N, Out: out, Build: func(i int, h fsm.ThresholdHeader) (any, error) { return s.Build(i, h), nil }}.job(c)
		if err != nil {
			return err
		}
		j.earlier = earlier
		for _, later := range steps[n+1:] {
			j.later += later.N
		}
		if err := j.finish(j.run()); err != nil {
			return err
		}
		earlier = append(earlier, j.list...)
	}
	if several && !mode.Submit && !mode.Check {
		shell.PrintMessage(c, "\nThe steps must take effect in this order.\n")
	}
	return nil
}

// withSuffix adds a suffix to the name of a file, before its ending.
func withSuffix(path, suffix string) string {
	ending := filepath.Ext(path)
	return strings.TrimSuffix(path, ending) + "-" + suffix + ending
}
