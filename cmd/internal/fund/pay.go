package fund

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Payments are the transfers that are due for some claims. They are candidates for the planner of all transfers.
type Payments struct {
	Due   []fsm.PayoutRow
	Notes []string // lines on the claims that are due or need nothing
	Left  []string // the reason for each claim that must wait; it does not stop the others
}

// Pay returns the payments of claims to the registered accounts. Part 0 is the only payment of each decided claim.
// Another part pays the released money, also of a claim that is still open.
func Pay(claims []api.Claim, accounts map[string]api.Account, part int, money phrase.Money) (p Payments) {
	for _, c := range claims {
		if reason := p.add(c, accounts[string(treasury.Provider(c.Provider))].PayoutAddress, part, money); reason != "" {
			p.Left = append(p.Left, c.Name()+": "+reason)
		}
	}
	return p
}

// add adds the payment of a claim, or returns why it must wait.
func (p *Payments) add(c api.Claim, address string, asked int, money phrase.Money) (reason string) {
	name, err := claim.ParseName(c.Name())
	if err != nil {
		return "the node describes it wrongly: " + err.Error()
	}
	unpaid, overpaid := strings.CutPrefix(c.Payable, "-")
	amount, err := decimal.Amount(unpaid)
	if err != nil {
		return "the node describes it wrongly: " + err.Error()
	}
	part, payable := cmp.Or(asked, 1), money.Amount(c.Payable)
	taken := slices.ContainsFunc(c.Payments, func(made api.ClaimPayment) bool { return made.Part == part })
	failed := slices.ContainsFunc(c.Payments, func(made api.ClaimPayment) bool { return made.State == treasury.Failed.String() })
	decided := slices.Contains([]string{api.ClaimPayable, api.ClaimSent, api.ClaimPaid, api.ClaimClosed}, c.Stage)
	switch {
	case failed:
		return "a transfer has failed, and is made again with tallyvault treasury payouts --retry --post"
	case overpaid, taken && asked > 0, decided && amount.IsZero():
		p.Notes = append(p.Notes, c.Name()+": "+c.Sentence)
		return ""
	case amount.IsZero():
		return c.Sentence
	case !decided && asked == 0:
		return fmt.Sprintf("%s --part %d pays the %s that are released.", c.Sentence, len(c.Payments)+1, payable)
	case taken:
		return fmt.Sprintf("a rest of %s takes --part %d", payable, c.Payments[len(c.Payments)-1].Part+1)
	case address == "":
		return c.Provider + " has no registered account, or your key may not read it; see tallyvault account set --help"
	}
	terms := fsm.PaymentTerms{Account: string(treasury.Provider(c.Provider)), Amount: amount, Payee: address}
	p.Due = append(p.Due, fsm.PayoutRow{Reference: name.Reference(part), PaymentTerms: terms})
	p.Notes = append(p.Notes, fmt.Sprintf("%s: %s, with reference %s", c.Name(), payable, name.Reference(part)))
	if !decided {
		p.Notes = append(p.Notes, "  "+c.Sentence)
	}
	if c.Returned > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("  without %s that %s has not sent again", phrase.Count(uint64(c.Returned), "rejected row"), c.Provider))
	}
	return ""
}
