package fund

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/testdata/nodeless"
)

// wantMoney compares the terms of a claim's owed amount, its stage and the beginning of its next command.
func (w *world) wantMoney(n claim.Name, terms, stage, next string) {
	w.t.Helper()
	c := w.claim(n)
	var lines []string
	for _, line := range c.OwedLines() {
		lines = append(lines, line.Reason+" "+line.Amount)
	}
	command := strings.TrimPrefix(c.Command, "tallyvault ")
	if got := strings.Join(lines, ", "); got != terms || c.Stage != stage || !strings.HasPrefix(command, next) {
		w.t.Fatalf("%s has %q, is %s, and next is %q. %s", n, got, c.Stage, command, c.Sentence)
	}
}

func (w *world) recordResult(reference, result string) {
	w.t.Helper()
	w.asAdmin(&fsm.RecordPayout{Withdrawal: fsm.PayoutID(reference), Reference: reference, Result: result})
}

func (w *world) depositToSola(cents uint64, reference string) {
	w.t.Helper()
	w.asAdmin(&fsm.Deposit{Account: "provider/sola", Asset: w.genesis.Markets[0].Asset, Amount: fsm.Amount{Lo: cents}, Reference: reference})
}

func TestACorrectionIsSetOffUntilItsClaimComesBack(t *testing.T) {
	w := newWorld(t, "vera")
	december := w.settle("2027-12", []string{"h-1,2027-12-15,,1", "h-2,2027-12-15,,1"})
	w.release()
	w.pay(december)
	w.recordResult(december.Reference(1), "paid")
	w.wantCorrected(5_000, december, "h-2 Eligible=0 Reason=not_found")
	w.wantMoney(december, "Paid 10000, Overpaid 5000", api.ClaimPaid, "")

	january := w.settle("2028-01", []string{"e-1,2028-01-15,100,"})
	w.release()
	w.wantMoney(january, "Payable 1000, Paid 0", api.ClaimHeld, "explain provider/sola")
	wantText(t, []string{w.claim(january).Sentence}, `sola owes money, and`) // its debts to others are no business of this payer
	w.depositToSola(4_300, "repayment")
	w.wantMoney(january, "Payable 300, Set off: correction of grant/sola/2027-12 700, Paid 0", api.ClaimPayable, "claim pay")

	w.depositToSola(10_000, claim.ReturnOf+december.Reference(1))
	w.wantMoney(december, "Payable 5000, Paid 0", api.ClaimPayable, "claim pay grant/sola/2027-12 --part 2")
	w.wantMoney(january, "Payable 1000, Paid 0", api.ClaimPayable, "claim pay grant/sola/2028-01 --post")
	if got := fmt.Sprint(must(nodeless.Read(w, nodeless.Claims, page(""))).Accounts); got != "[{sola 6000 4300 []}]" {
		t.Errorf("the balance is divided as %s", got)
	}
}

func TestTheNextStepAfterAFailedTransfer(t *testing.T) {
	w := newWorld(t, "vera")
	n := w.settle("2027-12", []string{"h-1,2027-12-15,,1"})
	w.release()
	w.pay(n)
	w.recordResult(n.Reference(1), "failed")
	w.wantMoney(n, "Sent 5000, Paid 0", api.ClaimSent, "treasury payouts --retry --by-hand")
	w.asAdmin(&fsm.SetAccount{Principal: "sola", Address: "Sola Ltd, account 2"})
	w.wantMoney(n, "Sent 5000, Paid 0", api.ClaimSent, "treasury recall")
	w.asAdmin(&fsm.Recall{Withdrawals: [][32]byte{fsm.PayoutID(n.Reference(1))}})
	w.wantMoney(n, "Payable 5000, Paid 0", api.ClaimPayable, "claim pay grant/sola/2027-12 --part 2")

	// A debit has used the next reference, so the rules would refuse that part.
	w.asAdmin(&fsm.Debit{Account: "provider/sola", Amount: fsm.Amount{Lo: 200}, Reference: n.Reference(2), Note: "bank charges"})
	w.wantMoney(n, "Payable 4800, Set off: debit 200, Paid 0", api.ClaimPayable, "claim pay grant/sola/2027-12 --part 3")
	w.asAdmin(&fsm.SetAccount{Principal: "sola"})
	w.wantMoney(n, "Payable 4800, Set off: debit 200, Paid 0", api.ClaimPayable, "account set sola")
}
