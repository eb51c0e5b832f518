//go:build system && linux

package faults

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// panel is a solar panel whose gateway sends its register every half-hour, beginning long ago.
type panel struct {
	meter string
	kWh   int
	at    time.Time
}

// send sends the next reading, which shows some more energy.
func (l *lookout) send(g *panel, kWh int) {
	l.t.Helper()
	g.kWh, g.at = g.kWh+kWh, g.at.Add(30*time.Minute)
	l.must(fmt.Sprintf("tallyvault energy submit-reading --meter %s --register %d --measured-at %s --key sunny.key", g.meter, g.kWh, g.at.UTC().Format(time.RFC3339)))
}

// overloadMeter lets a meter count more than it can, for an hour.
func overloadMeter(l *lookout) {
	l.t.Helper()
	burst := panel{"roof-1", 1_008, time.Now().Add(-20 * time.Hour)}
	l.send(&burst, 100)
	l.send(&burst, 100)
	l.raised("meter_not_counting", "roof-1")
	if c, err := l.condition("meter_silent", "roof-1"); err != nil || c != nil {
		l.t.Errorf("the meter sends, and is called silent: %+v, %v", c, err)
	}
	l.follow("energy-stalled.md", "A meter sends, and nothing counts", asWritten)
	l.cleared("meter_not_counting")
}

// enlargePlant raises the capacity of a meter.
func enlargePlant(l *lookout) {
	l.t.Helper()
	l.follow("energy-stalled.md", "A capacity is too small", asWritten)
	var meters []struct{ Meter, Capacity string }
	if l.read(&meters, "tallyvault meter list --json"); !slices.Contains(meters, struct{ Meter, Capacity string }{"roof-1", "12000"}) {
		l.t.Errorf("the capacity of roof-1 is not 12 kW: %+v", meters)
	}
}

// awaitDecisions waits until no reading is open.
func (l *lookout) awaitDecisions() {
	l.t.Helper()
	rig.AwaitWithin(l.t, clearedWithin, "all readings are decided", func() error {
		var open []struct{ Number string }
		if l.read(&open, "tallyvault reading list --status open --json"); len(open) > 0 {
			return fmt.Errorf("%d readings are open", len(open))
		}
		return nil
	})
}

// stopOracle stops the agent of one oracle. The others decide without it.
func (w *town) stopOracle(l *lookout) {
	l.t.Helper()
	w.agents[2].Kill()
	l.send(&w.roof, 0)
	l.send(&w.roof, 1)
	l.raised("oracle_silent", "oracle-3")
	l.units = map[string]func(){"systemctl status tallyvault-agent": func() {}, "sudo systemctl restart tallyvault-agent": w.agents[2].start}
	l.follow("energy-stalled.md", "An oracle is silent", strings.NewReplacer("127.0.0.1:9501", w.ops[2]))
	l.send(&w.roof, 1)
	l.cleared("oracle_silent")
}

// stopMajority stops two of three oracles. The admins take their weight.
func (w *town) stopMajority(l *lookout) {
	l.t.Helper()
	w.agents[1].Kill()
	w.agents[2].Kill()
	l.send(&w.roof, 1)
	l.raised("market_stalled", market)
	l.follow("receipts-flatlining.md", "A market emits nothing", asWritten)
	l.follow("energy-stalled.md", "Energy Stalled", asWritten)
	var open []struct{ Number string }
	l.read(&open, "tallyvault reading list --status open --json")
	if len(open) == 0 {
		l.t.Fatal("no reading is open")
	}
	for _, silent := range []string{"oracle-2", "oracle-3"} {
		l.follow("energy-stalled.md", "Readings wait for votes", strings.NewReplacer("tally/energy/17", "tally/energy/"+open[0].Number, "olga", silent))
	}
	l.cleared("market_stalled")
	l.send(&w.roof, 1)
	l.awaitDecisions()
}
