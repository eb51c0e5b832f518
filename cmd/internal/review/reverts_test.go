package review

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestReplacerOfACeiling(t *testing.T) {
	version := func(ceiling *fsm.Amount) *fsm.ThresholdReceipt {
		return &fsm.ThresholdReceipt{Facts: (&fsm.SetAgreement{Ceiling: ceiling}).Facts()}
	}
	h := history{version(&fsm.Amount{Lo: 80}), version(&fsm.Amount{Lo: 50}), version(&fsm.Amount{Lo: 50}), version(nil), version(&fsm.Amount{Lo: 80})}
	for ceiling, want := range map[string]*fsm.ThresholdReceipt{"80": nil, "90": nil, "50": h[0], "": h[2]} {
		if got := h.replacer("ceiling", strings.Fields(ceiling)); got != want {
			t.Errorf("ceiling %q: %+v", ceiling, got)
		}
	}
}

// An old sheet with a further row puts a line back too.
func TestReplacerOfALine(t *testing.T) {
	h := history{{Facts: []fsm.Field{{Name: "line", Value: "dear"}}}, {Facts: []fsm.Field{{Name: "line", Value: "cheap"}}}}
	for lines, want := range map[string]*fsm.ThresholdReceipt{"cheap more": h[0], "dear more": nil} {
		if got := h.replacer("line", strings.Fields(lines)); got != want {
			t.Errorf("lines %q: %+v", lines, got)
		}
	}
}

func TestCautionsOfAnExchange(t *testing.T) {
	lines := []oracle.Line{{Market: "energy", From: november}}
	roof := api.Meter{Meter: "roof", Market: "energy", Provider: "sola", Base: &api.Base{MeasuredAt: november}}
	house := api.Meter{Meter: "house", Unit: "connection", Highest: 1, Base: &api.Base{Register: 1, MeasuredAt: november}}
	struck := house
	struck.Base = &api.Base{Register: 1, Excluded: 1, MeasuredAt: november}
	for _, c := range []struct {
		meter api.Meter
		at    int64
		want  string
	}{
		{roof, december - 1, "[]"},
		{roof, december, "sola has not claimed 2026-11 for meter roof"},
		{house, december, "PAID AGAIN"},
		{struck, december, "[]"},
	} {
		if got := fmt.Sprint(MeterComparison{}.exchangeCautions(c.meter, lines, &fsm.RebaseMeter{MeasuredAt: c.at}, 0)); !strings.Contains(got, c.want) {
			t.Errorf("%s at %d: %s", c.meter.Meter, c.at, got)
		}
	}
}
