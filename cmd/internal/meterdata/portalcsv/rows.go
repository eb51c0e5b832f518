package portalcsv

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/evidence"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intervals"
)

// category is the meaning of a text that distinguishes the registers of a meter.
type category struct {
	direction intervals.Direction
	reason    string // why its rows are not electricity from or into the grid
}

// describe returns the meaning of a category, which most rows share with others.
func (c *collector) describe(text string) category {
	if text == "" {
		return category{}
	}
	return c.known.get(text, categoryOf)
}

func categoryOf(text string) category {
	l, u := newLabel(text), headerUnit(text)
	out := category{direction: l.direction(), reason: l.asideReason()}
	switch {
	case u.kind == otherUnit:
		out.reason = u.reason
	case l.is(topicGas):
		out.reason = "gas"
	case l.is(topicCost) && !l.is(series): // The low rate is a tariff.
		out.reason = money
	case out.direction == "" && l.is(topicOther) && !l.is(topicProduction) && !l.is(topicEnergy):
		out.reason = "not energy"
	}
	return out
}

// dropRepeated leaves out the rows of a meter that repeat the energy of others at the same times:
// the difference of import and export, and the total of tariffs.
func (c *collector) dropRepeated(list []*stream) ([]*stream, error) {
	has := func(d intervals.Direction) bool {
		return slices.ContainsFunc(list, func(s *stream) bool { return s.direction == d })
	}
	both := has(intervals.Import) && has(intervals.Export)
	var kept []*stream
	for _, s := range list {
		reason := ""
		switch sum, others := sumBeside(s, list); {
		case both && s.direction == intervals.Net:
			reason = "the difference of import and export"
		case others > 0 && isTotalOf(s) && isRounded(sum, sumOf(s)):
			reason = "the sum of other rows"
		case others > 0 && newLabel(s.category).is(topicTotal):
			return nil, fmt.Errorf("the rows of %q may have the energy of other rows again: import the file without them", s.category)
		}
		if reason == "" {
			kept = append(kept, s)
		} else if err := c.b.Ignore(strings.TrimSpace(s.id+" "+s.category), reason, len(s.entries)); err != nil {
			return nil, err
		}
	}
	return kept, nil
}

// isTotalOf reports whether a category is a total by its name, or by its OBIS number such as 1.8.0.
func isTotalOf(s *stream) bool {
	return newLabel(s.category).is(topicTotal) || strings.HasSuffix(s.category, ".8.0") || strings.HasSuffix(s.category, ".29.0")
}

// sumBeside adds up the other streams with the same direction. Those of a register count too, as
// its readings add up like its energy.
func sumBeside(s *stream, list []*stream) (sum int64, others int) {
	for _, other := range list {
		if other != s && other.direction == s.direction {
			sum = evidence.Sum(sum, sumOf(other))
			others++
		}
	}
	return sum, others
}

func sumOf(s *stream) (sum int64) {
	for _, e := range s.entries {
		sum = evidence.Sum(sum, e.number.Micros())
	}
	return sum
}
