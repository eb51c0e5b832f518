package statements

import (
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
)

// A change is the sum of the transfers of a receipt for one account and reason.
type change struct {
	account     string
	reason      Reason
	total, held big.Int
}

// changesOf returns the changes that transfers make to providers and payers, in order. debit is true for the
// withdrawal of a debit.
func changesOf(body any, legs []fsm.ReceiptLeg, debit bool) []*change {
	var list []*change
	add := func(name string, reason Reason, amount *big.Int) {
		account, held := strings.CutSuffix(name, "/held")
		if !strings.HasPrefix(account, "provider/") && !strings.HasPrefix(account, "payer/") {
			return
		}
		var c *change
		for _, known := range list {
			if known.account == account && known.reason == reason {
				c = known
			}
		}
		if c == nil {
			c = &change{account: account, reason: reason}
			list = append(list, c)
		}
		c.total.Add(&c.total, amount)
		if held {
			c.held.Add(&c.held, amount)
		}
	}
	for _, l := range legs {
		if l.Amount.IsZero() {
			continue
		}
		reason, amount := reasonOf(body, l, debit), l.Amount.Big()
		add(l.To, reason, amount)
		add(l.From, reason, new(big.Int).Neg(amount))
	}
	return list
}

func reasonOf(body any, l fsm.ReceiptLeg, debit bool) Reason {
	switch body.(type) {
	case *fsm.SettlementReceipt, *fsm.ReleaseReceipt:
		return Settlement
	case *fsm.DisputeReceipt:
		if strings.HasPrefix(l.From, "bonds/") || strings.HasPrefix(l.To, "bonds/") {
			return Bond
		}
		return Refund
	case *fsm.FineReceipt:
		return Fine
	case *fsm.DisbursementReceipt:
		return Disbursement
	case *fsm.WithdrawalReceipt:
		if debit {
			return Debit
		}
		return Withdrawal
	}
	return Deposit
}
