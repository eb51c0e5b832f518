package claimproof

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// Somebody removed the seals, and the receipts of two meters. The sample still has one, and a signed command the other.
func TestRemovedRowsAreNamed(t *testing.T) {
	const measured = 1_800_000_000_000
	c := checker{name: claim.Name{Month: claim.MonthOf(measured)}}
	c.walked.Settlements = []receipt.WalkedSettlement{{SettlementReceipt: &fsm.SettlementReceipt{Meter: "kept"}}}
	c.walked.Uncited = []fsm.ReadingRow{
		{Meter: "signed", MeasuredAt: measured}, {Meter: "kept", MeasuredAt: measured}, {Meter: "next-month", MeasuredAt: c.name.Month.End() + 1},
	}
	c.Gaps = c.findGaps([]*claim.Sample{{Readings: map[string][]string{"kept": nil, "drawn": nil}}})
	for _, want := range []string{"completeness not shown", "INCOMPLETE: it has no settlement for 2 meters (drawn, signed); no agreement."} {
		if got := c.CompletenessWords(); !strings.Contains(got, want) {
			t.Errorf("want %q in %q", want, got)
		}
	}
}

func TestDoubtsOfSamples(t *testing.T) {
	r := Report{Samples: []Drawn{{Known: true, Failed: 3, sample: &claim.Sample{}}}}
	if doubts := r.SampleDoubts(); len(doubts) > 0 {
		t.Errorf("a plain sample has the doubts %q", doubts)
	}
	r.Samples = append(r.Samples, Drawn{TakenBack: 1, sample: &claim.Sample{Earlier: 1}})
	const want = "a sample was drawn again; drawn rows were changed after the draw; a sample has keys that the genesis lacks, so ask whose they are"
	if got := strings.Join(r.SampleDoubts(), "; "); got != want {
		t.Errorf("the doubts are %q", got)
	}
}

// The admins can add markets and change units, so a file without seals only gets a warning.
func TestUnitsWithoutSeals(t *testing.T) {
	g := &genesis.Signed{}
	g.Markets = []genesis.Market{{Market: "mwh", Unit: "MWh"}}
	for _, c := range []struct{ market, shown, unit, warning string }{
		{"mwh", "MWh", "MWh", ""}, {"mwh", "", "MWh", ""}, {"mwh", "GWh", "MWh", "ANOTHER UNIT"}, {"water", "m3", "m3", "unchecked"},
	} {
		unit, warning := CheckUnit(g, c.market, c.shown)
		if unit != c.unit || !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%+v gives %s and %q", c, unit, warning)
		}
	}
}

func TestASealedUnitThatTheAdminsChanged(t *testing.T) {
	g := &genesis.Signed{}
	g.Markets = []genesis.Market{{Market: "mwh", Unit: "MWh"}}
	var c checker
	c.Complete = true
	c.books.Sums(c.name, "mwh", "")
	c.books.Sums(c.name, "water", "")
	units := c.unitsOf(g, &File{Units: map[string]string{"mwh": "kWh", "water": "m3"}})
	if units["mwh"] != "kWh" || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], `from "MWh" to "kWh"`) {
		t.Errorf("the units are %v, with the warnings %q", units, c.Warnings)
	}
}
