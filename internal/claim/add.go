package claim

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Return adds a reading of a claim that closed without a settlement.
func Return(b Books, n Name, r *fsm.ReadingReceipt) {
	status := oracle.Status(r.Status)
	if status != oracle.Rejected && status != oracle.QuorumFailed && status != oracle.Superseded {
		return
	}
	s := sumsOf(b, n, r.Market, r.Meter)
	s[0].Withdrawn++
	if status != oracle.Superseded && r.MeasuredAt > s[0].Until {
		s.decide(r.Number, r.At, cmp.Or(r.Reason, r.Status))
	}
}

// Add adds a settlement, a later receipt about one that was added, or the rebase of a meter. It ignores other receipts.
// Receipts must come in the order of their leaves.
func Add(b Books, leaf uint64, body any) {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		addSettlement(b, leaf, r)
	case *fsm.ReleaseReceipt:
		addRelease(b, leaf, r)
	case *fsm.DisputeReceipt:
		if r.IsCorrection() {
			addCorrection(b, leaf, r)
		} else {
			addDispute(b, leaf, r)
		}
	case *fsm.NoticeReceipt:
		if r.Event == fsm.NoticeCut {
			addCut(b, leaf, r)
		}
	case *fsm.ThresholdReceipt:
		if r.Command == fsm.TypeRebaseMeter.String() {
			queueOf(b, r.Fact("meter")).rebase(leaf)
		}
	}
}

// follow cites a leaf about a settlement in its claim, and returns the sums that the leaf changes.
func (t *Terms) follow(b Books, market string, leaf uint64) both {
	b.Cite(t.Name, leaf)
	return sumsOf(b, t.Name, market, t.Meter)
}

// addSettlement adds a receipt of a settlement. It has a second one if its payer lacked money at first.
func addSettlement(b Books, leaf uint64, r *fsm.SettlementReceipt) {
	t := b.Terms(r.Market, r.Settlement)
	if t.Meter != "" {
		s := t.follow(b, r.Market, leaf)
		s.subtract(Unfunded, valueOf(r.Gross.Sub(r.Refunded)))
		s.fund(t, r)
		return
	}
	rest := RestOf(r)
	*t = Terms{
		Name: Name{r.Payer, r.Provider, MonthOf(r.ToMeasuredAt)}, Meter: r.Meter, Price: r.UnitPrice, Decimals: r.Decimals,
		Leaf: leaf, Carried: rest.Carried, Units: rest.Units, Gross: rest.Gross,
	}
	s := t.follow(b, r.Market, leaf)
	s.accept(t, r)
	s.fund(t, r)
	switch {
	case r.Restores != 0:
		s.move(Struck+b.Terms(r.Market, r.Restores).Reason, Restored, t.Measure(r.Delta))
	case len(r.Readings.List) > 0:
		struck := s.strike(t, r)
		queueOf(b, r.Meter).settle(t, r, struck)
	}
}

// accept adds the units that a settlement counts.
func (s both) accept(t *Terms, r *fsm.SettlementReceipt) {
	s.count(1, 0)
	accepted := t.exactly(r.Delta, r.Gross)
	if r.UnitPrice == 0 { // no line of the agreement covers its time
		s.add(Cut, accepted)
	} else {
		s.add(Accepted, accepted)
	}
	fractions := t.Measure(r.Delta)
	fractions.Add(accepted.Negative())
	s.add(Fractions, fractions)
}

// strike adds the verdict on the readings of a settlement, and returns the struck units. A verdict that lowers the
// excluded total, as for a repaired house, strikes none: the settlement counts those units, so they are claimed again.
func (s both) strike(t *Terms, r *fsm.SettlementReceipt) (units uint64) {
	for _, reading := range r.Readings.List {
		t.Reason = cmp.Or(reading.Reason, t.Reason)
	}
	units = r.ExcludedAfter - min(r.ExcludedBefore, r.ExcludedAfter)
	s.add(Struck+t.Reason, t.Measure(units))
	s.decide(r.Readings.From, r.At, "")
	s[0].Until = r.ToMeasuredAt
	return units
}

// fund adds the money of a settlement.
func (s both) fund(t *Terms, r *fsm.SettlementReceipt) {
	switch r.Status {
	case fsm.StatusReceivable:
		s.add(Unfunded, valueOf(r.Gross))
	case fsm.StatusRehearsal:
		s.add(Rehearsed, t.exactly(r.Delta, r.Gross))
	default:
		s.add(Held, valueOf(r.Net.Add(r.RefundedFee).Sub(r.Refunded)))
		s.add(Fee, valueOf(r.Fee.Sub(r.RefundedFee)))
	}
	for _, one := range s {
		one.Release = max(one.Release, int64(r.ReleaseHeight))
	}
}

func addRelease(b Books, leaf uint64, r *fsm.ReleaseReceipt) {
	t := b.Terms(r.Market, r.Settlement)
	if t.Meter == "" {
		return
	}
	s := t.follow(b, r.Market, leaf)
	s.count(-1, 0)
	if !r.Rehearsal {
		s.move(Held, Released, valueOf(r.Net))
	}
}

// addDispute adds a step of a dispute. A false reading concerns the waiting units of all months, so it also counts if
// its settlement is unknown.
func addDispute(b Books, leaf uint64, r *fsm.DisputeReceipt) {
	t := b.Terms(r.Market, r.Settlement)
	if r.Status == fsm.DisputeUpheld && r.Reason == oracle.FalseReading {
		queueOf(b, r.Meter).falseReading(t, leaf, r)
	}
	if t.Meter == "" {
		return
	}
	s := t.follow(b, r.Market, leaf)
	switch r.Status {
	case fsm.DisputeOpen:
		s.count(0, 1)
		s.add(Contested, t.Measure(r.Units))
	case fsm.DisputeUpheld, fsm.DisputeDismissed:
		s.count(0, -1)
		s.subtract(Contested, t.Measure(r.Units))
		for _, one := range s {
			one.DecidedAt = r.At
		}
		if r.Reason != oracle.WronglyExcluded {
			s.refund(t, r)
		} else if r.Upheld > 0 { // a settlement or a notice follows for the units that are still excluded
			t.Contest = leaf
		}
	}
}

// refund adds the units and the money that the end of a dispute moves.
func (s both) refund(t *Terms, r *fsm.DisputeReceipt) {
	t.takeFromRest(r)
	s.add(Refunded, t.exactly(r.Upheld, r.Refund))
	held, payer := string(treasury.ProviderHeld(r.Provider)), string(treasury.Payer(r.Payer))
	unpaid := valueOf(r.Refund)
	for _, l := range r.Legs {
		amount := valueOf(l.Amount)
		switch {
		case l.From == held && l.To != payer:
			s.move(Held, Released, amount)
		case l.From == held:
			s.subtract(Held, amount)
			unpaid.Add(amount.Negative())
		case l.From == string(treasury.TreasuryHeld) && l.To == payer:
			s.subtract(Fee, amount)
			unpaid.Add(amount.Negative())
		}
	}
	if r.Rehearsal {
		s.subtract(Rehearsed, unpaid)
	} else {
		s.subtract(Unfunded, unpaid)
	}
}

func (t *Terms) rest() Rest {
	return Rest{
		Payer: t.Payer, Provider: t.Provider, Meter: t.Meter, Price: t.Price, Decimals: t.Decimals,
		Carried: t.Carried, Units: t.Units, Gross: t.Gross,
	}
}

// takeFromRest applies a step of a dispute or of a correction to the rest of a settlement.
func (t *Terms) takeFromRest(r *fsm.DisputeReceipt) {
	rest := t.rest()
	rest.Follow(r)
	t.Units, t.Gross = rest.Units, rest.Gross
}

// addCorrection adds a step of a correction. Its units count from its opening, unless the admins drop it.
func addCorrection(b Books, leaf uint64, r *fsm.DisputeReceipt) {
	t, mistake := b.Terms(r.Market, r.Settlement), b.Mistake(r.Market, r.Dispute)
	if r.Status == fsm.DisputeOpen && (t.Meter == "" || t.rest().Contradiction(r) != "") {
		mistake.Leaf = leaf
	}
	if mistake.Leaf != 0 {
		mistake.Dropped = r.Status == fsm.DisputeDismissed
		return
	}
	if t.Meter == "" { // a proof can lack the opening
		return
	}
	t.takeFromRest(r)
	s := t.follow(b, r.Market, leaf)
	switch r.Status {
	case fsm.DisputeOpen:
		s.add(Corrected, t.exactly(r.Units, r.Gross))
	case fsm.DisputeDismissed:
		s.subtract(Corrected, t.exactly(r.Units, r.Gross))
	}
}

// CorrectedClaim returns the claim of a step of a correction, after [Add] has added the correction's opening. It returns
// false for other disputes, and for a [Mistake].
func CorrectedClaim(b Books, r *fsm.DisputeReceipt) (Name, bool) {
	if !r.IsCorrection() || b.Mistake(r.Market, r.Dispute).Leaf != 0 {
		return Name{}, false
	}
	t := b.Terms(r.Market, r.Settlement)
	return t.Name, t.Meter != ""
}

// A notice has the facts of a notice of a cut. It follows the settlement of a reading, or an upheld contest.
type notice struct {
	leaf                   uint64
	payer, provider        string
	market                 string
	decimals               uint8
	outside, waiting, lost uint64
}

// addCut adds the notice of a cut. Its settlement is unknown if the proof of an older release has the notice for the
// waiting units of an earlier month.
func addCut(b Books, leaf uint64, r *fsm.NoticeReceipt) {
	market, _, _ := strings.Cut(r.Fact("settlement"), "/")
	n := notice{
		leaf: leaf, payer: r.Fact("payer"), provider: r.Fact("provider"), market: market,
		decimals: uint8(parse(r.Fact("decimals"))),
		outside:  parse(r.Fact("outside")), waiting: parse(r.Fact("waiting")), lost: parse(r.Fact("lost")),
	}
	t := CutTerms(b, r)
	if t.Meter != "" {
		s := t.follow(b, market, leaf)
		s.add(Cut, t.Measure(n.outside))
		s.add(Forfeited, t.Measure(n.lost))
		if t.Contest != 0 {
			s.move(Struck+t.Reason, Restored, t.Measure(n.waiting+n.lost))
		}
	}
	if n.waiting > 0 {
		queueOf(b, r.Fact("meter")).wait(t, n)
	}
}

// CutTerms returns the terms of the settlement that a notice of a cut names.
func CutTerms(b Books, r *fsm.NoticeReceipt) *Terms {
	market, number, _ := strings.Cut(r.Fact("settlement"), "/")
	return b.Terms(market, parse(number))
}

// parse returns 0 for a fact that a notice lacks.
func parse(digits string) uint64 {
	n, _ := strconv.ParseUint(digits, 10, 64)
	return n
}
