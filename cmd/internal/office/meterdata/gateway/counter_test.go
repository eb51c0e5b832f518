package gateway

import (
	"errors"
	"os"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestCounter(t *testing.T) {
	for _, c := range []struct{ name, script, readings string }{
		{"a restart", "20=5010 21=3 30=20 40=30", "20=5010 30=5027 40=5037"},
		{"two restarts", "20=0 30=900 40=1800 50=2 60=9", "30=5900 40=6800 60=6807"},
		{"a value that is no reading counts", "20=5010 22=5020 23=0 30=7", "20=5010 30=5027"},
		{"a rollback", "20=5500 30=5900 31=5100 40=5200", "20=5500 30=5900 40=6000"},
		{"a daily counter that passes yesterday's", "20=0 30=1000 40=2000 50=0 60=0 70=1100 80=2200", "30=6000 40=7000 70=8100 80=9200"},
		{"a total that sleeps", "20=5900 30=6800 40=5000 50=5000 60=6800 70=6900", "20=5900 30=6800 60=6800 70=6900"},
		{"a shallow sleep, and silence", "20=4900 900=5100", "900=5100"},
		{"a zero before the saved total", "20=0 21=500 30=510", "30=5010"},
		{"a zero of the new counter", "20=0 30=300 31=310 32=0 40=320", "30=5300 40=5320"},
		{"the old total returns", "20=0 30=100 31=5105 40=5200", "30=5100 40=5200"},
		{"it returns without the new units", "20=0 30=100 31=5000 40=5050", "30=5100 40=5150"},
		{"it returns, and stands still", "20=0 30=100 31=5100 200=5100 400=5100 410=5110", "30=5100 410=5110"},
		{"an older total returns", "20=0 30=100 31=4800 40=4850", "30=5100 40=5150"},
		{"a small total returns", "20=4500 30=4510 31=5010 40=5020", "30=5010 40=5020"},
		{"a frozen source catches up", "20=0 30=100 50=100 60=100 61=3000 70=3010", "30=5100 50=5100 60=5100 70=8010"},
		{"it passes the old total", "20=0 30=1000 40=2000 50=3000 90=3000 91=7000 100=7010", "30=6000 40=7000 50=8000 90=8000 100=12010"},
		{"it returns before the night", "20=0 30=1000 40=2000 41=7000 400=7000 410=7010", "30=6000 40=7000 410=7010"},
		{"it returns exactly, after silence", "20=0 30=1000 40=2000 400=7000 410=7010", "30=6000 40=7000 410=7010"},
		{"a spike", "20=99000 21=5020 30=5030", "21=5020 30=5030"},
		{"a spike before a restart", "20=99000 21=0 30=30", "30=5030"},
		{"a small spike that is polled twice", "20=5400 21=5400 22=5020 30=5030 40=5500", "20=5400 40=5500"},
		{"a sleeping total that creeps", "20=5900 30=6800 40=5000 50=5001 600=6810 610=6820", "20=5900 30=6800 50=6801 610=6820"},
		{"the old total returns after silence", "20=0 30=100 90=5110 100=5120", "30=5100 100=5120"},
		{"a backlog passes the old total", "20=0 30=900 40=1800 120=2700 120=3600 120=4500 120=5400 130=6300", "30=5900 40=6800 120=7700 130=11300"},
		{"a backlog begins with the fall", "70=0 70=500 70=1000 70=1500 80=2500", "70=5500 80=7500"},
		{"a small spike", "20=5400 21=5020 30=5030 40=5500", "20=5400 40=5500"},
	} {
		roof := newRoof()
		roof.startCounter(roof.last)
		if play(roof, c.script); written(roof.readings) != c.readings || roof.fall != nil {
			t.Errorf("%s: readings %q and the fall %v, want %q", c.name, written(roof.readings), roof.fall, c.readings)
		}
	}
}

func TestCounterFollowsTheCluster(t *testing.T) {
	g, err := Open(t.Context(), withSavedRoof(t))
	must(t, err)
	defer g.Close()
	roof := g.meters["roof"]
	play(&roof.track, "20=3 30=900 40=1800")

	roof.Restarts = true
	g.follow(roof)
	if got := written(roof.readings); got != "30=5897 40=6797" {
		t.Errorf("the values of an earlier fall become %q", got)
	}

	roof.readings = nil
	roof.terms.Base, roof.terms.RebasedAt = &api.Base{Register: 1850, MeasuredAt: 45 * minute}, 45*minute
	g.follow(roof)
	if play(&roof.track, "50=1900"); written(roof.readings) != "50=1900" {
		t.Errorf("after an exchange: %q", written(roof.readings))
	}

	play(&roof.track, "51=0 52=10 60=99000 61=99001 70=30 80=40")
	roof.readings, roof.terms.Base = nil, &api.Base{Register: 1900, MeasuredAt: 50 * minute}
	g.follow(roof)
	if play(&roof.track, "90=50"); written(roof.readings) != "90=1950" {
		t.Errorf("after a rejected spike of two messages: %q", written(roof.readings))
	}
}

func TestItsOwnBaselineIsNoExchange(t *testing.T) {
	roof := &track{terms: roofTerms()}
	roof.startCounter(sample{})
	play(roof, "10=5000 20=0 30=100")
	if roof.terms.RebasedAt = 10 * minute; roof.isRebased() {
		t.Error("the counter would lose its offset")
	}
}

// plant is a device with faults, and a gateway that reads it.
type plant struct {
	t       *rapid.T
	config  Config
	gateway *Gateway
	now     int64
	total   uint64 // that the device shows while it is awake
	falls   int
	// lostTotal and fellTo are the totals around the last fall.
	lostTotal, fellTo uint64
	mayLose           uint64
	truth             uint64 // all that it has counted
}

func (p *plant) check(err error) {
	if err != nil {
		p.t.Fatal(err)
	}
}

// pass lets time pass, in which the device counts at least so many Wh.
func (p *plant) pass(least uint64) {
	pause := rapid.Int64Range(10_000, 20*minute).Draw(p.t, "pause")
	wh := rapid.Uint64Range(least, uint64(pause/600)).Draw(p.t, "Wh")
	p.now, p.total, p.truth = p.now+pause, p.total+wh, p.truth+wh
}

// show sends a value. The gateway may be killed after it, even between its writes.
func (p *plant) show(value uint64) {
	p.gateway.take(event{meter: "roof", at: time.UnixMilli(p.now), numbers: []string{unit.Plain(value, 0)}})
	kill := rapid.IntRange(0, 30).Draw(p.t, "kill")
	if roof := p.gateway.meters["roof"]; kill == 30 && roof.counter != nil {
		roof.readings = nil
	}
	p.check(p.gateway.commit())
	if kill >= 29 {
		p.check(p.gateway.Close())
		p.open()
	}
	if paid := p.paid(); paid > p.truth {
		p.t.Fatalf("%d Wh are sent, and %d counted", paid, p.truth)
	}
}

func (p *plant) open() {
	var err error
	p.gateway, err = Open(p.t.Context(), p.config)
	p.check(err)
}

func (p *plant) paid() uint64 {
	newest, _, err := p.gateway.box.Newest("roof")
	p.check(err)
	return max(newest.Register, 5000) - 5000
}

// count sends the values of a device that works.
func (p *plant) count(least int) {
	for range rapid.IntRange(least, 8).Draw(p.t, "values") {
		before := p.total
		p.pass(1)
		p.show(p.total)
		if before < p.lostTotal && p.total >= p.lostTotal && (p.total-before > returnFactor*(before-p.fellTo) || p.total-before == p.lostTotal-p.fellTo) {
			p.mayLose += p.total - before // no gateway can tell this from a total that returns
			p.pass(1)
			p.show(p.total)
		}
	}
}

// sleep shows an earlier total for a while. Nothing is lost by that.
func (p *plant) sleep() {
	earlier := rapid.Uint64Range(0, p.total).Draw(p.t, "earlier total")
	for range rapid.IntRange(1, 5).Draw(p.t, "night") {
		p.now += rapid.Int64Range(1, 120*minute).Draw(p.t, "pause")
		p.show(earlier)
		if p.falls == 0 && p.gateway.meters["roof"].needsExchange() {
			p.t.Fatalf("an exchange at %d is advised", earlier)
		}
	}
}

// fall restarts the device, or rolls it back. It returns the Wh that the gateway may lose.
func (p *plant) fall() uint64 {
	p.falls++
	p.now += 10 * minute
	p.show(p.total) // a value that has not lasted could be a spike
	before, seen := p.truth, p.total
	p.pass(0)
	p.total = rapid.Uint64Range(0, seen).Draw(p.t, "saved total") * uint64(rapid.IntRange(0, 1).Draw(p.t, "saves"))
	p.pass(0)
	p.show(p.total)
	lost := p.truth - before
	p.fellTo = p.total
	p.pass(1)
	p.show(p.total)
	if p.total >= seen { // no gateway can tell this from a device that has slept
		return p.truth - before
	}
	p.lostTotal = seen
	return lost
}

func TestNoFaultPaysMoreThanTheTruth(t *testing.T) {
	config := withoutCluster(t)
	property.Check(t, func(t *rapid.T) {
		p := &plant{t: t, config: config, now: 10 * minute, total: 5000}
		p.config.Meters[0].Restarts = rapid.IntRange(0, 3).Draw(t, "restarts") > 0
		state, err := openState(config.Outbox)
		p.check(err)
		p.check(errors.Join(state.save([]*track{newRoof()}), state.db.Close()))
		p.open()
		defer func() {
			p.check(errors.Join(p.gateway.Close(), os.Remove(config.Outbox), os.Remove(config.Outbox+stateSuffix)))
		}()
		for range rapid.IntRange(1, 5).Draw(t, "faults") {
			p.count(2)
			if rapid.Bool().Draw(t, "sleeps") {
				p.sleep()
			} else {
				p.mayLose += p.fall()
			}
		}
		p.count(2)
		p.now, p.total, p.truth = p.now+30*minute, p.total+1, p.truth+1
		p.gateway.take(event{meter: "roof", at: time.UnixMilli(p.now), numbers: []string{unit.Plain(p.total, 0)}})
		p.check(p.gateway.commit())
		if isBounded := p.config.Meters[0].Restarts || p.falls == 0; isBounded && p.paid()+p.mayLose < p.truth {
			t.Fatalf("%d of %d Wh are sent, and only %d may be lost", p.paid(), p.truth, p.mayLose)
		}
	})
}
