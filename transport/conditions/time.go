package conditions

import (
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const (
	// doubtNotice is how long the committee's time must have stood until a node reports its doubt. While the ticks go on,
	// its clock is only a matter for clock_off.
	doubtNotice = 20 * time.Second
	// aheadTolerance is how far the committee's time may be ahead of the nodes' clocks: twice the largest allowance.
	aheadTolerance = 2 * time.Minute
)

func (s *Sight) doubtedTime() []Finding {
	doubt := s.ClockDoubt
	if doubt.Waited < doubtNotice {
		return nil
	}
	contradiction := ""
	if doubt.ContradictedBy != "" {
		contradiction = fmt.Sprintf(", and %s states that it stayed up and knows an earlier time", doubt.ContradictedBy)
	}
	return []Finding{{Object: s.Node, Sentence: fmt.Sprintf(
		"The clock of %s shows %s. That is %s after the last time that the node knows%s. If the clock is wrong, set it within %s. "+
			"If it is right, wait that long, or restart one node with --confirm-time.",
		s.Node, s.Clock.UTC().Format(time.RFC3339), phrase.Rounded(doubt.Step.Milliseconds()), contradiction, phrase.Rounded(doubt.Left.Milliseconds()))}}
}

// timeAhead names this node, because the doctor shows only the conditions of its node.
func (s *Sight) timeAhead() []Finding {
	ahead := s.Now() - s.Median()
	if s.Tick() == 0 || ahead <= aheadTolerance.Milliseconds() { // there is no median before the first tick
		return nil
	}
	return []Finding{{Object: s.Node, Sentence: fmt.Sprintf(
		"On %s, the committee's time is %s ahead of the nodes' clocks. No window ends, and commands may be refused, until the clocks reach %s.",
		s.Node, phrase.Rounded(ahead), time.UnixMilli(s.Now()).UTC().Format(time.RFC3339))}}
}
