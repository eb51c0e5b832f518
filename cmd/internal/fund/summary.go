package fund

import (
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A remark is a fact about some meters of a submission. The constants are in the order of printing.
type remark int

const (
	outside remark = iota
	urgent
	repriced
	afterRefund
	otherCounter
	countedBefore
	twoDevices
	afterExchange
	displaces
	belowUnstated
	stillReturned
	repaired
	losesVotes
	sentAgain
	partlySettled
	uncompared
	unchanged
	absent
	kept
)

// remarkTexts has the sentence of each remark, with a place for its meters.
var remarkTexts = [...]string{
	outside:       "warning: the agreement pays nothing for some units of %s, which are outside its dates.",
	urgent:        "warning: a shorter --max-gap is scheduled. It rejects %s, unless the verdict comes before.",
	repriced:      "warning: an exchange has closed the days before the agreement changed, so their units get the later terms: %s.",
	afterRefund:   "warning: a false reading has clawed back units from %s. If this file claims them again, they need a new verdict.",
	otherCounter:  "warning: Previous register is not the register that the cluster has for %s. The file's units count. Keep that column for them.",
	countedBefore: "warning: the range begins below what the cluster has counted for %s. Unless the device was exchanged, those units are claimed TWICE.",
	twoDevices:    "warning: the rows of %s are read as an old and a new device, and both count. Otherwise those units are claimed TWICE.",
	afterExchange: "warning: the device was exchanged in the month before for %s. If that claim had both devices, the register is too high: enter Previous register.",
	displaces:     "warning: a later open month builds on %s, and no longer fits. Send that month's file again afterwards.",
	belowUnstated: "warning: a later open month of %s does not state its units, and keeps the rest of its register. Send that month's file again afterwards.",
	stillReturned: "warning: returned to you, but not in the file: %s. Send them again, with 0 to give them up.",
	repaired:      "Struck out before, and claimed again for a new verdict: %s.",
	losesVotes:    "Returned, and sent again: %s. Their votes are dropped, so all oracles must sign them again.",
	sentAgain:     "Returned, and sent again: %s.",
	partlySettled: "Partly settled before, so only the later registers add units: %s.",
	uncompared:    "Decided, and not compared with the file, since the register is not the device's counter: %s.",
	unchanged:     "Sent before, and unchanged: %s.",
	absent:        "Not in the file, so nothing is claimed for them: %s.",
	kept:          "Not in the file, but sent before and still claimed: %s. To withdraw one, enter 0 as Delivered.",
}

// count adds a meter to a remark, once.
func (s *submission) count(r remark, e *entry) {
	if ids := s.remarks[r]; len(ids) == 0 || ids[len(ids)-1] != e.Meter {
		s.remarks[r] = append(ids, e.Meter)
	}
}

func (s *submission) summarize() {
	s.notePiped("Claim %s:", s.name)
	for _, rows := range words.GroupBy(s.claimed, func(w row) string { return w.Market }) {
		market := s.markets[rows[0].Market]
		s.notePiped("  %s: %s on %s", market.Market, sumOf(rows, func(w row) uint64 { return w.claimed }), counted(len(rows), "meter"))
		if market.Stage == oracle.StageRehearsal || market.LiveSince > (s.name.Month-1).End() {
			s.notePiped("    This month is a rehearsal there, so it moves no money.")
			s.Review.Warn(screen.Warning{Text: "this month is a rehearsal in " + quoted.Name(market.Market) + ", so it moves no money there."})
		}
	}
	s.noteWaiting("The verdict", s.claimed, s.meters, s.money)
	for _, month := range s.closes.months() {
		s.caution("  warning: %s is not claimed for %s, and the verdict on %s closes it. Send it before: tallyvault claim submit FILE --month %s\n"+
			"    To claim its units later, %s.", month, someMeters(s.closes[month]), s.name.Month, phrase.Quote(month.String()), claim.LateUnits)
	}
	for _, month := range s.joins.months() {
		s.Note("  warning: %s is not claimed for %s, so its units are part of these registers. To claim it separately, send it before the verdict.",
			month, someMeters(s.joins[month]))
	}
	for r, text := range remarkTexts {
		ids := s.remarks[remark(r)]
		switch {
		case len(ids) == 0:
		case remark(r) == outside: // those units have no price
			s.caution("  "+text, counted(len(ids), "meter"))
		case slices.Contains([]remark{urgent, repriced, countedBefore, twoDevices, afterExchange}, remark(r)):
			s.caution("  "+text+"%s", someMeters(ids), words.AtStake(s.money, s.priceOf(ids)))
		case slices.Contains([]remark{unchanged, absent}, remark(r)):
			s.Note("  "+text, counted(len(ids), "meter"))
		default:
			s.Note("  "+text, someMeters(ids))
		}
	}
}

// noteWaiting names the units above the ceiling that the verdict on some rows credits, beside their own.
func (f *Findings) noteWaiting(subject string, rows []row, meters map[string]api.Meter, money phrase.Money) {
	rows = slices.DeleteFunc(slices.Clone(rows), func(w row) bool { return w.Waiting == 0 })
	for _, group := range words.GroupBy(rows, func(w row) string { return w.Market }) {
		var amount big.Int
		for _, w := range group {
			if gross, priced := new(big.Int).SetString(meters[w.Meter].WaitingGross, 10); priced {
				amount.Add(&amount, gross)
			}
		}
		units := sumOf(group, func(w row) uint64 { return uint64(w.Waiting) })
		f.Note("  %s also credits %s (%s) that waited on %s, as far as the ceiling has room.",
			subject, units, money.Amount(amount.String()), counted(len(group), "meter"))
	}
}

func someMeters(ids []string) string { return counted(len(ids), "meter") + ", such as " + ids[0] }

// closings has the meters for which a verdict closes an unclaimed month.
type closings map[claim.Month][]string

// add adds the months that a meter skips between a measurement and a month. A house may be connected in any month.
func (c closings) add(lines []oracle.Line, m api.Meter, since int64, month claim.Month) {
	if m.Highest > 0 {
		return
	}
	for _, skipped := range claim.Unclaimed(lines, m.Market, since, (month - 1).End()) {
		c[skipped] = append(c[skipped], m.Meter)
	}
}

func (c closings) months() []claim.Month { return slices.Sorted(maps.Keys(c)) }

// countSkippedMonths notes the months between the start of a meter and the submitted one.
func (s *submission) countSkippedMonths(e *entry) {
	if e.joinsGap {
		s.joins.add(s.lines, e.meter, e.start.at, s.name.Month)
	} else {
		s.closes.add(s.lines, e.meter, e.start.at, s.name.Month)
	}
}

// noteClosedMonths names the unclaimed months that the verdicts on some rows of a claim close.
func (b *ballot) noteClosedMonths(n claim.Name, signed []row) {
	closes := closings{}
	for _, w := range signed {
		if m := b.meters[w.Meter]; m.Base != nil && w.cast.reason != api.Resubmit {
			closes.add(b.lines[n.Pair()], m, m.Base.MeasuredAt, n.Month)
		}
	}
	for _, month := range closes.months() {
		b.caution("  warning: %s is not claimed for %s, and this verdict closes it. Let %s send it first. Afterwards its units can only join the next claim.",
			month, someMeters(closes[month]), n.Provider)
	}
}
