package waiting

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Owed returns the owed payouts of all accounts in two lists. The money of lost payouts and debits has left the bank.
// That of corrections only moves from a provider to a payer.
func Owed(v *fsm.View) (gone, corrections []treasury.LostPayout) {
	for p := range v.Book().OwedPayouts {
		if p.IsCorrection() {
			corrections = append(corrections, p)
		} else {
			gone = append(gone, p)
		}
	}
	return gone, corrections
}

// SumOwed adds up the amounts of owed payouts.
func SumOwed(list []treasury.LostPayout) (sum fsm.Amount) {
	for _, p := range list {
		sum = sum.Add(p.Amount)
	}
	return sum
}

// CorrectionsText lists owed rows of corrections.
func CorrectionsText(v *fsm.View, list []treasury.LostPayout) string {
	var listed []string
	for _, p := range list[:min(len(list), maxOwedListed)] {
		listed = append(listed, fmt.Sprintf("%s to %s for meter %s (%s)", v.Money().Phrase().Amount(p.Amount.String()), p.Correction.Payer, p.Correction.Meter, p.Reference))
	}
	if len(list) > maxOwedListed {
		listed = append(listed, "and others")
	}
	return strings.Join(listed, ", ")
}

// RepayCommand returns the command that records a provider's repayment.
func RepayCommand(account treasury.AccountID) string {
	return advice.Command("deposit").With("account", string(account)).With("amount", "AMOUNT").With("reference", "TEXT").With("post").String()
}

// DropCommand returns the command that drops an owed row of a correction.
func DropCommand(v *fsm.View, p treasury.LostPayout) string {
	return advice.Command("treasury record-payout").With("lost", string(p.Account)).
		With("amount", v.Money().Phrase().Plain(p.Amount.String())).
		With("reference", p.Reference).With("result", "failed").With("post").String()
}

// correctionChange states the used amount of an agreement before and after a correction.
func correctionChange(v *fsm.View, b *fsm.Correct) api.Change {
	money := func(a fsm.Amount) string { return v.Money().Phrase().Amount(a.String()) }
	a, _ := v.Oracle().Agreement(b.Payer, b.Provider)
	var after fsm.Amount
	if a.NetUsed().Cmp(b.Total()) > 0 {
		after = a.NetUsed().Sub(b.Total())
	}
	name := fmt.Sprintf("the used amount of agreement %s/%s (%s owes %s back for %s: %+q)",
		b.Payer, b.Provider, b.Provider, money(b.Total()), phrase.Count(uint64(len(b.Rows)), "settlement"), b.Note)
	return api.Change{Name: name, Before: money(a.NetUsed()), After: money(after)}
}
