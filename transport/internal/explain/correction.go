package explain

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

const correctionsRunbook = "runbooks/disputes.md#correct-a-claim"

// correctionSteps are the words for the statuses of a correction's dispute.
var correctionSteps = map[string]string{fsm.DisputeOpen: "owed", fsm.DisputeUpheld: "paid back", fsm.DisputeDismissed: "dropped"}

// explainCorrection explains a row of the command correct by its dispute.
func explainCorrection(s state, d api.Dispute) *api.Explanation {
	m, _ := s.Oracle().Meter(d.Meter)
	settlement := fsm.NumberKey(d.Market, uint64(d.Settlement))
	out := &api.Explanation{
		Status: d.Status, Dispute: &d, Runbook: correctionsRunbook,
		Related: []string{api.KindAgreement + "/" + d.Payer + "/" + d.Provider, api.KindMeter + "/" + d.Meter},
		Sentence: fmt.Sprintf("Correction %s: on %s the admins took back %s of meter %s in settlement %s, which cost %s", fsm.NumberKey(d.Market, uint64(d.Number)),
			query.TimeText(d.OpenedAt), unitsOf(s, m, uint64(d.Units)), d.Meter, settlement, s.Amount(d.Gross)),
	}
	owed, isOwed := s.Book().OwedPayout(treasury.Correction{Market: d.Market, Dispute: uint64(d.Number)}.Reference())
	switch d.Status {
	case fsm.DisputeUpheld:
		out.Sentence += fmt.Sprintf("; %s paid that back to %s on %s", s.Called(d.Provider), s.Called(d.Payer), query.TimeText(d.EndedAt))
	case fsm.DisputeDismissed:
		out.Sentence += "; they dropped it on " + query.TimeText(d.EndedAt) + ", so the units count as before"
	default:
		addOwedCorrection(s, out, owed)
	}
	if d.Mistake != "" {
		out.Sentence += ". It contradicts the settlement, so it counts in no claim: " + d.Mistake
	} else {
		out.Related = append(out.Related, api.KindSettlement+"/"+settlement)
	}
	last := d.Receipts[len(d.Receipts)-1]
	awaitFinality(s, out, uint64(last.Leaf), query.ReceiptTime(query.BodyOf(&last)))
	if isOwed && d.Status == fsm.DisputeOpen { // the commands end the text
		out.Sentence += ". The admins record a repayment once the bank has it: " + waiting.RepayCommand(owed.Account)
		out.Sentence += ". If it is a mistake, they drop it: " + waiting.DropCommand(s.View, owed)
	}
	return out
}

// addOwedCorrection adds the wait for the money of an owed row.
func addOwedCorrection(s state, out *api.Explanation, p treasury.LostPayout) {
	w := repaymentWait(s, p.Account, p.Amount)
	w.Sentence = fmt.Sprintf("is owed to %s, and is collected as soon as the balance of %s covers it, from later income or a repayment", s.Called(p.Correction.Payer), s.Called(p.Provider()))
	if !s.reader.ReadsAccount(p.Account) { // the amounts would show the provider's balance
		w.Need, w.Have, w.Short, w.Unit = "", "", "", ""
	}
	addWait(out, "; it ", w)
}

// repaymentWait returns the wait for money with which a provider pays corrections, without its sentence.
func repaymentWait(s state, account treasury.AccountID, owed fsm.Amount) api.Wait {
	w := depositWait(s, account, owed.Big())
	w.Do = "record the repayment once the bank has it: " + waiting.RepayCommand(account)
	return w
}

// addOwedCorrections adds to the explanation of a provider's account the corrections that it owes.
func addOwedCorrections(s state, out *api.Explanation, list []treasury.LostPayout) {
	if len(list) == 0 {
		return
	}
	sum := waiting.SumOwed(list)
	w := repaymentWait(s, list[0].Account, sum)
	w.Sentence = fmt.Sprintf("owes %s for corrections: %s; each is collected as soon as the balance covers it, and no money leaves the account until then",
		s.Amount(sum.String()), waiting.CorrectionsText(s.View, list))
	addWait(out, ". It ", w)
	out.Runbook = correctionsRunbook
	relateCorrections(out, list)
}

func relateCorrections(out *api.Explanation, list []treasury.LostPayout) {
	for _, p := range list[:min(len(list), maxNamed)] {
		out.Related = append(out.Related, api.KindDispute+"/"+fsm.NumberKey(p.Correction.Market, p.Correction.Dispute))
	}
}

// addCorrected adds to the explanation of an agreement its corrections: the sum, those that are owed, and one that waits.
func addCorrected(s state, out *api.Explanation, a oracle.Agreement) {
	if !a.Corrected.IsZero() {
		out.Sentence += ". Corrections have taken back " + s.Amount(a.Corrected.String()) + ", which do not count as used"
	}
	var owed []treasury.LostPayout
	for p := range s.Book().OwedPayouts {
		if s.OweRows(1); p.Correction.Payer == a.Payer && p.Provider() == a.Provider {
			owed = append(owed, p)
		}
	}
	if len(owed) > 0 {
		out.Sentence += fmt.Sprintf("; %s still owes %s of them: %s", s.Called(a.Provider), s.Amount(waiting.SumOwed(owed).String()), waiting.CorrectionsText(s.View, owed))
		relateCorrections(out, owed)
	}
	for _, d := range s.Delayed() {
		if claim.WaitingCorrection([]*fsm.Command{d.Command}, a.Payer, a.Provider) != nil && s.reader.ReadsDelayed(s.View, d.Command) {
			out.Related = append(out.Related, api.KindCommand+"/"+d.Command.Identity().String())
			out.Sentence += ". " + waiting.CommandText(s.View, d)
		}
	}
}
