package outbox

import (
	"fmt"
	"strings"
	"testing"
)

// Long names and words fill a command before it has 512 readings. The meters that it leaves out are the
// next ones, also when the turns have begun again with the first meter.
func TestEachMeterHasItsTurn(t *testing.T) {
	const meters = 700
	box := mustOpen(t, configFor(t, newCommittee(t, 1)))
	word := strings.Repeat("w", 32)
	var all []Measurement
	for i := range meters {
		m := measurementOf(fmt.Sprintf("meter-%03d-%s", i, strings.Repeat("x", 50)), 0)
		if m.ClockSync = "ntp"; i%2 == 1 {
			m.ClockSync, m.MeterStatus = word, word
		}
		all = append(all, m)
	}
	if err := box.Store(all...); err != nil {
		t.Fatal(err)
	}
	served := map[string]int{}
	for next, round := "", 0; round < 20; round++ {
		s, err := box.pick(next)
		if err != nil {
			t.Fatal(err)
		}
		c, err := box.sign(s.fresh, s.lane, uint64(round+1))
		if err != nil {
			t.Fatal(err)
		}
		next = s.next
		for _, r := range c.payload.Readings {
			served[r.Meter]++
		}
		// The cluster takes none of them now.
		if err := box.update(func(tb table, changed change) error { return tb.reset(c, Status{}, changed) }); err != nil {
			t.Fatal(err)
		}
	}
	least, most := 20, 0
	for _, m := range all {
		least, most = min(least, served[m.Meter]), max(most, served[m.Meter])
	}
	if least == 0 || most-least > 1 {
		t.Errorf("some meters had %d turns, others %d", least, most)
	}
}
