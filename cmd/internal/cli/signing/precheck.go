package signing

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Doomed is the reason why the cluster would refuse a command that somebody is about to sign.
type Doomed struct {
	Command int // its place among those that were checked together, from 0
	Row     int // in its list, from 1; 0 if the reason is in no list
	Reason  string

	name    string
	refusal *fsm.Refusal
}

func (d *Doomed) Error() string {
	row := ""
	if d.Row > 0 {
		row = fmt.Sprintf("row %d: ", d.Row)
	}
	return fmt.Sprintf("the cluster would refuse %s (%s): %s%s", d.name, d.refusal.Code, row, d.Reason)
}

// Precheck makes the checks of the cluster that a client can make, before a person reads or signs commands. g may be nil.
func Precheck(c *cli.Context, g *genesis.Signed, list ...envelope.Envelope) error {
	err := findDoomed(c, g, list)
	d, is := errors.AsType[*Doomed](err)
	if !is {
		return err
	}
	if c.Bool("json") && sends(c) { // Programs get what the cluster would answer.
		fields := map[string]string{}
		for _, f := range d.refusal.Fields {
			fields[f.Name] = f.Value
		}
		code := d.refusal.Code
		outcome := api.Outcome{ID: list[d.Command].Identity().String(), Command: d.name, Code: string(code), Cause: d.Reason, Recovery: code.Recovery(), Fields: fields}
		if err := printOutcome(c, submitResult{Outcome: outcome}); err != nil {
			return err
		}
	}
	return shell.WithAdvice(err, "Nothing was signed.")
}

func findDoomed(c *cli.Context, g *genesis.Signed, list []envelope.Envelope) error {
	var parsed []*fsm.Command
	for i, e := range list {
		one, err := command.Parse(e)
		if err = cmp.Or(err, command.Check(e)); err != nil {
			return err
		}
		if flaw := fsm.CheckForm(one.Body(), g); flaw != nil {
			return &Doomed{i, flaw.Row, words.Flaw(flaw), one.Name(), flaw.Refusal}
		}
		parsed = append(parsed, one)
	}
	if g == nil {
		return nil
	}
	// A command that these signatures complete takes effect at once, so it cannot wait for another one.
	last := parsed[0].Header() != nil || c.Bool("submit") || len(list[0].Signatures)+len(c.StringSlice("key")) >= int(g.AdminThreshold)
	r := register{c: c, g: g, last: last && sends(c)}
	defer r.close()
	return r.check(parsed)
}

// sends reports whether the command goes to the nodes, and not only to a file or the screen.
func sends(c *cli.Context) bool {
	return !c.Bool("check") && !c.Bool("dry-run") && (c.Bool("post") || c.Bool("submit") || !shell.HasFlag(c.Command, "post"))
}

// Patience is the time for which a check may wait for the nodes. A signer who sends nothing may be offline.
func Patience(c *cli.Context) time.Duration {
	if sends(c) {
		return c.Duration("timeout")
	}
	return shell.TimeToCompare
}
