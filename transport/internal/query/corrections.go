package query

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

type settledEvidenceInput struct {
	Input
	Market      string `path:"market" maxLength:"64"`
	Settlements string `query:"settlements" required:"true" maxLength:"5376" pattern:"^[0-9]+(,[0-9]+)*$" doc:"up to 256 numbers, separated by commas" example:"1,2"`
	After       uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
}

// SettledEvidence answers [api.GetSettledEvidence]. The signers of a correction compare its rows with it.
func SettledEvidence(ctx context.Context, s State, r rights.Reader, in *settledEvidenceInput) (api.SettledEvidence, error) {
	out := api.SettledEvidence{Page: api.Page{Facts: s.Facts()}}
	numbers := strings.Split(in.Settlements, ",")
	if len(numbers) > oracle.MaxCorrectionRows {
		return out, Malformed("settlements", fmt.Errorf("want at most %d numbers", oracle.MaxCorrectionRows))
	}
	var leaves []uint64
	for _, number := range numbers {
		more, err := readableLeaves(s, r, fsm.NumberKey(in.Market, ParseNumber(number)))
		if err != nil {
			return out, err
		}
		leaves = append(leaves, slices.DeleteFunc(more, func(leaf uint64) bool { return leaf <= in.After })...)
	}
	leaves = slices.Compact(slices.Sorted(slices.Values(leaves)))
	if len(leaves) == 0 {
		return out, nil
	}
	if len(leaves) > evidenceLeaves {
		leaves = leaves[:evidenceLeaves]
		out.Next = Decimal(leaves[evidenceLeaves-1])
	}
	bundle, err := bundleOf(ctx, s, leaves)
	out.Bundle = &bundle
	return out, err
}

// readableLeaves returns the leaves of the receipts about a settlement, as far as the reader may read them.
func readableLeaves(s State, r rights.Reader, settlement string) (leaves []uint64, err error) {
	receipts, err := ReceiptsAbout(s, fsm.RefSettlement, settlement)
	if err != nil {
		return nil, err
	}
	s.OweRows(1 + receiptRows*len(receipts))
	for _, f := range receipts {
		readable, err := r.ReadsReceipt(s.Node, s.View, f.Body)
		if err != nil {
			return nil, err
		}
		if readable {
			leaves = append(leaves, uint64(f.Shown.Leaf))
		}
	}
	return leaves, nil
}

// historyOf returns the history of a settlement and its receipts, without those of corrections that contradict it.
func historyOf(s State, settlement string) (history claim.History, receipts []Found, err error) {
	all, err := ReceiptsAbout(s, fsm.RefSettlement, settlement)
	for _, f := range all {
		if history.Add(f.Body) {
			receipts = append(receipts, f)
		}
	}
	return history, receipts, err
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

// corrected describes a step of a correction.
func (s State) corrected(b *fsm.DisputeReceipt) api.Happening {
	h := api.Happening{Amount: b.Gross.String(), Detail: fmt.Sprintf("for meter %s in settlement %s", b.Meter, fsm.NumberKey(b.Market, b.Settlement))}
	switch b.Status {
	case fsm.DisputeOpen:
		h.Headline = "The admins corrected a payment to " + s.name(b.Provider)
	case fsm.DisputeUpheld:
		h.Headline = s.name(b.Provider) + " paid a correction back to " + s.name(b.Payer)
	default:
		h.Headline = "The admins dropped a correction of " + s.name(b.Provider)
	}
	return h
}

// owedCorrection describes the notice that a row of a correction is owed, or was dropped.
func (s State) owedCorrection(b *fsm.NoticeReceipt) api.Happening {
	verb := " owes "
	if b.Event == fsm.NoticeDropped {
		verb = " no longer owes "
	}
	return api.Happening{
		Headline: s.name(b.Fact("provider")) + verb + s.name(b.Fact("payer")), Amount: b.Fact("amount"),
		Detail: fmt.Sprintf("for %s of meter %s in settlement %s", b.Fact("reference"), b.Fact("meter"), b.Fact("settlement")),
	}
}

// correctionOf returns the tail of an owed payout, or nil if it has none.
func correctionOf(p treasury.LostPayout) *api.Correction {
	if !p.IsCorrection() {
		return nil
	}
	c := p.Correction
	return &api.Correction{
		Payer: c.Payer, Meter: c.Meter, Market: c.Market,
		Settlement: api.Uint64(c.Settlement), Dispute: api.Uint64(c.Dispute), Units: api.Uint64(c.Units),
	}
}
