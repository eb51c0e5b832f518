package claimproof

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// A sampledClaim has settlements for the program and for the page.
type sampledClaim struct {
	checker
	drawn  Drawn
	bodies []map[string]any
}

// A sampledRow is a settlement in Wh. part is its meter's part in the draw: drawn, resent, undrawn or "".
type sampledRow struct {
	market, meter, part string
	accepted, struck    uint64
	reason              string
	restores            uint64
}

func (c *sampledClaim) settle(w sampledRow) {
	number := uint64(len(c.bodies) + 1)
	s := &fsm.SettlementReceipt{
		Market: w.market, Settlement: number, Meter: w.meter, Payer: c.name.Payer, Provider: c.name.Provider, Decimals: 6, UnitPrice: 1,
		Delta: w.accepted, ExcludedAfter: w.struck, Restores: w.restores, ToMeasuredAt: c.name.Month.End(),
	}
	reading, cited := fsm.SettledReading{Number: number, Reason: w.reason}, map[string]any{}
	if w.restores == 0 {
		s.Readings.List = []fsm.SettledReading{reading}
		cited["list"] = []any{map[string]any{"number": number, "identity": reading.Identity.String(), "reason": w.reason}}
	}
	claim.Add(&c.books, number, s)
	c.walked.Settlements = append(c.walked.Settlements, receipt.WalkedSettlement{SettlementReceipt: s})
	c.bodies = append(c.bodies, map[string]any{
		"kind": "settlement", "market": w.market, "settlement": number, "meter": w.meter, "decimals": 6, "unit_price": 1, "gross": 0,
		"delta": w.accepted, "excluded_after": w.struck, "restores": w.restores, "to_measured_at": s.ToMeasuredAt, "readings": cited,
	})
	if w.part == "resent" {
		reading.Identity[0]++
	}
	if w.part != "" {
		c.drawn.sample.Readings[w.meter] = []string{reading.Identity.String()}
	}
	if w.part == "drawn" || w.part == "resent" {
		c.drawn.Meters = append(c.drawn.Meters, w.meter)
	}
}

func (c *sampledClaim) pageText(t *testing.T) string {
	program, err := exec.LookPath("node")
	if err != nil {
		t.Skip("SKIPPED: node is not installed")
	}
	sample := map[string]any{"readings": c.drawn.sample.Readings, "meters": c.drawn.Meters}
	proof, err := json.Marshal(map[string]any{"settlements": c.bodies, "samples": []any{sample, sample}, "unitOf": map[string]string{"mwh": "MWh"}})
	if err != nil {
		t.Fatal(err)
	}
	run := exec.CommandContext(t.Context(), program, "testdata/samples.cjs")
	run.Stdin = bytes.NewReader(proof)
	out, err := run.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

var sampledRows = []sampledRow{
	{"mwh", "failed", "drawn", 0, 40, "not_found", 0},
	{"mwh", "deducted", "undrawn", 10, 1_200_000, "sample", 0},
	{"mwh", "deducted-by-hand", "drawn", 10, 500, "sample", 0},
	{"mwh", "passed", "drawn", 40, 0, "", 0},
	{"mwh", "struck", "undrawn", 0, 40, "duplicate", 0},
	{"mwh", "taken-back", "resent", 0, 0, "", 0},
	{"mwh", "lowered", "resent", 30, 0, "", 0},
	{"mwh", "empty", "drawn", 0, 0, "", 0},
	{"mwh", "zero", "", 0, 0, "", 0},
	{"mwh", "constructor", "", 40, 0, "", 0},
	{"pumps", "pump", "undrawn", 1, 0, "", 0},
	{"stoves", "stove", "", 1, 0, "", 0},
	{"wells", "dry", "", 0, 0, "", 0},
	{"mwh", "failed", "", 40, 0, "", 1},
	{"mwh", "deducted", "", 10_000, 0, "", 2},
}

func TestProgramAndPageDescribeTheVisits(t *testing.T) {
	c := sampledClaim{drawn: Drawn{Meters: []string{"open"}, sample: &claim.Sample{Readings: map[string][]string{}}}}
	c.name, _ = claim.ParseName("grant/sola/2026-11")
	for _, w := range sampledRows {
		c.settle(w)
	}
	c.Claim = claimview.Proven(c.name, c.books.Markets(c.name), c.payments, func(string) string { return "MWh" })
	rows := c.settledRows([]*claim.Sample{c.drawn.sample})
	c.drawn.countVisits(rows)
	if !c.LacksSample() {
		t.Error("a deduction without its sample is not noticed")
	}
	c.Samples = []Drawn{c.drawn, c.drawn} // a repeated sample counts once, and so does its deduction
	c.addUpSamples(rows)
	if c.Visits != (Visits{Drawn: 7, Failed: 1, WithoutResult: 3}) || len(c.Samples[0].Deductions) > 0 || c.LacksSample() {
		t.Errorf("the visits are %+v, and the first sample has %+v", c.Visits, c.Samples[0].Deductions)
	}
	const want = " 1 of 7 visits failed. Contests restored units of 1 failed row. The company took back 1 drawn row after the draw. " +
		"The company sent 1 drawn row again after the draw, perhaps with other units. " +
		"1 drawn row had no units: rows of zero, or repaired houses that failed again. This proof has no verdict on 1 drawn row. " +
		"Deducted as sample: 1,200.5 kWh from 2 other rows of mwh. Contests restored 10 kWh of that. " +
		"Nothing was deducted from other rows of pumps. 2 readings came later, and took part in no draw. No sample in this proof covers stoves."
	if got := strings.Join(strings.Fields(c.sampleWords(words.Describer{})), " "); !strings.HasSuffix(got, want) || c.drawn.Struck != 2 {
		t.Errorf("the program counts %d struck rows, and says: %s", c.drawn.Struck, got)
	}
	if got := c.pageText(t); !strings.HasSuffix(got, want) || strings.Count(got, "Deducted") != 1 {
		t.Errorf("the page says: %s", got)
	}
}
