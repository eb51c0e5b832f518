package cluster

import (
	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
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

// A Service shows how a provider delivered in the last whole epochs, which are at least a day.
type Service struct {
	Expected  uint64 // intervals in which its meters should have sent a reading
	Delivered uint64 // intervals with a reading that the committee accepted, of each meter at most as many as expected

	// LatencyMs is the median time from a measurement to its acceptance, if Reported.
	LatencyMs int64
	Reported  bool
}

// serve measures the service of all providers from an epoch on. The times are its beginning and that of the
// current epoch.
func (e *Economy) serve(index *statements.Reader, view *fsm.View, first uint64, from, until int64) (err error) {
	e.ServedFrom, e.ServedUntil, e.Services = from, until, map[string]Service{}
	view.Oracle().Meters("", func(m oracle.Meter) bool {
		base, covered, failed := index.Service(m.ID, first, e.Epoch)
		if err = failed; err != nil {
			return false
		}
		expected, s := expectedOf(base, m, from, until), e.Services[m.Provider]
		s.Expected += uint64(expected) * governor.Million / uint64(m.IntervalMs)
		s.Delivered += uint64(min(covered, expected)) * governor.Million / uint64(m.IntervalMs)
		e.Services[m.Provider] = s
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
		s.Expected, s.Delivered = s.Expected/governor.Million, s.Delivered/governor.Million
		s.LatencyMs, s.Reported = arrived.Latency()
		e.Services[p.ID] = s
		return true
	})
	return err
}

// expectedOf returns the part of a time in which readings are expected from a meter, in ms. It counts from its first
// reading on, or from the exchange of the device. It ends when the meter is retired, or has reached its highest register.
func expectedOf(b statements.Base, m oracle.Meter, from, until int64) int64 {
	if m.Until != 0 {
		until = min(until, m.Until)
	}
	if m.Highest != 0 && m.BaseRegister >= m.Highest {
		until = min(until, m.BaseMeasuredAt)
	}
	if b.Since == 0 || TakenAway(m.IntervalMs, until-b.Newest) {
		return 0
	}
	return max(until-max(from, b.Since), 0)
}
