package migrate

import (
	"context"
	"fmt"
	"net/url"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Item is something that a migration waits for.
type Item struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	Next string `json:"next"` // who can end the wait, and how
}

// openItems lists what must end in the old cluster. Without these, all money is in accounts that a deposit
// can fill, and every register is paid.
func openItems(ctx context.Context, node reader, a answers) (open []Item, err error) {
	for _, m := range a.markets {
		filter := url.Values{"market": {m.Market}}
		readings, err := list(ctx, node, api.GetReadings, filter)
		if err != nil {
			return nil, err
		}
		for _, r := range readings {
			open = append(open, Item{"reading", fmt.Sprintf("%s/%d of meter %s", m.Market, r.Number, r.Meter), "the oracles vote on it, or it expires"})
		}
		settlements, err := list(ctx, node, api.GetSettlements, filter)
		if err != nil {
			return nil, err
		}
		for _, s := range settlements {
			next := "it is released at the end of its dispute window"
			if s.Status == "receivable" {
				next = "payer " + s.Payer + " lacks the money: the admins record a deposit"
			}
			open = append(open, Item{"settlement", fmt.Sprintf("%s/%d over %s, %s", m.Market, s.Number, s.Gross, s.Status), next})
		}
	}
	if open = append(open, openInTreasury(a.export)...); len(open) > 0 {
		return open, nil
	}
	for _, account := range a.export.Accounts {
		if !account.External && !treasury.AccountID(account.Account).Spendable() && account.Balance != "0" {
			open = append(open, Item{"account", account.Account + " holds " + account.Balance, "the settlement or payment that it belongs to ends"})
		}
	}
	return open, nil
}

// nextOfPayment has the next step for each status of a disbursement that has not ended.
var nextOfPayment = map[string]string{
	"draft":      "its proposer cancels it, or an admin vetoes it",
	"voting":     "the houses vote, or an admin vetoes it",
	"queued":     "it is executed and finalized, or an admin vetoes it",
	"timelocked": "it is executed and finalized, or an admin vetoes it",
	"executed":   "it is finalized at the end of its rollback window",
}

// nextOfWithdrawal has the next step for each state of a withdrawal that has not ended.
var nextOfWithdrawal = map[string]string{
	"requested": "the admins pay it (treasury payout), or its owner cancels it",
	"sent":      "the admins record the result (treasury record-payout)",
	"unknown":   "the admins record the result (treasury record-payout)",
	"failed":    "the admins pay it again (treasury payout), or its owner cancels it",
}

func openInTreasury(e api.TreasuryExport) (open []Item) {
	for _, d := range e.Disbursements {
		if next := nextOfPayment[d.Status]; next != "" {
			open = append(open, Item{"payment", fmt.Sprintf("%s over %s, %s", d.ID, d.Amount, d.Status), next})
		}
	}
	for _, w := range e.Withdrawals {
		if next := nextOfWithdrawal[w.State]; next != "" {
			open = append(open, Item{"withdrawal", fmt.Sprintf("%s over %s of %s, %s", w.ID, w.Amount, w.Account, w.State), next})
		}
	}
	for _, scope := range e.Paused {
		open = append(open, Item{"pause", scope, "the admins end it (treasury unpause), because the new cluster begins without one"})
	}
	return open
}
