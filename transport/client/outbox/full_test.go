package outbox

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// While the oracles are away, a full market refuses every meter. The outbox does not offer it one after the other, and
// loses none of them.
func TestFullMarketGetsFewCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const meters, room, away = 3 * fsm.MaxReadings, 1000, time.Minute
		c := newCommittee(t, 1, func(m *genesis.Market) { m.MaxLiveReadings, m.ExpiryBlocks = room, 3600 })
		all := []Measurement{measurement(0, 0)}
		for i := 1; i < meters; i++ {
			all = append(all, measurementOf(meterOf(i), 0))
		}
		for first := 1; first < meters; first += fsm.MaxMetersPerCommand {
			var ids []string
			for _, m := range all[first:min(first+fsm.MaxMetersPerCommand, meters)] {
				ids = append(ids, m.Meter)
			}
			c.register(ids...)
		}
		p := startProcess(t, c)
		if err := p.box.Store(all...); err != nil {
			t.Fatal(err)
		}
		for range away / time.Second {
			<-time.After(time.Second)
			c.tick()
		}
		synctest.Wait()
		signed := 0
		for _, m := range all {
			signed += p.status(m).Signed
		}
		// Two commands fill the market. Pauses of 1, 2 and 4 seconds follow, and then the longest.
		if most := (2 + 3 + int(away/longestFullPause)) * fsm.MaxReadings; signed <= meters || signed > most {
			t.Errorf("%d readings were signed, want more than %d and at most %d", signed, meters, most)
		}
		p.runFor(int(longestFullPause/time.Second)+3, func(int) {})
		for _, m := range all {
			if status := p.status(m); status.Stage != Baseline {
				t.Fatalf("after the oracles came back: %+v", status)
			}
		}
		p.end()
	})
}
