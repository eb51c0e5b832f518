package shell

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// AcceptDays replaces each flag for a duration by one that [words.ParseDuration] reads, from any
// source. [cli.Context.Duration] still returns the value.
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

// DurationOf has the flag for a duration beside each flag that counts blocks or epochs.
var DurationOf = map[string]string{
	"expiry-blocks": "expiry", "dispute-window-blocks": "dispute-window", "batch-interval-blocks": "batch-interval",
	"epoch-blocks": "epoch", "dispute-epochs": "dispute-time", "epochs": "period",
}

// InsteadOf returns the flag for the duration of a count. [SetCounts] converts it.
func InsteadOf(count, example string) cli.Flag {
	return &cli.DurationFlag{Name: DurationOf[count], Usage: "instead of --" + count + ": a `DURATION` such as " + example}
}

// Typed returns the name under which a person has given a flag, for messages.
func Typed(c *cli.Context, flag string) string {
	if name, is := DurationOf[flag]; is && c.IsSet(name) {
		return name
	}
	return flag
}

// SetCounts sets each flag that counts blocks or epochs, if the flag for its duration is set.
func SetCounts(c *cli.Context, g *genesis.Genesis, counts ...string) error {
	for _, count := range counts {
		name, unit := DurationOf[count], "epoch"
		if !c.IsSet(name) {
			continue
		}
		if c.IsSet(count) {
			return Usage("pass --%s or --%s, not both; variables and --config count too", name, count)
		}
		if strings.HasSuffix(count, "-blocks") {
			unit = "block"
		}
		n, err := CountOf(g, c.Duration(name), unit)
		if err == nil {
			err = c.Set(count, n)
		}
		if err != nil {
			return Usage("--%s: %v", name, err)
		}
	}
	return nil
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
