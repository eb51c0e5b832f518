package fsm

import (
	"fmt"
	"strconv"
	"strings"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Correct takes units back from settlements that have left the state; [oracle.Correction] has the checks of its rows.
// It waits for the delay, and its object is the agreement. It is refused while admins' keys are new from a recovery.
//
// A correction is a late dispute. Each row takes the next dispute number of its market, and becomes an
// owed payout of the provider with a tail ([treasury.Correction]). The dispute is in no table: it has no
// bond, deadline or fine, and neither agree nor resolve finds it ([DisputeReceipt.IsCorrection]).
//
//	when                        state                        receipts
//	the command                 corrected grows              for each row: notice owed, dispute open
//	the balance covers a row    provider pays the payer      dispute upheld, with that one leg
//	record_payout drops a row   corrected falls              notice dropped, dispute dismissed
//
// Both notices have the tail as further facts ([NoticeReceipt.Correction]). The notice cut states the
// used amount less the corrections, and the difference as the fact corrected.
type Correct struct {
	ThresholdHeader `doc:"Claws back units from released settlements of one agreement: either all rows or none. The provider owes each row's amount to the payer, and pays it as soon as its balance covers it. The cluster has forgotten these settlements, so each signer compares the rows with their receipts."`
	Payer           string          `json:"payer" form:"id"`
	Provider        string          `json:"provider" form:"id"`
	Number          uint64          `json:"number" doc:"one above the number of the agreement's corrections; 1 for the first"`
	Rows            []CorrectionRow `json:"rows" doc:"1 to 256, each about another settlement"`
	Note            string          `json:"note" doc:"one line about the reasons, at most 256 bytes"`
}

// CorrectionRow is one row of a Correct.
type CorrectionRow struct {
	Meter      string `json:"meter" form:"id"`
	Settlement uint64 `json:"settlement" doc:"number within the meter's market"`
	Units      uint64 `json:"units" doc:"register units that are clawed back"`
	Amount     Amount `json:"amount" doc:"their price in minor units, including the fee"`
}

// Total returns the sum of the rows' amounts. It is the largest amount if they exceed that, which the rules refuse.
func (b *Correct) Total() (sum Amount) {
	for _, row := range b.Rows {
		if row.Amount.Cmp(uint128.Max.Sub(sum)) > 0 {
			return uint128.Max
		}
		sum = sum.Add(row.Amount)
	}
	return sum
}

// correction converts the payload to the form of package oracle.
func (b *Correct) correction() oracle.Correction {
	rows := mapped(b.Rows, func(r CorrectionRow) oracle.CorrectionRow { return oracle.CorrectionRow(r) })
	return oracle.Correction{Payer: b.Payer, Provider: b.Provider, Number: b.Number, Rows: rows}
}

// checkForm makes the checks that need no state. It returns the first row with a flaw, from 1.
func (b *Correct) checkForm() (int, *Refusal) {
	c := b.correction()
	if refusal := c.Validate(); refusal != nil {
		return 0, fromOracle(refusal)
	}
	if !genesis.PlainText(b.Note, maxReason) {
		return 0, outOfRange("note")
	}
	for i, row := range c.Rows {
		if refusal := row.Validate(); refusal != nil {
			return i + 1, fromOracle(refusal)
		}
	}
	return 0, nil
}

// apply opens a dispute for each row, and lets the provider owe its amount. Due items collect the money.
func (b *Correct) apply(a *apply, signers []string) ([]Field, *Refusal) {
	if _, refusal := b.checkForm(); refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.checkHold(); refusal != nil {
		return nil, refusal
	}
	correction := b.correction()
	disputes, refusal := a.s.oracle.PrepareCorrection(correction)
	if refusal != nil {
		return nil, fromOracle(refusal)
	}
	rows := mapped(disputes, func(d oracle.Dispute) treasury.LostPayout { return owedRow(d, b.Note, signers) })
	if refused := a.s.book.OweCorrections(treasuryClock(a.s), rows); refused != nil {
		return nil, fromTreasury(refused)
	}

	a.s.oracle.Correct(correction, disputes)
	for _, p := range rows {
		a.owedNotice(NoticeOwed, p)
		r := a.correctionReceipt(p, DisputeOpen, p.By)
		r.Note = b.Note
		a.receipt(KindDispute, r)
	}
	a.s.resumeOwedPayouts(treasury.Provider(b.Provider))
	return append(pairFacts(b.Payer, b.Provider), number("number", b.Number), number("rows", uint64(len(rows))),
		Field{"amount", b.Total().String()}, Field{"note", b.Note}), nil
}

// owedRow returns the owed payout for the dispute of a correction. Like a debit, it has the note in place of a payee.
func owedRow(d oracle.Dispute, note string, signers []string) treasury.LostPayout {
	tail := treasury.Correction{
		Payer: d.Payer, Market: d.Market, Meter: d.Meter, Settlement: d.Settlement, Dispute: d.Number, Units: d.Part.Units,
	}
	return treasury.LostPayout{
		ID: derivedID("correct ", tail.Reference()), Account: treasury.Provider(d.Provider), Amount: d.Part.Gross,
		Payee: note, Reference: tail.Reference(), By: joinNames(signers), Correction: tail,
	}
}

// upholdCorrection ends the dispute of a row whose money the treasury has moved.
func (a *apply) upholdCorrection(f treasury.CorrectionPaid) {
	a.trackTransfers(f.Legs)
	r := a.correctionReceipt(f.Row, DisputeUpheld, oracle.ByDecision)
	r.Upheld, r.Refund, r.Legs = r.Units, r.Gross, receiptLegs(f.Legs)
	a.receipt(KindDispute, r)
}

// dismissCorrection ends the dispute of a row that the admins have dropped.
func (a *apply) dismissCorrection(p treasury.LostPayout) {
	a.s.oracle.DropCorrection(p.Correction.Payer, p.Provider(), p.Amount)
	a.receipt(KindDispute, a.correctionReceipt(p, DisputeDismissed, oracle.ByDecision))
}

// CorrectionOpener is the opener in the receipts of a correction's disputes. It is no valid id, so no principal has it.
const CorrectionOpener = "a correction"

// IsCorrection reports whether the dispute is a row of the command correct. Such a dispute has no bond, no fee, no
// deadline and no fine. Its settlement is the admins' word: no rule has compared the two.
func (r *DisputeReceipt) IsCorrection() bool { return r.Opener == CorrectionOpener }

func (a *apply) correctionReceipt(p treasury.LostPayout, status, by string) *DisputeReceipt {
	c := p.Correction
	d := oracle.Dispute{
		Market: c.Market, Number: c.Dispute, Settlement: c.Settlement, Meter: c.Meter, Provider: p.Provider(), Payer: c.Payer,
		Opener: CorrectionOpener, Reason: oracle.NotOwed, Part: oracle.Part{Units: c.Units, Gross: p.Amount},
	}
	return a.disputeReceipt(d, status, by)
}

// correctionFacts returns the tail of an owed row as facts. The agreement is the first, so its readers may read them.
func correctionFacts(p treasury.LostPayout) []Field {
	c := p.Correction
	return append(pairFacts(c.Payer, p.Provider()), Field{"meter", c.Meter},
		Field{"settlement", NumberKey(c.Market, c.Settlement)}, number("dispute", c.Dispute), number("units", c.Units))
}

// Correction returns the tail that a notice owed or dropped states, if its row is that of a correction. The facts
// provider and amount have the debtor and the debt.
func (r *NoticeReceipt) Correction() (c treasury.Correction, ok bool) {
	if r.Event != NoticeOwed && r.Event != NoticeDropped {
		return c, false
	}
	market, settlement, _ := strings.Cut(r.Fact("settlement"), "/")
	ok = true
	parse := func(text string) uint64 {
		n, err := strconv.ParseUint(text, 10, 64)
		ok = ok && err == nil
		return n
	}
	c = treasury.Correction{
		Payer: r.Fact("payer"), Market: market, Meter: r.Fact("meter"),
		Settlement: parse(settlement), Dispute: parse(r.Fact("dispute")), Units: parse(r.Fact("units")),
	}
	if !ok {
		return treasury.Correction{}, false
	}
	return c, true
}

// consistentCorrections checks that each owed row of a correction has a dispute number of its own, and that its
// agreement counts it as corrected. Dropping a row could otherwise make that sum negative.
func (s *state) consistentCorrections() error {
	owed := map[[2]string]Amount{}
	for p := range s.book.OwedPayouts {
		if !p.IsCorrection() {
			continue
		}
		c := p.Correction
		if _, open := s.oracle.Dispute(c.Market, c.Dispute); open || c.Dispute > s.oracle.LastDispute(c.Market) {
			return fmt.Errorf("%s has the number of another dispute", p.Reference)
		}
		pair := [2]string{c.Payer, p.Provider()}
		owed[pair] = owed[pair].Add(p.Amount)
		if a, _ := s.oracle.Agreement(c.Payer, p.Provider()); a.Corrected.Cmp(owed[pair]) < 0 {
			return fmt.Errorf("%s is owed, and its agreement does not count it", p.Reference)
		}
	}
	var wrong error
	s.oracle.Agreements("", "", func(a oracle.Agreement) bool {
		if a.Corrections > 0 && s.rules.number < rules3 {
			wrong = fmt.Errorf("the agreement of %s and %s has corrections under rules %d", a.Payer, a.Provider, s.rules.number)
		}
		return wrong == nil
	})
	return wrong
}
