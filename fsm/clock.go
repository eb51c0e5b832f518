package fsm

import (
	"errors"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// maxStepMs bounds how much of the time between two entries counts for heights, so that
// an outage uses up no window.
const maxStepMs = 15_000

// clock is replicated time. It comes with the entries, within bounds that the signed
// clock statements of a majority set.
type clock struct {
	now       int64 // unix ms, never goes back
	median    int64 // lower median of the newest tick's clock statements
	tick      uint64
	height    uint64
	remainder uint64 // ms since the last height began
}

// advance returns the clock after an entry. Now follows the entry's time, clamped to
// the range from the median to the median plus the allowance. The height counts whole
// block intervals of the time gained, of which at most maxStepMs count.
func (c clock) advance(e *Entry, allowanceMs, blockMs uint64) clock {
	if len(e.ClockStatements) > 0 {
		c.tick++
		c.median = LowerMedian(e.ClockStatements)
	}
	target := min(max(e.At, c.median), c.median+int64(allowanceMs))
	if target <= c.now {
		return c
	}
	c.remainder += min(uint64(target-c.now), maxStepMs)
	c.now = target
	c.height += c.remainder / blockMs
	c.remainder %= blockMs
	return c
}

// JournalTime is the replicated time after an entry. A reader of the journal computes it from the headers of all
// entries, and so knows the height of every leaf. The zero value is the time before the first entry.
type JournalTime struct {
	Now, Median       int64  // unix ms
	Height, Remainder uint64 // Remainder is the time since the height began, in ms
}

// After returns the time after the next entry, given the leaf with its header.
func (t JournalTime) After(header []byte, allowanceMs, blockMs uint64) (JournalTime, error) {
	if len(header) == 0 || header[0] != LeafHeader {
		return t, errors.New("the leaf is no entry header")
	}
	e, _, err := DecodeHeader(header[1:])
	if err != nil {
		return t, err
	}
	c := clock{now: t.Now, median: t.Median, height: t.Height, remainder: t.Remainder}.advance(e, allowanceMs, blockMs)
	return JournalTime{c.now, c.median, c.height, c.remainder}, nil
}

// LowerMedian returns the time that the clock statements of a tick give. There must be at least one.
func LowerMedian(statements []ClockStatement) int64 {
	times := make([]int64, len(statements))
	for i, s := range statements {
		times[i] = s.At
	}
	slices.Sort(times)
	return times[(len(times)-1)/2]
}

// clockPayload is the signed payload of a clock statement.
type clockPayload struct {
	Cluster [16]byte `json:"cluster"`
	Era     string   `json:"era"`
	Tick    uint64   `json:"tick"`
	At      int64    `json:"at"`
	Rules   uint32   `json:"rules"`
}

// ClockStatementPayloadType is the payload type of a clock statement.
const ClockStatementPayloadType = "application/vnd.tallyvault.clock.v1+json"

var clockCodec = strict.Compile(clockPayload{})

// ClockStatementMessage returns the bytes that a node key signs to state for a tick the
// node's clock, and the newest rules that its program knows.
func ClockStatementMessage(cluster [16]byte, era string, tick uint64, at int64, rules uint32) []byte {
	payload := clockCodec.Append(nil, clockPayload{cluster, era, tick, at, rules})
	return envelope.PAE(ClockStatementPayloadType, payload)
}

// maxStatedMs bounds stated times, so that sums of times do not overflow.
const maxStatedMs = 1 << 52

// checkClockStatements checks that the clock statements come from a majority of the
// active nodes and from no others, are valid, and are in order of seat.
func (m *Machine) checkClockStatements(e *Entry) bool {
	if len(e.ClockStatements) == 0 {
		return true
	}
	if len(e.Commands) > 0 || len(e.ClockStatements) < m.state.majority() {
		return false
	}
	for i, s := range e.ClockStatements {
		if i > 0 && s.Node <= e.ClockStatements[i-1].Node || int(s.Node) >= len(m.state.members) {
			return false
		}
		member := m.state.members[s.Node]
		if member.Standing() != Active {
			return false
		}
		if s.At <= 0 || s.At > maxStatedMs {
			return false
		}
		message := ClockStatementMessage(m.state.genesis.Cluster, m.state.era(), m.state.clock.tick+1, s.At, s.Rules)
		if !member.node.Verify(message, &e.ClockStatements[i].Sig) {
			return false
		}
	}
	return true
}
