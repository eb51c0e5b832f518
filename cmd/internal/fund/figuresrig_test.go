package fund

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

// A rawFund sends commands without the planners and their checks, as a gateway or an older program can.
type rawFund struct{ *world }

func (f rawFund) meter(id string) oracle.Meter {
	m, _ := f.View().Oracle().Meter(id)
	return m
}

// deliver sends a reading that is measured now, with some units on top of the meter's start. The oracle vera accepts
// it, and changes the excluded total by struck.
func (f rawFund) deliver(id string, units, struck int64) {
	f.t.Helper()
	m := f.meter(id)
	row := fsm.ReadingRow{Meter: id, Register: uint64(int64(m.BaseRegister+m.Waiting) + units), MeasuredAt: f.now.UnixMilli()}
	f.send("sola", &fsm.SubmitReadings{Market: m.Market, Readings: []fsm.ReadingRow{row}})
	f.View().Oracle().LiveReadingsOfMeter(id, 0, func(r oracle.Reading) bool {
		vote := &fsm.Attest{Market: m.Market, Ranges: []fsm.AttestedRange{{From: r.Number, To: r.Number, Hash: sha256.Sum256(r.Identity[:])}}}
		if struck != 0 {
			vote.Exclusions = []fsm.Exclusion{{Number: r.Number, Total: uint64(int64(m.Excluded) + struck), Reason: oracle.ExcludedNotWorking}}
		}
		f.send("vera", vote)
		return false
	})
}

// receiptsOf returns all receipts of one type.
func receiptsOf[R any](f rawFund) (all []*R) {
	for _, leaf := range f.Leaves {
		if _, body, err := fsm.ParseReceipt(leaf); err == nil {
			if r, is := body.(*R); is {
				all = append(all, r)
			}
		}
	}
	return all
}

// uphold opens a dispute about some units of a settlement, and upholds it.
func (f rawFund) uphold(market string, settlement uint64, reason string, units uint64) {
	f.t.Helper()
	f.open(market, settlement, reason, units)
	f.upholdOpen(market)
}

func (f rawFund) open(market string, settlement uint64, reason string, units uint64) {
	f.t.Helper()
	s, _ := f.View().Oracle().Settlement(market, settlement)
	opener, owed := "grant", s.Delta-s.Refunded.Units-units
	if reason == oracle.WronglyExcluded {
		opener, owed = "sola", s.Delta+s.Reclaimed+units
	}
	f.send(opener, &fsm.Dispute{Market: market, Reason: reason, Note: "photo", Disputes: []fsm.DisputedSettlement{{Settlement: settlement, Owed: owed}}})
}

func (f rawFund) upholdOpen(market string) {
	f.t.Helper()
	f.View().Oracle().Disputes(market, 0, func(d oracle.Dispute) bool {
		f.asAdmin(&fsm.Resolve{Market: market, Note: "visit", Resolutions: []fsm.Resolution{{Dispute: d.Number, Upheld: d.Part.Units}}})
		return false
	})
}

func (f rawFund) rebase(id string) {
	f.t.Helper()
	f.asAdmin(&fsm.RebaseMeter{Meter: id, MeasuredAt: f.now.UnixMilli(), Reason: oracle.RebaseSwap})
}

func (f rawFund) ceiling(minor uint64) { f.agree(&fsm.Amount{Lo: minor}) }

// correct sends a correction of one row, and lets its delay pass.
func (f rawFund) correct(id string, settlement, units, amount uint64) {
	f.t.Helper()
	a, _ := f.View().Oracle().Agreement("grant", "sola")
	row := fsm.CorrectionRow{Meter: id, Settlement: settlement, Units: units, Amount: fsm.Amount{Lo: amount}}
	f.asAdmin(&fsm.Correct{Payer: "grant", Provider: "sola", Number: a.Corrections + 1, Rows: []fsm.CorrectionRow{row}, Note: "audit"})
}

func (f rawFund) on(day string) { f.pass(date(day).Sub(f.now)) }

func (f rawFund) read(read func(*statements.Reader) error) {
	f.t.Helper()
	if err := f.Statements(f.t.Context(), 0, read); err != nil {
		f.t.Fatal(err)
	}
}

// sums returns the sums of all claims by market.
func (f rawFund) sums() map[claim.Month]map[string]*claim.Sums {
	all := map[claim.Month]map[string]*claim.Sums{}
	f.read(func(r *statements.Reader) error {
		return r.Claims("grant/sola", func(month claim.Month, market string, s *claim.Sums) {
			if all[month] == nil {
				all[month] = map[string]*claim.Sums{}
			}
			all[month][market] = s
		})
	})
	return all
}

// cited returns the leaves of a claim's proof that all verifiers get, and the further ones.
func (f rawFund) cited(month claim.Month) (plain, more []uint64) {
	n := claim.Name{Payer: "grant", Provider: "sola", Month: month}
	f.read(func(r *statements.Reader) (err error) {
		plain, more, err = r.ClaimLeavesAt(n, unlimited, 0, unlimited)
		return err
	})
	return plain, slices.DeleteFunc(more, func(leaf uint64) bool { return slices.Contains(plain, leaf) })
}

// proof returns all leaves of a claim's proof, in order.
func (f rawFund) proof(month claim.Month) []uint64 {
	plain, more := f.cited(month)
	return slices.Sorted(slices.Values(slices.Concat(plain, more)))
}

// replay adds up some leaves, as the verifier of a proof does.
func (f rawFund) replay(leaves []uint64) *claim.Memory {
	books := new(claim.Memory)
	for _, leaf := range leaves {
		_, body, _ := fsm.ParseReceipt(f.Leaves[leaf])
		claim.Add(books, leaf, body)
	}
	return books
}

// want compares the lines of a claim with one market. Each has its title, its units and its minor units.
func (f rawFund) want(month string, lines ...string) {
	f.t.Helper()
	var got []string
	for _, l := range f.claim(nameOf(month)).Results[0].Lines() {
		got = append(got, strings.Join(strings.Fields(fmt.Sprint(l.Reason, " ", l.Units, " ", l.Amount)), " "))
	}
	if !slices.Equal(got, lines) {
		f.t.Errorf("%s on %s:\n got %q\nwant %q", month, f.now.Format(time.DateOnly), got, lines)
	}
}
