package prices

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/oracle"
)

// plan returns the members from and steps of the command. A from of [words.Forever] changes only the highest price, wherever the
// series ends when the command is approved.
func (ch change) plan() (from int64, steps []oracle.Step, err error) {
	switch {
	case ch.file.Rows != nil:
		return ch.planFile()
	case ch.flat != nil:
		return ch.planFlat()
	case !ch.series.Exists():
		return cmp.Or(ch.from, ch.approved), nil, nil
	case ch.cut:
		if from = cmp.Or(ch.from, max(ch.approved, ch.series.Start)); from >= ch.series.PricedUntil() {
			return 0, nil, shell.Usage("--cut: the series ends at %s, so it has no steps after %s; pass an earlier --from", words.Time(ch.series.PricedUntil()), words.Time(from))
		}
		return from, nil, nil
	case ch.from > 0:
		return 0, nil, shell.Usage("market %s has a series already: omit --from to change only the highest price, or pass --cut to drop the steps after it", ch.id())
	}
	return words.Forever, nil, nil
}

func (ch change) planFlat() (int64, []oracle.Step, error) {
	from := ch.approved
	if ch.series.Exists() {
		from = min(max(from, ch.series.Start), ch.series.PricedUntil())
	}
	switch from = cmp.Or(ch.from, from); {
	case ch.until <= from:
		return 0, nil, shell.Usage("--flat would apply from %s, which is not before --until: pass an earlier --from", words.Time(from))
	case *ch.flat > ch.highest:
		return 0, nil, shell.Usage("--flat is above the highest price, %s: correct it, or pass --highest too", ch.price(ch.highest))
	}
	return ch.merged(from, []oracle.Step{{Until: ch.until, UnitPrice: *ch.flat}})
}

func (ch change) planFile() (int64, []oracle.Step, error) {
	f := ch.file
	from := max(f.From(), ch.series.Start)
	if !ch.series.Exists() && ch.LastReading > 0 {
		from = max(from, ch.approved)
	}
	from = cmp.Or(ch.from, from)
	needed := from
	if ch.series.Exists() {
		needed = min(from, ch.series.PricedUntil())
	}
	if err := cmp.Or(f.CheckUnit(ch.series, uint64(ch.UnitPrice)), checkNoHole(f, needed)); err != nil {
		return 0, nil, err
	}
	steps := f.Steps(from, ch.until)
	if len(steps) == 0 {
		return 0, nil, fmt.Errorf("it has no prices for the period from %s: use a file with later prices, or change --from and --until", words.Time(from))
	}
	d, differ := firstDifference(steps, ch.series.Steps, from)
	if differ && from >= ch.series.Start && d.after < ch.earliest && !ch.Uncredited {
		return 0, nil, shell.WithAdvice(errors.New(ch.contradiction(f, d, "the series")+", and a past price stays"),
			"Pass --from %s to set only later prices. Dispute what was paid too much, and pay what is missing with a disbursement.",
			flagTime(min(ch.approved, ch.series.PricedUntil())))
	}
	from, steps, err := ch.merged(from, steps)
	if r, found := firstAbove(f, from, ch.highest); err == nil && found && r.From < ch.until {
		err = fmt.Errorf("line %d gives %s, but the highest price is %s: correct the file, or pass a higher --highest", r.Line, ch.price(r.UnitPrice), ch.price(ch.highest))
	}
	return from, steps, err
}

// merged omits the first of the new steps as far as the series has them, and appends those of the series that follow them.
func (ch change) merged(from int64, steps []oracle.Step) (int64, []oracle.Step, error) {
	end := steps[len(steps)-1].Until
	later := oracle.StepsAfter(ch.series.Steps, end)
	if ch.series.Exists() && from >= ch.series.Start {
		from, _ = oracle.SameUntil(steps, ch.series.Steps, from)
		steps = oracle.StepsAfter(steps, from)
	}
	switch {
	case len(steps) == 0 && (!ch.cut || len(later) == 0):
		return words.Forever, nil, nil
	case len(steps) > oracle.MaxStepsPerCommand:
		return 0, nil, fmt.Errorf("it has %d new steps, and a command takes %d: pass --until %s, and run the command again without it after the approval",
			len(steps), oracle.MaxStepsPerCommand, flagTime(steps[oracle.MaxStepsPerCommand-1].Until))
	case ch.cut:
		return from, steps, nil
	case end < ch.series.Start:
		return 0, nil, fmt.Errorf("the new prices end at %s, before the series starts: extend them to %s, or pass --cut", words.Time(end), words.Time(ch.series.Start))
	case len(steps)+len(later) > oracle.MaxStepsPerCommand:
		return 0, nil, fmt.Errorf("the new steps and the %d that follow them do not fit one command: pass --cut to drop those, and the oracles vote on them again", len(later))
	}
	return from, append(steps, later...), nil
}

// flagTime writes a time for a flag or a price file.
func flagTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }
