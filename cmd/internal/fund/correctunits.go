package fund

import (
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

// A claimMeter names a row of a claim.
type claimMeter struct {
	claim claim.Name
	meter string
}

// A settled is a settlement of a claim with all that has happened to it.
type settled struct {
	claim.History
	outside   uint64   // the units that it leaves out, since they lie outside the dates of its agreement
	waiting   uint64   // the units in a correction that waits for the admins' delay
	undecided []string // its open disputes of paid units
}

// gone returns the units that disputes and corrections have taken, or will take.
func (s *settled) gone() uint64 {
	return min(s.Delta-s.Rest.Units+s.Disputed+s.waiting, s.Delta)
}

// settlementsIn returns the settlements of each row, the oldest first.
func settlementsIn(facts CorrectionFacts) map[claimMeter][]*settled {
	byRow, byKey := map[claimMeter][]*settled{}, map[string]*settled{}
	for _, body := range facts.Receipts {
		key := claim.SettlementOf(body)
		if r, is := body.(*fsm.SettlementReceipt); is && byKey[key] == nil {
			w := claimMeter{claim.Name{Payer: r.Payer, Provider: r.Provider, Month: claim.MonthOf(r.ToMeasuredAt)}, r.Meter}
			byKey[key] = new(settled)
			byRow[w] = append(byRow[w], byKey[key])
		}
		if s := byKey[key]; s != nil {
			s.add(body)
		}
	}
	for _, s := range byKey {
		if old := claim.WaitingCorrection(facts.Waiting, s.Payer, s.Provider); old != nil {
			s.addWaiting(old.Body().(*fsm.Correct))
		}
	}
	return byRow
}

func (s *settled) add(body any) {
	s.Add(body)
	if r, is := body.(*fsm.DisputeReceipt); is && !r.IsCorrection() && r.Reason != oracle.WronglyExcluded {
		s.followDispute(r)
	}
	if r, is := body.(*fsm.NoticeReceipt); is && r.Event == fsm.NoticeCut {
		units, _ := strconv.ParseUint(r.Fact("outside"), 10, 64) // 0 if the notice has none
		s.outside += units
	}
}

func (s *settled) followDispute(r *fsm.DisputeReceipt) {
	name := fsm.NumberKey(r.Market, r.Dispute)
	switch r.Status {
	case fsm.DisputeOpen:
		s.undecided = append(s.undecided, name)
	case fsm.DisputeUpheld, fsm.DisputeDismissed:
		s.undecided = slices.DeleteFunc(s.undecided, func(other string) bool { return other == name })
	}
}

// undecidedIn returns the open disputes without which some settlements would not have lost so many units.
func undecidedIn(list []*settled, units uint64) (names []string) {
	gone := goneOf(list)
	for _, s := range list {
		gone -= min(gone, s.Disputed)
		names = append(names, s.undecided...)
	}
	if gone >= units {
		return nil
	}
	return names
}

func (s *settled) addWaiting(b *fsm.Correct) {
	for _, row := range b.Rows {
		if row.Meter == s.Meter && row.Settlement == s.Settlement {
			s.waiting = row.Units
		}
	}
}

// A division says where the units of a row are that its verdict accepts.
type division struct {
	counting uint64 // all of them
	inside   uint64 // those within the dates of the agreement, and in no rehearsal
	lost     uint64 // those among them that can no longer be paid

	own          []*settled // the settlements that have paid them
	ownUnits     uint64
	credits      []*settled // the settlements that have only paid waiting units of earlier months
	earlierUnits uint64     // all such units, also those in own
	rehearsed    bool
}

// divide finds the units of a row in its settlements. A reading credits the waiting units of its meter first.
func divide(w row, all []*settled) division {
	d := division{counting: w.claimed - min(w.struck, w.claimed), lost: w.unitsOf(w.Forfeited)}
	var free uint64
	for _, s := range all {
		free += s.outside
		d.rehearsed = d.rehearsed || s.Status == fsm.StatusRehearsal
		if s.Status == fsm.StatusRehearsal || s.UnitPrice == 0 {
			free += s.Delta
		} else if s.Delta > 0 {
			d.own = append(d.own, s)
		}
	}
	d.inside = d.counting - min(free, d.counting)
	d.earlierUnits = min(w.unitsOf(w.Added), deltaOf(d.own))
	d.ownUnits = deltaOf(d.own) - d.earlierUnits
	for len(d.own) > 0 && deltaOf(d.credits)+d.own[0].Delta <= d.earlierUnits {
		d.credits = append(d.credits, d.own[0])
		d.own = d.own[1:]
	}
	return d
}

// payable returns how many of some false units were paid or still wait. They are spread over the month like all its
// units, so some lie outside the dates of the agreement.
func (d division) payable(units uint64) uint64 {
	if units == 0 {
		return 0
	}
	inside := d.inside - proportion(d.inside, d.counting-min(units, d.counting), d.counting)
	return inside - min(d.lost, inside)
}

func deltaOf(list []*settled) (sum uint64) {
	for _, s := range list {
		sum += s.Delta
	}
	return sum
}

func goneOf(list []*settled) (sum uint64) {
	for _, s := range list {
		sum += s.gone()
	}
	return sum
}

// sharesOf returns the further units that each settlement must lose, so that all lose a total.
func sharesOf(list []*settled, total uint64) []uint64 {
	remaining := words.Each(list, func(s *settled) uint64 { return s.Delta - s.gone() })
	return spreadLoss(total-min(goneOf(list), total), remaining)
}
