package fund

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// withWaitingUnits returns a fund with a ceiling of 10.00. January has 300 kWh at 0.10, of which 10 are struck.
func withWaitingUnits(t *testing.T) rawFund {
	f := rawFund{newWorld(t, "vera")}
	f.ceiling(1_000)
	f.on("2028-01-20")
	f.deliver("e-1", 300*kWh, 10*kWh)
	return f
}

func TestForfeitedUnitsStayInTheirClaim(t *testing.T) {
	january := []string{"Claimed 0.3 3000", "Struck out: not working 0.01 100"}
	const accepted = "Accepted 0.100099 1000"
	const rounding = "Rounding, carried between months 1"
	for name, c := range map[string]struct {
		event func(rawFund)
		want  []string
	}{
		"a false reading": {
			func(f rawFund) { f.uphold("mwh", 1, oracle.FalseReading, 10*kWh) },
			append(january, "Forfeited above the ceiling 0.189901 1899", rounding, accepted, "Refunded after a dispute 0.01 100", "Owed 0.090099 900"),
		},
		"a rebase": {
			func(f rawFund) { f.rebase("e-1") },
			append(january, "Forfeited above the ceiling 0.189901 1899", rounding, accepted),
		},
		"a contest after a rebase": {
			func(f rawFund) {
				f.rebase("e-1")
				f.uphold("mwh", 1, oracle.WronglyExcluded, 10*kWh)
			},
			[]string{january[0], "Forfeited above the ceiling 0.199901 1999", rounding, accepted, "Of these, restored after a contest 0.01 100"},
		},
		"a contest after a false reading": {
			func(f rawFund) {
				f.uphold("mwh", 1, oracle.FalseReading, kWh)
				f.uphold("mwh", 1, oracle.WronglyExcluded, 10*kWh)
			},
			[]string{
				january[0], "Forfeited above the ceiling 0.198901 1989", rounding, "Accepted 0.101099 1010",
				"Of these, restored after a contest 0.01 100", "Refunded after a dispute 0.001 10", "Owed 0.100099 1000",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := withWaitingUnits(t)
			c.event(f)
			f.want("2028-01", c.want...)
			f.ceiling(500_000)
			f.on("2028-02-10")
			f.deliver("e-1", 40*kWh, 0)
			f.want("2028-01", c.want...)
			f.want("2028-02", "Claimed 0.04 400", "Accepted 0.04 400")
			f.checkFigures()
		})
	}
}

func TestUnitsThatAreNotOwedLeaveTheWaitingOnes(t *testing.T) {
	f := withWaitingUnits(t)
	f.uphold("mwh", 1, oracle.NotOwed, 10*kWh)
	f.ceiling(500_000)
	f.on("2028-02-10")
	f.deliver("e-1", 40*kWh, 0)
	f.want("2028-02", "Claimed 0.04 400", "Added from earlier months 0.189901 1899", "Rounding, carried between months -1", "Accepted 0.229901 2300")
}

func TestWaitingUnitsKeepTheirValue(t *testing.T) {
	f := rawFund{newWorld(t, "vera")}
	f.ceiling(0)
	f.on("2028-02-16")
	f.deliver("e-1", 200*kWh, 0)
	f.on("2028-03-20")
	f.deliver("e-1", 100*kWh, 0)
	f.ceiling(500_000)
	f.on("2028-04-20")
	f.deliver("e-1", 10*kWh, 0)
	f.want("2028-03", "Claimed 0.1 2000", "Beyond the agreement 0.1 2000")
	f.want("2028-04", "Claimed 0.01 200", "Added from earlier months 0.299901 3999", "Lost to the lowest price 1000",
		"Rounding, carried between months -1", "Accepted 0.309901 3200")
	f.checkFigures()
}

func TestRepairedHouseIsClaimed(t *testing.T) {
	f := rawFund{newWorld(t, "vera")}
	f.on("2027-12-20")
	f.deliver("h-1", 1, 1)
	f.on("2028-01-20")
	f.deliver("h-1", 0, -1)
	f.want("2027-12", "Claimed 1 5000", "Struck out: not working 1 5000")
	f.want("2028-01", "Claimed 1 5000", "Accepted 1 5000")
}

// The rules restore no unit that a later verdict has credited. So the contest's claim keeps it as struck.
func TestContestOfARepairedHouseMovesNothing(t *testing.T) {
	f := rawFund{newWorld(t, "vera")}
	f.on("2027-12-20")
	f.deliver("h-1", 1, 1)
	f.open("connections", 1, oracle.WronglyExcluded, 1)
	f.on("2028-01-20")
	f.deliver("h-1", 0, -1)
	f.upholdOpen("connections")
	f.want("2027-12", "Claimed 1 5000", "Struck out: not working 1 5000")
}

func TestCorrectionCountsFromItsOpeningUntilADrop(t *testing.T) {
	f := rawFund{newWorld(t, "vera")}
	f.on("2027-12-20")
	f.deliver("h-1", 1, 0)
	f.release()
	f.asAdmin(&fsm.Debit{Account: "provider/sola", Amount: fsm.Amount{Lo: 3_000}, Reference: "wire 1", Note: "paid by hand"})
	contradicted := func() (leaves []uint64) {
		f.read(func(r *statements.Reader) error {
			return r.Contradicted(func(leaf uint64) bool { leaves = append(leaves, leaf); return true })
		})
		return leaves
	}
	drop := func(reference string) {
		f.pass(time.Second)
		terms := fsm.PaymentTerms{Account: "provider/sola", Amount: fsm.Amount{Lo: 5_000}}
		f.asAdmin(&fsm.RecordPayout{Reference: reference, Result: "failed", PaymentTerms: terms})
	}
	whole := []string{"Claimed 1 5000", "Accepted 1 5000"}

	f.correct("h-1", 1, 1, 5_000)
	f.want("2027-12", append(whole, "Corrected after the release 1 5000", "Owed 0 0")...)
	f.checkFigures()
	drop("correction connections/1")
	f.want("2027-12", whole...)

	before := f.proof(nameOf("2027-12").Month)
	f.correct("h-2", 1, 1, 5_000)
	if f.want("2027-12", whole...); len(contradicted()) != 1 {
		t.Errorf("a row with another meter is listed as %v", contradicted())
	}
	drop("correction connections/2")
	if f.want("2027-12", whole...); len(contradicted()) != 0 || !slices.Equal(f.proof(nameOf("2027-12").Month), before) {
		t.Errorf("a dropped mistake is in the proof, or listed as %v", contradicted())
	}
}

func TestFrequentReadingsAtTheCeilingKeepAProofShort(t *testing.T) {
	f := withWaitingUnits(t)
	for range 30 {
		f.pass(time.Hour)
		f.deliver("e-1", kWh, 0)
	}
	f.ceiling(500_000)
	f.on("2028-02-10")
	f.deliver("e-1", kWh, 0)
	if _, more := f.cited(nameOf("2028-02").Month); len(more) > 4 {
		t.Errorf("the next month cites %d further receipts", len(more))
	}
	f.checkFigures()
}

// An index that is made later must not give a returned row to the meter's next company.
func TestReturnedRowStaysWithItsCompany(t *testing.T) {
	f := rawFund{newWorld(t, "vera")}
	f.on("2027-12-02")
	f.deliver("e-1", 900*kWh, 0) // above its capacity
	kivu := genesis.Possession{Cluster: f.genesis.Cluster, Principal: "kivu", Role: genesis.RoleProvider, Key: publicOf("kivu")}
	f.asAdmin(&fsm.RegisterPrincipal{Principal: kivu.Principal, Role: kivu.Role, PublicKey: kivu.Key, Proof: kivu.Prove(keyOf("kivu"))})
	f.asAdmin(&fsm.SetMeters{Meters: []fsm.MeterChange{{Meter: "e-1", Provider: new("kivu")}}})
	if c := f.claim(nameOf("2027-12")); c.Provider != "sola" || c.Returned != 1 {
		t.Errorf("%s has %d returned rows", c.Provider, c.Returned)
	}
}

func TestRefundLowersMoneyThatNeverMoved(t *testing.T) {
	f := rawFund{newWorld(t, "vera")}
	f.asAdmin(&fsm.Debit{Account: "payer/grant", Amount: fsm.Amount{Lo: 9_999_900}, Reference: "wire 1", Note: "sent back"})
	f.on("2027-12-20")
	f.deliver("e-1", 100*kWh, 0)
	f.uphold("mwh", 1, oracle.NotOwed, 30*kWh)
	if got := f.claim(nameOf("2027-12")).Amounts.Unfunded; got != "700" {
		t.Errorf("%s wait for the payer's money", got)
	}
	f.asAdmin(&fsm.Deposit{Account: "payer/grant", Asset: f.genesis.Markets[0].Asset, Amount: fsm.Amount{Lo: 700}, Reference: "tranche 2"})
	f.release()
	if got := f.claim(nameOf("2027-12")).Amounts; got.Unfunded != "0" || got.Released == "0" {
		t.Errorf("after the deposit: %+v", got)
	}
	f.checkFigures()
}

// The proof of an older release has only the notices of earlier months, and not their settlements.
func TestProofWithoutMoreKnowsTheWaitingUnits(t *testing.T) {
	f := withWaitingUnits(t)
	f.ceiling(2_000)
	f.on("2028-02-10")
	f.deliver("e-1", 40*kWh, 5*kWh)
	n := nameOf("2028-02")
	plain, _ := f.cited(n.Month)
	got := claimview.Results("mwh", "MWh", f.replay(plain).Sums(n, "mwh", ""))
	if want := f.claim(n).Results[0]; want.Added.Units == "" || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}

func TestAFalseReadingWithoutWaitingUnitsAddsNoMarket(t *testing.T) {
	for _, c := range []struct{ units, struck int64 }{{40 * kWh, 0}, {40 * kWh, 5 * kWh}, {40 * kWh, 40 * kWh}} {
		f := rawFund{newWorld(t, "vera")}
		f.on("2028-01-20")
		f.deliver("e-1", 100*kWh, 0)
		f.uphold("mwh", 1, oracle.FalseReading, 10*kWh)
		f.on("2028-02-10")
		f.deliver("e-1", c.units, c.struck)
		if got := f.claim(nameOf("2028-02")); len(got.Results) != 1 || got.Results[0].Market != "mwh" || got.Rows != 1 {
			t.Errorf("%+v: the claim has %d rows, and %+v", c, got.Rows, got.Results)
		}
		f.checkFigures()
	}
}
