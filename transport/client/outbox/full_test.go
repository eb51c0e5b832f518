package outbox

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// overfill starts a gateway with one reading for each of more meters than the market has room for. No oracle votes.
func overfill(t *testing.T) (*process, []Measurement) {
	t.Helper()
	const meters, room = 3 * fsm.MaxReadings, 1000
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
	for range 100 {
		<-time.After(time.Second)
		c.tick()
	}
	synctest.Wait()
	return p, all
}

// A full market refuses every meter. The outbox does not offer it one after the other, and loses none of them.
func TestFullMarketGetsFewReadings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, all := overfill(t)
		signed := 0
		for _, m := range all {
			signed += p.status(m).Signed
		}
		// The second command fills the market. The third is no larger than what that took, and then one reading
		// follows each pause, of 2, 4, 8, 16 and 32 seconds.
		if want := 2*fsm.MaxReadings + (1000 - fsm.MaxReadings) + 5; signed != want {
			t.Errorf("%d readings were signed, want %d", signed, want)
		}
		p.runFor(2*int(longestPause/time.Second), func(int) {})
		for _, m := range all {
			if status := p.status(m); status.Stage != Baseline {
				t.Fatalf("after the oracles came back: %+v", status)
			}
		}
		p.end()
	})
}

func TestFullMarketHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := overfill(t)
		other := measurementOf("well-1", 0)
		other.Market = "water"
		if err := p.box.Store(other); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if status := p.status(other); status.Signed == 0 {
			t.Errorf("the reading of another market waits: %+v", status)
		}
		p.end()
	})
}
