package cluster

import (
	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

const (
	dayMs = 24 * 60 * 60 * 1_000

	// serviceFor is the time for which the service of providers is measured, in ms.
	serviceFor = dayMs
)

// TakenAway reports whether a meter counts as taken away after some time of silence: a month and 1,000 missing
// readings. Imported archives have such meters. Readings alone would not do: a meter that sends each minute
// misses 1,000 of them within a day.
func TakenAway(intervalMs, silentMs int64) bool {
	return silentMs > 30*dayMs && silentMs/intervalMs > 1_000
}

// A Service shows how a provider delivered in the day before the current epoch. Meters whose readings come in monthly
// claims do not count.
type Service struct {
	Expected  uint64 // intervals of its meters whose reading is due
	Delivered uint64 // those with a reading that the committee accepted

	// Meters counts the meters from which readings are expected, and Late those among them whose newest reading came more
	// than an interval after its measurement.
	Meters, Late uint64

	// LatencyMs is the median time from the signing of readings to their acceptance, if Reported.
	LatencyMs int64
	Reported  bool
}

// serve measures the service of all providers from an epoch on. The times are its beginning and that of the
// current epoch.
func (e *Economy) serve(index *statements.Reader, view *fsm.View, first uint64, from, until int64) (err error) {
	e.ServedFrom, e.ServedUntil, e.Services, e.Metered = from, until, map[string]Service{}, map[string]bool{}
	view.Oracle().Meters("", func(m oracle.Meter) bool {
		if e.Metered[m.Market] = true; claim.IsClaimed(view, m) {
			return true
		}
		var d statements.Delivery
		if d, err = index.Delivery(m.ID, e.Epoch); err != nil {
			return false
		}
		if begin, end := dueOf(d, m, sendableUntil(view.Oracle().Series(m.Market), m, until)); begin < end {
			s := e.Services[m.Provider]
			s.Expected += uint64(end-begin) * governor.Million / uint64(m.IntervalMs)
			s.Delivered += uint64(d.Covered(begin, end)) * governor.Million / uint64(m.IntervalMs)
			if s.Meters++; d.DelayMs > m.IntervalMs {
				s.Late++
			}
			e.Services[m.Provider] = s
		}
		return true
	})
	if err != nil {
		return err
	}
	view.Oracle().Providers("", func(p oracle.Provider) bool {
		var arrived statements.Arrivals
		if arrived, err = index.Arrivals(p.ID, first, e.Epoch); err != nil {
			return false
		}
		s := e.Services[p.ID]
		s.Expected, s.Delivered = (s.Expected+governor.Million/2)/governor.Million, (s.Delivered+governor.Million/2)/governor.Million
		s.LatencyMs, s.Reported = arrived.Latency()
		e.Services[p.ID] = s
		return true
	})
	return err
}

// sendableUntil returns the time at which a meter's readings are judged. Those that wait for prices are not late.
func sendableUntil(series oracle.Series, m oracle.Meter, now int64) int64 {
	if series.Awaits(now - m.IntervalMs) {
		return series.PricedUntil() + m.IntervalMs
	}
	return now
}

// dueOf returns the time of measuring for which a meter's readings are due: a day, or one interval if that is longer.
// It ends with the newest reading, or with the last one that is a whole interval late. Nothing is due before the first
// reading or the exchange of the device, after the retirement, or once the meter has reached its highest register.
func dueOf(d statements.Delivery, m oracle.Meter, now int64) (from, to int64) {
	newest, interval := d.Measured(), m.IntervalMs
	if d.Since == 0 || TakenAway(interval, now-newest) {
		return 0, 0
	}
	lastUntil := func(t int64) int64 { return newest + max(t-newest, 0)/interval*interval }
	to = lastUntil(now - interval)
	from = max(d.Since, to-max(serviceFor/interval, 1)*interval)
	if m.Until != 0 {
		to = min(to, lastUntil(m.Until))
	}
	if m.Highest != 0 && m.BaseRegister >= m.Highest {
		to = min(to, m.BaseMeasuredAt)
	}
	return from, to
}
