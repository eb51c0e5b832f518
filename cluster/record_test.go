package cluster

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// The number of a reading leads to the command that submitted it, whether that has one
// reading or many, also across blocks of numbers and between those of another market.
func TestReadingOutcome(t *testing.T) {
	j := openJournal(t)
	next, ordinal := map[string]int{"energy": 1, "heat": 1}, uint64(0)
	want := map[string]uint64{} // ordinal by reading
	submit := func(market string, readings int, tag fsm.Type) {
		o := fsm.Outcome{ID: fsm.Identity{byte(ordinal), byte(ordinal >> 8)}, Type: tag, Ordinal: ordinal}
		if tag == fsm.TypeSubmitReading {
			o.Result = []fsm.Field{{Name: "market", Value: market}, {Name: "number", Value: fmt.Sprint(next[market])}}
		} else if readings > 0 {
			o.Result = []fsm.Field{{Name: "first", Value: fsm.NumberKey(market, uint64(next[market]))}}
		}
		for range readings {
			want[fmt.Sprintf("%s %d", market, next[market])] = ordinal
			next[market]++
		}
		if err := indexOutcome(j, &o); err != nil {
			t.Fatal(err)
		}
		if err := j.AppendOutcomes(ordinal, [][]byte{o.Record()}); err != nil {
			t.Fatal(err)
		}
		ordinal++
	}
	for i := range 600 {
		submit("energy", 1, fsm.TypeSubmitReading)
		if i%100 == 7 {
			submit("energy", fsm.MaxReadings, fsm.TypeSubmitReadings)
			submit("energy", 0, fsm.TypeSubmitReadings)
			submit("heat", 3, fsm.TypeSubmitReadings)
			submit("heat", 0, fsm.TypeAttest)
		}
	}
	for reading, ordinal := range want {
		var market string
		var number uint64
		_, _ = fmt.Sscan(reading, &market, &number)
		o, end, err := readingOutcome(j, market, number)
		if err != nil || o == nil || o.Ordinal != ordinal {
			t.Fatalf("reading %s: %+v, %v, want outcome %d", reading, o, err, ordinal)
		}
		if last, exists := want[fmt.Sprintf("%s %d", market, end-1)]; end <= number || exists && last != ordinal {
			t.Fatalf("reading %s: its command is said to end at %d", reading, end)
		}
		// After the outcome before, only the command's first reading is next.
		first := want[fmt.Sprintf("%s %d", market, number-1)] != ordinal || number == 1
		if o, err := nextReadingOutcome(j, market, number, &fsm.Outcome{Ordinal: ordinal - 1}); err != nil || (o != nil) != first || first && o.Ordinal != ordinal {
			t.Fatalf("reading %s: next is %+v, %v, want outcome %d: %v", reading, o, err, ordinal, first)
		}
	}
	if o, _, err := readingOutcome(j, "water", 1); o != nil || err != nil {
		t.Errorf("an unknown market: %+v, %v", o, err)
	}
}
