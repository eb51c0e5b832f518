package payouts

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Terms returns the terms of a withdrawal for a command, so that all admins read in it who gets how much. A
// node cannot deceive them with false terms, since the cluster refuses a command whose terms differ.
func Terms(w api.Withdrawal) (fsm.PaymentTerms, error) {
	amount, err := decimal.Amount(w.Amount)
	if err != nil {
		return fsm.PaymentTerms{}, fmt.Errorf("the amount of withdrawal %s: %w", w.ID, err)
	}
	return fsm.PaymentTerms{Account: w.Account, Amount: amount, Payee: w.Payee}, nil
}

// Rows returns the rows of a command that records transfers. A withdrawal gets its reference from the ID of its file
// or list. A payment without a request has its own.
func Rows(id string, list []Transfer) ([]fsm.PayoutRow, error) {
	rows := make([]fsm.PayoutRow, len(list))
	for i, t := range list {
		terms, err := Terms(t.Withdrawal)
		if err != nil {
			return nil, err
		}
		rows[i] = fsm.PayoutRow{Reference: t.Withdrawal.Reference, PaymentTerms: terms}
		if t.Withdrawal.ID == "" {
			continue
		}
		rows[i].Reference = Reference(id, i)
		if rows[i].Withdrawal, err = envelope.ParseIdentity(t.Withdrawal.ID); err != nil {
			return nil, fmt.Errorf("the node describes a withdrawal wrongly: %w", err)
		}
	}
	return rows, nil
}

// spare is the part of a command that is not for its list: the header and the signatures of many admins.
const spare = 6 << 10

// Fitting returns the first payments of a list, as many as one command can have.
func Fitting[Row fsm.PayoutRow | fsm.PayoutResult](rows []Row) []Row {
	size := spare
	for i := range rows {
		size += len(strict.Encode(&rows[i])) + len(",")
		if i == fsm.MaxPayouts || size > fsm.MaxCommandBytes {
			return rows[:i]
		}
	}
	return rows
}

// State returns the state of a withdrawal for people.
func State(w api.Withdrawal) string {
	switch {
	case NotSent(w):
		return "not sent"
	case w.Returned != nil:
		return "returned"
	case w.Debit && w.State == treasury.Paid.String():
		return "debited"
	}
	return w.State
}

// TransferClause describes the bank transfer to a recipient outside the cluster. It begins with a verb.
func TransferClause(t api.BankTransfer) string {
	at, reference := words.Time(t.At), quoted.Text(t.Reference)
	if t.Returned != nil {
		return "was returned: the bank transfer with the reference " + reference + " came back"
	}
	if t.Reference == "" && t.State == treasury.Unknown.String() {
		return "was open at a recovery, so the record of its bank transfer may be lost"
	}
	if t.Reference == "" && t.State == treasury.Failed.String() {
		return "is not paid: it was open at a recovery, and was not sent (tallyvault treasury payouts --retry --post)"
	}
	return map[string]string{
		treasury.Recalled.String():  "is not paid: the admins have recalled it, and the money is back in the treasury",
		treasury.Requested.String(): "is not paid yet: the bank transfer is still to be made (tallyvault treasury payouts)",
		treasury.Sent.String():      "is not paid yet: its bank transfer is recorded since " + at + ", with the reference " + reference + ", and has no result",
		treasury.Unknown.String():   "has a bank transfer with the reference " + reference + ", and nobody knows whether it arrived",
		treasury.Failed.String():    "is not paid: the bank transfer with the reference " + reference + " failed on " + at + ". It must be made again",
		treasury.Paid.String():      "was paid on " + at + " by bank transfer, with the reference " + reference,
	}[t.State]
}
