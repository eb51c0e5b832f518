package query

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// noticed describes a notice.
func (s State) noticed(b *fsm.NoticeReceipt) api.Happening {
	command, owner := "The command "+b.Fact("command"), upper(s.owner(b.Fact("account")))
	switch b.Event {
	case fsm.NoticeCut:
		return api.Happening{Headline: "An agreement cut settlement " + b.Fact("settlement"), Detail: "of meter " + b.Fact("meter") + ": " + s.cutUnits(b)}
	case fsm.NoticeWaiting:
		return api.Happening{Headline: s.names(strings.Split(b.Fact("signers"), ",")...) + " signed " + b.Fact("command"), Detail: "and it waits for their delay until height " + b.Fact("waits_until")}
	case fsm.NoticeVetoed:
		return api.Happening{Headline: s.name(b.Fact("by")) + " stopped the waiting command " + b.Fact("command"), Detail: "with a veto: " + b.Fact("reason")}
	case fsm.NoticeReplaced:
		return api.Happening{Headline: command + " was replaced", Detail: "by a newer one while it waited"}
	case fsm.NoticeLapsed:
		return api.Happening{Headline: command + " lapsed", Detail: "without effect: " + b.Fact("cause")}
	case fsm.NoticeExecuted:
		return api.Happening{Headline: command + " took effect", Detail: "after the admins' delay"}
	case fsm.NoticeOwed:
		return api.Happening{Headline: owner + " owes money", Amount: b.Fact("amount"), Detail: "that is gone from the bank, with reference " + b.Fact("reference")}
	case fsm.NoticeDropped:
		return api.Happening{Headline: owner + " no longer owes money", Amount: b.Fact("amount"), Detail: "with reference " + b.Fact("reference")}
	}
	return api.Happening{Headline: "A notice", Detail: "of the event " + b.Event}
}

// cutUnits lists the units that a cut leaves out.
func (s State) cutUnits(b *fsm.NoticeReceipt) string {
	market, _, _ := strings.Cut(b.Fact("settlement"), "/")
	var parts []string
	for _, part := range [...]struct{ fact, words string }{
		{"outside", "outside its dates"}, {"waiting", "waiting for room below its ceiling"}, {"lost", "lost above its ceiling"},
	} {
		if units := ParseNumber(b.Fact(part.fact)); units > 0 {
			parts = append(parts, phrase.Quantity(phrase.Decimal(units, uint8(ParseNumber(b.Fact("decimals")))), UnitOf(s, market))+" "+part.words)
		}
	}
	return phrase.List(parts, "and")
}
