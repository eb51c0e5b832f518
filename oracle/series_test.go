package oracle

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const (
	dayMs        = 24 * hourMs
	highestPrice = 400_000
)

// spot is a market in MWh that settles only when somebody asks.
func spot() Market {
	m := energy()
	m.Unit, m.UnitPrice, m.FeeBps, m.MaxGapMs = "MWh", 6_000, 0, 7*dayMs
	m.Mode, m.BatchIntervalBlocks = ModeBatch, 2*86_400
	return m
}

// roof returns a state with three oracles and the meter roof, which counts Wh from register 0 at the morning.
func roof(t testing.TB, m Market) *State {
	s := world(t, m, 3)
	s.UseRules(4)
	allowed(t, s.SetMeter(at(0), MeterChange{
		ID: "roof", Market: new("energy"), Provider: new("sun"), Payer: new("grid"),
		Decimals: new(uint8(6)), Capacity: new(uint64(10_000)), IntervalMs: new(int64(quarter)), Start: new(uint64(0)),
	}))
	return s
}

func evenSteps(from, stepMs int64, prices ...uint64) Prices {
	p := Prices{Market: "energy", From: from, UnitPrices: prices}
	for i := range prices {
		p.Until = append(p.Until, from+int64(i+1)*stepMs)
	}
	return p
}

func quarters(from int64, prices ...uint64) Prices { return evenSteps(from, quarter, prices...) }

func setPrices(s *State, c Clock, p Prices) *Refusal {
	_, ref := s.SetPrices(c, p, highestPrice)
	return ref
}

func votePrices(s *State, c Clock, oracle int, p Prices) *Refusal {
	_, ref := s.AttestPrices(c, oracleNamed(oracle), p)
	return ref
}

// deliver submits a reading of the roof, which two oracles accept.
func deliver(t testing.TB, s *State, ms int64, register uint64) []Effect {
	t.Helper()
	n := take(t, s, at(ms), "roof", register)
	attest(t, s, at(ms), oracleNamed(0), n, n)
	_, fx := attest(t, s, at(ms), oracleNamed(1), n, n)
	return fx
}

func effectsOf[T Effect](fx []Effect) (found []T) {
	for _, f := range fx {
		if f, ok := f.(T); ok {
			found = append(found, f)
		}
	}
	return found
}

// measurement is a register at some ms after the morning.
type measurement struct {
	ms       int64
	register uint64
}

var exampleHour = []measurement{{quarter, 2_000}, {2 * quarter, 4_500}, {3 * quarter, 6_700}, {4 * quarter, 8_000}}

// exampleState returns the state of the package's example after some readings. It is loaded anew after each of them.
func exampleState(t *testing.T, lines []Line, readings []measurement) (*State, []Gap) {
	s := roof(t, spot())
	allowed(t, setPrices(s, at(0), quarters(morning, 8_000, 0, 4_050, 12_000, 9_000, 9_000, 9_000, 9_000)))
	if lines != nil {
		allowed(t, s.SetAgreement(at(0), Agreement{Payer: "grid", Provider: "sun", Version: 1, Ceilings: []Ceiling{{}}, Lines: lines}))
	}
	var gaps []Gap
	for _, r := range readings {
		gaps = append(gaps, effectsOf[Gap](deliver(t, s, r.ms, r.register))...)
		s = reload(t, s)
	}
	return s, gaps
}

func TestSeriesExamples(t *testing.T) {
	gap := Gap{
		Market: "energy", Meter: "roof", Provider: "sun", Payer: "grid", Reading: 1,
		From: morning, Until: morning + 8*quarter, Units: 8_000, Decimals: 6, Mean: 7_506,
	}
	for _, test := range []struct {
		name, want string
		lines      []Line
		readings   []measurement
		gaps       []Gap
	}{
		{"on time", "8000 at 5063: 40 rest 504000", nil, exampleHour, nil},
		{"one is missing", "8000 at 5510: 44 rest 80000", nil, slices.Delete(slices.Clone(exampleHour), 2, 3), nil},
		{"an own price", "8000 at 5403: 43 rest 224000", []Line{{"energy", morning, 0, true, 7_860}}, exampleHour, nil},
		{"a gap", "8000 at 0: 0 rest 0", nil, []measurement{{8 * quarter, 8_000}}, []Gap{gap}},
		{"a gap without units", "0 at 0: 0 rest 0", nil, []measurement{{8 * quarter, 0}}, nil},
		{"no units", "0 at 4050: 0 rest 0", nil, []measurement{{2 * quarter, 0}, {3 * quarter, 0}}, nil},
	} {
		s, gaps := exampleState(t, test.lines, test.readings)
		fx, ref := s.Settle(at(8*quarter), "roof", 0)
		allowed(t, ref)
		set := effectsOf[Settled](fx)[0].Settlement
		if got := fmt.Sprintf("%d at %d: %v rest %d", set.Delta, set.UnitPrice, set.Gross, set.RemainderAfter); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
		if !slices.Equal(gaps, test.gaps) {
			t.Errorf("%s: the gaps are %+v", test.name, gaps)
		}
	}
}

// The last 1,300 Wh of the example were false, and earned 16 cents.
func TestDisputesWorkAtTheMean(t *testing.T) {
	s, _ := exampleState(t, nil, exampleHour)
	now := at(8 * quarter)
	_, ref := s.Settle(now, "roof", 0)
	allowed(t, ref)
	s.StartDisputeWindow("energy", 1, now)
	for _, test := range []struct {
		reason       string
		owed, refund uint64
	}{{FalseReading, 6_700, 7}, {NotOwed, 4_920, 9}} {
		d, ref := s.PrepareDispute(now, Objection{Market: "energy", Settlement: 1, Opener: "sun", Reason: test.reason, Owed: test.owed}, 0)
		allowed(t, ref)
		_, fx := s.OpenDispute(now, d)
		if got := effectsOf[DisputeEnded](fx)[0].Refund.Gross; !got.Equals64(test.refund) {
			t.Errorf("%s returns %v, want %d", test.reason, got, test.refund)
		}
	}
}

func TestRefusalsOfPrices(t *testing.T) {
	const end = morning + 8*quarter
	now := at(4 * quarter)
	earliest := now.Now + spot().SkewMs
	amend := func(s *State, lines ...Line) *Refusal {
		return s.SetAgreement(now, Agreement{Payer: "grid", Provider: "sun", Version: 2, Ceilings: []Ceiling{{}}, Lines: lines})
	}
	for want, call := range map[string]func(s *State) *Refusal{
		"NotFound kind=market id=water": func(s *State) *Refusal { return setPrices(s, now, Prices{Market: "water", From: 1}) },
		"NotFound kind=market id=gas":   func(s *State) *Refusal { return votePrices(s, now, 0, Prices{Market: "gas", From: 1}) },
		"MalformedPayload field=from":   func(s *State) *Refusal { return setPrices(s, now, quarters(0)) },
		"MalformedPayload field=unit_prices": func(s *State) *Refusal {
			return votePrices(s, now, 0, Prices{Market: "energy", From: end, Until: []int64{end + 1}})
		},
		"MalformedPayload field=until reason=not_ascending": func(s *State) *Refusal { return votePrices(s, now, 0, evenSteps(end, 0, 5)) },
		"MalformedPayload field=until reason=out_of_range":  func(s *State) *Refusal { return votePrices(s, now, 0, evenSteps(end, maxUnixMs, 5)) },
		"MalformedPayload field=highest": func(s *State) *Refusal {
			_, ref := s.SetPrices(now, quarters(end), maxUnitPrice+1)
			return ref
		},
		"LimitExceeded limit=price_steps max=512": func(s *State) *Refusal {
			return votePrices(s, now, 0, quarters(end, make([]uint64, MaxStepsPerCommand+1)...))
		},
		"Unauthorized reason=not_in_electorate": func(s *State) *Refusal { return votePrices(s, now, 3, quarters(end, 5)) },
		"InvalidTransition reason=above_highest until=1700009000000": func(s *State) *Refusal {
			return votePrices(s, now, 0, quarters(end, 5, highestPrice+1))
		},
		"InvalidTransition reason=above_highest until=1700008100000": func(s *State) *Refusal { return setPrices(s, now, quarters(end, highestPrice+1)) },
		"InvalidTransition reason=hole":                              func(s *State) *Refusal { return votePrices(s, now, 0, quarters(end+1, 5)) },
		"InvalidTransition reason=hole priced_until=1700007200000":   func(s *State) *Refusal { return setPrices(s, now, quarters(end+1, 5)) },
		"InvalidTransition reason=backdated market=energy earliest":  func(s *State) *Refusal { return setPrices(s, now, quarters(earliest-1)) },
		"InvalidTransition reason=backdated market=energy after=1700000000000 current=7860 unit_price=series": func(s *State) *Refusal {
			return amend(s, Line{Market: "energy", From: morning})
		},
		"InvalidTransition reason=backdated market=energy after=1700001800000 current=series unit_price=900000": func(s *State) *Refusal {
			return amend(s, Line{"energy", morning, 0, true, 900_000})
		},
		"LimitExceeded limit=priced_until max=1700007200000": func(s *State) *Refusal {
			late := at(8*quarter + 1)
			_, _, ref := s.Submit(late, "sun", reading(late, "roof", 9_000), identity(9))
			return ref
		},
		"LimitExceeded limit=priced_until": func(s *State) *Refusal {
			_, ref := s.RebaseMeter(now, "roof", 0, end+1, RebaseSwap)
			return ref
		},
	} {
		s, _ := exampleState(t, []Line{{"energy", morning, morning + 2*quarter, true, 7_860}, {Market: "energy", From: morning + 2*quarter}}, exampleHour)
		before := rows(s)
		if got := refusalText(call(s)); !strings.HasPrefix(got, want) || rows(s) != before {
			t.Errorf("got %s, want %s and no change", got, want)
		}
	}
	if got := refusalText(votePrices(roof(t, spot()), now, 0, quarters(end, 5))); got != "InvalidTransition reason=no_series market=energy" {
		t.Errorf("a vote without a series: %s", got)
	}
	if got := refusalText(setPrices(roof(t, energy()), now, quarters(end))); got != "InvalidTransition reason=coarse current=25 allowed=1000" {
		t.Errorf("a series in a market for kWh: %s", got)
	}
}

func refusalText(ref *Refusal) string {
	if ref == nil {
		return "no refusal"
	}
	text := string(ref.Code)
	for _, f := range ref.Fields {
		text += " " + f.Name + "=" + f.Value
	}
	return text
}

// Seeded votes of weighted oracles, in steps of any length, agree with a count for each millisecond.
func TestPriceVotesAgreeWithTwin(t *testing.T) {
	grown, dropped := 0, 0
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 5))
		s := world(t, spot(), 0)
		allowed(t, setPrices(s, at(0), quarters(morning)))
		var prices []uint64
		votes := map[string][]uint64{} // from the end of the series on
		for round := range uint64(40) {
			if round%10 == 0 {
				for o := range 5 {
					allowed(t, s.SetOracleWeight("energy", oracleNamed(o), r.Uint64N(4)))
				}
				s.BeginEpoch(at(0), round+1)
			}
			voters, _ := s.Electorate("energy", 0)
			if len(voters.Members) == 0 {
				continue
			}
			oracle := voters.Members[r.IntN(len(voters.Members))].Oracle
			end := morning + int64(len(prices))
			p := someVote(r, max(morning, end-r.Int64N(4)))
			fx, ref := s.AttestPrices(at(0), oracle, p)
			allowed(t, ref)

			stated := perMillisecond(p)
			votes[oracle] = stated[min(len(stated), int(end-p.From)):]
			added, agreeing := countVotes(voters, votes, votes[oracle])
			prices = append(prices, added...)
			for name, vote := range votes {
				votes[name] = vote[min(len(vote), len(added)):]
				if _, member := voters.member(name); !member {
					dropped += len(votes[name])
					delete(votes, name)
				}
			}

			got := reload(t, s).Series("energy")
			if !slices.Equal(perMillisecond(PricesOf("", morning, got.Steps)), prices) {
				t.Fatalf("seed %d, round %d: %+v, want %v", seed, round, got, prices)
			}
			for o := range 5 {
				if vote := perMillisecond(PricesOf("", got.PricedUntil(), got.VoteOf(oracleNamed(o)))); !slices.Equal(vote, votes[oracleNamed(o)]) {
					t.Fatalf("seed %d, round %d: oracle %d has the vote %v, want %v", seed, round, o, vote, votes[oracleNamed(o)])
				}
			}
			changes := effectsOf[PricesChanged](fx)
			if len(changes) != min(len(added), 1) {
				t.Fatalf("seed %d, round %d: %+v for %v", seed, round, changes, added)
			}
			for _, c := range changes {
				grown++
				if c.From != end || !slices.Equal(perMillisecond(c.Prices), added) || !slices.Equal(c.Oracles, agreeing) {
					t.Fatalf("seed %d, round %d: %+v, want %v by %v", seed, round, c, added, agreeing)
				}
			}
		}
	}
	if grown < 100 || dropped == 0 {
		t.Errorf("the series grew %d times, and former members lost %d ms", grown, dropped)
	}
}

// someVote states a price that changes every 4 ms, with a rare mistake.
func someVote(r *rand.Rand, from int64) Prices {
	p := Prices{Market: "energy", From: from}
	for until := from; r.IntN(10) > 0; {
		price := uint64(until / 4 % 3)
		if r.IntN(15) == 0 {
			price++
		}
		until += 1 + r.Int64N(4-until%4)
		p.Until, p.UnitPrices = append(p.Until, until), append(p.UnitPrices, price)
	}
	return p
}

// countVotes returns the longest beginning of a vote that members with the required weight share, and these members.
func countVotes(voters Electorate, votes map[string][]uint64, vote []uint64) (added []uint64, oracles []string) {
	for n := len(vote); n > 0; n-- {
		var weight uint64
		oracles = nil
		for _, m := range voters.Members {
			if other := votes[m.Oracle]; len(other) >= n && slices.Equal(other[:n], vote[:n]) {
				weight, oracles = weight+m.Weight, append(oracles, m.Oracle)
			}
		}
		if weight >= voters.Required {
			return vote[:n], oracles
		}
	}
	return nil, nil
}

func TestAdminsDropVotesAndKeepThePast(t *testing.T) {
	s, _ := exampleState(t, nil, exampleHour[:1])
	now := at(quarter)
	allowed(t, votePrices(s, now, 0, quarters(morning+8*quarter, 5)))
	before := s.Series("energy")

	fx, ref := s.SetPrices(now, quarters(morning+99*quarter), 7)
	allowed(t, ref)
	if got := s.Series("energy"); got.Highest != 7 || got.Votes != nil || !slices.Equal(got.Steps, before.Steps) {
		t.Errorf("a new highest price leads to %+v", got)
	}
	if got := effectsOf[PricesChanged](fx); len(got) != 1 || got[0].From != before.PricedUntil() {
		t.Errorf("its effects are %+v", got)
	}

	allowed(t, setPrices(s, now, quarters(morning+2*quarter+5)))
	want := []Step{{morning + quarter, 8_000}, {morning + 2*quarter, 0}, {morning + 2*quarter + 5, 4_050}}
	if got := s.Series("energy").Steps; !slices.Equal(got, want) || before.Steps[2].Until != morning+3*quarter {
		t.Errorf("the cut leads to %+v, and the old series is %+v", got, before)
	}
}

func TestTheMarketsPriceEndsAtTheStartOfTheSeries(t *testing.T) {
	s := roof(t, spot())
	allowed(t, setPrices(s, at(0), evenSteps(morning+quarter, hourMs, 9_000)))
	deliver(t, s, quarter, 2_000)
	cheap := spot()
	cheap.UnitPrice = 1
	allowed(t, s.ScheduleMarket(cheap, 1, 0))
	s.BeginEpoch(at(quarter+1), 1)

	first := effectsOf[Settled](deliver(t, s, 2*quarter, 4_000))
	m, _ := s.Meter("roof")
	if len(first) != 1 || !first[0].Settlement.Gross.Equals64(12) || !m.Span.Gross.Equals64(18) {
		t.Errorf("settled %+v, and then %+v", first, m.Span)
	}
}

func TestSeriesMergesOnlyStepsThatAreOver(t *testing.T) {
	s := roof(t, spot())
	prices := make([]uint64, MaxSteps+MaxStepsPerCommand)
	for i := range prices {
		prices[i] = uint64(100 + (i+3)%7)
	}
	var followed Series // by somebody who has only the notices
	add := func(c Clock, first int) *Refusal {
		fx, ref := s.SetPrices(c, quarters(morning+int64(first)*quarter, prices[first:first+MaxStepsPerCommand]...), highestPrice)
		for _, change := range effectsOf[PricesChanged](fx) {
			followed = followed.With(change.Prices)
		}
		return ref
	}
	for first := 0; first < MaxSteps; first += MaxStepsPerCommand {
		allowed(t, add(at(0), first))
	}
	const merged = (MaxStepsPerCommand + 1) * quarter
	if got := refusalText(add(at(merged-1), MaxSteps)); got != "LimitExceeded limit=price_steps max=16384" {
		t.Errorf("before the oldest steps are over: %s", got)
	}
	further := quarters(morning+MaxSteps*quarter, prices[MaxSteps:]...)
	allowed(t, votePrices(s, at(0), 0, further))
	if ref := votePrices(s, at(0), 1, further); ref == nil || ref.Code != LimitExceeded || len(s.Series("energy").Votes) != 1 {
		t.Errorf("the deciding vote before they are over: %v", ref)
	}
	allowed(t, add(at(merged), MaxSteps))
	got := reload(t, s).Series("energy")
	if len(got.Steps) != MaxSteps || got.Start != morning || got.Steps[0] != (Step{morning + merged, 100}) || !slices.Equal(followed.Steps, got.Steps) {
		t.Errorf("%d steps from %d on, the first %+v", len(got.Steps), got.Start, got.Steps[0])
	}
}

// A snapshot takes rows of up to 1 MiB.
func TestTheLargestSeriesFitsARow(t *testing.T) {
	s := world(t, spot(), MaxOracles)
	e := Series{Start: morning, Highest: MaxOracles}
	for i := range int64(MaxSteps) {
		e.Steps = append(e.Steps, Step{morning + 1 + i, uint64(i % 2)})
	}
	s.book("energy").series = e
	for o := range MaxOracles {
		prices := make([]uint64, MaxStepsPerCommand)
		prices[0] = uint64(o)
		allowed(t, votePrices(s, at(hourMs), o, quarters(e.PricedUntil(), prices...)))
	}
	rows := image(reload(t, s))
	if size := len(rows[len(rows)-1]); size < 750_000 || size > 1<<20 {
		t.Errorf("the row has %d bytes", size)
	}
}

func TestLoadRefusesImpossibleSeries(t *testing.T) {
	steps := []Step{{morning + 1, 5}}
	for name, e := range map[string]Series{
		"a start before 1970":      {Start: -1},
		"too high a bound":         {Start: morning, Highest: maxUnitPrice + 1},
		"a step before the start":  {Start: morning + 1, Steps: steps},
		"equal neighbours":         {Start: morning, Steps: []Step{{morning + 1, 5}, {morning + 2, 5}}},
		"an empty vote":            {Start: morning, Votes: []PriceVote{{Oracle: "a"}}},
		"a vote above the highest": {Start: morning, Highest: 4, Votes: []PriceVote{{"a", steps}}},
		"a vote on priced time":    {Start: morning, Highest: 5, Steps: steps, Votes: []PriceVote{{"a", steps}}},
		"two votes of one oracle":  {Start: morning, Highest: 5, Votes: []PriceVote{{"a", steps}, {"a", steps}}},
	} {
		s, loaded := world(t, spot(), 1), NewState()
		s.book("energy").series = e
		var err error
		for _, row := range image(s) {
			err = loaded.Load(row)
		}
		if err == nil || !strings.Contains(err.Error(), "price series") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestBetweenReturnsWholeSteps(t *testing.T) {
	e := Series{Start: 10, Steps: []Step{{20, 1}, {30, 2}, {40, 3}}}
	for _, test := range []struct {
		from, until, begin int64
		want               []Step
	}{
		{0, 99, 10, e.Steps},
		{0, 10, 10, nil},
		{0, 11, 10, e.Steps[:1]},
		{19, 21, 10, e.Steps[:2]},
		{20, 30, 20, e.Steps[1:2]},
		{25, 25, 20, nil},
		{39, 99, 30, e.Steps[2:]},
		{40, 99, 40, e.Steps[3:]},
	} {
		if begin, got := e.Between(test.from, test.until); begin != test.begin || !reflect.DeepEqual(got, test.want) {
			t.Errorf("%d to %d: %v after %d", test.from, test.until, got, begin)
		}
	}
}

// restoredCents returns what an upheld dispute pays for the excluded units of settlements.
func restoredCents(t *testing.T, s *State, now Clock, settled []Settled) (cents uint64) {
	for _, f := range settled {
		set := f.Settlement
		if set.excluded() == 0 {
			continue
		}
		s.StartDisputeWindow("energy", set.Number, now)
		d, ref := s.PrepareDispute(now, Objection{Market: "energy", Settlement: set.Number, Opener: "grid", Reason: WronglyExcluded, Owed: set.Delta + set.excluded()}, 0)
		allowed(t, ref)
		_, fx := s.OpenDispute(now, d)
		cents += effectsOf[Settled](fx)[0].Settlement.Gross.Lo
	}
	return cents
}

// Whoever settles chooses the last reading of a span. That must not choose the price of excluded units.
func TestExcludedUnitsAreRestoredAtTheirOwnPrice(t *testing.T) {
	for _, lastPrice := range []uint64{0, 40_000} {
		m := spot()
		m.DisputeWindowBlocks = 86_400
		s := roof(t, m)
		allowed(t, setPrices(s, at(0), quarters(morning, 30_000, 10_000, lastPrice)))
		fx := deliver(t, s, quarter, 1_000)
		n := take(t, s, at(2*quarter), "roof", 3_000)
		for o := range 3 {
			a := Attestation{Market: "energy", Ranges: []Range{rangeOf(t, s, n, n)}, Exclusions: []Exclusion{{n, 2_000, ExcludedRate}}}
			_, more, ref := s.Attest(at(2*quarter), oracleNamed(o), a)
			allowed(t, ref)
			fx = append(fx, more...)
		}
		s = reload(t, s)
		fx = append(fx, deliver(t, s, 3*quarter, 3_000)...)
		last, ref := s.Settle(at(3*quarter), "roof", 0)
		allowed(t, ref)
		if got := restoredCents(t, s, at(3*quarter), effectsOf[Settled](append(fx, last...))); got != 20 {
			t.Errorf("before a step of %d, 2 kWh at 10,000 are restored for %d cents", lastPrice, got)
		}
	}
}

func TestUnitsOutsideTheDatesHaveNoPartInAMean(t *testing.T) {
	lines := []Line{{Market: "energy", From: morning, Until: morning + 2*quarter}}
	s, _ := exampleState(t, lines, exampleHour[:2])
	if got := effectsOf[Settled](deliver(t, s, 3*quarter, 6_700)); len(got) != 1 || got[0].Settlement.Delta != 4_500 {
		t.Errorf("the first reading after the line settles %+v", got)
	}

	// A quarter of this gap lies inside the dates, and its lowest price is zero.
	_, gaps := exampleState(t, lines, []measurement{{8 * quarter, 8_000}})
	if len(gaps) != 1 || gaps[0].Units != 2_000 || gaps[0].Mean != 4_000 {
		t.Errorf("the gaps are %+v", gaps)
	}
}

// The open span has a value of 1,000,999. At its mean it leaves a remainder of 999,000, and not one of 999.
func TestARoundedMeanDoesNotLiftTheUsedAmountAboveTheCeiling(t *testing.T) {
	s := roof(t, spot())
	allowed(t, setPrices(s, at(0), quarters(morning, 333, 2_332, 10_000)))
	ceilings, lines := []Ceiling{{Limited: true, Amount: Amount{Lo: 5}}}, []Line{{Market: "energy", From: morning + 2*quarter}}
	allowed(t, s.SetAgreement(at(0), Agreement{Payer: "grid", Provider: "sun", Version: 1, Ceilings: ceilings, Lines: lines}))
	for _, r := range []measurement{{quarter, 2_999}, {2 * quarter, 3_000}, {3 * quarter, 5_000}} {
		deliver(t, s, r.ms, r.register)
	}
	if a, _ := s.Agreement("grid", "sun"); !a.Used.Equals64(5) {
		t.Errorf("%v of 5 are used", a.Used)
	}
}
