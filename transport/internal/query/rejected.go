package query

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

type rejectedInput struct {
	ListInput
	Market string `query:"market" maxLength:"64" doc:"only readings of this market"`
	Meter  string `query:"meter" maxLength:"64" doc:"only readings of this meter"`
}

// Limits of one page: readings of one meter, and meters without any.
const (
	maxRejectedOfMeter = 100
	maxMetersSearched  = 1_000
)

// RejectedReadings lists the readings that credit nothing, for the meters that the reader may
// read.
func RejectedReadings(s State, r rights.Reader, in *rejectedInput) (api.RejectedReadings, error) {
	out := api.RejectedReadings{Readings: []api.Reading{}, Page: api.Page{Facts: s.Facts()}}
	searched, skipped, last := 0, 0, ""
	var failed error
	each := func(m oracle.Meter) bool {
		if in.Market != "" && m.Market != in.Market || !r.ReadsMeter(s.View, m.ID) {
			skipped++
			return true
		}
		if searched == maxMetersSearched || len(out.Readings) >= in.Limit {
			out.Next = last
			return false
		}
		searched++
		last = m.ID
		var found []api.Reading
		found, failed = RejectedOf(s, m.ID, maxRejectedOfMeter)
		out.Readings = append(out.Readings, found...)
		return failed == nil
	}
	if m, known := s.Oracle().Meter(in.Meter); known {
		each(m)
	} else if in.Meter == "" {
		s.Oracle().Meters(in.After, each)
	}
	s.OweRows(skipped + RowsPerText*(searched+len(out.Readings)))
	return out, failed
}

// RejectedOf returns the newest rejected readings of a meter, at most so many.
func RejectedOf(s State, meter string, most int) ([]api.Reading, error) {
	leaves, err := leavesAbout(s, fsm.RefRejected, meter)
	if err != nil {
		return nil, err
	}
	var list []api.Reading
	for _, leaf := range slices.Backward(leaves[max(0, len(leaves)-most):]) {
		f, err := receiptAt(s, leaf)
		if err != nil {
			return nil, err
		}
		b, ok := f.Body.(*fsm.ReadingReceipt)
		if !ok {
			return nil, errOtherKind
		}
		closed := closedWithout(b, causeOf(s, b))
		closed.Receipt = &f.Shown
		list = append(list, closed)
	}
	return list, nil
}

// closedWithout returns a reading that closed without a settlement.
func closedWithout(b *fsm.ReadingReceipt, cause string) api.Reading {
	return api.Reading{
		Market: b.Market, Number: api.Uint64(b.Number), Identity: b.Identity.String(), Status: b.Status, Reason: b.Reason,
		Cause: cause, Meter: b.Meter, Register: new(api.Uint64(b.Register)), MeasuredAt: b.MeasuredAt,
	}
}

// statedCause returns why a reading credits nothing by its receipt alone, so that a statement never changes.
func statedCause(b *fsm.ReadingReceipt) string {
	return cmp.Or(waiting.StatedCause(b), ClosedText(api.Reading{Status: b.Status}))
}

// causeOf is statedCause with the facts and the remedy that follow from the meter's present state.
func causeOf(s State, b *fsm.ReadingReceipt) string {
	if b.Status == string(oracle.Baseline) || b.Status == string(oracle.Superseded) {
		return statedCause(b)
	}
	return waiting.Cause(s.View, b)
}

// ClosedText describes how a reading closed.
func ClosedText(r api.Reading) string {
	switch oracle.Status(r.Status) {
	case oracle.Baseline:
		return "its meter's baseline: it credits nothing, and the next reading is measured from here"
	case "credited":
		return "credited: its units count"
	case oracle.Superseded:
		return "superseded by a later command for the same moment"
	case oracle.QuorumFailed:
		return "closed with QuorumFailed and credits nothing"
	case oracle.Rejected:
		return "rejected (" + cmp.Or(r.Cause, waiting.Rejection(oracle.Reason(r.Reason))) + ") and credits nothing"
	}
	return r.Status
}

// ExclusionsOf returns the readings of a settlement that changed the excluded total.
func ExclusionsOf(s State, market string, settlement uint64) (list []oracle.CreditedReading, err error) {
	receipts, err := ReceiptsAbout(s, fsm.RefSettlement, fsm.NumberKey(market, settlement))
	if err != nil || len(receipts) == 0 {
		return nil, err
	}
	first, ok := receipts[0].Body.(*fsm.SettlementReceipt)
	if !ok {
		return nil, errOtherKind
	}
	for _, r := range first.Readings.List {
		if r.Reason != "" {
			list = append(list, oracle.CreditedReading{Number: r.Number, Excluded: r.Excluded, Reason: r.Reason})
		}
	}
	return list, nil
}
