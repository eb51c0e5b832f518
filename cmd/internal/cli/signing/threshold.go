package signing

import (
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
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
	list, err := m.unsigned(headers)
	if err != nil {
		return nil, err
	}
	j, err := newJob(c, list...)
	j.author, j.out, j.keep = true, m.Out, m.Keep
	j.onward = repeatRun
	return j, err
}

func (m Multisig) unsigned(headers command.Headers) (batch, error) {
	ascending, err := ascendingHeaders(headers, m.N)
	if err != nil {
		return nil, err
	}
	list := make(batch, m.N)
	for i, h := range ascending {
		payload, err := m.Build(i, h)
		if err != nil {
			return nil, err
		}
		if list[i], err = Unsigned(m.Name, payload); err != nil {
			return nil, err
		}
	}
	return list, nil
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

// withSuffix adds a suffix to the name of a file, before its ending.
func withSuffix(path, suffix string) string {
	ending := filepath.Ext(path)
	return strings.TrimSuffix(path, ending) + "-" + suffix + ending
}
