package explain

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

func explainClosed(s state, market string, number uint64) (*api.Explanation, error) {
	closed, err := query.ClosedReading(s.State, s.reader, market, number)
	if err != nil {
		return nil, err
	}
	if _, err := query.FindSubmission(s.State, &closed); err != nil {
		return nil, err
	}
	meter, _ := s.Oracle().Meter(closed.Meter)
	out := &api.Explanation{
		Status: closed.Status, Reading: &closed, Related: []string{api.KindMeter + "/" + closed.Meter},
		Sentence: fmt.Sprintf("Reading %s of %s is %s", fsm.NumberKey(market, number), closed.Meter, query.ClosedText(closed)),
	}
	if closed.Receipt == nil {
		addWait(out, "; it ", spanWait(s, meter))
		out.Sentence += exclusionText(s, meter, closed)
		return out, addGaps(s, out, meter, closed.MeasuredAt-1, closed.MeasuredAt, s.TreeSize())
	}
	isSettled := false
	switch b := query.BodyOf(closed.Receipt).(type) {
	case *fsm.SettlementReceipt:
		settlement := api.KindSettlement + "/" + fsm.NumberKey(b.Market, b.Settlement)
		out.Related = append(out.Related, settlement)
		if others := b.Readings.Count - 1; others > 0 {
			out.Sentence += " together with " + phrase.Count(others, "other reading")
		}
		out.Sentence += fmt.Sprintf(" by %s: %s gross%s, %s of it fee", settlement, s.Amount(b.Gross.String()),
			meanText(s, market, b.ToMeasuredAt, b.UnitPrice), s.Sum(b.Fee.String()))
		isSettled = true
	case *fsm.ReadingReceipt:
		if b.Status == string(oracle.QuorumFailed) {
			out.Sentence += ": " + closed.Cause
		}
	}
	awaitFinality(s, out, uint64(closed.Receipt.Leaf), query.ReceiptTime(query.BodyOf(closed.Receipt)))
	out.Sentence += exclusionText(s, meter, closed)
	if isSettled {
		return out, addGaps(s, out, meter, closed.MeasuredAt-1, closed.MeasuredAt, uint64(closed.Receipt.Leaf))
	}
	switch oracle.Reason(closed.Reason) {
	case oracle.Decreasing:
		suggestExchange(out, closed.Meter)
	case oracle.OverCapacity:
		remedy := "register the device under a new name: tallyvault meter register --help"
		if s.hasRules2() {
			remedy = "raise it: " + meterSet(closed.Meter, "--capacity UNITS")
		}
		out.Sentence += ". If the meter is registered with too low a capacity, the admins " + remedy
	case oracle.Retired:
		out.Sentence += ". If the meter was retired too early, the admins move its end: " + meterSet(closed.Meter, "--until TIME")
	case oracle.AboveHighest:
		out.Sentence += ". If the limit is too low, the admins raise it: " + meterSet(closed.Meter, "--highest REGISTER")
	case oracle.Unobserved:
		out.Sentence += fmt.Sprintf(". The first accepted reading measured after %s becomes the baseline", query.TimeText(meter.CountsFrom))
	default:
	}
	return out, nil
}

// spanWait returns the wait of a meter's credited readings for their settlement.
func spanWait(s state, m oracle.Meter) api.Wait {
	w := api.Wait{
		For: api.WaitSettlement, Object: api.KindMeter + "/" + m.ID, Do: advice.Command("settle", m.ID).String(),
		Who: []string{api.KindProvider + "/" + m.Provider, api.KindPayer + "/" + m.Payer},
	}
	w = s.until(w, m.Span.Settles, "one settlement covers all of them")
	w.Sentence = fmt.Sprintf("is settled together with the other credited readings of its meter %s, or at once with tallyvault settle %s", s.inBlocks(m.Span.Settles), phrase.Quote(m.ID))
	return w
}

// exclusionText describes the units that do not count from a reading on, if oracles changed them
// with it, and the way out.
func exclusionText(s state, m oracle.Meter, r api.Reading) string {
	if r.ExcludedFor == "" {
		return ""
	}
	return fmt.Sprintf(". From this reading on, %s of the register do not count, since the oracles found that %s. "+
		"If that is wrong, the provider disputes the settlement before its release: tallyvault dispute open SETTLEMENT --reason excluded",
		unitsOf(s, m, uint64(r.Excluded)), waiting.Exclusion(r.ExcludedFor))
}
