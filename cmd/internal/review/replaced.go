package review

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
)

// lostTerms returns a caution for each protection that a payload takes from the object that it replaces. In a long
// batch, the table of changes alone is easily overlooked.
func lostTerms(before, after any) (cautions []string) {
	switch old := before.(type) {
	case *fsm.SetAccount:
		if next := after.(*fsm.SetAccount); next.Address != "" && next.Address != old.Address {
			cautions = append(cautions, fmt.Sprintf("the bank account of %s CHANGES from %s to %s. All its payouts then go there.",
				quoted.Name(old.Principal), quoted.Text(old.Address), quoted.Text(next.Address)))
		}
	case *fsm.SetAgreement:
		market := func(l fsm.AgreementLine) string { return l.Market }
		kept := words.Each(after.(*fsm.SetAgreement).Lines, market)
		for _, lines := range words.GroupBy(old.Lines, market) {
			if !slices.Contains(kept, lines[0].Market) {
				cautions = append(cautions, Uncovered(old.Payer+"/"+old.Provider, lines[0].Market))
			}
		}
	}
	return cautions
}

// Uncovered describes an agreement without a line for a market.
func Uncovered(pair, market string) string {
	return fmt.Sprintf("%s has no line for market %s, so its meters there get the market's price, without an end or a ceiling.", quoted.Name(pair), quoted.Name(market))
}
