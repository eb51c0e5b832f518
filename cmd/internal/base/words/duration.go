package words

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/span"
)

const day = 24 * time.Hour

var (
	durationShape = lazyregexp.New(`^\+?((\d+\.?\d*|\.\d+)([nuµμm]?s|[mhdw]))+$`)
	daysOrWeeks   = lazyregexp.New(`[0-9.]+[dw]`)
)

// ParseDuration reads a duration that is not negative. It has the units of [time.ParseDuration], and
// d for 24 hours and w for 7 days.
func ParseDuration(text string) (time.Duration, error) {
	// The library adds up repeated units, and notices an overflow.
	d, err := time.ParseDuration(daysOrWeeks.ReplaceAllStringFunc(text, func(part string) string {
		last := len(part) - 1
		return strings.Repeat(part[:last]+"h", map[byte]int{'d': 24, 'w': 7 * 24}[part[last]])
	}))
	switch {
	case d < 0:
		return 0, errors.New("a duration cannot be negative")
	case err != nil && durationShape.MatchString(text):
		return 0, errors.New("a duration cannot be longer than 292 years")
	case err != nil:
		return 0, errors.New("want a number with its unit, such as 90s, 15m, 2h or 14d")
	}
	return d, nil
}

// Duration writes a duration exactly, as people type it: 14d, 90m or 1d3h46m40s.
func Duration(d time.Duration) string {
	for _, unit := range []struct {
		size, below time.Duration
		name        string
	}{{day, math.MaxInt64, "d"}, {time.Hour, 3 * day, "h"}, {time.Minute, 3 * time.Hour, "m"}, {time.Second, 3 * time.Minute, "s"}} {
		if d > 0 && d < unit.below && d%unit.size == 0 {
			return fmt.Sprintf("%d%s", d/unit.size, unit.name)
		}
	}
	text := strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace((d % day).String())
	if d > day {
		return fmt.Sprintf("%dd%s", d/day, text)
	}
	return text
}

// Length returns how long n blocks or epochs of a cluster take. It returns 0 if a duration cannot hold that.
func Length(g *genesis.Genesis, n uint64, unit string) time.Duration {
	d := time.Duration(g.BlockMs) * time.Millisecond
	if unit == "epoch" {
		d = times(g.EpochBlocks, d)
	}
	return times(n, d)
}

func times(n uint64, d time.Duration) time.Duration {
	if d == 0 || n > uint64(math.MaxInt64/d) {
		return 0
	}
	return time.Duration(n) * d
}

// Count writes a number of blocks or epochs. People get their duration instead, if the genesis is known.
func (d Describer) Count(n uint64, unit string) string {
	if length := d.length(n, unit); d.Terminal && length > 0 {
		return span.Exact(length.Milliseconds())
	}
	return phrase.Count(n, unit)
}

// period is like Count for the epochs of a budget, whose duration a pipe gets too.
func (d Describer) period(epochs uint64) string {
	if length := d.length(epochs, "epoch"); !d.Terminal && length > 0 {
		return phrase.Count(epochs, "epoch") + " (" + Duration(length) + ")"
	}
	return d.Count(epochs, "epoch")
}

func (d Describer) length(n uint64, unit string) time.Duration {
	if d.Genesis == nil {
		return 0
	}
	return Length(&d.Genesis.Genesis, n, unit)
}

// span writes milliseconds exactly for people, and otherwise with the given function.
func (d Describer) span(ms int64, otherwise func(ms int64) string) string {
	if d.Terminal {
		return span.Exact(ms)
	}
	return otherwise(ms)
}
