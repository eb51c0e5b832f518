package words

import (
	"strings"
	"testing"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

var toSun = fsm.PaymentTerms{Account: "provider/sun", Amount: uint128.From64(5_000), Payee: "Sun, IBAN 8"}

var paid = fsm.DisbursementBody{
	Title: "Inverter for the school", Summary: "as decided in June", Destination: "payee/acme", Payee: "IBAN 7", Amount: uint128.From64(1_500_000),
	Memo: "invoice 12", Deps: [][32]byte{earlier}, ScheduledEpoch: 90, Quorum: []genesis.Quorum{{House: "builders", Ppm: 670_000}}, VoteWindowEpochs: 2,
	ExpectedReceipts: []fsm.ExpectedReceipt{{Account: "hardware", Amount: uint128.From64(1_500_000)}},
}

// treasuryExamples has one command of the treasury of each kind.
var treasuryExamples = map[string]example{
	"propose": {fsm.Propose{Header: single, DisbursementBody: paid}, []string{
		"as a draft", `15,000.00 EUR (1,500,000 minor units) to payee/acme: "Inverter for the school"`, `Recipient outside the cluster: "IBAN 7"`, `Memo: "invoice 12"`,
		"Only after disbursement 5e00", "Not before epoch 90", `15,000.00 EUR (1,500,000 minor units) for "hardware"`, "at least 67 % of house builders", "Vote: 2 epochs, timelock: as in its bracket",
	}},
	"amend":  {fsm.Amend{Header: single, Disbursement: earlier, DisbursementBody: paid}, []string{"Replaces the whole draft of disbursement 5e00", "payee/acme"}},
	"open":   {fsm.Open{Header: single, Disbursement: earlier}, []string{"Opens the vote on disbursement 5e00", "cannot be changed"}},
	"cancel": {fsm.Cancel{Header: single, Disbursement: earlier}, []string{"Cancels the draft of disbursement 5e00"}},
	"vote": {fsm.Vote{Header: single, Disbursement: earlier, Content: [32]byte{0x77}, Verdict: "reject"}, []string{
		"Votes AGAINST disbursement 5e00", "final", "hash 7700",
	}},
	"queue":             {fsm.Queue{Header: single, Disbursement: earlier}, []string{"disbursement 5e00", "No deadline is skipped"}},
	"execute":           {fsm.Execute{Header: single, Disbursement: earlier}, []string{"Pays now, if possible, disbursement 5e00", "two people", "No deadline is skipped"}},
	"veto":              {fsm.Veto{Header: single, Disbursement: earlier, Reason: "doubt"}, []string{"Stops disbursement 5e00", `"doubt"`}},
	"pause":             {fsm.Pause{Header: single, Scope: "all", Reason: "audit"}, []string{"Stops all disbursements, withdrawals and payouts", `"audit"`, "signatures of several admins"}},
	"withdraw":          {fsm.Withdraw{Header: single, Amount: uint128.From64(5_000), Payee: "IBAN 8"}, []string{"50.00 EUR (5,000 minor units) from the signer's account", `"IBAN 8"`}},
	"cancel_withdrawal": {fsm.CancelWithdrawal{Header: single, Withdrawal: earlier}, []string{"withdrawal 5e00"}},
	"rollback":          {fsm.Rollback{ThresholdHeader: threshold, Disbursement: earlier, Reason: "fraud"}, []string{"Takes back disbursement 5e00", `"fraud"`}},
	"unpause":           {fsm.Unpause{ThresholdHeader: threshold, Scope: "treasury"}, []string{"Resumes all disbursements"}},
	"set_house": {
		fsm.SetHouse{ThresholdHeader: threshold, House: genesis.House{House: "builders", Members: []genesis.Member{{Principal: "ann", Weight: 1_200}}}},
		[]string{"(group of voters) builders", "ann with weight 1,200"},
	},
	"set_treasury": {fsm.SetTreasury{ThresholdHeader: threshold, Treasury: genesis.Treasury{
		GraceEpochs: 9, EpochCap: uint128.From64(70_000),
		Brackets: []genesis.Bracket{{Quorum: []genesis.Quorum{{House: "operators", Ppm: 600_000}}, VoteWindowEpochs: 72, TimelockEpochs: 48, RollbackWindowEpochs: 24}},
	}}, []string{"Grace period: 9 epochs", "Limit per epoch: 700.00 EUR", "From 0.00 EUR (0 minor units): at least 60 % of house operators; vote 72 epochs, timelock 48 epochs, rollback 24 epochs"}},
	"set_payee": {fsm.SetPayee{ThresholdHeader: threshold, Payee: "acme", Address: "Acme, AT61 1904 3002 3457 3201"}, []string{"Registers payee/acme", `"Acme, AT61 1904 3002 3457 3201"`, "go to the IBAN AT611904300234573201.", "can belong to no other payee"}},
	"debit": {
		fsm.Debit{ThresholdHeader: threshold, Account: "payer/city", Amount: uint128.From64(490), Reference: "return of B4", Note: "typed twice"},
		[]string{`DEBITS 4.90 EUR (490 minor units) from payer/city, with the reference "return of B4": "typed twice"`, "the owner does not sign", "owes it"},
	},
	"recall": {fsm.Recall{ThresholdHeader: threshold, Withdrawals: [][32]byte{earlier, {0x77}}}, []string{"Takes back 2 withdrawals, all or none", "withdrawal 5e00", "withdrawal 7700"}},
	"set_budget": {
		fsm.SetBudget{ThresholdHeader: threshold, Destination: "payee/acme", Amount: uint128.From64(500_000), Epochs: 720},
		[]string{"Limits the disbursements to payee/acme: at most 5,000.00 EUR (500,000 minor units) in any 720 epochs"},
	},
	"payout": {
		fsm.Payout{ThresholdHeader: threshold, Withdrawal: earlier, Reference: "wire 1", PaymentTerms: toSun},
		[]string{"makes 1 bank transfer, 50.00 EUR", `50.00 EUR (5,000 minor units) from provider/sun to "Sun, IBAN 8", with the reference "wire 1" (withdrawal 5e00`, "once only"},
	},
	"record_payout": {
		fsm.RecordPayout{ThresholdHeader: threshold, Withdrawal: earlier, Reference: "wire 1", Result: "paid", PaymentTerms: toSun},
		[]string{"1 bank transfer, 50.00 EUR", `paid: 50.00 EUR (5,000 minor units) from provider/sun to "Sun, IBAN 8", with the reference "wire 1" (withdrawal 5e00`, "the money leaves the ledger"},
	},
}

// Unknown values are described as invalid.
func TestUnknownWordsOfTheTreasury(t *testing.T) {
	for name, payload := range map[string]any{
		"vote": fsm.Vote{Header: single, Verdict: "maybe"}, "pause": fsm.Pause{Header: single, Scope: "moon", Reason: "x"},
		"record_payout": fsm.RecordPayout{ThresholdHeader: threshold, Result: "lost"},
	} {
		text, err := reader().Command(draft(t, name, payload))
		if err != nil || !strings.Contains(text, "which is not a valid") && !strings.Contains(text, "does not exist") {
			t.Errorf("%v\n%s", err, text)
		}
	}
}

func TestTreasuryReceiptsInWords(t *testing.T) {
	for _, test := range []struct {
		body any
		want []string
	}{
		{fsm.DisbursementReceipt{
			ReceiptHead: head(fsm.KindDisbursement), Step: 8, Action: "execute", From: "timelocked", Status: "executed", Proposer: "ann", Title: "Inverter",
			Destination: "provider/sun", Asset: "BLOCK", Amount: uint128.From64(1_300), TreasuryHeight: 10, Due: 20,
			Legs: []fsm.ReceiptLeg{{From: "treasury/reserved", To: "provider/sun/held", Amount: uint128.From64(1_300)}}, Facts: []fsm.Field{{Name: "window", Value: "20"}},
		}, []string{
			`Step 8 of disbursement 0000`, `"Inverter": booked: the money is held for the recipient (Time); it is executed, and was timelocked`, "13.00 EUR to provider/sun, proposed by ann",
			"Treasury height 10; next due at 20", "window 20", "Moved 13.00 EUR from treasury/reserved to provider/sun/held",
		}},
		{fsm.DisbursementReceipt{ReceiptHead: head(fsm.KindDisbursement), Action: "rollback", By: "ann,ben", Status: "rolled_back", Error: "StaleDependency"}, []string{
			"taken back (ann and ben)", "carries the error StaleDependency",
		}},
		{fsm.WithdrawalReceipt{
			ReceiptHead: head(fsm.KindWithdrawal), Action: "paid", State: "paid", By: "ann,ben", Account: "provider/sun", Asset: "BLOCK", Amount: uint128.From64(60), Payee: "IBAN", Reference: "wire 2",
		}, []string{`of 0.60 EUR from provider/sun to "IBAN": it is paid, under the reference "wire 2", by ann and ben`}},
		{fsm.PauseReceipt{ReceiptHead: head(fsm.KindPause), Scope: "treasury", By: "ann", Reason: "audit"}, []string{"ann stopped all payments of scope treasury: audit"}},
	} {
		text, err := reader().Leaf(strict.Encode(test.body))
		if err != nil {
			t.Errorf("%T: %v", test.body, err)
		}
		for _, want := range test.want {
			if !strings.Contains(text, want) {
				t.Errorf("%T: no %q in\n%s", test.body, want, text)
			}
		}
	}
}

// Lists of payments name each of them, and what they are in all. If a command hides the terms, it says so.
func TestPayoutListsInWords(t *testing.T) {
	for name, c := range map[string]struct {
		payload any
		want    []string
	}{
		"payout": {
			fsm.Payout{ThresholdHeader: threshold, Payouts: []fsm.PayoutRow{{Withdrawal: earlier, Reference: "TV-1", PaymentTerms: toSun}, {Reference: "TV-2", PaymentTerms: toSun}}},
			[]string{"makes 2 bank transfers, 100.00 EUR", `"Sun, IBAN 8", with the reference "TV-1" (withdrawal 5e00`, `"TV-2" (WITHOUT A REQUEST`},
		},
		"record_payout": {
			fsm.RecordPayout{ThresholdHeader: threshold, Results: []fsm.PayoutResult{
				{Withdrawal: earlier, Reference: "TV-1", Result: "paid", PaymentTerms: toSun},
				{Withdrawal: [32]byte{2}, Reference: "TV-2", Result: "failed", PaymentTerms: toSun},
				{Reference: "TV-3", Result: "failed", PaymentTerms: toSun},
			}},
			[]string{"results of 3 bank transfers, 150.00 EUR", `paid: 50.00 EUR`, `failed: 50.00 EUR`, "can be paid again", "NO LONGER OWES"},
		},
	} {
		checkWords(t, draft(t, name, c.payload), c.want)
	}
	for name, payload := range map[string]any{
		"payout":        fsm.Payout{ThresholdHeader: threshold, Payouts: []fsm.PayoutRow{{Reference: "TV-1", PaymentTerms: toSun}, {Reference: "TV-2"}}},
		"record_payout": fsm.RecordPayout{ThresholdHeader: threshold, Withdrawal: earlier, Reference: "wire 1", Result: "paid"},
	} {
		checkWords(t, draft(t, name, payload), []string{"CAREFUL: the command does not say how much is paid to whom"})
	}
}

func checkWords(t *testing.T, e envelope.Envelope, want []string) {
	t.Helper()
	text, err := reader().Command(e)
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range want {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}
