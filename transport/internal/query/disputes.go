package query

import (
	"context"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

type disputesInput struct {
	Input
	ClaimFilter
	Market     string `query:"market" required:"true" maxLength:"64"`
	Ended      bool   `query:"ended" doc:"list those that have ended"`
	Since      int64  `query:"since" minimum:"0" doc:"with ended: only those that ended at this unix ms or later"`
	Settlement uint64 `query:"settlement" doc:"only disputes of this settlement"`
	Notes      bool   `query:"notes" doc:"add the opener's note to each open dispute"`
	After      uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
	Limit      int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

// selects reports whether a dispute passes the filters other than that for a claim.
func (in *disputesInput) selects(d api.Dispute) bool {
	if in.Ended && d.EndedAt < in.Since {
		return false
	}
	return in.Settlement == 0 || uint64(d.Settlement) == in.Settlement
}

func Disputes(s State, r rights.Reader, in *disputesInput) (api.Disputes, error) {
	var out api.Disputes
	p := listOf(s, &out.Page, &out.Disputes, in.Limit)
	if _, ok := s.Oracle().Market(in.Market); !ok {
		return out, Missing(oracle.KindMarket, in.Market)
	}
	isOfClaim, err := in.selector()
	if err != nil {
		return out, err
	}
	add := func(d api.Dispute) bool {
		set, _ := s.Oracle().Settlement(d.Market, uint64(d.Settlement)) // a released one is of no claim
		if !r.ReadsDeal(s.View, d.Market, d.Provider, d.Payer) || !in.selects(d) || !isOfClaim(set) {
			return p.skip()
		}
		d.OpenerName = s.DisplayName(d.Opener)
		return p.add(Decimal(uint64(d.Number)), d)
	}
	if in.Ended {
		var below uint64
		below, err = endedDisputes(s, in, add)
		if out.Next == "" && below > 0 {
			out.Next = Decimal(below)
		}
	} else {
		s.Oracle().Disputes(in.Market, in.After, func(d oracle.Dispute) bool { return add(disputeOf(s, d)) })
	}
	s.OweRows(p.skipped)
	if in.Notes && !in.Ended {
		err = addNotes(s, out.Disputes)
	}
	return out, err
}

// addNotes adds the notes of open disputes, which only their receipts have.
func addNotes(s State, open []api.Dispute) error {
	if err := s.ChargeRows(RowsPerText * len(open)); err != nil {
		return err
	}
	for i, d := range open {
		whole, err := disputeFromReceipts(s, d.Market, uint64(d.Number))
		if err != nil {
			return err
		}
		open[i].Note = whole.Note
	}
	return nil
}

// endedDisputes yields the ended disputes of a market from the receipts, the newest first. One call
// examines a bounded number of them. It returns the number below which the next one continues, or 0.
func endedDisputes(s State, in *disputesInput, yield func(api.Dispute) bool) (below uint64, err error) {
	n := s.Oracle().LastDispute(in.Market)
	if in.After > 0 {
		n = min(n, in.After-1)
	}
	least := n - min(n, SearchedCommands)
	for ; n > least; n-- {
		if _, open := s.Oracle().Dispute(in.Market, n); open {
			continue
		}
		if err := s.ChargeRows(RowsPerText); err != nil {
			return 0, err
		}
		d, err := disputeFromReceipts(s, in.Market, n)
		if err != nil {
			return 0, err
		}
		if d.Status == fsm.DisputeOpen { // an owed correction is in no table of disputes
			continue
		}
		d.Receipts, d.Note, d.Decision = nil, "", ""
		if !yield(d) {
			return 0, nil
		}
	}
	if least > 0 {
		below = least + 1
	}
	return below, nil
}

func Dispute(s State, r rights.Reader, in *NumberedInput) (api.OneDispute, error) {
	out := api.OneDispute{Facts: s.Facts()}
	d, err := disputeFromReceipts(s, in.Market, in.number())
	if err != nil {
		return out, err
	}
	if !r.ReadsDeal(s.View, d.Market, d.Provider, d.Payer) {
		return out, Missing(oracle.KindDispute, in.key())
	}
	if open, is := s.Oracle().Dispute(in.Market, in.number()); is {
		addPresent(s, &d, open)
	}
	out.Dispute = d
	out.Final = d.Receipts[len(d.Receipts)-1].Final
	return out, nil
}

// disputeOf describes an open dispute.
func disputeOf(s State, d oracle.Dispute) api.Dispute {
	m, _ := s.Oracle().Meter(d.Meter)
	out := api.Dispute{
		Market: d.Market, Number: api.Uint64(d.Number), Status: fsm.DisputeOpen, Settlement: api.Uint64(d.Settlement),
		Meter: d.Meter, Provider: d.Provider, Payer: d.Payer, Opener: d.Opener, Reason: d.Reason, Units: api.Uint64(d.Part.Units), Decimals: m.Decimals,
		Asset: treasury.Asset, Gross: d.Part.Gross.String(), Fee: d.Part.Fee.String(), Bond: d.Bond.String(), Agreed: []string{},
		OpenedAt: d.OpenedAt, Overdue: api.Uint64(d.Overdue), Ends: api.Uint64(s.WindowEnd(d.Market, d.Ends)),
	}
	if d.ProviderAgrees {
		out.Agreed = append(out.Agreed, d.Provider)
	}
	if d.PayerAgrees {
		out.Agreed = append(out.Agreed, d.Payer)
	}
	addPresent(s, &out, d)
	return out
}

// addPresent adds the facts of an open dispute that no receipt has.
func addPresent(s State, out *api.Dispute, d oracle.Dispute) {
	if _, agreed := s.Oracle().Agreement(d.Payer, d.Provider); agreed {
		out.Claim = claimOf(s, d).String()
	}
	if d.Reason == oracle.WronglyExcluded {
		out.StillExcluded = new(api.Uint64(s.Oracle().StillExcluded(d)))
	}
}

// claimOf returns the claim of an open dispute's settlement.
func claimOf(s State, d oracle.Dispute) claim.Name {
	set, _ := s.Oracle().Settlement(d.Market, d.Settlement)
	return claim.Name{Payer: d.Payer, Provider: d.Provider, Month: claim.MonthOf(set.ToMeasuredAt)}
}

// disputeFromReceipts describes a dispute by its receipts.
func disputeFromReceipts(s State, market string, number uint64) (api.Dispute, error) {
	key := fsm.NumberKey(market, number)
	receipts, err := ReceiptsAbout(s, fsm.RefDispute, key)
	if err != nil {
		return api.Dispute{}, err
	}
	out := api.Dispute{Agreed: []string{}}
	for _, r := range receipts {
		out.Receipts = append(out.Receipts, r.Shown)
		if b, ok := r.Body.(*fsm.DisputeReceipt); ok {
			addStep(&out, b)
		}
	}
	if out.Number == 0 {
		return out, Missing(oracle.KindDispute, key)
	}
	m, _ := s.Oracle().Meter(out.Meter)
	out.Decimals = m.Decimals
	if out.Correction {
		out.Mistake, err = mistakeIn(s, market, uint64(out.Settlement), number)
	}
	return out, err
}

// addStep adds what a receipt states to the description of a dispute.
func addStep(out *api.Dispute, b *fsm.DisputeReceipt) {
	switch b.Status {
	case fsm.DisputeOpen:
		*out = api.Dispute{
			Market: b.Market, Number: api.Uint64(b.Dispute), Status: b.Status, Settlement: api.Uint64(b.Settlement),
			Meter: b.Meter, Provider: b.Provider, Payer: b.Payer, Opener: b.Opener, Reason: b.Reason, Note: b.Note, Units: api.Uint64(b.Units),
			Asset: b.Asset, Gross: b.Gross.String(), Fee: b.Fee.String(), Bond: b.Bond.String(), Agreed: []string{},
			OpenedAt: b.At, Overdue: api.Uint64(b.Overdue), Ends: api.Uint64(b.Ends), Receipts: out.Receipts, Correction: b.IsCorrection(),
		}
		if b.Opener == b.Provider || b.Opener == b.Payer {
			out.Agreed = append(out.Agreed, b.Opener)
		}
	case fsm.DisputeAgreed:
		out.Agreed = append(out.Agreed, b.By)
	default:
		out.Status, out.EndedBy, out.EndedAt, out.Upheld = b.Status, b.By, b.At, api.Uint64(b.Upheld)
		out.Refund, out.Fine, out.BondLost, out.Decision = b.Refund.String(), b.Fine.String(), b.BondLost, b.Note
	}
}

// disputedSum adds up an amount of the selected open disputes for which money is held.
func disputedSum(s State, amount func(oracle.Part) fsm.Amount, selects func(oracle.Dispute) bool) *big.Int {
	sum := new(big.Int)
	for m := range s.Oracle().Markets {
		s.Oracle().Disputes(m.ID, 0, func(d oracle.Dispute) bool {
			set, _ := s.Oracle().Settlement(d.Market, d.Settlement)
			if selects(d) && d.Reason != oracle.WronglyExcluded && !d.Rehearsal && !set.Suspended {
				sum.Add(sum, amount(d.Part).Big())
			}
			return true
		})
	}
	return sum
}

func grossOf(p oracle.Part) fsm.Amount { return p.Gross }

// disputedMoney returns what all disputes hold and have moved.
func disputedMoney(s State) api.DisputedMoney {
	open := 0
	for m := range s.Oracle().Markets {
		open += s.Oracle().CountDisputes(m.ID)
	}
	lost := s.AllLosses()
	return api.DisputedMoney{
		Open: api.Uint64(open), Bonds: s.account(treasury.Bonds).Balance, Refunded: lost.Refunded.String(), Fined: lost.Fined.String(), FinesOwed: lost.Owed.String(),
		Disputed: disputedSum(s, grossOf, func(oracle.Dispute) bool { return true }).String(),
	}
}

// mistakeIn returns how a correction contradicts its settlement, or "".
func mistakeIn(s State, market string, settlement, dispute uint64) (string, error) {
	history, _, err := historyOf(s, fsm.NumberKey(market, settlement))
	return history.Mistakes[dispute], err
}

// maxMistakes bounds the result of [Mistakes].
const maxMistakes = 2_048

// Mistakes returns the newest corrections that contradict their settlements and were not dropped. It does not wait for the
// index to reach the state.
func Mistakes(ctx context.Context, s State) (found []api.Dispute, err error) {
	var leaves []uint64
	err = s.Node.Statements(ctx, 0, func(index *statements.Reader) error {
		return index.Contradicted(func(leaf uint64) bool {
			if leaf < s.TreeSize() {
				leaves = append(leaves, leaf)
			}
			return true
		})
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(leaves)
	for _, leaf := range leaves[max(len(leaves)-maxMistakes, 0):] {
		opening, err := receiptAt(s, leaf)
		if err != nil {
			return nil, err
		}
		b, is := opening.Body.(*fsm.DisputeReceipt)
		if !is {
			return nil, errOtherKind
		}
		d, err := disputeFromReceipts(s, b.Market, b.Dispute)
		if err != nil {
			return nil, err
		}
		if d.Mistake != "" { // the index also lists a row that fits a settlement from before the agreement
			found = append(found, d)
		}
	}
	return found, nil
}
