//go:build system && linux

package faults

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun/curves"
	"github.com/tallyvault/tallyvault/transport/agent"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// weekFaults are the main traits of the scoreboard in transport/agent.
var weekFaults = map[string]func(m *weekMeter){
	"sound":    func(*weekMeter) {},
	"frozen":   func(m *weekMeter) { m.Freeze(curves.Noon-10, curves.Noon+10) },
	"hourly":   func(m *weekMeter) { m.UpdateEvery(curves.Hour) },
	"limited":  func(m *weekMeter) { m.Deliver(func(wh float64) float64 { return min(wh, 500) }) },
	"decimals": func(m *weekMeter) { m.decimals = 4 },
	"outage":   func(m *weekMeter) { m.Silence(2, 3*curves.Day) },
	"stuck":    func(m *weekMeter) { m.Stick(curves.Noon) },
	"jump":     func(m *weekMeter) { m.Add(curves.Noon, curves.End, 18_000) },
	"inflated": func(m *weekMeter) { m.ShowSteps(func(i int) float64 { return 1.1 * m.Step(i) }) },
}

type weekMeter struct {
	curves.Curve
	counter
	decimals uint8
}

func (m *weekMeter) steps(wh float64) uint64 { return uint64(wh * math.Pow10(int(m.decimals)-3)) }

// faultyWeek sends the past week of meters with faults to three nodes with three agents.
type faultyWeek struct {
	season
	all    []*weekMeter
	site   *site
	row    api.MarketRow
	dryRun *agent.DryRun
}

// A week settles to the figures of the scoreboard, although an oracle is absent for four days, and another
// one is killed in the middle of the faults. The scoreboard checks that a dry run gives its figures.
func TestTrueUnitsOfAWeek(t *testing.T) {
	requireFull(t)
	t.Run("generated", func(t *testing.T) { playWeek(t, curves.Generated(1)) })
	t.Run("public", func(t *testing.T) { playWeek(t, curves.Public(t)) })
}

func playWeek(t *testing.T, sources map[string]curves.Curve) {
	const day = 24 * time.Hour
	w := &faultyWeek{row: api.MarketRow{Unit: "kWh", SkewMs: (5 * time.Minute).Milliseconds(), MaxGapMs: 7 * day.Milliseconds()}}
	w.since = time.Now().Truncate(day).Add(-7 * day)
	w.testbed = newTestbedOn(t, nil, nil, func(g *genesis.Genesis) {
		row := &g.Markets[0]
		row.SkewMs, row.MaxGapMs, row.MaxReadingAgeMs = w.row.SkewMs, w.row.MaxGapMs, 9*day.Milliseconds()
	})
	w.register(sources)
	policy := w.writePolicy()
	for i := range 3 {
		w.oracles = append(w.oracles, w.startAgent(i, policy))
	}
	for step := range curves.Week + 1 {
		w.measure(step)
		if step%curves.Hour != 0 {
			continue
		}
		if err := w.site.send(t.Context()); err != nil {
			t.Fatal(err)
		}
		switch step {
		case curves.Day:
			w.oracles[2].Kill()
		case curves.Noon, curves.Noon + 6*curves.Hour:
			w.oracles[0].Kill()
			w.oracles[0].start()
		case 5 * curves.Day:
			w.oracles[2].start()
		}
		w.awaitSettled()
	}
	w.checkDigests()
	w.audit(w.checkPaid)
}

func (w *faultyWeek) register(sources map[string]curves.Curve) {
	who, err := w.committee.RegisterParties(w.t.Context(), w.watchers[0], "sun")
	if err != nil {
		w.t.Fatal(err)
	}
	w.site = &site{market: market, api: w.watchers[0], signer: command.Signer{Key: who.Key, Cluster: w.committee.Genesis.Cluster}}
	var rows []fsm.MeterRow
	for _, source := range []string{"house", "summer", "winter"} {
		for _, fault := range slices.Sorted(maps.Keys(weekFaults)) {
			m := &weekMeter{Curve: sources[source], counter: counter{name: source + "-" + fault}, decimals: 3}
			if m.Roof {
				m.name = "pv-" + m.name
			}
			weekFaults[fault](m)
			w.all = append(w.all, m)
			rows = append(rows, fsm.MeterRow{
				Meter: m.name, Provider: who.Provider, Payer: who.Payer, Capacity: m.steps(float64(m.Watts)),
				IntervalMs: quarterHour.Milliseconds(), Decimals: m.decimals, CountsFrom: 1,
			})
		}
	}
	if err := w.committee.RegisterMeters(w.t.Context(), w.watchers[0], market, rows); err != nil {
		w.t.Fatal(err)
	}
}

// writePolicy writes the example policy, with a reference for the inflated meters, and begins its dry run.
func (w *faultyWeek) writePolicy() (file string) {
	must := func(err error) {
		if err != nil {
			w.t.Fatal(err)
		}
	}
	var grid strings.Builder
	grid.WriteString("meter,measured_at,register\n")
	for _, m := range w.all {
		for step, wh := range m.True {
			fmt.Fprintf(&grid, "%s,%d,%d\n", m.name, w.timeOf(step).UnixMilli(), m.steps(wh))
		}
	}
	file = filepath.Join(w.dir, "policy.json")
	w.runTallyvault("oracle", "policy", "example", "--out", file)
	policy, err := agent.ReadPolicy(file)
	must(err)
	policy.References = map[string]agent.Source{"grid": {File: "grid.csv"}}
	reference := &agent.Reference{Series: "grid", Tolerance: 20, TolerancePPM: 20_000, Over: agent.Duration(24 * time.Hour)}
	policy.Rules = slices.Insert(policy.Rules, 0, agent.Rule{Market: market, Meter: "*-inflated", Reference: reference})
	text, err := json.Marshal(policy)
	must(err)
	must(os.WriteFile(file, text, 0o600))
	must(os.WriteFile(filepath.Join(w.dir, "grid.csv"), []byte(grid.String()), 0o600))
	series, err := agent.ReadSeries(strings.NewReader(grid.String()), "csv")
	must(err)
	w.dryRun = agent.NewDryRun(policy, map[string]*agent.Series{"grid": series})
	return file
}

func (w *faultyWeek) timeOf(step int) time.Time {
	return w.since.Add(time.Duration(step) * quarterHour)
}

func (w *faultyWeek) measure(step int) {
	for _, m := range w.all {
		if math.IsNaN(m.Shown[step]) {
			continue
		}
		m.register = m.steps(1e6 + m.Shown[step])
		w.site.measure(&m.counter, w.timeOf(step), 0, 0)
		terms := api.Meter{Capacity: api.Uint64(m.steps(float64(m.Watts))), Decimals: m.decimals, IntervalMs: quarterHour.Milliseconds()}
		register := agent.Register{Value: m.register, MeasuredAt: w.timeOf(step).UnixMilli()}
		w.dryRun.Add(agent.Reading{Market: market, Meter: m.name, Register: register, Facts: agent.FactsOf(w.row, terms)}, agent.OutcomeUnknown)
	}
}

// checkPaid compares the settlements of a journal with the dry run. An agent can miss readings that the other
// two decide first, which moves the tolerance of a reference; all other meters must agree to the unit.
func (w *faultyWeek) checkPaid(dir string) error {
	j, err := journal.OpenReadOnly(dir)
	if err != nil {
		return err
	}
	defer j.Close()
	paid := map[string]uint64{}
	err = j.Leaves(0, j.Size(), func(_ uint64, leaf []byte) error {
		if leaf[0] != fsm.LeafReceipt {
			return nil
		}
		_, body, err := fsm.ParseReceipt(leaf)
		if s, settled := body.(*fsm.SettlementReceipt); settled {
			paid[s.Meter] += s.Delta
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, want := range w.dryRun.Counts() {
		got, margin := paid[want.Meter], uint64(0)
		if strings.HasSuffix(want.Meter, "-inflated") {
			margin = want.Paid / 1000
		}
		w.t.Logf("%s: %d units paid, %d on the scoreboard", want.Meter, got, want.Paid)
		if got == 0 || got > want.Paid+margin || got+margin < want.Paid {
			w.t.Errorf("%s: %d units were paid, want %d", want.Meter, got, want.Paid)
		}
	}
	return checkVotes(j)
}
