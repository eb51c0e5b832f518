package review

import (
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestLossByACut(t *testing.T) {
	fixed := []oracle.Line{{Priced: true, UnitPrice: 40}}
	for name, c := range map[string]struct {
		lines     []oracle.Line
		after     uint64
		rehearsal bool
		want      uint64
	}{
		"a lower price":            {after: 10, want: 15},
		"a price of zero":          {want: 25},
		"an agreed price":          {lines: fixed, after: 10},
		"a line without a price":   {lines: []oracle.Line{{}}, after: 10, want: 15},
		"zero under an agreement":  {lines: []oracle.Line{{}}},
		"a rehearsal, when agreed": {lines: fixed, after: 25, rehearsal: true, want: 40},
	} {
		cut := priceCut{at: 100, before: 25, after: c.after, rehearsal: c.rehearsal, lines: map[string][]oracle.Line{"a/b": c.lines}}
		if got := cut.loss(api.Meter{Payer: "a", Provider: "b"}); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestMetersBehind(t *testing.T) {
	meters := []api.Meter{
		{Meter: "punctual", IntervalMs: 10, Base: &api.Base{MeasuredAt: 80}},
		{Meter: "late", IntervalMs: 10, Base: &api.Base{MeasuredAt: 79}},
		{Meter: "retired", IntervalMs: 10, Base: &api.Base{MeasuredAt: 5}, Until: 6},
		{Meter: "unused", IntervalMs: 10},
		{Meter: "latest", IntervalMs: 10, Base: &api.Base{MeasuredAt: 5}},
	}
	got := priceCut{at: 200, before: 25, after: 10}.behind(meters, 100)
	if len(got) != 2 || got[0].Meter != "latest" || got[1].Meter != "late" {
		t.Errorf("%+v", got)
	}
}

func TestOnlyNewCutsOfAnAgreementCount(t *testing.T) {
	b := &fsm.SetAgreement{Lines: []fsm.AgreementLine{
		{From: 1, Until: 100, UnitPrice: new(uint64(30))}, {From: 100, UnitPrice: new(uint64(20))},
	}}
	if cuts := agreedCuts(api.Market{}, 0, nil, b); len(cuts) != 1 || cuts[0].at != 100 {
		t.Errorf("a new agreement: %+v", cuts)
	}
	if cuts := agreedCuts(api.Market{}, 0, b.Agreement().Lines, b); len(cuts) != 0 {
		t.Errorf("the same lines: %+v", cuts)
	}
}
