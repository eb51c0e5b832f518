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

// Count writes a number of blocks or epochs, on a terminal with their duration.
func (d Describer) Count(n uint64, unit string) string {
	if d.Terminal && d.Genesis != nil {
		if length := Length(&d.Genesis.Genesis, n, unit); length > 0 {
			return phrase.Count(n, unit) + " (" + Duration(length) + ")"
		}
	}
	return phrase.Count(n, unit)
}

// span writes milliseconds as people type them on a terminal, and otherwise with the given function.
func (d Describer) span(ms int64, otherwise func(ms int64) string) string {
	if length := times(uint64(ms), time.Millisecond); d.Terminal && length > 0 {
		return Duration(length)
	}
	return otherwise(ms)
}
