package cluster

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/cluster/internal/priceaudit"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/oracle"
)

const (
	pricedStepMs = 15 * 60_000
	pricedMinute = 60_000
)

// newPricedHistory runs random commands in a market with a series. Odd seeds have mode batch. Several acts share an
// entry, so that prices and agreements change beside readings.
func newPricedHistory(t *testing.T, seed uint64, steps int, reached simReached) *busyHistory {
	c := newSimCommittee(t, 3, func(g *genesis.Genesis) {
		m := &g.Markets[0]
		g.Profile, g.BlockMs, g.AllowanceMs = genesis.ProfileDemo, 1_000, pricedMinute // so a tick adds 60 blocks
		m.UnitPrice, m.DisputeWindowBlocks, m.BatchIntervalBlocks, m.DisputeBond = 2_000, 1_200, 900, 1
		if seed%2 == 0 {
			m.Mode, m.BatchIntervalBlocks = oracle.ModeRealTime, 0
		}
	})
	machine, err := fsm.New(c.genesis)
	if err != nil {
		t.Fatal(err)
	}
	h := &busyHistory{committee: c, machine: machine, journal: newSimJournal(c.genesis)}
	h.simActor = simActor{t: t, people: c.people, random: rand.New(rand.NewPCG(seed, 4)), view: machine.View(), now: c.genesis.CreatedAt}
	meters := &fsm.RegisterMeters{Market: "energy"}
	for i := range simMeters {
		meters.Meters = append(meters.Meters, fsm.MeterRow{Meter: fmt.Sprint("m-", i), Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1, Decimals: 3})
	}
	h.run(reached, []*fsm.Command{h.sign("register_meters", meters)})
	for h.view.Rules() < 4 {
		next, _ := fsm.RulesNumbered(h.view.Rules() + 1)
		h.run(reached, []*fsm.Command{h.sign("raise_rules", &fsm.RaiseRules{Rules: next.Number, Release: next.Release})})
	}
	others := []func() []*fsm.Command{h.attestPrices, h.attestPrices, h.fund, h.dispute, h.dispute, h.resolve, h.resolve, h.rebase, h.agreeOnSeries, h.setPrices}
	for step := range steps {
		first, second := h.read(), others[h.random.IntN(len(others))]()
		if step == 10 {
			second = h.setPrices()
		} else if h.view.Oracle().Series("energy").Awaits(h.now + pricedStepMs) {
			second = h.attestPrices()
		}
		h.applyEntry(reached, &fsm.Entry{Commands: append(first, second...)})
		h.now += pricedMinute * (1 + h.random.Int64N(25))
		h.apply(reached)
	}
	return h
}

// randomSteps returns prices for some hours. A third of them are zero.
func (h *busyHistory) randomSteps(from int64) fsm.PriceSteps {
	p := fsm.PriceSteps{Market: "energy", From: from}
	for i := range 4 + h.random.Int64N(12) {
		p.Until, p.UnitPrices = append(p.Until, from+(i+1)*pricedStepMs), append(p.UnitPrices, min(h.random.Uint64N(3), 1)*h.random.Uint64N(5_000))
	}
	return p
}

// setPrices begins the series, or replaces its future.
func (h *busyHistory) setPrices() []*fsm.Command {
	market, _ := h.view.Oracle().Market("energy")
	steps := h.randomSteps(h.now + market.SkewMs + pricedMinute)
	if h.random.IntN(4) == 0 {
		steps.Until, steps.UnitPrices = []int64{}, []uint64{}
	}
	return []*fsm.Command{h.sign("set_prices", &fsm.SetPrices{PriceSteps: steps, Highest: 5_000})}
}

// attestPrices lets one oracle state more steps than the other.
func (h *busyHistory) attestPrices() []*fsm.Command {
	long := h.randomSteps(max(h.view.Oracle().Series("energy").PricedUntil(), 1))
	short := long
	short.Until, short.UnitPrices = long.Until[:len(long.Until)-1], long.UnitPrices[:len(long.Until)-1]
	return []*fsm.Command{h.sign("attest_prices", &fsm.AttestPrices{PriceSteps: long}, "oracle-a"), h.sign("attest_prices", &fsm.AttestPrices{PriceSteps: short}, "oracle-b")}
}

func (h *busyHistory) fund() []*fsm.Command {
	return []*fsm.Command{h.sign("deposit", &fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: h.amount(3_000), Reference: h.reference()})}
}

// agreeOnSeries keeps the past of the agreement. It adds a line with or without an own price, perhaps after a pause, and
// mostly sets a ceiling that is soon reached.
func (h *busyHistory) agreeOnSeries() []*fsm.Command {
	old, _ := h.view.Oracle().Agreement("city", "sunny")
	b, end := &fsm.SetAgreement{Payer: "city", Provider: "sunny", Version: old.Version + 1}, h.now+pricedStepMs
	for _, l := range old.Lines {
		line := fsm.AgreementLine{Market: "energy", From: l.From, Until: l.Until}
		if l.Until == 0 {
			end = max(end, l.From+1)
			line.Until = end
		}
		if l.Priced {
			line.UnitPrice = new(l.UnitPrice + h.random.Uint64N(2)) // a past price may rise
		}
		b.Lines = append(b.Lines, line)
	}
	next := fsm.AgreementLine{Market: "energy", From: end + h.random.Int64N(2)*pricedStepMs}
	if h.random.IntN(2) == 0 {
		next.UnitPrice = new(uint64(7_000))
	}
	if b.Lines = append(b.Lines, next); h.random.IntN(3) > 0 {
		b.Ceiling = new(old.Used.Add(h.amount(1_500)))
	}
	return []*fsm.Command{h.sign("set_agreement", b)}
}

// countSettled returns the number of settlements in the series of a history, and that of its gaps.
func (h *busyHistory) countSettled() (settlements, gaps int) {
	numbers := map[uint64]bool{}
	for _, leaf := range h.leaves {
		_, body, _ := fsm.ParseReceipt(leaf)
		if r, is := body.(*fsm.SettlementReceipt); is && h.view.Oracle().Series("energy").Governs(r.ToMeasuredAt) {
			numbers[r.Settlement] = true
		} else if r, is := body.(*fsm.NoticeReceipt); is && r.Event == fsm.NoticeGap {
			gaps++
		}
	}
	return len(numbers), gaps
}

// listedGaps counts the gaps in the statement of an account.
func (h *busyHistory) listedGaps(account string) (n int) {
	h.readIndex(func(r *statements.Reader) error {
		return r.Notices(account, 0, statements.DayOf(h.now), statements.Place{}, func(at statements.Place) bool {
			n += bytes.Count(h.leaves[at.Leaf], []byte(`"event":"gap"`))
			return true
		})
	})
	return n
}

// The books and the index of each node accept honest histories, and an audit recomputes most of their settlements.
func TestAuditRecomputesMeanPrices(t *testing.T) {
	t.Parallel()
	reached := simReached{}
	for seed := range uint64(testrun.Size(2, 24)) {
		h := newPricedHistory(t, seed, 250, reached)
		settlements, gaps := h.countSettled()
		r, err := audit.Run(t.Context(), audit.Config{Genesis: h.committee.genesis, Source: sliceSource(h.leaves)})
		if err != nil || !r.Clean() {
			t.Fatalf("seed %d: %v, %v", seed, err, r.FirstMismatch)
		}
		t.Logf("seed %d: %d recomputed, %d apart, %d gaps", seed, r.Recomputed, r.NotRecomputed, gaps)
		if int(r.Recomputed+r.NotRecomputed) != settlements || r.Recomputed <= r.NotRecomputed || gaps == 0 {
			t.Errorf("seed %d: of %d settlements with %d gaps, %d are recomputed and %d are not", seed, settlements, gaps, r.Recomputed, r.NotRecomputed)
		}
		if listed := h.listedGaps("provider/sunny") + h.listedGaps("payer/city"); listed != 2*gaps {
			t.Errorf("seed %d: the statements of both parties list %d gaps, want %d each", seed, listed, gaps)
		}
	}
	if missing := reached.missing([]string{"notice cut", "restored", "dispute upheld", "settlement receivable"}); len(missing) > 0 {
		t.Errorf("no history has %q: %v", missing, reached)
	}
}

// An audit that continues between the readings of a span recomputes as much as a whole one.
func TestAuditOfPricesContinues(t *testing.T) {
	t.Parallel()
	h := newPricedHistory(t, 1, 60, simReached{})
	h.applyEntry(simReached{}, &fsm.Entry{Cut: true})
	for range 20 { // until all spans are settled
		h.now += pricedMinute
		h.apply(simReached{})
	}
	config := audit.Config{Genesis: h.committee.genesis, Source: sliceSource(h.leaves)}
	whole, err := audit.Run(t.Context(), config)
	if err != nil || !whole.Clean() {
		t.Fatal(err, whole.FirstMismatch)
	}
	// The audit saves at the cut before it looks at the signatures of the checkpoint.
	var state bytes.Buffer
	saving := config
	saving.Checkpoint = fmt.Appendf(nil, "%s\n%d\n%s\n\n— nobody AAAAAAAA\n", h.view.Origin(), h.view.TreeSize(), h.view.Root())
	saving.OnCut = func(_ uint64, _ tlog.Hash, save func(io.Writer) error) error { return save(&state) }
	first, err := audit.Run(t.Context(), saving)
	config.Resume = filepath.Join(t.TempDir(), "state")
	if err != nil || !bytes.HasPrefix(state.Bytes(), []byte("tallyvault-audit 2 ")) || os.WriteFile(config.Resume, state.Bytes(), 0o600) != nil {
		t.Fatalf("saved %.40q: %v, %v", state.Bytes(), err, first.FirstMismatch)
	}
	config.Checkpoint = saving.Checkpoint
	continued, err := audit.Run(t.Context(), config)
	if err != nil || continued.Resumed == 0 || continued.Leaves != whole.Leaves || continued.Recomputed != whole.Recomputed || continued.NotRecomputed != whole.NotRecomputed {
		t.Errorf("%v: %d and %d from leaf %d, want %d and %d", err, continued.Recomputed, continued.NotRecomputed, continued.Resumed, whole.Recomputed, whole.NotRecomputed)
	}
}

// auditForgedPrices replays a history, and gives the book of prices results with forged receipts, as if all nodes had
// the same defect.
func auditForgedPrices(t *testing.T, h *busyHistory, forge forgery) error {
	machine, err := fsm.New(h.committee.genesis)
	if err != nil {
		t.Fatal(err)
	}
	var book priceaudit.Book
	for first := range h.leaves {
		if !fsm.StartsEntry(h.leaves[first]) {
			continue
		}
		e, _, err := fsm.RebuildEntry(h.leaves[first:])
		if err != nil {
			t.Fatal(err)
		}
		result := machine.Apply(e.Encode(), e)
		result.Receipts = slices.DeleteFunc(result.Receipts, func(r fsm.Receipt) bool {
			forged, applies := forge(r.Body)
			return applies && forged == nil
		})
		if _, err := book.Record(machine, e, result); err != nil {
			return err
		}
	}
	return nil
}

func forgeSettlement(change func(*fsm.SettlementReceipt)) forgery {
	return func(body any) (any, bool) {
		r, is := body.(*fsm.SettlementReceipt)
		if is {
			change(r)
		}
		return body, is
	}
}

// forgeAttested changes a fact of the notices that oracles have caused.
func forgeAttested(name string, change func(old string) string) forgery {
	return func(body any) (any, bool) {
		r, is := body.(*fsm.NoticeReceipt)
		return body, is && r.Fact("oracles") != "" && setFact(r.Facts, name, change(r.Fact(name)))
	}
}

func TestAuditFindsWrongPrices(t *testing.T) {
	t.Parallel()
	h := newPricedHistory(t, 0, 100, simReached{})
	later := func(ms string) string { return ms[:len(ms)-3] + "999" }
	cases := map[string]forgery{
		"but its readings and the attested prices give": forgeSettlement(func(r *fsm.SettlementReceipt) { r.UnitPrice++ }),
		"register units, but its readings have":         forgeSettlement(func(r *fsm.SettlementReceipt) { r.Delta++ }),
		"have a hole from":                              forgeAttested("from", later),
		"than oracle oracle-a has signed":               forgeAttested("unit_prices", func(old string) string { return "1" + old }),
		"than oracle oracle-c has signed":               forgeAttested("oracles", func(old string) string { return old + " oracle-c" }),
		"than the admins have signed":                   forgeFact(fsm.NoticePrices, "oracles", "oracle-a"),
		"without a notice prices":                       forgeFact(fsm.NoticePrices, "", ""),
		"and has no notice gap":                         forgeFact(fsm.NoticeGap, "", ""),
		"contradicts its times, its units or its price": forgeFact(fsm.NoticeGap, "mean", "4999"),
		"has no credited reading":                       forgeFact(fsm.NoticeGap, "reading", "9999"),
	}
	for _, want := range slices.Sorted(maps.Keys(cases)) {
		if err := auditForgedPrices(t, h, cases[want]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	dearerSpan := forgeSettlement(func(r *fsm.SettlementReceipt) { r.UnitPrice += min(r.Readings.Count-1, 1) })
	if err := auditForgedPrices(t, newPricedHistory(t, 1, 100, simReached{}), dearerSpan); err == nil {
		t.Error("the wrong mean of several readings is not found")
	}
}
