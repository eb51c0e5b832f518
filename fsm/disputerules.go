package fsm

import (
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Dispute opens disputes of settlements.
type Dispute struct {
	Header   `doc:"Disputes settlements: they credit too many units, or exclude units wrongly. Either all disputes are opened or none. A payer or provider deposits a bond for each."`
	Market   string               `json:"market" form:"id"`
	Disputes []DisputedSettlement `json:"disputes" doc:"1 to 64, ascending by settlement"`
	Reason   string               `json:"reason" doc:"false_reading: the register was never that high; not_owed: the units are not owed for another reason; excluded: units were excluded that count" enum:"false_reading,not_owed,excluded"`
	Note     string               `json:"note,optional" doc:"one line for those who decide, at most 256 bytes"`
}

// DisputedSettlement names a settlement and the units that are owed for it.
type DisputedSettlement struct {
	Settlement uint64 `json:"settlement"`
	Owed       uint64 `json:"owed" doc:"register units that are owed for the settlement; only the difference is disputed"`
}

// Agree records that the signer agrees with the openers of disputes.
type Agree struct {
	Header   `doc:"Agrees with the openers of disputes, as the provider or the payer. Once both agree, a dispute is upheld."`
	Market   string   `json:"market" form:"id"`
	Disputes []uint64 `json:"disputes" doc:"1 to 64 numbers of disputes, ascending"`
}

// Resolve decides disputes.
type Resolve struct {
	ThresholdHeader `doc:"Decides disputes: either all of them or none."`
	Market          string       `json:"market" form:"id"`
	Resolutions     []Resolution `json:"resolutions" doc:"1 to 64, ascending by dispute"`
	Note            string       `json:"note,optional" doc:"one line about the reasons, at most 256 bytes"`
}

// Resolution is the decision on one dispute.
type Resolution struct {
	Dispute uint64 `json:"dispute"`
	Upheld  uint64 `json:"upheld" doc:"how many of the disputed units the opener is right about; 0 dismisses the dispute"`
	Reason  string `json:"reason,optional" doc:"replaces the opener's reason: false_reading or not_owed"`
}

// MaxDisputesPerCommand bounds the disputes that one command opens, agrees to or decides.
const MaxDisputesPerCommand = 64

// apply opens disputes of several settlements: either all or none. The provider and the payer
// of each settlement, the oracles of its market and admins may do so.
func (b *Dispute) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	if refusal := checkDisputes(len(b.Disputes), b.Note); refusal != nil {
		return nil, refusal
	}
	prepared, bonds := make([]oracle.Dispute, 0, len(b.Disputes)), []treasury.Leg(nil)
	for i, row := range b.Disputes {
		if i > 0 && row.Settlement <= b.Disputes[i-1].Settlement {
			return nil, malformedField("disputes", oracle.ReasonNotAscending)
		}
		d, refusal := a.s.prepareDispute(key, b, row, i)
		if refusal != nil {
			return nil, refusal
		}
		prepared = append(prepared, d)
		bonds = append(bonds, bondLegs(d)...)
	}
	if refusal := a.s.ledger.Check(bonds); refusal != nil {
		out := fromTreasury(refusal)
		out.Fields = append(out.Fields, Field{"reason", "bond"})
		return nil, out
	}

	first := a.s.oracle.LastDispute(b.Market) + 1
	for _, d := range prepared {
		opened, effects := a.s.oracle.OpenDispute(oracleClock(a.s), d)
		a.recordOpened(opened, b.Note)
		a.applyEffects(effects)
	}
	return []Field{{"market", b.Market}, number("first", first), number("disputes", uint64(len(prepared)))}, nil
}

// checkDisputes checks the number of disputes in a command and its note.
func checkDisputes(n int, note string) *Refusal {
	if note != "" && !genesis.PlainText(note, maxReason) {
		return outOfRange("note")
	}
	if n < 1 || n > MaxDisputesPerCommand {
		return limitExceeded("disputes_per_command", MaxDisputesPerCommand)
	}
	return nil
}

// prepareDispute checks one dispute of a command that opens others before it.
func (s *state) prepareDispute(key *Key, b *Dispute, row DisputedSettlement, others int) (oracle.Dispute, *Refusal) {
	set, known := s.oracle.Settlement(b.Market, row.Settlement)
	m, _ := s.oracle.Meter(set.Meter)
	if !known || !s.isParty(key, m) {
		// The answer is the same for unknown settlements, or any key could find out which exist.
		return oracle.Dispute{}, refuse(SettlementConflict, Field{"reason", "no_settlement"}, Field{"settlement", NumberKey(clip(b.Market), row.Settlement)})
	}
	terms, _ := s.oracle.Market(b.Market)
	d, refusal := s.oracle.PrepareDispute(oracleClock(s), oracle.Objection{
		Market: b.Market, Settlement: row.Settlement, Opener: key.Principal, Reason: b.Reason, Owed: row.Owed,
		Overdue: s.clock.height + uint64(terms.DisputeEpochs)*s.genesis.EpochBlocks,
	}, others)
	return d, fromOracle(refusal)
}

// recordOpened moves the bond of a new dispute, and writes its receipt.
func (a *apply) recordOpened(d oracle.Dispute, note string) {
	if !d.Agreed() { // otherwise it has ended already
		a.s.schedule(d.Ends, dueItem{kind: dueDispute, id: d.Market, number: d.Number})
	}
	legs := bondLegs(d)
	a.post(legs)
	if set, _ := a.s.oracle.Settlement(d.Market, d.Settlement); set.Suspended {
		a.s.schedule(a.s.clock.height, dueItem{kind: dueFund, id: d.Payer}) // the next settlement may be paid now
	}
	r := a.disputeReceipt(d, DisputeOpen, d.Opener)
	r.Note, r.Legs = note, receiptLegs(legs)
	a.receipt(KindDispute, r)
}

// partyAccount returns the account of the provider or of the payer of a disputed settlement.
func partyAccount(d oracle.Dispute, provider bool) treasury.AccountID {
	if provider {
		return treasury.Provider(d.Provider)
	}
	return treasury.Payer(d.Payer)
}

func bondLegs(d oracle.Dispute) []treasury.Leg {
	if d.Bond.IsZero() {
		return nil
	}
	return []treasury.Leg{{From: partyAccount(d, d.Opener == d.Provider), To: treasury.Bonds, Amount: d.Bond}}
}

// apply records that the signer agrees with the openers of disputes: either with all or none.
func (b *Agree) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	if refusal := checkDisputes(len(b.Disputes), ""); refusal != nil {
		return nil, refusal
	}
	for i, n := range b.Disputes {
		if i > 0 && n <= b.Disputes[i-1] {
			return nil, malformedField("disputes", oracle.ReasonNotAscending)
		}
		if refusal := a.s.oracle.CheckAgree(key.Principal, b.Market, n); refusal != nil {
			return nil, fromOracle(refusal)
		}
	}

	for _, n := range b.Disputes {
		a.applyEffects(a.s.oracle.Agree(oracleClock(a.s), key.Principal, b.Market, n))
	}
	return []Field{{"market", b.Market}, number("disputes", uint64(len(b.Disputes)))}, nil
}

// apply decides disputes: either all or none.
func (b *Resolve) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := checkDisputes(len(b.Resolutions), b.Note); refusal != nil {
		return nil, refusal
	}
	for i, r := range b.Resolutions {
		if i > 0 && r.Dispute <= b.Resolutions[i-1].Dispute {
			return nil, malformedField("resolutions", oracle.ReasonNotAscending)
		}
		if refusal := a.s.oracle.CheckVerdict(b.Market, oracle.Verdict{Number: r.Dispute, Upheld: r.Upheld, Reason: r.Reason}); refusal != nil {
			return nil, fromOracle(refusal)
		}
	}

	for _, r := range b.Resolutions {
		a.applyEffects(a.s.oracle.Resolve(oracleClock(a.s), b.Market, oracle.Verdict{Number: r.Dispute, Upheld: r.Upheld, Reason: r.Reason, Note: b.Note}))
	}
	facts := []Field{{"market", b.Market}, number("disputes", uint64(len(b.Resolutions)))}
	if b.Note != "" {
		facts = append(facts, Field{"note", b.Note})
	}
	return facts, nil
}

// endDispute moves the money of a dispute that has ended, writes its receipt, and imposes the
// fine.
func (a *apply) endDispute(f oracle.DisputeEnded) {
	d := f.Dispute
	legs := endLegs(f)
	a.post(legs)
	if !f.Funded {
		a.s.resumeReceivable(d)
	} else if refund := f.Refund.Net(); !refund.IsZero() && !d.Rehearsal {
		lost, _ := a.s.losses.Get(d.Provider)
		lost.Refunded = lost.Refunded.Add(refund)
		a.s.losses.Set(d.Provider, lost)
	}
	status := DisputeDismissed
	if f.Upheld > 0 {
		status = DisputeUpheld
	}
	r := a.disputeReceipt(d, status, f.How)
	r.Upheld, r.Refund, r.BondLost, r.Fine, r.Legs, r.Note = f.Upheld, f.Refund.Gross, f.BondLost, f.Fine, receiptLegs(legs), f.Note
	a.receipt(KindDispute, r)
	if !f.Fine.IsZero() {
		a.imposeFine(d, f.Fine)
	}
}

// endLegs returns the transfers at the end of a dispute. Without them, the returned part stays
// held until the settlement is released.
func endLegs(f oracle.DisputeEnded) []treasury.Leg {
	d := f.Dispute
	var legs []treasury.Leg
	if f.Funded && !d.Rehearsal {
		held, provider, payer := treasury.ProviderHeld(d.Provider), treasury.Provider(d.Provider), treasury.Payer(d.Payer)
		legs = append(legs,
			treasury.Leg{From: held, To: payer, Amount: f.Refund.Net()},
			treasury.Leg{From: treasury.TreasuryHeld, To: payer, Amount: f.Refund.Fee})
		if f.Released {
			legs = append(legs,
				treasury.Leg{From: held, To: provider, Amount: f.Returned.Net()},
				treasury.Leg{From: treasury.TreasuryHeld, To: treasury.Treasury, Amount: f.Returned.Fee})
		}
	}
	byProvider := d.Opener == d.Provider
	legs = append(legs, treasury.Leg{From: treasury.Bonds, To: partyAccount(d, byProvider != f.BondLost), Amount: d.Bond})
	return nonZero(legs...)
}

func (a *apply) disputeReceipt(d oracle.Dispute, status, by string) *DisputeReceipt {
	return &DisputeReceipt{
		ReceiptHead: a.head(KindDispute), Market: d.Market, Dispute: d.Number, Settlement: d.Settlement, Status: status, By: by,
		Meter: d.Meter, Provider: d.Provider, Payer: d.Payer, Opener: d.Opener, Reason: d.Reason, Asset: treasury.Asset,
		Units: d.Part.Units, Gross: d.Part.Gross, Fee: d.Part.Fee, Bond: d.Bond, Overdue: d.Overdue, Ends: d.Ends, Rehearsal: d.Rehearsal,
	}
}

// suspension is an unfunded settlement that has left its payer's queue while it is disputed.
type suspension struct {
	place    string // its key in the queue
	reserved Amount // the undisputed part: later settlements are paid from the money beyond it
}

// suspend records a suspension.
func (s *state) suspend(key string, away suspension) {
	payer, _, _ := strings.Cut(key, "\x00")
	s.suspended.Set(key, away)
	s.changeReserved(payer, Amount{}, away.reserved)
}

// changeReserved replaces one settlement's part of the sum that is reserved of a payer's money.
func (s *state) changeReserved(payer string, before, after Amount) {
	sum, _ := s.reserved.Get(payer)
	if sum = sum.Sub(before).Add(after); sum.IsZero() {
		s.reserved.Delete(payer)
		return
	}
	s.reserved.Set(payer, sum)
}

// Reserved returns the part of a payer's money that belongs to settlements which wait for the end of a
// dispute.
func (v *View) Reserved(payer string) Amount {
	reserved, _ := v.state.reserved.Get(payer)
	return reserved
}

// canPay reports whether the payer of a settlement has the money for it, beyond what is reserved
// or owed for lost payouts.
func (s *state) canPay(set oracle.Settlement) bool {
	if s.ledger.Check(holdLegs(set)) != nil {
		return false
	}
	reserved, _ := s.reserved.Get(set.Payer)
	if reserved = reserved.Add(s.book.Owed(treasury.Payer(set.Payer))); reserved.IsZero() {
		return true
	}
	left := s.balance(treasury.Payer(set.Payer)).Sub(set.Rest().Gross) // the ledger has checked that it is enough
	return left.Cmp(reserved) >= 0
}

// suspendedKey names a settlement that has left its payer's queue while it is disputed.
func suspendedKey(payer, market string, settlement uint64) string {
	return payer + "\x00" + market + "\x00" + ordered(settlement, "")
}

// resumeReceivable returns an unfunded settlement to its place in the payer's queue, if it had
// left it, and schedules the payment.
func (s *state) resumeReceivable(d oracle.Dispute) {
	key := suspendedKey(d.Payer, d.Market, d.Settlement)
	if away, left := s.suspended.Get(key); left {
		s.suspended.Delete(key)
		s.changeReserved(d.Payer, away.reserved, Amount{})
		s.receivables.Set(away.place, receivable{d.Market, d.Settlement})
	}
	s.schedule(s.clock.height, dueItem{kind: dueFund, id: d.Payer})
}

// hasSuspended reports whether a payer has an unfunded settlement outside of the queue.
func (s *state) hasSuspended(payer string) bool { return s.countSuspended(payer, 1) > 0 }

func (s *state) countSuspended(payer string, most int) (count int) {
	prefix := payer + "\x00"
	s.suspended.Ascend(prefix, func(key string, _ suspension) bool {
		if !strings.HasPrefix(key, prefix) {
			return false
		}
		count++
		return count < most
	})
	return count
}

// CountSuspended returns the number of a payer's unfunded settlements that wait for the end of a
// dispute. It counts up to most.
func (v *View) CountSuspended(payer string, most int) int { return v.state.countSuspended(payer, most) }
