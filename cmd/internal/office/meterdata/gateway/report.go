package gateway

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

const (
	// repeatEvery is the pause before the log repeats a warning.
	repeatEvery = 10 * time.Minute
	// fewMeters is the number of meters up to which every reading is logged at the level info.
	fewMeters = 16
	// silentAfter is the time without a value that causes a warning, unless two intervals are longer.
	silentAfter = time.Minute
)

// limitedLog counts events, so that a device cannot flood the log.
type limitedLog map[string]*repetitions

type repetitions struct {
	logged time.Time
	since  int
}

// count counts an event. If it is due to be logged, times is the number of such events since the last line.
func (l limitedLog) count(key string) (times int, due bool) {
	r := l[key]
	if r == nil {
		r = new(repetitions)
		l[key] = r
	}
	r.since++
	if time.Since(r.logged) < repeatEvery {
		return 0, false
	}
	times = r.since
	*r = repetitions{logged: time.Now()}
	return times, true
}

func quantity(register uint64, terms api.Meter) string {
	return unit.Quantity(register, terms.Decimals, terms.Unit)
}

func explainMeter(id string) string { return advice.Command("explain", "meter/"+id).String() }

func (g *Gateway) reportSource(source device.Source, failure error) {
	worked := g.failures[source] == nil
	if failure == nil && worked {
		return
	}
	g.failures[source] = failure
	g.updateReady()
	if failure == nil {
		g.config.Logger.Info("connected to the source", "address", source.String())
	} else if times, due := g.log.count(source.String()); due || worked {
		g.config.Logger.Warn("the source fails", "address", source.String(), "error", failure, "times", max(times, 1))
	}
}

func (g *Gateway) reportIgnored(e event) {
	fault := e.problem.Fault
	g.ignored++
	g.metrics.messages.WithLabelValues(string(fault)).Inc()
	level := slog.LevelWarn
	if fault == device.Repeated { // brokers send one after each subscription
		level = g.readingLevel()
	}
	times, due := g.log.count(e.meter + " " + string(fault))
	if !due {
		level, times = slog.LevelDebug, 1
	}
	g.config.Logger.Log(context.Background(), level, "ignored a message", "meter", e.meter, "reason", fault, "error", e.problem.Detail, "times", times)
}

// reportValue reports a value and its effect. before is the track without the value.
func (g *Gateway) reportValue(m *served, value sample, effect step, before track) {
	g.values++
	g.metrics.usable.Inc()
	g.metrics.lastValue.WithLabelValues(m.ID).Set(float64(value.MeasuredAt / 1000))
	if effect == stepUsual {
		return
	}
	log := g.config.Logger.With("meter", m.ID, "value", quantity(value.Register, m.terms), "before", quantity(before.last.Register, m.terms))
	if effect == stepReturned && m.advised != (sample{}) {
		m.advised = sample{}
		g.config.Advise(fmt.Sprintf("The counter of meter %s has returned, and its readings are sent again. Do not approve the exchange.\n", m.ID))
	}
	if effect == stepAboveCapacity || effect == stepRestored {
		g.doubtful.Store(true)
	}
	times, due := g.log.count(fmt.Sprint(m.ID, " ", effect))
	switch {
	case !due:
	case effect == stepFell:
		log.Warn("the counter fell; its values are held until it returns or the admins exchange the meter", "times", times)
	case effect == stepReturned:
		log.Warn("the counter has returned; readings are sent again", "fell_to", quantity(before.fall.Held[0].Register, m.terms), "times", times)
	case effect == stepRestarted:
		log.Info("the counter fell and counts again; an offset continues the register", "offset", quantity(m.counter.Offset, m.terms), "times", times)
	case effect == stepRestored:
		log.Warn("the counter jumped, as when its old total returns; the offset is lowered, so that the jump is not paid",
			"offset", quantity(m.counter.Offset, m.terms), "times", times)
	case effect == stepJumped:
		log.Warn("the counter rose by more than the meter's capacity; the value waits until the device counts on from it",
			"next", "check the unit and the field", "times", times)
	case effect == stepAboveCapacity:
		log.Warn("the counter rose by more than the meter's capacity, so the oracles may reject or exclude it",
			"next", "check the unit and the field; excluded units must be disputed in time: "+explainMeter(m.ID), "times", times)
	}
}

// readingLevel is the level of the lines about single readings.
func (g *Gateway) readingLevel() slog.Level {
	if len(g.config.Meters) > fewMeters {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

func (g *Gateway) reportStored(m outbox.Measurement) {
	g.metrics.readings.WithLabelValues(string(outbox.Stored)).Inc()
	value := quantity(m.Register, g.meters[m.Meter].terms)
	g.config.Logger.Log(context.Background(), g.readingLevel(), "reading stored", "meter", m.Meter, "value", value)
}

func (g *Gateway) reportDropped(readings int, cause error) {
	g.doubtful.Store(true)
	g.metrics.readings.WithLabelValues(stageDropped).Add(float64(readings))
	if times, due := g.log.count(stageDropped); due {
		g.config.Logger.Error("readings are dropped; the next stored one of each meter includes their units, as a gap if the market has a price series", "error", cause, "times", times)
	}
}

// reportStage reports the progress of a reading. The goroutines of the outbox call it.
func (g *Gateway) reportStage(s outbox.Status) {
	// Each stage comes again when it is final, and with each dispute.
	if isRepeated := s.Final || s.Disputes > 0 || s.Refunded > 0; isRepeated || !slices.Contains(countedStages, s.Stage) {
		return
	}
	g.metrics.readings.WithLabelValues(string(s.Stage)).Inc()
	switch s.Stage {
	case outbox.Refused:
		g.doubtful.Store(true)
		g.config.Logger.Warn("reading refused", "meter", s.Meter, "code", s.Code, "reason", s.Reason, "next", explainMeter(s.Meter))
	case outbox.Rejected, outbox.QuorumFailed:
		g.doubtful.Store(true)
		g.config.Logger.Warn("reading not credited", "meter", s.Meter, "reading", s.Number, "status", s.Stage, "reason", s.Reason,
			"next", advice.Command("explain", "reading/"+fsm.NumberKey(s.Market, s.Number)).String())
	default:
		g.config.Logger.Log(context.Background(), g.readingLevel(), "reading "+string(s.Stage), "meter", s.Meter, "reading", s.Number)
	}
}

// reportBacklog reports meters whose readings the cluster refuses for now, and returns the number of unsent readings.
func (g *Gateway) reportBacklog() (unsent int, err error) {
	for id := range g.meters {
		count, oldest, err := g.box.Unsent(id)
		if err != nil {
			return 0, err
		}
		unsent += count
		if oldest.Code != "" && !oldest.AwaitsPrice() { // the outbox logs that wait once for all meters
			g.warn(id, "the cluster refuses readings for now; they stay in the outbox", "code", oldest.Code, "reason", oldest.Reason)
		}
	}
	g.metrics.unsent.Set(float64(unsent))
	wait := g.priceWait()
	g.metrics.unpriced.Set(float64(wait.Readings))
	g.metrics.pricedUntil.Set(float64(max(wait.PricedUntil.Unix(), 0)))
	return unsent, nil
}

// priceWait returns the wait of the gateway's market for prices. It is zero if there is none.
func (g *Gateway) priceWait() outbox.PriceWait {
	for _, wait := range g.box.PriceWaits() {
		if wait.Market == g.config.Market {
			return wait
		}
	}
	return outbox.PriceWait{}
}

// silenceLimit returns for how long a meter may be without a value.
func (m *served) silenceLimit() time.Duration {
	return max(silentAfter, 2*time.Duration(m.terms.IntervalMs)*time.Millisecond)
}

func (m *served) isSilent() bool { return time.Since(m.lastValueAt) > m.silenceLimit() }

// reportIdle reports a meter that gets no readings, although its counter has not fallen.
func (g *Gateway) reportIdle(m *served, now int64) {
	if m.isSilent() {
		g.warn(m.ID, "the meter has sent no value", "within", m.silenceLimit(), "next", "check the device, the topic and the field")
	}
	if ahead := m.datedAhead(now); ahead > 0 {
		g.warn(m.ID, "the last reading is dated in the future, so none is stored until then", "ahead", ahead, "next", "check the clock of this machine")
	}
}

// warn logs a lasting condition of a meter, and repeats it after a pause.
func (g *Gateway) warn(meter, message string, details ...any) {
	if _, due := g.log.count(meter + " " + message); due {
		g.config.Logger.With("meter", meter).Warn(message, details...)
	}
}
