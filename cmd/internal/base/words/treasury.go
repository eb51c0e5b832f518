package words

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/values"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// describeTreasury describes the treasury commands with one signature, and returns nil for others.
func (d Describer) describeTreasury(body any) []string {
	switch b := body.(type) {
	case *fsm.Propose:
		return append([]string{"Proposes a disbursement, as a draft:"}, d.disbursement(b.DisbursementBody, "")...)
	case *fsm.Amend:
		return append([]string{about("Replaces the whole draft of", b.Disbursement) + " by:"}, d.disbursement(b.DisbursementBody, "")...)
	case *fsm.Open:
		return []string{about("Opens the vote on", b.Disbursement) + ". After that the draft cannot be changed, and the voters and weights are fixed."}
	case *fsm.Cancel:
		return []string{about("Cancels the draft of", b.Disbursement) + ". This cannot be undone."}
	case *fsm.Vote:
		verb := map[string]string{fsm.VerdictApprove: "Votes FOR", fsm.VerdictReject: "Votes AGAINST"}[b.Verdict]
		if verb == "" {
			verb = "Votes " + name(b.Verdict) + ", which is not a valid vote, on"
		}
		return []string{
			about(verb, b.Disbursement) + ". The vote is final.",
			fmt.Sprintf("It counts only for the text and amount with the hash %x.", b.Content),
		}
	case *fsm.Queue:
		return []string{about("Counts the votes now and, if possible, starts the timelock of", b.Disbursement) + ". No deadline is skipped."}
	case *fsm.Execute:
		return []string{about("Pays now, if possible,", b.Disbursement) + ", and confirms it if two people must confirm. No deadline is skipped."}
	case *fsm.Veto:
		return []string{about("Stops", b.Disbursement) + " before it is paid. This cannot be undone.", fmt.Sprintf("Reason: %+q.", b.Reason)}
	case *fsm.Pause:
		return []string{scopeWords("Stops", b.Scope), fmt.Sprintf("Reason: %+q. Resuming takes the signatures of several admins.", b.Reason)}
	case *fsm.Withdraw:
		return []string{fmt.Sprintf("Requests a payout of %s from the signer's account to %+q. They are reserved from now on.", d.Amount(b.Amount), b.Payee), paidTo(b.Payee)}
	case *fsm.TakeTransfers:
		return take(b)
	case *fsm.CancelWithdrawal:
		return []string{fmt.Sprintf("Cancels withdrawal %x, unless its payout has started.", b.Withdrawal)}
	}
	return nil
}

// describeTreasuryThreshold describes the treasury commands that several admins sign, and returns nil for others.
func (d Describer) describeTreasuryThreshold(body any) []string {
	switch b := body.(type) {
	case *fsm.Rollback:
		return []string{
			about("Takes back", b.Disbursement) + ", which was executed: the amount returns from the destination to the treasury.",
			fmt.Sprintf("Disbursements that depend on it are cancelled. Reason: %+q.", b.Reason),
		}
	case *fsm.Unpause:
		return []string{scopeWords("Resumes", b.Scope), AfterRecovery}
	case *fsm.SetHouse:
		return house(b.House)
	case *fsm.SetTreasury:
		return append([]string{"Replaces all rules of the treasury. Open disbursements keep their terms."}, d.Treasury(b.Treasury)...)
	case *fsm.SetPayee:
		if b.Address == "" {
			return []string{fmt.Sprintf("Removes payee/%s. Payments to it wait until it is registered again.", name(b.Payee))}
		}
		return []string{
			fmt.Sprintf("Registers payee/%s with the payment address %+q.", name(b.Payee), b.Address),
			paidTo(b.Address),
			"The address can belong to no other payee. Compare it with the invoice: limits count the payments to each payee.",
		}
	case *fsm.Payout:
		return d.payouts(b)
	case *fsm.RecordPayout:
		return d.payoutResults(b)
	case *fsm.Debit:
		return []string{
			fmt.Sprintf("DEBITS %s from %s, with the reference %+q: %+q.", d.Amount(b.Amount), name(b.Account), b.Reference, b.Note),
			"This books money that is gone from the bank or never came. Nobody is paid, and the owner does not sign.",
			"An account that lacks the money owes it. The reference can be used once only.",
		}
	case *fsm.RecordStatement:
		return d.statement(b)
	case *fsm.Recall:
		return recall(b)
	case *fsm.SetBudget:
		return d.budget(b)
	}
	return nil
}

func (d Describer) budget(b *fsm.SetBudget) []string {
	to := "all destinations together"
	if b.Destination != "" {
		to = name(b.Destination)
	}
	if b.Epochs == 0 {
		return []string{fmt.Sprintf("REMOVES the budget for %s, with all that it has counted.", to)}
	}
	return []string{
		fmt.Sprintf("Limits the disbursements to %s: at most %s in any %s.", to, d.Amount(b.Amount), d.period(b.Epochs)),
		BeyondBudget,
	}
}

func about(verb string, id [32]byte) string { return fmt.Sprintf("%s disbursement %x", verb, id) }

func scopeWords(verb, scope string) string {
	switch scope {
	case treasury.ScopeTreasury:
		return verb + " all disbursements. The deadlines of the treasury are suspended during a pause."
	case treasury.ScopeAll:
		return verb + " all disbursements, withdrawals and payouts. The deadlines of the treasury are suspended during a pause."
	}
	return verb + " scope " + name(scope) + ", which does not exist."
}

// Disbursement describes a disbursement to those who vote on it. The node's clock gives a scheduled epoch its day.
func (d Describer) Disbursement(b fsm.DisbursementBody, now api.Status) string {
	d.Money.Unproven = true
	day := d.EpochStart(b.ScheduledEpoch, now)
	if day != "" {
		day += ", the beginning of "
	}
	return "The disbursement, whose hash the vote contains:\n" + strings.Join(d.disbursement(b, day), "\n")
}

// EpochStart estimates the start of a future epoch by a node's clock, or returns "".
func (d Describer) EpochStart(epoch uint64, now api.Status) string {
	if d.Genesis == nil || epoch <= uint64(now.Epoch) || now.BlockMs <= 0 {
		return ""
	}
	at := now.Now + int64(epoch*d.Genesis.EpochBlocks-uint64(now.Height))*now.BlockMs
	return Time(at - at%1000)
}

// disbursement describes the whole proposal. day, which may be empty, stands before its scheduled epoch.
func (d Describer) disbursement(b fsm.DisbursementBody, day string) []string {
	lines := []string{
		fmt.Sprintf("  %s to %s: %+q", d.Amount(b.Amount), name(b.Destination), b.Title),
	}
	for _, text := range []struct{ what, value string }{{"Recipient outside the cluster", b.Payee}, {"Summary", b.Summary}, {"Memo", b.Memo}} {
		if text.value != "" {
			lines = append(lines, fmt.Sprintf("  %s: %+q", text.what, text.value))
		}
	}
	if b.Payee != "" {
		lines = append(lines, "  "+paidTo(b.Payee))
	}
	for _, dep := range b.Deps {
		lines = append(lines, fmt.Sprintf("  Only after disbursement %x is final.", dep))
	}
	if b.ScheduledEpoch > 0 {
		lines = append(lines, fmt.Sprintf("  Not before %sepoch %s.", day, phrase.Number(b.ScheduledEpoch)))
	}
	for _, e := range b.ExpectedReceipts {
		lines = append(lines, fmt.Sprintf("  Expects a receipt of %s for %+q.", d.Amount(e.Amount), e.Account))
	}
	return append(lines, "  "+d.voteTerms(b.Quorum, b.VoteWindowEpochs, b.TimelockEpochs, b.RollbackWindowEpochs))
}

// voteTerms describes the quorum and the windows. Missing values come from the bracket of the amount.
func (d Describer) voteTerms(quorum []genesis.Quorum, vote, timelock, rollback uint64) string {
	if len(quorum) == 0 && max(vote, timelock, rollback) == 0 {
		return "Quorum and windows are those of the treasury's rules for this amount."
	}
	window := func(n uint64) string {
		if n == 0 {
			return "as in its bracket"
		}
		return d.Count(n, "epoch")
	}
	passed := "as in its bracket"
	if len(quorum) > 0 {
		passed = values.Shares(quorum, name)
	}
	return fmt.Sprintf("Approval: %s. Vote: %s, timelock: %s, rollback: %s.", passed, window(vote), window(timelock), window(rollback))
}

func house(h genesis.House) []string {
	if len(h.Members) == 0 {
		return []string{fmt.Sprintf("Removes the house (group of voters) %s.", name(h.House))}
	}
	lines := []string{fmt.Sprintf("Sets all members of the house (group of voters) %s:", name(h.House))}
	for _, m := range h.Members {
		lines = append(lines, fmt.Sprintf("  %s with weight %s", name(m.Principal), phrase.Number(m.Weight)))
	}
	return lines
}

// Treasury describes the rules of a treasury.
func (d Describer) Treasury(t genesis.Treasury) []string {
	limit := func(v fsm.Amount) string {
		if v.IsZero() {
			return "none"
		}
		return d.Amount(v)
	}
	lines := []string{
		fmt.Sprintf("Grace period: %s. Limit per epoch: %s, per destination: %s. Two people must confirm above: %s.",
			d.Count(t.GraceEpochs, "epoch"), limit(t.EpochCap), limit(t.DestinationCap), limit(t.FourEyesAbove)),
	}
	for _, b := range t.Brackets {
		lines = append(lines, fmt.Sprintf("From %s: %s; vote %s, timelock %s, rollback %s.", d.Amount(b.FromAmount),
			values.Shares(b.Quorum, name), d.Count(b.VoteWindowEpochs, "epoch"), d.Count(b.TimelockEpochs, "epoch"), d.Count(b.RollbackWindowEpochs, "epoch")))
	}
	return lines
}

func (d Describer) disbursementStep(b *fsm.DisbursementReceipt) []string {
	who := "Time"
	if b.By != "" {
		who = strings.ReplaceAll(b.By, ",", " and ")
	}
	line := fmt.Sprintf("Step %d of disbursement %s, %s: %s (%s); it is %s", b.Step, b.Disbursement, quoted.Text(b.Title), b.StepText(), who, b.Status)
	if b.From != "" && b.From != b.Status {
		line += ", and was " + b.From
	}
	lines := []string{
		line + ".",
		fmt.Sprintf("%s to %s, proposed by %s; content %x.", d.Amount(b.Amount), b.Destination, b.Proposer, b.Content),
		fmt.Sprintf("Treasury height %s.", phrase.Number(b.TreasuryHeight)),
	}
	if b.Due > 0 {
		lines[2] = fmt.Sprintf("Treasury height %s; next due at %s.", phrase.Number(b.TreasuryHeight), phrase.Number(b.Due))
	}
	if b.Error != "" {
		lines = append(lines, "It carries the error "+b.Error+".")
	}
	if len(b.Facts) > 0 {
		lines = append(lines, d.quotedFacts(b.Facts)+".")
	}
	return append(lines, d.transfers(b.Legs)...)
}

func (d Describer) withdrawalStep(b *fsm.WithdrawalReceipt) []string {
	line := fmt.Sprintf("Withdrawal %s of %s from %s to %s: it is %s", b.Withdrawal, d.Amount(b.Amount), b.Account, quoted.Text(b.Payee), b.State)
	if b.Reference != "" && b.Withdrawal == fsm.DebitID(b.Reference) {
		line = fmt.Sprintf("Debit %s of %s from %s for %s: it is %s", b.Withdrawal, d.Amount(b.Amount), b.Account, quoted.Text(b.Payee), b.State)
	}
	if b.Reference != "" {
		line += fmt.Sprintf(", under the reference %s", quoted.Text(b.Reference))
	}
	if b.By != "" {
		line += ", by " + strings.ReplaceAll(b.By, ",", " and ")
	}
	return append([]string{line + "."}, d.transfers(b.Legs)...)
}

func (d Describer) transfers(legs []fsm.ReceiptLeg) []string {
	return Each(legs, func(l fsm.ReceiptLeg) string {
		return fmt.Sprintf("Moved %s from %s to %s.", d.Amount(l.Amount), l.From, l.To)
	})
}
