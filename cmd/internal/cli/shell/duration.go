package shell

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// AcceptDays replaces each flag for a duration by one that [words.ParseDuration] reads, whatever the
// source of its value. [cli.Context.Duration] still returns the value.
func AcceptDays(flags []cli.Flag) {
	for i, f := range flags {
		if d, is := f.(*cli.DurationFlag); is {
			flags[i] = &cli.GenericFlag{
				Name: d.Name, Aliases: d.Aliases, Usage: d.Usage, Hidden: d.Hidden, EnvVars: d.EnvVars,
				Value: &durationValue{d.Value, slices.Contains(timesLeft, d.Name)}, DefaultText: words.Duration(d.Value),
			}
		}
	}
}

// timesLeft are the flags for which releases took a negative duration as none. A script may have computed it from a deadline.
var timesLeft = []string{"in", "room"}

type durationValue struct {
	time.Duration
	timeLeft bool
}

func (v *durationValue) Set(text string) (err error) {
	if d, err := time.ParseDuration(text); err == nil && d < 0 && v.timeLeft {
		text = "0s"
	}
	v.Duration, err = words.ParseDuration(text)
	return err
}

// InsteadOf is the flag for a duration beside one that counts blocks or epochs. [SetCount] converts it.
func InsteadOf(count, name, example string) cli.Flag {
	return &cli.DurationFlag{Name: name, Usage: "instead of --" + count + ": a `DURATION` such as " + example}
}

// SetCount sets the flag that counts blocks or epochs, if the flag for its duration is set.
func SetCount(c *cli.Context, g *genesis.Genesis, count, name, unit string) error {
	if !c.IsSet(name) {
		return nil
	}
	if c.IsSet(count) {
		return Usage("give --%s or --%s, not both", name, count)
	}
	n, err := CountOf(g, c.Duration(name), unit)
	if err != nil {
		return Usage("--%s: %v", name, err)
	}
	return c.Set(count, n)
}

// CountOf returns the number of blocks or epochs in a duration. It does not round: people sign the number.
func CountOf(g *genesis.Genesis, d time.Duration, unit string) (string, error) {
	one := words.Length(g, 1, unit)
	switch {
	case one == 0:
		return "", fmt.Errorf("the %ss of this cluster have no valid length", unit)
	case d%one == 0:
		return strconv.FormatInt(int64(d/one), 10), nil
	}
	near := max(d-d%one, one)
	return "", fmt.Errorf("%s is not a whole number of %ss, which take %s each: use a multiple, such as %s", words.Duration(d), unit, words.Duration(one), words.Duration(near))
}
