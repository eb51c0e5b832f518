package fund

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// figureSeeds are the histories of the figures. The default two have all parts between them.
var figureSeeds = testrun.Size([]uint64{0, 4}, []uint64{0, 1, 2, 3, 4, 5, 6, 7})

// A figureHistory mixes all events that change the units of a claim, on one meter.
type figureHistory struct {
	rawFund
	random    *rand.Rand
	delivered map[claim.Month]int64 // register units that the company has claimed
	rebasedAt int64
	forgone   uint64 // some of the units that were excluded at the last rebase
	fell      bool   // the last reading lies below some waiting units, or struck them
}

func (h *figureHistory) step() {
	h.pass(time.Duration(1+h.random.IntN(12)) * day)
	switch n := h.random.IntN(20); {
	case n < 10:
		h.read()
	case n < 13:
		a, _ := h.View().Oracle().Agreement("grant", "sola")
		h.ceiling(a.NetUsed().Lo + h.random.Uint64N(2)*h.random.Uint64N(1_500))
	case n < 18:
		h.dispute()
	case n < 19:
		h.correctOne()
	default:
		h.rebasedAt = h.now.UnixMilli()
		h.forgone = min(h.meter("e-1").Excluded, kWh)
		h.rebase("e-1")
		h.fell = false
	}
}

// read sends a reading. Some strike units, restore them, or lie below the waiting units.
func (h *figureHistory) read() {
	m := h.meter("e-1")
	units, struck := h.random.Int64N(40*kWh)*min(h.random.Int64N(6), 1), int64(0)
	h.fell = false
	switch n := h.random.IntN(12); {
	case n < 4:
		struck = h.random.Int64N(units + 1)
	case n == 4:
		struck = -h.random.Int64N(int64(m.Excluded) + 1)
	case n == 5:
		struck, h.fell = units+h.random.Int64N(int64(m.Waiting)+1), true
	case n == 6:
		units, h.fell = -h.random.Int64N(int64(m.Waiting)+1), true
		if m.Excluded > 0 { // its total would fall too
			units = 0
		}
	}
	h.deliver("e-1", units, struck)
	if h.meter("e-1").BaseMeasuredAt == h.now.UnixMilli() {
		h.delivered[claim.MonthOf(h.now.UnixMilli())] += max(units, 0) - min(struck, 0)
	}
}

// dispute upholds a dispute of any kind about one of the settlements that allow it.
func (h *figureHistory) dispute() {
	reason := []string{oracle.FalseReading, oracle.NotOwed, oracle.WronglyExcluded, oracle.WronglyExcluded}[h.random.IntN(4)]
	for _, r := range slices.Backward(receiptsOf[fsm.SettlementReceipt](h.rawFund)) {
		s, open := h.View().Oracle().Settlement(r.Market, r.Settlement)
		left := s.Delta - s.Refunded.Units
		if reason == oracle.WronglyExcluded {
			left = s.ExcludedAfter - min(s.ExcludedAfter, s.ExcludedBefore) - s.Reclaimed
			left = min(left, h.stillExcluded(s))
		}
		if open && !s.Released && s.Restores == 0 && left > 0 && h.random.IntN(3) > 0 {
			h.uphold(r.Market, r.Settlement, reason, 1+h.random.Uint64N(left))
			if s.FromMeasuredAt < h.rebasedAt {
				h.forgone = 0
			}
			return
		}
	}
}

// stillExcluded returns the units that a contest of a settlement can still restore.
func (h *figureHistory) stillExcluded(s oracle.Settlement) uint64 {
	if s.FromMeasuredAt < h.rebasedAt {
		return h.forgone
	}
	return h.meter("e-1").Excluded
}

// correctOne corrects a kWh of a released settlement. The rules also accept a row that contradicts it.
func (h *figureHistory) correctOne() {
	a, _ := h.View().Oracle().Agreement("grant", "sola")
	for _, r := range receiptsOf[fsm.SettlementReceipt](h.rawFund) {
		amount := r.UnitPrice / 1_000
		if _, open := h.View().Oracle().Settlement(r.Market, r.Settlement); !open && a.NetUsed().Lo >= amount && h.random.IntN(2) == 0 {
			h.correct("e-1", r.Settlement, kWh, amount)
			return
		}
	}
}

// checkUnits compares the claims with the company's deliveries, and with the units that the rules let wait.
func (h *figureHistory) checkUnits() {
	h.t.Helper()
	waiting := new(big.Int)
	for month, markets := range h.sums() {
		s := markets["mwh"]
		waiting.Add(waiting, &s.Part(claim.Cut).Units).Sub(waiting, &s.Part(claim.Added).Units)
		want := unit.Shift(fmt.Sprint(h.delivered[month]), -6)
		if got := claimview.Results("", "", s).Claimed.Units; got != want {
			h.t.Fatalf("%s has claimed %s MWh, want %s", month, got, want)
		}
	}
	got := waiting.Div(waiting, claim.Scale(6)).Int64()
	if want := int64(h.meter("e-1").Waiting); got < want || got > want && !h.fell {
		h.t.Fatalf("%d units wait in the claims, and %d in the state", got, want)
	}
}

// checkFigures checks that no part is below zero, that the money adds up, and that each proof gives the node's figures.
func (f rawFund) checkFigures() {
	f.t.Helper()
	for month, markets := range f.sums() {
		proven := f.replay(f.proof(month))
		for market, s := range markets {
			got := claimview.Results("", "", proven.Sums(claim.Name{Payer: "grant", Provider: "sola", Month: month}, market, ""))
			if want := claimview.Results("", "", s); !reflect.DeepEqual(got, want) {
				f.t.Fatalf("the proof of %s:\n got %+v\nwant %+v", month, got, want)
			}
			f.checkParts(month, s)
		}
	}
}

func (f rawFund) checkParts(month claim.Month, s *claim.Sums) {
	f.t.Helper()
	for name, part := range s.Parts {
		if name != claim.Fractions && (part.Units.Sign() < 0 || part.Value.Sign() < 0) {
			f.t.Fatalf("%s has %s units for %s as %s", month, &part.Units, &part.Value, name)
		}
	}
	rest := new(big.Int).Set(&s.Part(claim.Accepted).Value)
	for _, name := range []string{claim.Refunded, claim.Rehearsed, claim.Fee, claim.Unfunded, claim.Held, claim.Released} {
		rest.Sub(rest, &s.Part(name).Value)
	}
	if rest.Sign() != 0 {
		f.t.Fatalf("%s of the money of %s are in no part", rest, month)
	}
}

// indexedRows returns all rows of an index that reads the journal in writes of some leaves.
func (f rawFund) indexedRows(leaves uint64) map[string]string {
	path := filepath.Join(f.t.TempDir(), "statements.db")
	index, _, err := statements.Open(path, "test")
	for size := uint64(len(f.Leaves)); err == nil && must(index.Position()).Leaves < size; {
		err = index.Write(statements.FactsOf(f.genesis), func(w *statements.Writer, at statements.Position) (_ statements.Position, err error) {
			for end := min(at.Leaves+leaves, size); at.Leaves < end && err == nil; at.Leaves++ {
				err = w.Add(at.Leaves, f.Leaves[at.Leaves])
			}
			return at, err
		})
	}
	if err != nil || index.Close() != nil {
		f.t.Fatal(err)
	}
	db := must(bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true}))
	defer db.Close()
	rows := map[string]string{}
	if err := db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
			return b.ForEach(func(key, value []byte) error {
				rows[string(name)+string(key)] = string(value)
				return nil
			})
		})
	}); err != nil {
		f.t.Fatal(err)
	}
	return rows
}

// A pageProof is the input of testdata/tables.cjs.
type pageProof struct {
	Month    string            `json:"month"`
	Receipts []json.RawMessage `json:"receipts"`
	want     []string
}

func (f rawFund) pageProofs() (proofs []pageProof) {
	for month, markets := range f.sums() {
		p := pageProof{Month: month.String()}
		for _, leaf := range f.proof(month) {
			p.Receipts = append(p.Receipts, f.Leaves[leaf])
		}
		r := claimview.Results("", "", markets["mwh"])
		for _, l := range r.Lines() {
			title, _, _ := strings.Cut(l.Reason, ", carried")
			if l.Units != "" {
				l.Units = unit.Shift(l.Units, claim.Decimals)
			}
			if !strings.HasPrefix(title, "Of these") { // the page lacks this line, and has its signs apart
				p.want = append(p.want, fmt.Sprintf("mwh|%s|%s|%s", title, l.Units, strings.TrimPrefix(l.Amount, "-")))
			}
		}
		proofs = append(proofs, p)
	}
	return proofs
}

// checkPages compares the lines of the script in a proof's page with those of the node.
func checkPages(t *testing.T, proofs []pageProof) {
	program, err := exec.LookPath("node")
	if err != nil {
		t.Skip("SKIPPED: node is not installed")
	}
	run := exec.CommandContext(t.Context(), program, "testdata/tables.cjs")
	run.Stdin = bytes.NewReader(must(json.Marshal(proofs)))
	out, err := run.CombinedOutput()
	var tables [][]string
	if err != nil || json.Unmarshal(out, &tables) != nil || len(tables) != len(proofs) {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, p := range proofs {
		got := slices.DeleteFunc(tables[i], func(line string) bool { return line == "mwh|Accepted|0|0" }) // only the page shows it
		if !slices.Equal(got, p.want) {
			t.Errorf("the page of %s:\n got %q\nwant %q", p.Month, got, p.want)
		}
	}
}

// The node, the proof and its page state the same figures after any events, and the index does not depend on its writes.
func TestFiguresOfSeededHistories(t *testing.T) {
	var proofs []pageProof
	seen := map[string]bool{}
	for _, seed := range figureSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := &figureHistory{rawFund: rawFund{newWorld(t, "vera")}, random: rand.New(rand.NewPCG(seed, 0)), delivered: map[claim.Month]int64{}}
			h.on("2028-01-05")
			h.ceiling(300)
			for range 40 {
				h.step()
				h.checkUnits()
				h.checkFigures()
			}
			proofs = append(proofs, h.pageProofs()...)
			for _, markets := range h.sums() {
				for name, part := range markets["mwh"].Parts {
					seen[name] = seen[name] || part.Value.Sign() > 0
				}
			}
			if seed == 0 && !maps.Equal(h.indexedRows(1), h.indexedRows(1<<20)) {
				t.Error("an index that is written after each leaf has other rows than one that is written once")
			}
		})
	}
	for _, part := range []string{claim.Forfeited, claim.Added, claim.Repriced, claim.Restored, claim.Refunded, claim.Corrected} {
		if !seen[part] {
			t.Errorf("no history has the part %s", part)
		}
	}
	t.Run("pages", func(t *testing.T) { checkPages(t, proofs) })
}
