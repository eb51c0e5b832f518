package review

import (
	"cmp"
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// StartOf returns the start of a meter that has credited nothing, or nil if it has none.
func StartOf(m api.Meter) *uint64 {
	if !m.Fresh || m.Base == nil || m.Base.MeasuredAt != m.CountsFrom {
		return nil
	}
	return new(uint64(m.Base.Register))
}

// IsFixed reports whether the first six terms of a meter can no longer change.
func IsFixed(m api.Meter) bool { return m.Base != nil && !m.Fresh }

// WithoutEqual takes the terms out of a change that the meter has already. The start stays if the base is reset.
func WithoutEqual(ch fsm.MeterChange, m api.Meter) fsm.MeterChange {
	out := fsm.MeterChange{
		Meter: ch.Meter, Market: Unless(ch.Market, m.Market), Provider: Unless(ch.Provider, m.Provider), Payer: Unless(ch.Payer, m.Payer),
		Decimals: Unless(ch.Decimals, m.Decimals), CountsFrom: Unless(ch.CountsFrom, m.CountsFrom), Capacity: Unless(ch.Capacity, uint64(m.Capacity)),
		IntervalMs: Unless(ch.IntervalMs, m.IntervalMs), Until: Unless(ch.Until, m.Until), Highest: Unless(ch.Highest, uint64(m.Highest)),
	}
	if old := StartOf(m); resets(out) || old == nil || Unless(ch.Start, *old) != nil {
		out.Start = ch.Start
	}
	return out
}

// Unless returns a stated term, or nil if it equals the old one.
func Unless[T comparable](stated *T, old T) *T {
	if stated == nil || *stated == old {
		return nil
	}
	return stated
}

// resets reports whether a change without equal terms resets the base of its meter.
func resets(ch fsm.MeterChange) bool {
	return cmp.Or(ch.Market, ch.Provider, ch.Payer) != nil || ch.Decimals != nil || ch.CountsFrom != nil || ch.Start != nil
}

// MeterRefusal returns why a change without equal terms cannot or must not apply to a meter, which is empty if it is new.
func MeterRefusal(ch fsm.MeterChange, m api.Meter) error {
	var base api.Base
	switch id := phrase.Quote(ch.Meter); {
	case resets(ch) && IsFixed(m):
		return fmt.Errorf("meter %s has a reading that counts, so its market, parties, decimals, start and counts from are fixed. "+
			"Give it a successor (tallyvault meter move --help), or a new register (tallyvault meter exchange --help)", id)
	case resets(ch) && m.Pending > 0:
		return fmt.Errorf("meter %s still has %s. Wait until the oracles have closed them: tallyvault explain meter/%[1]s", id, phrase.Count(uint64(m.Pending), "open reading"))
	case ch.Until != nil && m.Base != nil && m.Until == MovedEnd(m):
		return fmt.Errorf("meter %s was moved, and with another end it would be paid for the units of its successor", ch.Meter)
	case ch.Start != nil:
		base = api.Base{Register: api.Uint64(*ch.Start), MeasuredAt: *cmp.Or(ch.CountsFrom, &m.CountsFrom)}
	case !resets(ch) && m.Base != nil:
		base = *m.Base
	}
	if until := *cmp.Or(ch.Until, &m.Until); until != 0 && until < base.MeasuredAt {
		return fmt.Errorf("meter %s counts up to %s already, so it cannot end at %s: name a later time", ch.Meter, words.Time(base.MeasuredAt), words.Time(until))
	}
	if highest := *cmp.Or(ch.Highest, new(uint64(m.Highest))); highest != 0 && highest < uint64(base.Register) && cmp.Or(ch.Highest, ch.Start) != nil {
		return fmt.Errorf("the register of meter %s is above the highest one, so no reading could count; to end the meter: tallyvault meter retire METER --post", ch.Meter)
	}
	return nil
}

// MovedEnd returns the end of a meter that has a successor. The millisecond tells it from one that was retired at a reading.
func MovedEnd(m api.Meter) int64 { return m.Base.MeasuredAt + 1 }

// HandoverGap describes the units that pass to other parties because a meter has no reading near its end, or returns "".
func HandoverGap(old api.Meter, successor fsm.MeterChange, until int64) string {
	last := narrow.MarkOf(old).MeasuredAt
	if until-last <= old.IntervalMs || cmp.Or(Unless(successor.Provider, old.Provider), Unless(successor.Payer, old.Payer)) == nil {
		return ""
	}
	return fmt.Sprintf("meter %s ends at %s, but was last read at %s, so all units in between go to the parties of its successor", old.Meter, words.Time(until), words.Time(last))
}

// RegisterText writes register units of a meter for a table.
func RegisterText(m api.Meter, n api.Uint64) string { return unit.Cell(uint64(n), m.Decimals, m.Unit) }

// QuantityOf writes register units of a meter for a sentence.
func QuantityOf(m api.Meter, n api.Uint64) string {
	return unit.Quantity(uint64(n), m.Decimals, m.Unit)
}
