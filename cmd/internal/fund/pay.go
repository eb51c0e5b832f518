package fund

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/treasury"
)

// Payments are the transfers that are due for some claims. They are candidates for the planner of all transfers.
type Payments struct {
	Due []fsm.PayoutRow
	// Its Left has the reason for each claim that must wait, which does not stop the others.
	Findings
}

// WholeShare is the share of an [Order] that pays everything.
const WholeShare = 10_000

// An Order says which money of each claim to pay.
type Order struct {
	// Part 0 is the first payment of each decided claim. Another part pays the released money, also of a claim that is still open.
	Part int
	// Share is the part of the payable money, in hundredths of a percent. 0 is all of it.
	Share uint64
}

var percentForm = regexp.MustCompile(`^([0-9]{1,3})(?:\.([0-9]{1,2}))?%?$`)

// ParseShare reads a percentage such as 90 or 92.5. It refuses one below 1, which is probably meant as a fraction.
func ParseShare(text string) (uint64, error) {
	if parts := percentForm.FindStringSubmatch(text); parts != nil {
		share, err := strconv.ParseUint(parts[1]+(parts[2] + "00")[:2], 10, 64)
		if err == nil && share >= WholeShare/100 && share <= WholeShare {
			return share, nil
		}
	}
	return 0, fmt.Errorf("%.20q is no share: want a percentage from 1 to 100, such as 90 or 92.5", text)
}

// of returns the share of an amount, rounded down.
func (o Order) of(payable fsm.Amount) fsm.Amount {
	share := new(big.Int).SetUint64(cmp.Or(o.Share, WholeShare))
	share.Mul(share, payable.Big())
	return uint128.FromBig(share.Quo(share, big.NewInt(WholeShare)))
}

// Pay returns the payments of claims to the registered accounts. Each is the part after the highest recorded one, so two
// payments from one state of a claim have the same reference, and the rules refuse the second.
func Pay(claims []api.Claim, accounts map[string]api.Account, order Order, money phrase.Money) (p Payments) {
	for _, c := range claims {
		address := accounts[string(treasury.Provider(c.Provider))].PayoutAddress
		if reason := p.add(c, address, order, money); reason != "" {
			p.Left = append(p.Left, c.Name()+": "+reason)
		}
	}
	return p
}

// add adds the payment of a claim, or returns why it must wait.
func (p *Payments) add(answer api.Claim, address string, order Order, money phrase.Money) (reason string) {
	name, c, payable, err := readClaim(answer)
	if err != nil {
		return "the node describes it wrongly: " + err.Error()
	}
	if note := needsNothing(c, order, money); note != "" {
		p.Note("%s: %s", c.Name(), note)
		return ""
	}
	if reason := mustWait(c, order, money); reason != "" {
		return reason
	}
	amount := order.of(payable)
	switch {
	case amount.IsZero():
		return fmt.Sprintf("that share of %s rounds down to nothing, so omit --share", money.Amount(c.Payable))
	case address == "":
		return c.Provider + " has no registered account, or your key may not read it; see tallyvault account set --help"
	}
	reference := name.Reference(c.NextPart)
	terms := fsm.PaymentTerms{Account: string(treasury.Provider(c.Provider)), Amount: amount, Payee: address}
	p.Due = append(p.Due, fsm.PayoutRow{Reference: reference, PaymentTerms: terms})
	p.notePiped("%s: %s, with reference %s", c.Name(), money.Amount(amount.String()), reference)
	if rest := payable.Sub(amount); !rest.IsZero() {
		p.notePiped("  %s are retained, and paid only with --part %d", money.Amount(rest.String()), c.NextPart+1)
	}
	if !isDecided(c) {
		p.warnOf(c, c.Sentence)
	}
	if c.Returned > 0 {
		p.warnOf(c, fmt.Sprintf("without %s that %s has not sent again", phrase.Count(uint64(c.Returned), "rejected row"), c.Provider))
	}
	return ""
}

// warnOf adds a line below the payment of a claim.
func (p *Payments) warnOf(c api.Claim, text string) {
	p.notePiped("  %s", text)
	p.Review.Warn(screen.Warning{Text: c.Name() + ": " + text})
}

// readClaim checks a node's answer, and completes that of an older one.
func readClaim(answer api.Claim) (name claim.Name, c api.Claim, payable fsm.Amount, err error) {
	if name, err = claim.ParseName(answer.Name()); err != nil {
		return name, c, payable, err
	}
	if c, err = claimview.Complete(answer); err != nil {
		return name, c, payable, err
	}
	payable, err = decimal.Amount(c.Payable)
	return name, c, payable, err
}

// isDecided reports whether all money of a claim is released. A held one with an actor waits for a fact of its account,
// which the planner of all transfers names.
func isDecided(c api.Claim) bool {
	if c.Stage == api.ClaimHeld {
		return c.Actor != ""
	}
	return slices.Contains([]string{api.ClaimPayable, api.ClaimSent, api.ClaimPaid, api.ClaimClosed}, c.Stage)
}

func hasPayment(c api.Claim, state treasury.WithdrawalState) bool {
	return slices.ContainsFunc(c.Payments, func(made api.ClaimPayment) bool { return made.State == state.String() })
}

func hasComeBack(c api.Claim) bool { return len(c.Returns) > 0 || hasPayment(c, treasury.Recalled) }

// needsNothing returns a note on a claim for which the order is carried out already, or "".
func needsNothing(c api.Claim, order Order, money phrase.Money) string {
	recorded := cmp.Or(order.Part, 1) < c.NextPart
	switch {
	case hasPayment(c, treasury.Failed):
		return ""
	case c.Payable == "0" && isDecided(c), recorded && order.Part > 0:
		return c.Sentence
	case recorded && c.Payable != "0" && isRetained(c, order):
		return fmt.Sprintf("a rest of %s is retained, and paid only with --part %d", money.Amount(c.Payable), c.NextPart)
	}
	return ""
}

// isRetained reports whether a run expects a rest after the recorded payments. Only its share says so: a claim does not
// show whether a rest was retained or released late. Money that came back is never expected.
func isRetained(c api.Claim, order Order) bool {
	if order.Share == 0 || order.Share == WholeShare || hasComeBack(c) {
		return false
	}
	return hasPayment(c, treasury.Sent) || hasPayment(c, treasury.Paid)
}

// mustWait returns why the order cannot pay a claim now, or "".
func mustWait(c api.Claim, order Order, money phrase.Money) string {
	payable := money.Amount(c.Payable)
	switch {
	case hasPayment(c, treasury.Failed) && c.Stage == api.ClaimSent:
		return "a transfer has failed. Next: " + c.Command
	case hasPayment(c, treasury.Failed):
		return "a transfer has failed, and is made again with tallyvault treasury payouts --retry --post"
	case c.Payable == "0":
		return c.Sentence
	case c.NextPart > claim.MaxParts:
		return fmt.Sprintf("all %d parts are used, so pay the rest of %s with "+
			"tallyvault treasury payout --to %s --amount AMOUNT --reference TEXT --post", claim.MaxParts, payable, phrase.Quote(c.Provider))
	case !isDecided(c) && order.Part == 0:
		return fmt.Sprintf("%s --part %d pays the %s that are released.", c.Sentence, c.NextPart, payable)
	}
	return otherPart(c, cmp.Or(order.Part, 1), payable)
}

// otherPart returns why a part is not the next one of a claim, or "".
func otherPart(c api.Claim, part int, payable string) string {
	switch {
	case part < c.NextPart && hasComeBack(c):
		return fmt.Sprintf("a transfer came back or was recalled, so a rest of %s takes --part %d", payable, c.NextPart)
	case part < c.NextPart:
		return fmt.Sprintf("a rest of %s takes --part %d. If it is retained on purpose, give the --share of its payment", payable, c.NextPart)
	case part > c.NextPart:
		return fmt.Sprintf("part %d is not recorded yet, and part %d can only follow it. If it is posted, approve it first: tallyvault command pending", c.NextPart, part)
	}
	return ""
}
