package audit

import (
	"errors"
	"fmt"
	"math/big"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/fsm"
)

// Transfers returns the transfers that a receipt states, in order. It needs no other receipt. A
// transfer may be of zero.
func Transfers(body any) ([]fsm.ReceiptLeg, error) {
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		return settlementTransfers(r)
	case *fsm.ReleaseReceipt:
		if r.Rehearsal {
			return nil, nil
		}
		return []fsm.ReceiptLeg{
			{From: "provider/" + r.Provider + "/held", To: "provider/" + r.Provider, Amount: r.Net},
			{From: "treasury/held", To: "treasury", Amount: r.Fee},
		}, nil
	case *fsm.DisputeReceipt:
		return r.Legs, nil
	case *fsm.FineReceipt:
		return []fsm.ReceiptLeg{{From: "provider/" + r.Provider, To: "treasury", Amount: r.Paid}}, nil
	case *fsm.ThresholdReceipt:
		return thresholdTransfers(r)
	case *fsm.DisbursementReceipt:
		return r.Legs, nil
	case *fsm.WithdrawalReceipt:
		return r.Legs, nil
	}
	return nil, nil
}

// settlementTransfers returns the transfers of a settlement for which the payer had the money.
func settlementTransfers(r *fsm.SettlementReceipt) ([]fsm.ReceiptLeg, error) {
	if r.Status != fsm.StatusHeld {
		return nil, nil
	}
	if r.RefundedFee.Cmp(r.Fee) > 0 || r.RefundedFee.Cmp(r.Refunded) > 0 || r.Refunded.Sub(r.RefundedFee).Cmp(r.Net) > 0 {
		return nil, errors.New("more is refunded than it has")
	}
	return []fsm.ReceiptLeg{
		{From: "payer/" + r.Payer, To: "provider/" + r.Provider + "/held", Amount: r.Net.Sub(r.Refunded.Sub(r.RefundedFee))},
		{From: "payer/" + r.Payer, To: "treasury/held", Amount: r.Fee.Sub(r.RefundedFee)},
	}, nil
}

// thresholdTransfers returns the transfer of a deposit. No other threshold command moves money by
// itself.
func thresholdTransfers(r *fsm.ThresholdReceipt) ([]fsm.ReceiptLeg, error) {
	if r.Command != fsm.TypeDeposit.String() {
		return nil, nil
	}
	v, ok := new(big.Int).SetString(r.Fact("amount"), 10)
	if !ok || v.Sign() <= 0 || v.BitLen() > 128 {
		return nil, fmt.Errorf("deposit %s has the invalid amount %q", r.Identity, r.Fact("amount"))
	}
	return []fsm.ReceiptLeg{{From: "external/" + r.Fact("asset"), To: r.Fact("account"), Amount: uint128.FromBig(v)}}, nil
}
