package accounting

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/treasury"
)

// A description says in words why money moved.
type description struct {
	party     string // account of a payer, a provider, a payee or the treasury; in the books its name
	text      string
	reference string // of the bank transfer, if there is one
}

// describe describes a receipt that moved money, with the name of the party.
func (b *Books) describe(receipt any) description {
	about := describe(receipt)
	if deposit, is := receipt.(*fsm.ThresholdReceipt); is {
		if payee := b.returnedBy(deposit); payee != "" {
			about.party, about.text = payee, "the transfer came back"
		} else if payee := b.refundedBy(deposit); payee != "" {
			about.party, about.text = payee, "refund"
		}
	}
	if settlement, is := receipt.(*fsm.SettlementReceipt); is {
		about.text += b.onAverage(settlement)
	}
	about.party = phrase.Called(b.names[about.party], ownerOf(about.party))
	return about
}

// onAverage returns a clause with the price of a settlement if that is the mean of a series, and otherwise "".
func (b *Books) onAverage(r *fsm.SettlementReceipt) string {
	for _, s := range b.export.Series {
		if s.Market == r.Market && r.ToMeasuredAt > s.Start {
			return fmt.Sprintf(", %s at %s on average", unit.Quantity(r.Delta, r.Decimals, s.Unit), unit.Price(b.money, r.UnitPrice, s.Unit))
		}
	}
	return ""
}

func describe(receipt any) description {
	switch r := receipt.(type) {
	case *fsm.ThresholdReceipt: // only deposits move money
		return description{r.Fact("account"), "deposit", r.Fact("reference")}
	case *fsm.SettlementReceipt:
		return description{string(treasury.Payer(r.Payer)), fmt.Sprintf("settlement %s/%d: meter %s of %s", r.Market, r.Settlement, r.Meter, r.Provider), ""}
	case *fsm.ReleaseReceipt:
		return description{string(treasury.Provider(r.Provider)), fmt.Sprintf("settlement %s/%d can no longer be disputed", r.Market, r.Settlement), ""}
	case *fsm.DisbursementReceipt:
		return description{r.Destination, fmt.Sprintf("payment %q: %s", r.Title, r.StepText()), ""}
	case *fsm.WithdrawalReceipt:
		if isDebit(r) {
			return description{r.Account, "debit (" + r.Payee + ")", r.Reference}
		}
		return description{r.Account, r.StepText() + " (" + r.Payee + ")", r.Reference}
	case *fsm.DisputeReceipt:
		if r.IsCorrection() {
			text := fmt.Sprintf("correction %s/%d of settlement %d: meter %s, paid back to %s", r.Market, r.Dispute, r.Settlement, r.Meter, r.Payer)
			return description{string(treasury.Provider(r.Provider)), text, ""}
		}
		party := treasury.Payer(r.Payer)
		if r.Opener == r.Provider {
			party = treasury.Provider(r.Provider)
		}
		return description{string(party), fmt.Sprintf("dispute %s/%d of settlement %d: %s", r.Market, r.Dispute, r.Settlement, r.Status), ""}
	case *fsm.FineReceipt:
		return description{string(treasury.Provider(r.Provider)), "fine", ""}
	}
	panic(fmt.Sprintf("accounting: %T moves money, but has no description", receipt))
}

func isDebit(r *fsm.WithdrawalReceipt) bool {
	return r.Reference != "" && r.Withdrawal == fsm.DebitID(r.Reference)
}

// ownerOf returns the name in an account such as payer/city.
func ownerOf(account string) string {
	_, name, found := strings.Cut(account, "/")
	if !found {
		return account
	}
	return name
}
