package oracle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/crosscheck"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func checkedRoof(c crosscheck.Comparison) checkedMeter {
	return newCheckedMeter(crosscheck.Result{Terms: api.Meter{Meter: "roof", Provider: "sunny", Unit: "MWh", Decimals: 6}, Comparison: c})
}

func TestSmallSurplusesAddUp(t *testing.T) {
	c := crosscheck.Comparison{Compared: 50, Settled: 16_500, Measured: 15_000}
	for range 50 {
		c.Surpluses = append(c.Surpluses, crosscheck.Difference{Units: 30, UnitPrice: 25_000}) // 0.75 cents
	}
	if m := checkedRoof(c); m.AtStake != "37" || m.SettledKWh != "16.5" || m.Surpluses[0].SurplusKWh != "0.03" {
		t.Errorf("%+v", m)
	}
}

func TestOmissionsAreNamedAndFail(t *testing.T) {
	good := checkedRoof(crosscheck.Comparison{Compared: 1, Omitted: []crosscheck.Omission{{Reason: crosscheck.OutsideFile}}})
	if r := (checkReport{Meters: []checkedMeter{good}, NotInFile: []string{"shed"}}); !r.isComplete() {
		t.Error("settlements after the file, or meters of another grid operator, make a check incomplete")
	}
	unsettled := checkedRoof(crosscheck.Comparison{})
	unsettled.terms.Span = &api.Span{}
	tooLong := checkedRoof(crosscheck.Comparison{Omitted: []crosscheck.Omission{{Reason: crosscheck.OutsideFile, To: 1000}}})
	for want, r := range map[string]checkReport{
		"longer dispute window":      {Meters: []checkedMeter{good, checkedRoof(crosscheck.Comparison{})}},
		"tallyvault settle roof":     {Meters: []checkedMeter{good, unsettled}},
		"must cover all of 1970":     {Meters: []checkedMeter{good, tooLong}},
		"typo. Pass --meter NAME=ID": {Meters: []checkedMeter{good}, NotRegistered: []string{"typo"}},
		"held settlements: blank":    {Meters: []checkedMeter{good}, NotInFile: []string{"blank"}, EmptyValues: 48},
	} {
		if notes := strings.Join(r.notes(), "\n"); r.isComplete() || !strings.Contains(notes, want) {
			t.Errorf("complete: %t, notes:\n%s\nwant %q", r.isComplete(), notes, want)
		}
	}
}

func TestDisputesThatAreRefused(t *testing.T) {
	meters := []checkedMeter{checkedRoof(crosscheck.Comparison{Compared: 1, Surpluses: []crosscheck.Difference{{Units: 1}}})}
	for want, r := range map[string]checkReport{
		"is your own":   {Meters: meters, reader: "sunny"},
		"unusable rows": {Meters: meters, reader: "olga", RowsRefused: 1},
	} {
		if err := r.checkDisputable(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestClaimsHaveTheirOwnCommandsAndSpareThePayer(t *testing.T) {
	claims := crosscheck.Exclusions{Excluded: 900, Claims: []crosscheck.Difference{
		{Settlement: 1, Units: 300, Reason: oracle.WronglyExcluded}, {Settlement: 3, Units: 200, Reason: oracle.WronglyExcluded},
	}}
	claimed := checkedRoof(crosscheck.Comparison{Compared: 2, Exclusions: claims})
	claimed.terms.Payer = "city"
	r := checkReport{Meters: []checkedMeter{claimed, checkedRoof(crosscheck.Comparison{Compared: 1, Surpluses: []crosscheck.Difference{{Settlement: 2, Units: 1, Reason: oracle.NotOwed}}})}}
	if claimed.Result != resultExcluded || claimed.ConfirmedKWh != "0.5" {
		t.Errorf("%+v", claimed)
	}
	for reader, want := range map[string]string{"olga": "not_owed 1; excluded 2; ", "city": "not_owed 1; "} {
		r.reader = reader
		got := ""
		for _, part := range commandParts(r.disputable(), 64) {
			got += fmt.Sprintf("%s %d; ", part[0].Reason, len(part))
		}
		if got != want {
			t.Errorf("%s: %q, want %q", reader, got, want)
		}
	}
}

func TestValuesAreNamed(t *testing.T) {
	cents := func(n uint64) oracle.Amount { return oracle.Amount{Lo: n * 1_000_000} }
	m := checkedRoof(crosscheck.Comparison{
		Compared: 2, Values: crosscheck.Values{Valued: 1, Paid: cents(40), Worth: cents(24), Uncertain: cents(3), Unearned: 500},
		Omitted: []crosscheck.Omission{{Settlement: 8, Reason: crosscheck.UnreadAgreement}},
		Surpluses: []crosscheck.Difference{
			{Settlement: 7, Owed: 4921, Units: 1779, UnitPrice: 5063, Reason: oracle.NotOwed, OfValue: true},
			{Settlement: 7, Owed: 6700, Units: 1300, UnitPrice: 5063, Reason: oracle.FalseReading},
		},
	})
	m.terms.Payer = "city"
	r := checkReport{Meters: []checkedMeter{m}, money: phrase.Money{Symbol: "EUR", Decimals: 2}}
	notes := strings.Join(r.notes(), "\n")
	for _, want := range []string{
		"is paid 0.40 EUR", "worth at most 0.24 EUR", "0.06 EUR for energy that was not measured (false_reading)", "0.09 EUR for",
		"0.5 kWh", "may not read agreement city/sunny", "up to 0.03 EUR",
	} {
		if !strings.Contains(notes, want) {
			t.Errorf("want %q in:\n%s", want, notes)
		}
	}
	if parts := commandParts(r.disputable(), 64); len(parts) != 2 || parts[0][0].Reason != oracle.FalseReading || r.isComplete() {
		t.Errorf("complete: %t, commands: %v", r.isComplete(), parts)
	}
	r.Market, r.reader = "spot", "sunny"
	const own = "tallyvault dispute open spot/7 --reason false_reading --owed 6.7kWh; tallyvault dispute open spot/7 --reason not_owed --owed 4.921kWh"
	if got := strings.Join(r.ownDisputes(), "; "); got != own {
		t.Error(got)
	}
	if got := r.unopened(m.Surpluses); got != "1 settlement, about 0.15 EUR" {
		t.Error(got)
	}
}

func TestOpenValuesAreNotOK(t *testing.T) {
	for want, found := range map[string]crosscheck.Comparison{
		"ok true":       {Compared: 1, Values: crosscheck.Values{Valued: 1}},
		"partial false": {Compared: 1, Values: crosscheck.Values{Valued: 1, Uncertain: oracle.Amount{Lo: 79_000_000}}},
		"closed false":  {Compared: 1, Values: crosscheck.Values{Valued: 1, Unearned: 500}},
		"disputed true": {Compared: 1, Values: crosscheck.Values{Valued: 1, Unearned: 500}, Disputed: 877},
	} {
		r := checkReport{Meters: []checkedMeter{checkedRoof(found)}}
		if got := fmt.Sprint(r.Meters[0].Result, " ", r.isComplete()); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
