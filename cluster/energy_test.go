package cluster

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
)

// A stretch is the test's own record of units that count, and of the time in which they were measured.
type stretch struct {
	from, to int64
	units    float64
	excluded uint64 // further units of this time
	apart    bool   // they have a settlement of their own
}

// A roof is a meter with all that the test has let it measure.
type roof struct {
	id          string
	decimals    uint8
	at          int64
	register    uint64
	stretches   []*stretch
	falseUnits  uint64 // refunded ones, which the next reading shows
	exchangedAt int64
	disputes    int
}

// An energyHistory sends late readings and disputes to a replica, and keeps the index of statements.
type energyHistory struct {
	simActor
	*history
	keeper  *statementKeeper
	roofs   []*roof
	reached map[string]bool
}

// Each history begins two days before the clocks of a zone change. Santiago skips midnight, and Havana repeats it.
var (
	energyZones  = []string{"UTC", "Asia/Kathmandu", "America/Santiago", "Australia/Lord_Howe", "Europe/Berlin", "America/Havana"}
	energyStarts = []string{"2026-09-04", "2026-10-02", "2026-10-23", "2026-10-30"}
)

func newEnergyHistory(t *testing.T, seed uint64, reached map[string]bool) *energyHistory {
	c := newSimCommittee(t, 3, func(g *genesis.Genesis) {
		g.Profile, g.CreatedAt = genesis.ProfileDemo, time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
		m := &g.Markets[0]
		m.MaxReadingAgeMs, m.UnitPrice, m.FeeBps, m.DisputeBond = (100 * 24 * time.Hour).Milliseconds(), 37, 250, 1
		if seed%4 == 3 {
			m.Mode, m.BatchIntervalBlocks = oracle.ModeRealTime, 0
		}
	})
	h := &energyHistory{history: newHistory(t, &committee{t: t, genesis: c.genesis, keys: c.keys}), reached: reached}
	h.simActor = simActor{t: t, people: c.people, random: rand.New(rand.NewPCG(seed, 3)), view: h.history.view(), now: h.at}
	h.keeper = newStatementKeeper(t, h.r)
	start, err := time.Parse(time.DateOnly, energyStarts[seed%uint64(len(energyStarts))])
	if err != nil {
		t.Fatal(err)
	}
	meters := &fsm.RegisterMeters{Market: "energy"}
	for i, decimals := range []uint8{3, 3, 1} {
		r := &roof{id: fmt.Sprint("roof-", i), decimals: decimals, at: start.UnixMilli(), register: 5_000}
		h.roofs = append(h.roofs, r)
		meters.Meters = append(meters.Meters, fsm.MeterRow{
			Meter: r.id, Provider: "sunny", Payer: "city", Capacity: 1 << 40, IntervalMs: 60_000, Decimals: decimals, CountsFrom: r.at,
		})
	}
	h.send("register_meters", meters)
	h.deposit("provider/sunny")
	if seed%2 == 0 { // otherwise the payer owes its settlements until the end
		h.deposit("payer/city")
	}
	for _, r := range h.roofs {
		h.attest(fsm.Attest{}, fsm.ReadingRow{Meter: r.id, Register: r.register, MeasuredAt: r.at})
	}
	return h
}

func (h *energyHistory) state() *oracle.State { return h.history.view().Oracle() }

// send applies a command that the rules must accept.
func (h *energyHistory) send(name string, body any, signers ...string) {
	h.t.Helper()
	entry := &fsm.Entry{Number: h.history.view().Number() + 1, At: h.at, Commands: []*fsm.Command{h.sign(name, body, signers...)}}
	if o := h.apply(entry).Outcomes[0]; o.Refusal != nil {
		h.t.Fatalf("%s: %v", name, o.Refusal)
	}
	h.simActor.view = h.history.view()
}

func (h *energyHistory) deposit(account string) {
	h.send("deposit", &fsm.Deposit{Account: account, Asset: "BLOCK", Amount: fsm.Amount{Lo: 1 << 40}, Reference: h.reference()})
}

// attest submits readings, and lets two oracles cast a vote on them.
func (h *energyHistory) attest(vote fsm.Attest, rows ...fsm.ReadingRow) {
	first := h.state().LastNumber("energy") + 1
	readings := &fsm.SubmitReadings{Market: "energy", Quality: fsm.Quality{ClockSync: "ok", MeterStatus: "ok"}, Readings: rows}
	h.send("submit_readings", readings, "sunny")
	last, hash := first+uint64(len(rows))-1, sha256.New()
	for n := first; n <= last; n++ {
		reading, _ := h.state().Reading("energy", n)
		hash.Write(reading.Identity[:])
	}
	vote.Market, vote.Ranges = "energy", []fsm.AttestedRange{{From: first, To: last, Hash: [32]byte(hash.Sum(nil))}}
	h.send("attest", &vote, "oracle-a")
	h.send("attest", &vote, "oracle-b")
}

// importReadings sends the next hours of a roof. The oracles reject some readings, and exclude units of others.
func (h *energyHistory) importReadings(r *roof) {
	var vote fsm.Attest
	var rows []fsm.ReadingRow
	meter, _ := h.state().Meter(r.id)
	number, total, at := h.state().LastNumber("energy"), meter.Excluded, r.at
	for range 1 + h.random.IntN(12) {
		number++
		at += []int64{1_800_000, 1_800_000, 3_600_000, 60_000 + h.random.Int64N(30_000_000)}[h.random.IntN(4)]
		if h.random.IntN(8) == 0 {
			rows, vote.Rejects = append(rows, fsm.ReadingRow{Meter: r.id, Register: r.register + 1<<30, MeasuredAt: at}), append(vote.Rejects, number)
			continue
		}
		s := &stretch{from: r.at, to: at, units: float64(h.random.Uint64N(3) * h.random.Uint64N(9_000))}
		if h.random.IntN(6) == 0 {
			s.excluded = 1 + h.random.Uint64N(20_000)
			total += s.excluded
			vote.Exclusions = append(vote.Exclusions, fsm.Exclusion{Number: number, Total: total, Reason: oracle.ExcludedRate})
		}
		r.stretches = append(r.stretches, s, &stretch{from: r.at, to: at, units: float64(r.falseUnits), apart: true})
		r.at, r.register, r.falseUnits = at, r.register+uint64(s.units)+s.excluded, 0
		rows = append(rows, fsm.ReadingRow{Meter: r.id, Register: r.register, MeasuredAt: at})
	}
	h.attest(vote, rows...)
}

func (h *energyHistory) settle(r *roof) {
	if meter, _ := h.state().Meter(r.id); meter.Span.Readings > 0 {
		h.send("settle", &fsm.Settle{Meter: r.id}, "sunny")
	}
}

func (h *energyHistory) exchange(r *roof) {
	r.at, r.register, r.falseUnits = r.at+h.random.Int64N(7_200_000), h.random.Uint64N(100), 0
	r.exchangedAt, h.reached["new device"] = r.at, true
	h.send("rebase_meter", &fsm.RebaseMeter{Meter: r.id, Register: r.register, MeasuredAt: r.at, Reason: oracle.RebaseSwap})
}

// dispute restores or refunds some units of a settlement.
func (h *energyHistory) dispute(r *roof) {
	var list []oracle.Settlement
	h.state().Settlements("energy", 0, func(s oracle.Settlement) bool {
		if s.Meter == r.id && s.Restores == 0 {
			list = append(list, s)
		}
		return true
	})
	if len(list) == 0 {
		return
	}
	set := list[h.random.IntN(len(list))]
	var own []*stretch
	var units float64
	var excluded uint64
	for _, s := range r.stretches {
		if !s.apart && s.from >= set.FromMeasuredAt && s.to <= set.ToMeasuredAt {
			own, units, excluded = append(own, s), units+s.units, excluded+s.excluded
		}
	}
	switch {
	case uint64(units) != set.Rest().Units || set.ExcludedBefore+excluded != set.ExcludedAfter: // one of units that count again
	case excluded > 0 && set.Reclaimed == 0:
		upheld := h.decide(set, oracle.WronglyExcluded, set.Delta+excluded, excluded)
		for _, s := range own {
			r.stretches = append(r.stretches, &stretch{from: s.from, to: s.to, units: float64(s.excluded*upheld) / float64(excluded), apart: true})
		}
	case set.Rest().Units > 0 && set.FoundOwed == 0:
		reason, owed := h.oneOf(oracle.NotOwed, oracle.FalseReading), h.random.Uint64N(set.Rest().Units)
		upheld := h.decide(set, reason, owed, set.Rest().Units-owed)
		if reason == oracle.FalseReading && set.FromMeasuredAt >= r.exchangedAt {
			r.falseUnits += upheld
		}
		takeHighest(own, float64(upheld))
	}
	r.disputes++
}

// decide opens a dispute, ends it in one of three ways, and returns the units that are upheld.
func (h *energyHistory) decide(set oracle.Settlement, reason string, owed, disputed uint64) (upheld uint64) {
	gains, loses := "city", "sunny"
	if reason == oracle.WronglyExcluded {
		gains, loses = loses, gains
	}
	dispute := &fsm.Dispute{Market: "energy", Reason: reason, Disputes: []fsm.DisputedSettlement{{Settlement: set.Number, Owed: owed}}}
	number, how := h.state().LastDispute("energy")+1, h.oneOf("admitted", "agreed", "decided")
	h.reached[reason], h.reached[how] = true, true
	switch how {
	case "admitted":
		h.send("dispute", dispute, loses)
	case "agreed":
		h.send("dispute", dispute, "oracle-a")
		h.send("agree", &fsm.Agree{Market: "energy", Disputes: []uint64{number}}, gains)
		h.send("agree", &fsm.Agree{Market: "energy", Disputes: []uint64{number}}, loses)
	default:
		disputed = h.random.Uint64N(disputed + 1)
		h.send("dispute", dispute, "oracle-a")
		h.send("resolve", &fsm.Resolve{Market: "energy", Resolutions: []fsm.Resolution{{Dispute: number, Upheld: disputed}}, Note: "checked"})
	}
	return disputed
}

func takeHighest(list []*stretch, units float64) {
	for _, s := range slices.Backward(list) {
		if taken := min(units, s.units); taken > 0 {
			s.to = s.from + int64(float64(s.to-s.from)*(s.units-taken)/s.units)
			s.units, units = s.units-taken, units-taken
		}
	}
}

// between returns the register units of a roof in a period.
func (r *roof) between(from, to int64) (units float64) {
	for _, s := range r.stretches {
		if overlap := min(to, s.to) - max(from, s.from); overlap > 0 {
			units += s.units * float64(overlap) / float64(s.to-s.from)
		}
	}
	return units
}

// midnights returns the beginnings of the days of a zone that cover a period.
func midnights(t *testing.T, name string, from, to int64) (bounds []int64) {
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	for at := time.UnixMilli(from).Add(-48 * time.Hour); len(bounds) == 0 || bounds[len(bounds)-1] < to; at = at.Add(15 * time.Minute) {
		if at.In(zone).Day() != at.Add(-time.Second).In(zone).Day() {
			bounds = append(bounds, at.UnixMilli())
		}
	}
	return bounds
}

// energySums are units, gross and fee for each period.
type energySums [][3]int64

func (s energySums) add(_ string, periods []statements.Energy) {
	for i, e := range periods {
		for k, n := range []*big.Int{e.Units, e.Gross, e.Fee} {
			s[i][k] += n.Int64()
		}
	}
}

// check compares the days of a zone with the readings, and their money with the ledger.
func (h *energyHistory) check(index *statements.Reader, zone string, bounds []int64) (err error) {
	t, meters := h.t, make(energySums, len(bounds)-1)
	for _, r := range h.roofs {
		days, _, _, err := index.MeterEnergy(r.id, bounds)
		if err != nil {
			return err
		}
		meters.add("", days)
		whole := 0.0
		for i, day := range days {
			got := float64(day.Units.Int64()) / math.Pow10(statements.MarketDecimals-int(r.decimals))
			// Each settlement that spans a midnight rounds to whole register units.
			if want := r.between(bounds[i], bounds[i+1]); math.Abs(got-want) > float64(1+r.disputes) {
				t.Errorf("%s, day %d in %s: %v units, want %.1f", r.id, i, zone, got, want)
			}
			whole += got
		}
		if want := math.Round(r.between(0, math.MaxInt64)); whole != want {
			t.Errorf("%s in %s: %v units in all, want %v", r.id, zone, whole, want)
		}
	}
	for _, name := range []string{"provider/sunny", "payer/city", "market"} {
		sums := make(energySums, len(meters))
		if name == "market" {
			err = index.MarketEnergy("energy", bounds, sums.add)
		} else {
			err = index.Energy(name, bounds, sums.add)
		}
		if err != nil || !slices.Equal(sums, meters) {
			t.Errorf("%s in %s: %v, %v; its meters have %v", name, zone, sums, err, meters)
		}
	}
	var left oracle.Part
	h.state().Settlements("energy", 0, func(s oracle.Settlement) bool {
		left.Gross, left.Fee = left.Gross.Add(s.Rest().Gross), left.Fee.Add(s.Rest().Fee)
		return true
	})
	gross, fee := int64(0), int64(0)
	for _, day := range meters {
		gross, fee = gross+day[1], fee+day[2]
	}
	if uint64(gross) != left.Gross.Lo || uint64(fee) != left.Fee.Lo {
		t.Errorf("in %s: gross %d with a fee of %d, but the settlements have %v and %v", zone, gross, fee, left.Gross, left.Fee)
	}
	return nil
}

// The days of each meter have what its readings add up to, and those of provider, payer and market the sums of the meters.
// That holds in every zone, and whenever the index is written.
func TestEnergyIsThatOfTheReadings(t *testing.T) {
	t.Parallel()
	reached := map[string]bool{}
	for _, seed := range testrun.Histories(t, testrun.Size(4, 40)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := newEnergyHistory(t, seed, reached)
			first := h.roofs[0].at
			acts := []func(*roof){h.importReadings, h.importReadings, h.importReadings, h.settle, h.settle, h.dispute, h.dispute, h.dispute, h.exchange}
			follow := func(k *statementKeeper) {
				if err := k.follow(t.Context(), indexGoalOf(h.history.view())); err != nil {
					t.Fatal(err)
				}
			}
			for range 70 {
				if acts[h.random.IntN(len(acts))](h.roofs[h.random.IntN(len(h.roofs))]); h.random.IntN(8) == 0 {
					follow(h.keeper)
				}
			}
			last := first
			for _, r := range h.roofs {
				h.settle(r)
				last = max(last, r.at)
			}
			h.deposit("payer/city")
			for _, k := range []*statementKeeper{h.keeper, newStatementKeeper(t, h.r)} {
				follow(k)
				for _, zone := range energyZones {
					if err := k.index.Read(func(r *statements.Reader) error { return h.check(r, zone, midnights(t, zone, first, last)) }); err != nil {
						t.Fatal(err)
					}
				}
			}
		})
	}
	if len(reached) < 7 && testrun.Full() {
		t.Errorf("the histories have only %v", reached)
	}
}

// Settlements that span months end a write early, also within a log entry. The next write goes on from there.
func TestLongStepsAreIndexedInSeveralWrites(t *testing.T) {
	t.Parallel()
	const count = 200
	h := newEnergyHistory(t, 3, map[string]bool{}) // in real time
	from, until := h.at-95*24*time.Hour.Milliseconds(), h.at-time.Hour.Milliseconds()
	meters := &fsm.RegisterMeters{Market: "energy"}
	var baselines, readings []fsm.ReadingRow
	for i := range count {
		id := fmt.Sprintf("barn-%03d", i)
		meters.Meters = append(meters.Meters, fsm.MeterRow{Meter: id, Provider: "sunny", Payer: "city", Capacity: 1 << 40, IntervalMs: 60_000, CountsFrom: from})
		baselines = append(baselines, fsm.ReadingRow{Meter: id, MeasuredAt: from})
		readings = append(readings, fsm.ReadingRow{Meter: id, Register: 7, MeasuredAt: until})
	}
	h.send("register_meters", meters)
	h.attest(fsm.Attest{}, baselines...)
	h.attest(fsm.Attest{}, readings...)

	view := h.history.view()
	end := statements.Position{Leaves: view.TreeSize(), Entry: view.Number()}
	if at, err := h.keeper.write(t.Context(), statements.FactsOf(view.Genesis()), end); err != nil || at.Leaves >= end.Leaves {
		t.Fatalf("the first write reaches %+v of %+v: %v", at, end, err)
	}
	var units big.Int
	err := errors.Join(h.keeper.follow(t.Context(), indexGoalOf(view)), h.keeper.index.Read(func(r *statements.Reader) error {
		return r.MarketEnergy("energy", []int64{0, 2 * until}, func(_ string, all []statements.Energy) { units.Add(&units, all[0].Units) })
	}))
	if want := fmt.Sprint(7*count, strings.Repeat("0", statements.MarketDecimals)); err != nil || units.String() != want {
		t.Errorf("the market has %s, want %s: %v", &units, want, err)
	}
}
