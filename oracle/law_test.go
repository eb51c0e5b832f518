package oracle

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallyvault/tallyvault/internal/testrun/property"
)

// life runs the same random calls on a state and on its slow twin.
type life struct {
	t *rapid.T
	s *State
	w *twin
	c Clock

	next  uint64 // the next identity
	epoch uint64
	// The sum credited to each meter, and the register of its baseline.
	credited, start map[string]uint64
	// The readings whose units count, and those that were rejected.
	good, bad uint64
}

var sites = []string{"attic", "cellar", "roof"}

func newLife(t *rapid.T) *life {
	m := energy()
	m.FeeBps = rapid.Uint32Range(0, 10_000).Draw(t, "fee")
	m.QuorumThresholdPpm = rapid.SampledFrom([]uint32{500_001, 600_000, 670_000, 1_000_000}).Draw(t, "threshold")
	m.DeviationPpm = rapid.SampledFrom([]uint32{0, 50_000, 1_000_000}).Draw(t, "deviation")
	m.MaxPendingPerMeter, m.MaxLiveReadings = 6, 12
	m.MaxGapMs = rapid.SampledFrom([]int64{hourMs / 10, 24 * hourMs}).Draw(t, "gap")
	if rapid.Bool().Draw(t, "batch") {
		m.Mode, m.BatchIntervalBlocks = ModeBatch, rapid.Uint64Range(1, 20).Draw(t, "batch interval")
	}
	m.ExpiryBlocks = rapid.SampledFrom([]uint64{8, 600}).Draw(t, "expiry")
	l := &life{t: t, s: NewState(), w: newTwin(m), c: at(0), credited: map[string]uint64{}, start: map[string]uint64{}}
	l.allow(l.s.AddMarket(m))
	l.allow(l.s.AddProvider("sun"))
	for i, site := range sites {
		m := meterNamed(site)
		m.IntervalMs = []int64{120_000, 120_000, 600_000}[i]
		l.allow(l.s.AddMeter(m))
		l.w.meters[site] = newTwinMeter(site, m.IntervalMs)
	}
	l.weigh(oracleNamed(0), rapid.Uint64Range(1, 5).Draw(t, "weight"))
	for i := 1; i < 4; i++ {
		l.weigh(oracleNamed(i), rapid.Uint64Range(0, 5).Draw(t, "weight"))
	}
	l.beginEpoch()
	return l
}

func (l *life) allow(r *Refusal) {
	if r != nil {
		l.t.Fatal(r)
	}
}

func (l *life) weigh(oracle string, weight uint64) {
	l.allow(l.s.SetOracleWeight("energy", oracle, weight))
	delete(l.w.weights, oracle)
	delete(l.w.contradicted, oracle)
	if weight > 0 {
		l.w.weights[oracle] = weight
	}
}

func (l *life) beginEpoch() {
	l.s.BeginEpoch(l.c, l.epoch)
	l.epoch++
	frozen := map[string]uint64{}
	for oracle, weight := range l.w.weights {
		frozen[oracle] = weight
	}
	if n := len(l.w.elected); n == 0 || !maps.Equal(l.w.elected[n-1], frozen) {
		if n == 0 {
			l.w.join(nil, frozen)
		} else {
			l.w.join(l.w.elected[n-1], frozen)
		}
		l.w.elected = append(l.w.elected, frozen)
	}
}

// step makes one random call on both sides and compares the results.
func (l *life) step() {
	t := l.t
	l.c.Now += rapid.Int64Range(0, quarter).Draw(t, "time passes")
	l.c.Height += rapid.Uint64Range(0, 3).Draw(t, "height")
	switch rapid.SampledFrom([]string{
		"submit", "submit", "submit", "submit", "attest", "attest", "attest", "everybody", "everybody", "supersede", "expire", "close", "fund", "release", "weigh", "epoch", "change", "settle", "settle due", "rebase", "reload",
	}).Draw(t, "what") {
	case "submit":
		l.submit(nil)
	case "supersede":
		if live := l.w.live(); len(live) > 0 {
			l.submit(rapid.SampledFrom(live).Draw(t, "old"))
		}
	case "attest":
		l.attest()
	case "everybody":
		l.acceptAll()
	case "expire":
		n := rapid.IntRange(1, len(l.w.readings)+1).Draw(t, "number")
		l.compare(l.s.Expire(l.c, "energy", uint64(n)), l.w.expire(l.c, n))
	case "close":
		site := rapid.SampledFrom(sites).Draw(t, "site")
		l.compare(l.s.CloseMeter(l.c, site), l.w.closeMeter(l.c, site))
	case "fund":
		n := rapid.IntRange(1, len(l.w.funded)+1).Draw(t, "settlement")
		l.compare(l.s.StartDisputeWindow("energy", uint64(n), l.c), l.w.fund(l.c, n))
	case "release":
		n := rapid.IntRange(1, len(l.w.funded)+1).Draw(t, "settlement")
		if n > len(l.w.funded) || l.w.funded[n-1] {
			l.compare(l.s.Release("energy", uint64(n)), l.w.release(n))
		}
	case "weigh":
		l.weigh(oracleNamed(rapid.IntRange(1, 4).Draw(t, "oracle")), rapid.Uint64Range(0, 5).Draw(t, "weight"))
	case "epoch":
		l.beginEpoch()
	case "change":
		l.change()
	case "settle":
		l.settle(rapid.SampledFrom(sites).Draw(t, "site"))
	case "settle due":
		m := l.w.meters[rapid.SampledFrom(sites).Draw(t, "site")]
		var lines []string
		if len(m.open) > 0 && l.c.Height >= m.ends {
			lines = l.w.settle(l.c, m)
		}
		l.compare(l.s.SettleDue(l.c, m.site), lines)
	case "rebase":
		l.rebase(l.w.meters[rapid.SampledFrom(sites).Draw(t, "site")])
	case "reload":
		loaded := reload(t, l.s)
		requireEqual(t, l.s, loaded)
		l.s = loaded
	}
	l.checkInvariants()
}

// change changes the terms of the market with the next epoch.
func (l *life) change() {
	m := l.w.row
	m.UnitPrice = rapid.Uint64Range(0, 4_000).Draw(l.t, "price")
	m.FeeBps = rapid.Uint32Range(0, 10_000).Draw(l.t, "fee")
	if rapid.Bool().Draw(l.t, "switch") {
		if m.Mode == ModeBatch {
			m.Mode, m.BatchIntervalBlocks = ModeRealTime, 0
		} else {
			m.Mode, m.BatchIntervalBlocks = ModeBatch, 7
		}
	}
	l.allow(l.s.ScheduleMarket(m, l.epoch, l.epoch-1))
	if n := len(l.w.prices); l.w.prices[n-1].since == l.c.Now {
		l.w.prices = l.w.prices[:n-1]
	}
	l.w.prices = append(l.w.prices, priceSince{l.c.Now, m.UnitPrice, m.FeeBps})
	l.w.row = m
	l.beginEpoch()
}

// settle settles a meter before its time.
func (l *life) settle(site string) {
	m := l.w.meters[site]
	fx, ref := l.s.Settle(l.c, site, 0)
	if (ref == nil) != (len(m.open) > 0) {
		l.t.Fatalf("settling %d readings: %v", len(m.open), ref)
	}
	if ref == nil {
		l.compare(fx, l.w.settle(l.c, m))
	}
}

// rebase gives a meter another register.
func (l *life) rebase(m *twinMeter) {
	if !m.based || len(l.w.of(m.site)) > 0 {
		return
	}
	var lines []string
	if len(m.open) > 0 {
		lines = l.w.settle(l.c, m)
	}
	register := rapid.Uint64Range(0, 5_000).Draw(l.t, "new register")
	at := max(m.baseTime, l.c.Now)
	fx, ref := l.s.RebaseMeter(l.c, m.site, register, at, RebaseSwap)
	l.allow(ref)
	l.compare(fx, lines)
	m.base, m.excluded, m.baseTime = int64(register), 0, at
	l.start[m.site] = register - l.credited[m.site]
}

// submit submits a reading for a meter, mostly a plausible one.
func (l *life) submit(old *twinReading) {
	t := l.t
	site := rapid.SampledFrom(sites).Draw(t, "site")
	r := reading(l.c, site, 0)
	r.MeasuredAt -= 60_000 * rapid.Int64Range(0, 40).Draw(t, "minutes ago")
	r.MeasuredAt -= r.MeasuredAt % 60_000
	if old != nil {
		r.Meter, r.MeasuredAt = old.meter, old.at
		if rapid.IntRange(0, 4).Draw(t, "right name") > 0 {
			r.Supersedes = &old.id
		} else {
			r.Supersedes = &Identity{1}
		}
	}
	m, _ := l.s.Meter(r.Meter)
	r.Register = m.BaseRegister + rapid.SampledFrom([]uint64{0, 1, 7, 40, 100, 333, 2_500, 100_000}).Draw(t, "register")
	if m.BaseRegister > 0 && rapid.IntRange(0, 9).Draw(t, "back") == 0 {
		r.Register = m.BaseRegister - 1
	}
	l.next++
	n, fx, ref := l.s.Submit(l.c, "sun", r, identity(l.next))
	lines, refusal := l.w.submit(l.c, r, identity(l.next))
	got := ""
	if ref != nil {
		got = string(ref.Code) + " " + ref.Fields[0].Value
	}
	if got != refusal || ref == nil && n != uint64(len(l.w.readings)) {
		t.Fatalf("submitting %+v: %q, want %q; number %d", r, got, refusal, n)
	}
	l.compare(fx, lines)
}

// attest votes on a random range, honestly or with random rejects and registers.
func (l *life) attest() {
	t := l.t
	last := len(l.w.readings)
	if last == 0 {
		return
	}
	oracle := oracleNamed(rapid.IntRange(0, 4).Draw(t, "oracle"))
	from, to := max(1, last-9), last
	honest := rapid.IntRange(0, 3).Draw(t, "honest") > 0
	if !honest {
		from = rapid.IntRange(from, last).Draw(t, "from")
		to = rapid.IntRange(from, last).Draw(t, "to")
	}
	votes := map[int]verdict{}
	for n := from; n <= to; n++ {
		v := verdict{accept: true}
		if !honest {
			v.accept = rapid.Bool().Draw(t, "accept")
			v.observed = rapid.Bool().Draw(t, "observed")
			v.register = uint64(max(0, l.w.readings[n-1].register+rapid.SampledFrom([]int64{0, 1, -1, 50, 900}).Draw(t, "off by")))
			if v.excludes = v.accept && rapid.Bool().Draw(t, "excludes"); v.excludes {
				v.exclusion = Exclusion{uint64(n), rapid.SampledFrom([]uint64{0, 1, 7, 40, 100, 2_500}).Draw(t, "excluded"), ExcludedStep}
			}
		}
		votes[n] = v
	}
	l.cast(oracle, from, to, votes)
}

// acceptAll has all oracles accept the new readings with the same observed
// registers.
func (l *life) acceptAll() {
	last := len(l.w.readings)
	if last == 0 {
		return
	}
	from := max(1, last-9)
	off := rapid.SampledFrom([]uint64{0, 0, 0, 2, 900}).Draw(l.t, "off by")
	votes := map[int]verdict{}
	for n := from; n <= last; n++ {
		votes[n] = verdict{accept: true, observed: n%2 == 0, register: uint64(l.w.readings[n-1].register) + off}
	}
	for i := range 4 {
		l.cast(oracleNamed(i), from, last, votes)
	}
}

// cast attests and compares the results.
func (l *life) cast(oracle string, from, to int, votes map[int]verdict) {
	t := l.t
	a := Attestation{Market: "energy"}
	var ids []Identity
	for n := from; n <= to; n++ {
		if !votes[n].accept {
			a.Rejects = append(a.Rejects, uint64(n))
		}
		if votes[n].observed {
			a.Values = append(a.Values, Value{uint64(n), votes[n].register})
		}
		if votes[n].excludes {
			a.Exclusions = append(a.Exclusions, votes[n].exclusion)
		}
		ids = append(ids, l.w.readings[n-1].id)
	}
	a.Ranges = []Range{{uint64(from), uint64(to), RangeHash(ids)}}
	res, fx, ref := l.s.Attest(l.c, oracle, a)
	if entitled := l.w.mayVote(oracle, from, to); ref != nil || !entitled {
		if entitled || ref == nil || ref.Code != Unauthorized {
			t.Fatalf("%s on %d to %d: %v, and entitled: %v", oracle, from, to, ref, entitled)
		}
		return
	}
	want, lines := l.w.attest(l.c, oracle, from, to, votes)
	if res != want {
		t.Fatalf("%s on %d to %d: %+v, want %+v", oracle, from, to, res, want)
	}
	l.compare(fx, lines)
}

func (l *life) compare(fx []Effect, want []string) {
	if got := strings.Join(shown(fx), "\n"); got != strings.Join(want, "\n") {
		l.t.Fatalf("effects are\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
	for _, e := range fx {
		switch f := e.(type) {
		case Closed:
			if f.Status == Baseline {
				l.start[f.Reading.Meter] = f.Reading.Register
			}
			if f.Status == Rejected {
				l.bad++
			}
		case Credited:
			l.good++
		case Settled:
			l.credited[f.Settlement.Meter] += f.Settlement.Delta
		}
	}
}

// checkInvariants checks the conditions that hold after every call.
func (l *life) checkInvariants() {
	consistent(l.t, l.s)
	l.checkRecords()
	for _, site := range sites {
		m, _ := l.s.Meter(site)
		if open := uint64(l.w.meters[site].units); l.credited[site]+open != m.BaseRegister-m.Excluded-l.start[site] {
			l.t.Fatalf("%s was credited %d from %d to %d without %d, and %d are open", site, l.credited[site], l.start[site], m.BaseRegister, m.Excluded, open)
		}
		var moments []int64
		l.s.LiveReadingsOfMeter(site, 0, func(r Reading) bool {
			moments = append(moments, r.MeasuredAt)
			return true
		})
		if int(m.Pending) != len(moments) || len(moments) != len(l.w.of(site)) || !slices.IsSorted(moments) {
			l.t.Fatalf("%s has pending %v and counts %d", site, moments, m.Pending)
		}
		if newest, ok := l.s.NewestReadingOfMeter(site); ok != (len(moments) > 0) || ok && newest.MeasuredAt != moments[len(moments)-1] {
			l.t.Fatalf("of the pending %v of %s the newest is at %d", moments, site, newest.MeasuredAt)
		}
	}
	l.s.LiveReadings("energy", 0, func(r Reading) bool {
		accept, reject, total, required := l.s.Tally(r)
		slow := l.w.readings[r.Number-1]
		if int64(accept) != l.w.weightOf(slow, true) || int64(reject) != l.w.weightOf(slow, false) || int64(total) != l.w.total(slow) {
			l.t.Fatalf("reading %d has %d, %d of %d", r.Number, accept, reject, total)
		}
		if (r.State == ReadingAccepted) != (accept >= required) || (r.State == ReadingAccepted) != slow.quorum {
			l.t.Fatalf("reading %d is %v with %d of %d", r.Number, r.State, accept, required)
		}
		return true
	})
}

// checkRecords compares the records of the oracles and of the provider with the votes and
// effects.
func (l *life) checkRecords() {
	for i := range 5 {
		record, known := l.s.OracleRecord("energy", oracleNamed(i))
		if want := l.w.record(oracleNamed(i)); known && record != want {
			l.t.Fatalf("the record is %+v, want %+v", record, want)
		}
	}
	p, _ := l.s.Provider("sun")
	d, m := p.Reputation.Delivery, p.Reputation.Meter
	if d.Successes != l.good*eventUnit || m.Successes+m.Failures != (l.good+l.bad)*eventUnit {
		l.t.Fatalf("%d readings were credited and %d rejected, and the reputation is %+v", l.good, l.bad, p.Reputation)
	}
}

// TestTwin runs random histories beside the slow twin. One invariant is that no
// unit is credited twice or lost: a meter's settled deltas add up to its base minus
// its baseline and the excluded units, for any order of submissions, rejections, expirations and
// replacements.
func TestTwin(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		l := newLife(t)
		for range rapid.IntRange(1, 80).Draw(t, "calls") {
			l.step()
		}
	})
}
