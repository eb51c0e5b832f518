package review

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// PostedStatements returns the statements that wait for signatures, and that neither the reader nor too many others have declined, in the order in which they were written.
func PostedStatements(ctx context.Context, node *client.Client) (list []banklines.Posted, err error) {
	in, err := node.InboxOf(ctx, fsm.TypeRecordStatement)
	if isRefusal(err) { // only admins and auditors see them
		return nil, nil
	}
	var rules api.AdminRules
	if err == nil && len(in.Commands) > 0 {
		rules, err = ReadAdminRules(ctx, node)
	}
	for p, parsed := range postedIn(in) {
		left := slices.DeleteFunc(slices.Clone(rules.Admins), func(admin string) bool { return !p.WaitsFor(admin) })
		canPass := rules.Admins == nil || len(left) >= p.Missing()
		if len(p.Signers) > 0 && !p.DeclinedBy(in.Reader) && canPass {
			list = append(list, banklines.Posted{ID: ShortID(p.Command), RecordStatement: parsed.Body().(*fsm.RecordStatement)})
		}
	}
	slices.SortStableFunc(list, func(a, b banklines.Posted) int { return cmp.Compare(a.IssuedAt, b.IssuedAt) })
	return list, err
}

// statedLines returns the lines of all statements under review.
func (r *reviewer) statedLines() []treasury.Line {
	return slices.Concat(words.Each(bodies[fsm.RecordStatement](r), words.StatementLines)...)
}

// cautionEach adds the first cautions of one kind, since a statement may have hundreds.
func (r *reviewer) cautionEach(texts []string) {
	for _, text := range words.FirstOf(texts, words.ShownProblems) {
		r.add(Caution, "%s", text)
	}
}

// unbookedLines names the money that a statement leaves out of the books. A reversal and its entry cancel each other.
func (r *reviewer) unbookedLines() {
	lines, opposite := r.statedLines(), map[string]int{}
	unbooked := func(n treasury.Line) *big.Int {
		sum := new(big.Int)
		for _, k := range n.Bookings {
			if k.Reference == "" {
				sum.Add(sum, banklines.Signed(treasury.Line{Credit: k.Kind.IsCredit(), Amount: k.Amount}))
			}
		}
		return sum
	}
	for _, n := range lines {
		opposite[new(big.Int).Neg(unbooked(n)).String()]++
	}
	var texts []string
	for _, n := range lines {
		amount := unbooked(n)
		if amount.Sign() == 0 {
			continue
		}
		text := "the books get nothing for " + r.money().Amount(amount.String()) + " of the line " + words.LineName(r.money(), n)
		if opposite[amount.String()]--; opposite[amount.String()] >= 0 {
			texts = append(texts, text+". Sign only if the opposite line of this amount cancels it.")
		} else {
			texts = append(texts, text+". Sign only if another line cancels it, as in a move between your own accounts."+words.AtStake(r.money(), amount.Abs(amount)))
		}
	}
	r.cautionEach(texts)
}

// recordedLines compares statements with the recorded ones: their bank account, their lines and their balances.
func (r *reviewer) recordedLines(ctx context.Context) error {
	book, err := banklines.Read(ctx, r.Node)
	if err != nil {
		return err
	}
	own, stored := bodies[fsm.RecordStatement](r), book.ByKey()
	var changes []string
	for _, n := range r.statedLines() {
		if text := r.changeOfLine(stored[n.Key()], n); text != "" {
			changes = append(changes, text)
		}
	}
	r.cautionEach(changes)
	var posted []*fsm.RecordStatement
	for _, other := range r.otherPosted(ctx, fsm.TypeRecordStatement) { // a long statement has several commands
		if b := other.Body().(*fsm.RecordStatement); !slices.ContainsFunc(own, func(o *fsm.RecordStatement) bool { return o.Salt == b.Salt }) {
			posted = append(posted, b)
		}
	}
	after := book.After(slices.Concat(posted, own)...)
	for i, b := range own {
		isKnown := func(account string) bool { return treasury.SameAddress(account, b.BankAccount) }
		if known := book.BankAccounts(); !slices.ContainsFunc(known, isKnown) && (i == 0 || own[i-1].BankAccount != b.BankAccount) {
			r.cautionNewBankAccount(b.BankAccount, known)
		}
		if b.Opening == nil || b.Closing == nil {
			continue
		}
		for _, g := range after.Of(b.BankAccount).GapsAt(b.Opening.Day, b.Closing.Day) {
			r.add(Caution, "%s.", g.Describe(r.money()))
		}
	}
	return nil
}

func (r *reviewer) cautionNewBankAccount(account string, known []string) {
	if len(known) == 0 {
		r.add(Caution, "this is the first statement of a NEW bank account, %s. Check that it is the committee's.", quoted.Text(account))
		return
	}
	r.add(Caution, "%s is a NEW bank account, beside %s. If it is one of those in another spelling, its lines count twice.",
		quoted.Text(account), strings.Join(words.Each(known, quoted.Text), ", "))
}

// changeOfLine describes a revision that takes a decision back, or returns "".
func (r *reviewer) changeOfLine(old, n treasury.Line) string {
	name, before := words.LineName(r.money(), n), strings.Join(words.LineEffects(r.money(), old), "; ")
	switch {
	case old.Revision+1 != n.Revision: // the trial names it
		return ""
	case n.State == treasury.LineVoid && old.Revision == 0:
		return "the line " + name + " is VOID. Sign only if the bank does not have it."
	case n.State == treasury.LineVoid:
		return "the line " + name + " becomes VOID. Sign only if the bank does not have it. Until now: " + before + "."
	case old.Revision == 0, old.State == treasury.LineUndecided && n.State == treasury.LineDecided:
		return ""
	}
	return "the line " + name + " CHANGES. Until now: " + before + "."
}

// releasedPayments names the open payments that a debit may have made, although its bookings say otherwise. A decided
// line holds nothing back.
func (r *reviewer) releasedPayments(ctx context.Context) error {
	lines := r.statedLines()
	settled := map[string]bool{}
	for _, k := range r.statedBookings() {
		settled[fsm.Identity(k.Withdrawal).String()] = true
	}
	lines = slices.DeleteFunc(lines, func(n treasury.Line) bool {
		return n.Credit || n.State != treasury.LineDecided || !slices.ContainsFunc(n.Bookings, isNoTransfer)
	})
	if len(lines) == 0 {
		return nil
	}
	open, err := payouts.ReadOpenPayments(ctx, r.Node)
	var texts []string
	for _, n := range lines {
		at := slices.IndexFunc(open, func(w api.Withdrawal) bool {
			hasAmount := slices.ContainsFunc(n.Bookings, func(k treasury.Booking) bool { return isNoTransfer(k) && k.Amount.String() == w.Amount })
			paysNothing := !slices.ContainsFunc(n.Bookings, func(k treasury.Booking) bool { return !isNoTransfer(k) })
			return !settled[w.ID] && (hasAmount || (paysNothing && slices.Contains(n.Accounts, treasury.AccountID(w.Account))))
		})
		if at >= 0 {
			texts = append(texts, fmt.Sprintf("the line %s books money as no transfer, so the open payment %.12s of %s to %s goes on. If the line has paid it, it is PAID TWICE.",
				words.LineName(r.money(), n), open[at].ID, r.money().Amount(open[at].Amount), open[at].Account))
		}
	}
	r.cautionEach(texts)
	return err
}

// isNoTransfer reports whether a booking lets money go out without a payment.
func isNoTransfer(k treasury.Booking) bool {
	return (k.Kind == treasury.BookDebit && !payouts.IsCorrection(k.Reference)) || (k.Kind == treasury.BookNotedOut && k.Reference == "")
}
