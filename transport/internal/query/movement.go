package query

import (
	"fmt"
	"math/big"
	"time"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// movementsOf describes movements of a provider or payer from their receipts.
func movementsOf(s State, role string, found []statements.Movement) ([]api.Movement, error) {
	list := []api.Movement{}
	for _, m := range found {
		f, err := receiptAt(s, m.Leaf)
		if err != nil {
			return nil, err
		}
		out := api.Movement{
			Leaf: f.Shown.Leaf, Final: f.Shown.Final, At: f.Body.(interface{ Head() fsm.ReceiptHead }).Head().At,
			Reason: m.Reason.String(), Amount: m.Amount.String(), Balance: m.Balance.String(),
		}
		describeMovement(s, role, m, f.Body, &out)
		list = append(list, out)
	}
	return list, nil
}

// describeMovement adds the cause of a movement.
func describeMovement(s State, role string, m statements.Movement, body any, out *api.Movement) {
	in := m.Amount.Sign() > 0
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		out.Other, out.Meter, out.Settlement = otherOf(role, b.Provider, b.Payer), b.Meter, fsm.NumberKey(b.Market, b.Settlement)
		out.Text = fmt.Sprintf("%s %s of %s, measured %s", decimalUnits(new(big.Int).SetUint64(b.Delta), b.Decimals), UnitOf(s, b.Market), b.Meter, between(b.FromMeasuredAt, b.ToMeasuredAt))
		if role == genesis.RoleProvider && !b.Fee.IsZero() {
			out.Text += fmt.Sprintf("; %s less a fee of %s", s.Amount(b.Gross.String()), s.Sum(b.Fee.String()))
		}
	case *fsm.DisputeReceipt:
		out.Other, out.Meter, out.Settlement = otherOf(role, b.Provider, b.Payer), b.Meter, fsm.NumberKey(b.Market, b.Settlement)
		out.Text = disputeMovement(b, m.Reason, in)
	case *fsm.FineReceipt:
		out.Text = "paid for fines after disputes"
	case *fsm.ThresholdReceipt:
		out.Reference = b.Fact("reference")
		out.Text = "bank transfer " + out.Reference
	case *fsm.DisbursementReceipt:
		out.Text = "payment from the treasury"
		if !in {
			out.Text += ", taken back"
		}
	case *fsm.WithdrawalReceipt:
		if in {
			out.Text = "recalled before the bank transfer to " + b.Payee
		} else if w, known := s.Book().Withdrawal(treasury.ID(b.Withdrawal)); known {
			out.Reference = w.Reference
			out.Text = "to " + b.Payee + transferText[w.State]
		}
	}
}

// transferText says whether money that was withdrawn has arrived at the bank.
var transferText = map[treasury.WithdrawalState]string{
	treasury.Requested: "; the bank transfer is still to be made", treasury.Sent: "; the bank transfer is on its way",
	treasury.Unknown: "; nobody knows whether the bank transfer arrived", treasury.Failed: "; the bank transfer failed and must be made again", treasury.Paid: ", paid",
}

// otherOf returns the other side of a deal.
func otherOf(role, provider, payer string) string {
	if role == genesis.RoleProvider {
		return payer
	}
	return provider
}

func disputeMovement(b *fsm.DisputeReceipt, reason statements.Reason, in bool) string {
	text := fmt.Sprintf("dispute %s about %s", fsm.NumberKey(b.Market, b.Dispute), b.Meter)
	switch {
	case reason != statements.Bond:
	case !in:
		return "deposited for " + text
	case b.BondLost:
		return "lost by the other party in " + text
	default:
		return "returned after " + text
	}
	return text + " was " + b.Status
}

// between writes a period by its days.
func between(from, until int64) string {
	first, last := time.UnixMilli(from).UTC().Format(time.DateOnly), time.UnixMilli(until).UTC().Format(time.DateOnly)
	if first == last {
		return "on " + first
	}
	return first + " to " + last
}
