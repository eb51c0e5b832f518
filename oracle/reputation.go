package oracle

import (
	"cmp"
	"math/bits"
	"slices"
)

const (
	// eventUnit is one event in a counter. The large unit keeps the fractions that halving leaves.
	eventUnit = million

	// maxCount bounds a counter: more events than all epochs together can have.
	maxCount = 1 << 60

	// MaxMissed bounds the missed deliveries that one credited reading can count, so that a
	// long outage of one meter does not outweigh everything else.
	MaxMissed = 24

	// HalfLife is the number of epochs after which all counters are halved: a week of epochs of
	// an hour.
	HalfLife = 168

	// doubtEvents is the number of events at which the confidence reaches one half.
	doubtEvents = 20
)

// The weights of the four counters in the score, in percent.
const (
	WeightDelivery = 35
	WeightMeter    = 25
	WeightLatency  = 25
	WeightCapacity = 15
)

// Counter counts successes and failures, in millionths of an event.
type Counter struct {
	Successes, Failures uint64
}

// Reputation is the record of a provider: four counters of successes and failures. No rule reads it, since a
// faultless new provider would otherwise be suspended after a few hours offline.
//
//	counter   weight  success                              failure
//	delivery  35 %    a credited reading                   an expected reading that nobody submitted
//	meter     25 %    credited, and nothing excluded       rejected, partly excluded, or found false in a dispute
//	latency   25 %    submitted within two intervals       submitted later
//	capacity  15 %    growth within the meter's capacity   growth beyond it, also within the tolerance
//
// Only credited readings count, except for rejections, which count for the meter, and with reason
// over_capacity also for the capacity. A baseline counts for nothing. A reading without its quorum
// does not count either: that is the oracles' failure. Before each credited reading, one reading is
// expected for every interval since the base. Each reading that closed without credit covers one of
// them, once. Of the others, at most [MaxMissed] count as failures.
//
// Counters are in millionths of an event. All of a provider's counters are halved in each epoch whose
// number is a multiple of 168: once a week, if an epoch is an hour. That is computed when somebody
// touches or reads them ([Reputation.At]).
//
//	mean       = (s + 1) / (s + f + 2)             for each counter
//	score      = the weighted sum of the four means
//	confidence = n / (n + 20)                      for n events in all counters
//
// All results are in millionths, rounded down. With 8 successes and 1 failure in delivery, 6 and 2 of
// the meter, and 8 and 0 in the other two, the means are 9/11, 7/10, 9/10 and 9/10. The score is
// 0.35 x 0.818181 + 0.25 x 0.7 + 0.25 x 0.9 + 0.15 x 0.9 = 0.821363, and the confidence 33/53 = 0.622641.
type Reputation struct {
	Delivery, Meter, Latency, Capacity Counter

	// Epoch is the one in which the counters last changed.
	Epoch uint64
}

// Mean is the expected share of successes, (s+1) / (s+f+2), in millionths.
func (s Counter) Mean() uint64 {
	return millionths(s.Successes+eventUnit, s.Successes+s.Failures+2*eventUnit)
}

// Score is the weighted mean of the four counters' means, in millionths.
func (r Reputation) Score() uint64 {
	return (WeightDelivery*r.Delivery.Mean() + WeightMeter*r.Meter.Mean() +
		WeightLatency*r.Latency.Mean() + WeightCapacity*r.Capacity.Mean()) / 100
}

// Events is the number of events in all counters, in millionths.
func (r Reputation) Events() (sum uint64) {
	for _, c := range r.counters() {
		sum += c.Successes + c.Failures
	}
	return sum
}

// Confidence is n / (n + 20) for n events, in millionths. It is low for a new provider, and
// for one that has been silent for some weeks.
func (r Reputation) Confidence() uint64 {
	return millionths(r.Events(), r.Events()+doubtEvents*eventUnit)
}

// millionths returns part / whole in millionths. Part is at most whole.
func millionths(part, whole uint64) uint64 {
	hi, lo := bits.Mul64(part, million)
	share, _ := bits.Div64(hi, lo, whole)
	return share
}

func (r *Reputation) counters() [4]*Counter {
	return [...]*Counter{&r.Delivery, &r.Meter, &r.Latency, &r.Capacity}
}

// At returns the reputation as it is in an epoch if nothing else happens until then. The counters are
// halved in each epoch whose number is a multiple of [HalfLife].
func (r Reputation) At(epoch uint64) Reputation {
	if epoch <= r.Epoch {
		return r
	}
	halvings := epoch/HalfLife - r.Epoch/HalfLife
	for _, c := range r.counters() {
		c.Successes >>= halvings
		c.Failures >>= halvings
	}
	r.Epoch = epoch
	return r
}

// add adds the events of another reputation.
func (r *Reputation) add(events Reputation) {
	more := events.counters()
	for i, c := range r.counters() {
		c.Successes += more[i].Successes
		c.Failures += more[i].Failures
	}
}

// count counts one event.
func (s *Counter) count(success bool) {
	if success {
		s.Successes += eventUnit
	} else {
		s.Failures += eventUnit
	}
}

// providerEvents are the events of a provider in one call.
type providerEvents struct {
	provider string
	Reputation
}

// eventsOf returns the events of a provider in this call, to add to. Consecutive readings
// mostly belong to one provider.
func (k *closing) eventsOf(provider string) *Reputation {
	if n := len(k.events); n == 0 || k.events[n-1].provider != provider {
		k.events = append(k.events, providerEvents{provider: provider})
	}
	return &k.events[len(k.events)-1].Reputation
}

// countCredited counts a reading whose units are about to count. The meter still has its old
// base.
func (k *closing) countCredited(meter *meterRow, row liveRow, to point) {
	events := k.eventsOf(meter.spec.provider)
	events.Delivery.Successes += eventUnit
	events.Delivery.Failures += meter.missed(to.measuredAt) * eventUnit
	events.Meter.count(to.excluded <= meter.base.own(to.register))
	events.Latency.count(row.sub.acceptedAt-to.measuredAt <= 2*meter.spec.intervalMs)
	events.Capacity.count(!meter.exceedsCapacity(to, k.b.row.MaxGapMs, 10))
}

// countUncredited counts a reading that closes without credit. A missing quorum is the
// oracles' failure, so it counts for nobody.
func (k *closing) countUncredited(meter *meterRow, how Closed) {
	meter.uncredited++
	if how.Status != Rejected {
		return
	}
	events := k.eventsOf(meter.spec.provider)
	events.Meter.count(false)
	if how.Reason == OverCapacity {
		events.Capacity.count(false)
	}
}

// missed returns the number of readings that were expected between the base and a credited
// reading, and that nobody submitted. Each reading that closed without credit covers one.
func (m *meterRow) missed(measuredAt int64) uint64 {
	intervals := (measuredAt - m.base.measuredAt + m.spec.intervalMs/2) / m.spec.intervalMs
	expected := uint64(max(intervals-1, 0))
	covered := min(expected, m.uncredited)
	m.uncredited -= covered
	return min(expected-covered, MaxMissed)
}

// writeEvents adds the events of the call to the providers, each of which is written once.
func (k *closing) writeEvents() {
	slices.SortFunc(k.events, func(a, b providerEvents) int { return cmp.Compare(a.provider, b.provider) })
	for i := 0; i < len(k.events); {
		p, _ := k.s.providers.Get(k.events[i].provider)
		p.Reputation = p.Reputation.At(k.c.Epoch)
		for ; i < len(k.events) && k.events[i].provider == p.ID; i++ {
			p.Reputation.add(k.events[i].Reputation)
		}
		k.s.providers.Set(p.ID, p)
	}
}
