package query

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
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
		closed := closedWithout(b)
		closed.Receipt = &f.Shown
		list = append(list, closed)
	}
	return list, nil
}

// closedWithout returns a reading that closed without a settlement.
func closedWithout(b *fsm.ReadingReceipt) api.Reading {
	return api.Reading{
		Market: b.Market, Number: api.Uint64(b.Number), Identity: b.Identity.String(), Status: b.Status, Reason: b.Reason,
		Cause: RejectionCause(b), Meter: b.Meter, Register: new(api.Uint64(b.Register)), MeasuredAt: b.MeasuredAt,
	}
}

// RejectionCause returns the reason for which a reading credits nothing, and the remedy.
func RejectionCause(b *fsm.ReadingReceipt) string {
	if b.Status == string(oracle.Baseline) || b.Status == string(oracle.Superseded) {
		return ClosedText(api.Reading{Status: b.Status})
	}
	if b.Reason == string(oracle.UnclearExclusion) {
		return "oracles excluded different numbers of units, and missing votes could have decided between them"
	}
	if b.Status == string(oracle.QuorumFailed) {
		return fmt.Sprintf("oracles with weight %d accepted it in time, and %d were needed; the next reading covers its units too", b.Actual, b.Required)
	}
	return rejectionText[oracle.Reason(b.Reason)]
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
		return "closed with QuorumFailed and credits nothing; the meter's base is unchanged, so the next reading covers this period too"
	case oracle.Rejected:
		return "rejected (" + rejectionText[oracle.Reason(r.Reason)] + ") and credits nothing; the meter's base is unchanged"
	}
	return r.Status
}

// rejectionText says why a reading was rejected, and what its provider can do.
var rejectionText = map[oracle.Reason]string{
	oracle.Outvoted:     "most oracles rejected it; ask one of them for the reason",
	oracle.Decreasing:   "the counter was lower than before; if the meter was replaced, ask an admin to record it",
	oracle.OverCapacity: "more units than the meter can count in that time; compare the value with the meter's display",
	oracle.Deviation:    "too far from the values that the oracles observed; compare it with the meter's display",
	oracle.Unobserved:   "measured before its meter's units count, and not enough oracles observed the register; a later reading will count",
	oracle.Retired:      "measured after its meter was retired; submit it for the meter's successor",
	oracle.AboveHighest: "the counter is above the highest one that the admins allow for the meter; compare it with the meter's display",
}
