package fsm

import "github.com/tallyvault/tallyvault/treasury"

// NoticeReceipt states an event that moves no money. Its facts are an open list, so it never needs another member.
type NoticeReceipt struct {
	ReceiptHead `doc:"An event that moves no money, from protocol version 2 on. Later versions may add events and facts."`
	Event       string  `json:"event" doc:"cut, waiting, vetoed, replaced, lapsed, executed, owed, dropped, taken, line, prices or gap"`
	Facts       []Field `json:"facts"`
}

// The events of notices.
const (
	NoticeCut = "cut" // a settlement leaves out units because of an agreement

	NoticeWaiting  = "waiting" // a command waits for the admins' delay, which ends in one of the next four ways
	NoticeVetoed   = "vetoed"
	NoticeReplaced = "replaced"
	NoticeLapsed   = "lapsed"
	NoticeExecuted = "executed"

	NoticeOwed    = "owed" // an account owes a lost payout, a debit or a row of a correction
	NoticeDropped = "dropped"

	NoticeTaken = "taken" // an admin takes a transfer to the bank
	NoticeLine  = "line"  // a line of the bank has a new revision

	NoticePrices = "prices" // a price series has new steps
	NoticeGap    = "gap"    // a late reading gets the lowest of its prices
)

// Fact returns a detail of the event by its name, or "".
func (r *NoticeReceipt) Fact(name string) string { return fieldNamed(r.Facts, name) }

func (a *apply) notice(event string, facts ...Field) {
	a.receipt(KindNotice, &NoticeReceipt{ReceiptHead: a.head(KindNotice), Event: event, Facts: facts})
}

// Subject returns the key under which [RefSubject] finds the receipts that have a fact: an agreement (payer/provider),
// a settlement (market/number), a meter, a principal, an account, a reference, or the identity of a command.
func Subject(name, value string) string {
	if name == "reference" {
		value, _ = treasury.NormalizeReference(value)
	}
	return name + " " + value
}

// refs returns the objects that a notice is about. The notices of a price series are also found by their event and
// their market, as "prices MARKET" and "gap MARKET".
func (r *NoticeReceipt) refs() []Ref {
	refs := subjectsIn(r.Facts)
	if r.Event == NoticePrices || r.Event == NoticeGap {
		refs = append(refs, Ref{RefSubject, Subject(r.Event, r.Fact("market"))})
	}
	return refs
}

func subjectsIn(facts []Field) (refs []Ref) {
	for _, f := range facts {
		switch f.Name {
		case "agreement", "settlement", "meter", "principal", "account", "reference", "identity":
			refs = append(refs, Ref{RefSubject, Subject(f.Name, f.Value)})
		}
	}
	return refs
}
