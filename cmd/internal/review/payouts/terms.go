package payouts

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/decimal"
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
