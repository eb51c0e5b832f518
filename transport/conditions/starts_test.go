package conditions

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// startedVillage gives the meter roof a start that is so many hours old.
func startedVillage(t *testing.T, mode string, wh uint64, hours int64) *village {
	v := newVillage(t, func(m *genesis.Market) {
		if m.MaxGapMs, m.Mode = 30*24*hourMs, mode; mode == "batch" {
			m.BatchIntervalBlocks = 15 * windowTicks
		}
	})
	v.setStart(wh, v.now-hours*hourMs)
	return v
}

func (v *village) setStart(wh uint64, at int64) {
	v.do("ann", fsm.TypeSetMeters, fsm.SetMeters{
		ThresholdHeader: headerFor(v.View()), Meters: []fsm.MeterChange{{Meter: "roof", Start: &wh, CountsFrom: &at}},
	})
}

func TestALowStartIsRaisedWhileItsMoneyIsHeld(t *testing.T) {
	for name, end := range map[string]func(*village){
		"dispute": func(v *village) { v.dispute("city", "not_owed", 1, 0) },
		"release": func(v *village) { v.tick(windowTicks + 2) },
	} {
		t.Run(name, func(t *testing.T) {
			v := startedVillage(t, "real_time", 0, 20*24)
			v.expect(api.StartTooLow)
			v.decide(accept, 900_000, 900_500)
			v.expect(api.StartTooLow, "900.000 kWh", "start of 0.000 kWh", "dispute open energy/1 --owed NUMBER --reason not_owed")
			end(v)
			v.expect(api.StartTooLow)
		})
	}
}

func TestALowStartIsRaisedBeforeItsBatchIsSettled(t *testing.T) {
	v := startedVillage(t, "batch", 0, 20*24)
	v.decide(accept, 900_000, 900_500)
	v.expect(api.StartTooLow, "900.500 kWh", "2 readings", "the meter's next settlement")
}

func TestALowStartIsRaisedWhileItCanBeCorrected(t *testing.T) {
	v := startedVillage(t, "real_time", 0, 0)
	v.decide(accept, 90_000)
	v.expect(api.StartTooLow, "shows 90.000 kWh", "meter set --meter roof --start REGISTER")
	v.setStart(90_000, v.now)
	v.expect(api.StartTooLow)
	v.decide(accept, 90_500)
	v.expect(api.StartTooLow)
}

func TestAStartNearTheFirstReadingIsNoCondition(t *testing.T) {
	v := startedVillage(t, "real_time", 800_000, 5*24)
	v.decide(accept, 900_000)
	v.expect(api.StartTooLow)
}
