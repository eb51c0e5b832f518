package conditions

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestCauseFollowsFromRegisters(t *testing.T) {
	fell := []string{"fell from 9.000 kWh to 0.300 kWh", "meter exchange --meter roof"}
	for name, c := range map[string]struct {
		how       verdict
		registers []uint64
		want      []string
	}{
		"fall":             {accept, []uint64{100, 200, 300}, fell},
		"outvoted fall":    {reject, []uint64{100, 200, 300}, fell},
		"one zero":         {reject, []uint64{0}, nil},
		"jump":             {reject, []uint64{50_000, 50_100, 50_200}, []string{"41.200 kWh", "a jump", "may exclude"}},
		"equal steps":      {reject, []uint64{10_000, 11_000, 12_000}, []string{"3.000 kWh for about 75", "equal steps"}},
		"short standstill": {reject, []uint64{9_000, 9_000, 9_000}, nil},
		"long standstill":  {reject, slices.Repeat([]uint64{9_000}, 9), []string{"stands still"}},
		"beyond the gap":   {accept, []uint64{200_000}, []string{"raise the capacity", "not: not lost"}},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVillage(t, nil)
			v.decide(accept, 9_000)
			v.decide(c.how, c.registers...)
			v.expect(api.MeterNotCounting, c.want...)
			v.expect(api.MeterStalled)
		})
	}
}

// The rules credit a catch-up at the announced time. A zero in between is no reason for a rebase.
func TestCatchUpWaits(t *testing.T) {
	v := newVillage(t, nil)
	v.decide(accept, 1_000) // at 09:15
	for i := range 11 {
		if i == 5 {
			v.decide(reject, 0)
		} else {
			v.decide(accept, 19_000)
		}
		v.expect(api.MeterNotCounting, "18.000 kWh for about 450", "not lost", "2026-06-01 12:15 UTC", "not: exchange")
	}
	v.decide(accept, 19_000)
	v.expect(api.MeterNotCounting)
	v.expectCause("has covered its time")
}

func TestACatchUpAfterTheEndOfItsMeterIsLost(t *testing.T) {
	v := newVillage(t, nil)
	v.decide(accept, 1_000)
	v.decide(accept, 19_000)
	v.do("ann", fsm.TypeSetMeters, fsm.SetMeters{
		ThresholdHeader: headerFor(v.View()), Meters: []fsm.MeterChange{{Meter: "roof", Until: new(v.now + 3_600_000)}},
	})
	v.expect(api.MeterNotCounting, "18.000 kWh", "never paid", "not: not lost")
}

func TestSilentMeterStillShowsItsCatchUp(t *testing.T) {
	v := newVillage(t, nil)
	v.decide(accept, 1_000)
	v.decide(accept, 9_000)
	v.expect(api.MeterSilent)
	v.tick(600)
	v.expect(api.MeterSilent, "8.000 kWh for about 200", "not lost")
}

func TestAFallThatIsImportedLateReachesTheAdmins(t *testing.T) {
	v := newVillage(t, nil)
	v.decide(accept, 9_000)
	v.decide(accept, 100, 200, 300)
	v.expect(api.MeterSilent)
	v.tick(600)
	v.expect(api.MeterSilent, "has sent nothing")
	v.expect(api.MeterNotCounting, "meter exchange --meter roof")
}

func TestHourlyUpdatesRaiseNothing(t *testing.T) {
	v := newVillage(t, nil)
	for i := range uint64(24) {
		v.decide(accept, (i+3)/4*5_000)
		v.expect(api.MeterNotCounting)
	}
	if len(v.uncredited["roof"]) != 18 {
		t.Errorf("%d readings had to wait", len(v.uncredited["roof"]))
	}
}

func TestNoReadingCoversUnitsBeforeTheBaseline(t *testing.T) {
	v := newVillage(t, nil)
	v.send("roof", 1_000)
	v.tick(expiryTicks)
	remedy := []string{"never paid", "first reading again", "meter set --meter roof --start", "not: covers"}
	v.expect(api.MeterNotCounting, remedy...)
	v.expectCause(remedy...)
	v.decide(accept, 3_000)
	v.expect(api.MeterNotCounting)
	v.expectCause("cover no units before", "not: --start", "not: again")
	v.send("roof", 4_000)
	v.tick(expiryTicks)
	v.expectCause("the next accepted reading covers")
}

func TestExcludedUnitsWhileTheyCanBeDisputed(t *testing.T) {
	for name, end := range map[string]func(*village){
		"dispute":           func(v *village) { v.dispute("sunny", oracle.WronglyExcluded, 1, 18_000) },
		"dispute of a part": func(v *village) { v.dispute("sunny", oracle.WronglyExcluded, 1, 900) },
		"release":           func(v *village) { v.tick(windowTicks) },
		"lowered total":     func(v *village) { v.decide(accept, 2_000) },
	} {
		t.Run(name, func(t *testing.T) {
			v := newVillage(t, func(m *genesis.Market) { m.DisputeBond = 1 })
			v.deposit("provider/sunny")
			v.decide(accept, 1_000)
			v.expect(api.MeterNotCounting)
			v.decide(exclude(18_000, oracle.ExcludedNight), 19_000) // its amount is zero
			v.expect(api.MeterNotCounting, "excluded 18.000 kWh", "tallyvault explain meter/roof")
			v.decide(accept, 20_000)
			v.expect(api.UnitsExcluded, "18.000 kWh, worth 450", "at night", "settlement energy/1 by 2026-06-01 09:54 UTC", "--reason excluded")
			v.expect(api.ExclusionsRepeated)
			end(v)
			v.expect(api.UnitsExcluded)
			v.expect(api.ProviderDisputed)
		})
	}
}

func (v *village) excludeThrice() {
	v.decide(accept, 0)
	for i := uint64(1); i <= 3; i++ {
		v.expect(api.ExclusionsRepeated)
		v.decide(exclude(i*2_000, oracle.ExcludedStep), i*3_000)
	}
}

func TestRepeatedExclusionsInABatch(t *testing.T) {
	v := newVillage(t, func(m *genesis.Market) { m.Mode, m.BatchIntervalBlocks = "batch", 150 })
	v.excludeThrice()
	for _, where := range []string{"the meter's next settlement by", "settlement energy/1 by"} {
		v.expect(api.UnitsExcluded, "6.000 kWh, worth 150", "jumped", where)
		v.expect(api.ExclusionsRepeated, "6.000 kWh of 3 readings", "jumped", "and 75", where, "not_owed")
		v.tick(10)
	}
	v.tick(windowTicks)
	v.expect(api.ExclusionsRepeated)
}

func TestClaimsRaiseNoLosses(t *testing.T) {
	v := newVillage(t, func(m *genesis.Market) { m.ExpiryBlocks = 7 * 24 * 3_600 })
	v.excludeThrice()
	v.dispute("city", oracle.FalseReading, 1, 0)
	v.expect(api.ProviderDisputed, "dispute energy/1: city disputes 1.000 kWh for 25", "a false reading", "until 2026-06-01")
	v.expect(api.ExclusionsRepeated, "and 50", "not: energy/1")
	v.do("ann", fsm.TypeSetAgreement, fsm.SetAgreement{
		ThresholdHeader: headerFor(v.View()), Payer: "city", Provider: "sunny", Version: 1,
		Lines: []fsm.AgreementLine{{Market: "energy", From: v.now, UnitPrice: new(uint64(25))}},
	})
	for _, name := range []string{api.UnitsExcluded, api.ExclusionsRepeated, api.ProviderDisputed} {
		v.expect(name)
	}
}

func TestStalledMeter(t *testing.T) {
	for cause, second := range map[string]func(v *village, number uint64){
		"olga accepted it, and omar rejected it": func(v *village, n uint64) { v.vote(n, reject, "omar") },
		"disagree on the units to exclude":       func(v *village, n uint64) { v.vote(n, exclude(500, oracle.ExcludedRate), "omar") },
		"a missing reference":                    func(v *village, _ uint64) { v.vote(v.send("shed", 0), accept, "olga", "omar") },
	} {
		t.Run(cause, func(t *testing.T) {
			v := newVillage(t, nil)
			v.decide(accept, 1_000)
			number := v.send("roof", 2_000)
			v.vote(number, accept, "olga")
			v.tick(expiryTicks / 4)
			v.expect(api.MeterStalled) // the others are only absent
			second(v, number)
			v.expect(api.MeterStalled, cause, "1.000 kWh for about 25", "expires at", "--decision-log FILE --meter roof")
			v.tick(expiryTicks)
			v.expect(api.MeterStalled, "1.000 kWh")
			v.decide(accept, 3_000)
			v.expect(api.MeterStalled)
		})
	}
}

func TestJournalReadsAreBounded(t *testing.T) {
	var cache journalCache[int]
	for round, want := range []int{maxJournalReads, 7, 0} {
		cache.beginRound()
		reads := 0
		for i := range maxJournalReads + 7 {
			cache.get(fmt.Sprint(i), version{}, func() []int {
				reads++
				return []int{i}
			})
		}
		if reads != want {
			t.Errorf("round %d has %d reads, want %d", round, reads, want)
		}
	}
}

func TestRestoredUnitsAreNotLostAfterEarlierExclusions(t *testing.T) {
	h := meterHistory{base: 1, excluded: 600}
	for _, c := range []struct{ excluded, lost uint64 }{{900, 300}, {700, 100}, {600, 0}} {
		if h = h.next(oracle.Meter{BaseMeasuredAt: 2, Excluded: c.excluded}, 0, 0); h.lost != c.lost {
			t.Errorf("with %d excluded units, %d are lost, want %d", c.excluded, h.lost, c.lost)
		}
	}
}

func TestOnlyItsOwnRestorationLowersTheLatestLoss(t *testing.T) {
	v := newVillage(t, func(m *genesis.Market) { m.DisputeBond = 1 })
	v.deposit("provider/sunny")
	v.decide(accept, 1_000)
	v.decide(exclude(18_000, oracle.ExcludedNight), 19_000)
	v.expect(api.MeterNotCounting)
	v.decide(exclude(18_900, oracle.ExcludedNight), 19_900)
	v.expect(api.MeterNotCounting, "excluded 0.900 kWh")
	restore := func(settlement, units uint64) { // the disputes have the numbers of their settlements
		v.dispute("sunny", oracle.WronglyExcluded, settlement, units)
		v.do("city", fsm.TypeAgree, fsm.Agree{Header: v.header("0"), Market: "energy", Disputes: []uint64{settlement}})
	}
	restore(1, 1_000)
	v.expect(api.MeterNotCounting, "excluded 0.900 kWh")
	restore(2, 600)
	v.expect(api.MeterNotCounting, "excluded 0.300 kWh")
}
