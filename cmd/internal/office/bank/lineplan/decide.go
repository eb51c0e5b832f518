package lineplan

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// DecideFlag is the flag of a decision. Its value is LINE=ITEM,ITEM.
const DecideFlag = "decide"

// The items of a decision that are neither accounts nor payments.
const (
	itemNoted = "noted" // the books need nothing, or with a colon and a reference: they have this record
	itemLater = "later"
)

// A Decision says what a line is. Each item is a payment, an account with or without an amount, or one of the words above.
type Decision struct {
	Line  string
	Items []string
}

// ParseDecisions reads the values of [DecideFlag], which are split at their commas already.
func ParseDecisions(values []string) (list []Decision, err error) {
	for _, value := range values {
		line, item, begins := strings.Cut(value, "=")
		if !begins && len(list) == 0 {
			return nil, fmt.Errorf("%q is no decision: want LINE=ACCOUNT, LINE=ID or LINE=noted", value)
		}
		if begins {
			list, value = append(list, Decision{Line: line}), item
		}
		last := &list[len(list)-1]
		if last.Items = append(last.Items, strings.TrimSpace(value)); strings.TrimSpace(value) == "" {
			return nil, fmt.Errorf("the decision on %s has an empty item: want LINE=ACCOUNT, LINE=ID or LINE=noted", last.Line)
		}
	}
	return list, nil
}

// decideNamed books the person's decisions, in the order of the lines.
func (p *planner) decideNamed() error {
	for i, d := range p.Decisions {
		row, err := p.named(d.Line)
		if err != nil {
			return err
		}
		if row.decision != nil {
			return fmt.Errorf("the line %s has two decisions: join them with a comma", p.nameOf(row))
		}
		row.decision = &p.Decisions[i]
	}
	for _, row := range p.Rows {
		if row.decision == nil {
			continue
		}
		if err := p.decide(row); err != nil {
			return fmt.Errorf("the decision on %s: %w", p.nameOf(row), err)
		}
	}
	if len(p.Decisions) > 0 {
		p.comparison = nil
	}
	return nil
}

// A deciding has the bookings of one decision while they are made.
type deciding struct {
	*planner
	row  *Row
	open []*matching.Result // the parts that the decision is about, and that have no booking yet
	last *matching.Result   // one of them
	// heir is the account or the word that takes what the other items leave.
	heir       string
	hasPayment bool
	paid       []string // the accounts of its payments
}

func (p *planner) decide(row *Row) error {
	items := row.decision.Items
	switch {
	case !row.isOpen():
		return p.checkDecided(row)
	case slices.Equal(items, []string{itemLater}):
		row.IsPutOff = true
		return nil
	}
	p.compare()
	p.suspect(row)
	before := slices.Clone(row.stated.Bookings)
	d := &deciding{planner: p, row: row}
	d.keepCertainParts()
	for _, item := range items {
		if err := d.add(item); err != nil {
			return err
		}
	}
	if row.IsPutOff {
		row.stated.Bookings = before
		row.holdBack(d.paid...)
		return nil
	}
	if err := d.bookRest(); err != nil {
		return err
	}
	if err := d.checkDelay(); err != nil {
		return err
	}
	if row.Changes, row.isBooked = true, true; d.hasPayment { // its state is another one for the next decision
		p.comparison = nil
	}
	if !p.fits(row.stated) {
		return errors.New(tooLarge)
	}
	return nil
}

// keepCertainParts books the parts of a sum that need no decision. If none needs one, the decision replaces them all.
func (d *deciding) keepCertainParts() {
	var certain []fsm.Booking
	for _, r := range d.row.results {
		if f := d.compare().Find(r); f.Bookings != nil && f.Needs == nil {
			certain = append(certain, f.Bookings...)
		} else {
			d.open = append(d.open, r)
		}
	}
	if d.open == nil || len(d.row.stated.Bookings) > 0 {
		d.open, certain = slices.Clone(d.row.results), nil
	}
	d.last = d.open[len(d.open)-1]
	d.book(certain...)
}

func (d *deciding) book(bookings ...fsm.Booking) {
	d.row.stated.Bookings = append(d.row.stated.Bookings, bookings...)
}

// partFor returns an open part with an amount of either sign, or else any.
func (d *deciding) partFor(amount *big.Int) *matching.Result {
	at := slices.IndexFunc(d.open, func(r *matching.Result) bool { return r.Amount.CmpAbs(amount) == 0 })
	if at < 0 {
		return d.last
	}
	part := d.open[at]
	d.open = slices.Delete(d.open, at, at+1)
	return part
}

func (d *deciding) add(item string) error {
	account, amount, hasAmount := strings.Cut(item, ":")
	kind, _, _ := strings.Cut(account, "/")
	switch {
	case item == itemLater:
		return errors.New("later must stand alone")
	case account == itemNoted && hasAmount:
		return d.addRecord(amount)
	case !slices.Contains([]string{itemNoted, "treasury", "payer", "provider", "payee"}, kind):
		return d.addPayments(item)
	case kind == "payee" && !d.isAccount(account):
		return fmt.Errorf("there is no account %q (tallyvault accounts). Register a new payee first: tallyvault treasury set-payee NAME --address TEXT --post", account)
	case account != itemNoted && !d.isAccount(account):
		return fmt.Errorf("there is no account %q (tallyvault accounts)", account)
	case treasury.AccountID(account).IsPayee() && !d.row.stated.Credit:
		d.row.IsPutOff, d.paid = true, append(d.paid, account)
	case hasAmount:
		return d.addShare(account, amount)
	case d.heir != "":
		return fmt.Errorf("only one of %s and %s can take the rest: give the other an amount, as in %s:12.50", d.heir, account, cmp.Or(strings.TrimPrefix(account, itemNoted), d.heir))
	default:
		d.heir = account
	}
	return nil
}

func (p *planner) isAccount(account string) bool {
	_, isKnown := p.Ledger.Addresses[account]
	isOwn := treasury.AccountID(account).Spendable() || treasury.AccountID(account).IsPayee()
	return account == string(treasury.Treasury) || slices.Contains(p.Ledger.Accounts, account) || (isKnown && isOwn)
}

// addRecord notes a record that an older verb has made.
func (d *deciding) addRecord(reference string) error {
	record := d.compare().Record(d.last.Amount, reference)
	switch {
	case record == nil || record.Waits != "":
		return fmt.Errorf("no deposit, debit or payout is recorded with the reference %q", reference)
	case record.Line != "":
		return fmt.Errorf("the record %q has the line %s already", reference, record.Line)
	case !record.Booked() && record.IsPayable():
		return d.addPayments(reference)
	}
	d.partFor(record.Amount)
	d.book(matching.Noted(record.Amount, record.Reference))
	d.hasPayment = true
	return nil
}

func (d *deciding) addPayments(name string) error {
	payments, err := d.compare().Payments(name)
	if err != nil {
		return err
	}
	for _, payment := range payments {
		if err := d.addPayment(payment, name); err != nil {
			return err
		}
	}
	d.hasPayment = true
	return nil
}

func (d *deciding) addPayment(payment *matching.Record, name string) error {
	d.paid = append(d.paid, payment.Account)
	if d.row.restore(func(k fsm.Booking) bool { return isReversal(k.Reference, payment.Reference) }) {
		return nil
	}
	n := d.lineOf(d.row)
	if back, has := returnedOn(n, payment); has { // an earlier run has reopened the line
		d.book(matching.Booking(treasury.BookDebit, signed(back), payouts.ReturnOf+back.Reference, string(treasury.AccountID(payment.Account).Holder())))
		return nil
	}
	isStored := func(k treasury.Booking) bool { return payouts.Normal(k.Reference) == payouts.Normal(payment.Reference) }
	if payment.Reference != "" && slices.ContainsFunc(d.row.stored.Bookings, isStored) && slices.ContainsFunc(n.Bookings, isStored) {
		return nil // it has stayed after a veto
	}
	part := d.partFor(payment.Amount)
	if err := d.compare().Obstacle(part, payment); err != nil {
		return err
	}
	if !payment.IsPayable() { // it can still be stopped, so it has no withdrawal yet
		d.row.IsPutOff = true
		return nil
	}
	k := d.compare().Transfer(part, payment, name)
	if slices.ContainsFunc(d.row.stated.Bookings, func(other fsm.Booking) bool { return k.Withdrawal != [32]byte{} && other.Withdrawal == k.Withdrawal }) {
		return fmt.Errorf("it names the payment %.12s twice", payment.Withdrawal)
	}
	d.book(k)
	return nil
}

// addShare books an amount in the direction of the line.
func (d *deciding) addShare(account, typed string) error {
	minor, err := d.Ledger.Money.Parse(typed)
	if err != nil {
		return fmt.Errorf("the amount for %s: %w", account, err)
	}
	amount, _ := new(big.Int).SetString(minor, 10) // Parse returns digits
	if !d.row.stated.Credit {
		amount.Neg(amount)
	}
	return d.bookFor(account, amount)
}

// bookFor books a deposit or a debit. Money from a payee is a refund, which the treasury gets.
func (d *deciding) bookFor(account string, amount *big.Int) error {
	kind, holder := treasury.BookDebit, string(treasury.AccountID(account).Holder())
	if amount.Sign() > 0 {
		kind = treasury.BookDeposit
	}
	if holder != account && kind == treasury.BookDebit {
		return fmt.Errorf("%s has no money for a debit: name the payment, or treasury", account)
	}
	isSame := func(k fsm.Booking) bool {
		isOfAccount := k.Account == holder && cmp.Or(payouts.RefundedBy(k.Reference[len(payouts.ReturnOf):]), holder) == account
		return isOfAccount && new(big.Int).Add(matching.Net([]fsm.Booking{k}), amount).Sign() == 0
	}
	if d.row.restore(isSame) {
		return nil
	}
	reference := d.row.corrected(amount)
	if reference == "" || payouts.RefundedBy(reference) != "" {
		reference = d.compare().Reference(d.partFor(amount), amount, account)
	}
	if holder != account {
		reference = payouts.RefundFrom + account + " " + reference
	}
	d.book(matching.Booking(kind, amount, d.unused(reference), holder))
	return nil
}

// unused numbers a reference that the line has already, as the reader of statements numbers the parts of a sum.
func (d *deciding) unused(reference string) string {
	numbered := reference
	isUsed := func(k fsm.Booking) bool { return payouts.Normal(k.Reference) == payouts.Normal(numbered) }
	for n := 2; slices.ContainsFunc(d.row.stated.Bookings, isUsed); n++ {
		numbered = fmt.Sprintf("%s/%d", reference, n)
	}
	return numbered
}

// isCharge reports whether the difference between a line and its payments is small enough for a fee or a discount.
func isCharge(rest, whole *big.Int) bool {
	return new(big.Int).Mul(rest, big.NewInt(10)).CmpAbs(whole) <= 0
}

// bookRest gives the heir what the other items leave. The treasury takes a charge or a discount without being named.
func (d *deciding) bookRest() error {
	rest := d.row.rest()
	if err := d.checkHeir(rest); err != nil {
		return err
	}
	switch {
	case rest.Sign() == 0:
		return nil
	case d.heir == itemNoted:
		d.book(matching.Noted(rest, ""))
		return nil
	case d.heir == "":
		if err := d.checkUnnamedRest(rest); err != nil {
			return err
		}
	}
	heir := cmp.Or(d.heir, string(treasury.Treasury))
	if parts := slices.Clone(d.open); len(parts) > 1 && (&entry{parts: words.Each(parts, movementIn)}).amount().Cmp(rest) == 0 {
		return errors.Join(words.Each(parts, func(r *matching.Result) error { return d.bookFor(heir, r.Amount) })...)
	}
	return d.bookFor(heir, rest)
}

// checkUnnamedRest refuses a rest for which the person has named no account, unless it is a charge or a discount.
func (d *deciding) checkUnnamedRest(rest *big.Int) error {
	const otherwise = "the account that gets or bears this difference, such as ,treasury, or ,noted if another line has it"
	differs := "it differs from the line by " + d.Ledger.Money.Amount(new(big.Int).Abs(rest).String())
	if payment := d.takenBackWithin(rest); payment != nil {
		return fmt.Errorf("%s. If the line has also paid %.12[2]s, as before it was reopened, add ,%.12[2]s. Otherwise add %s",
			differs, payment.Withdrawal, otherwise)
	}
	if d.hasPayment && isCharge(rest, d.row.stated.Amount.Big()) {
		return nil
	}
	return fmt.Errorf("%s. Add %s", differs, otherwise)
}

// takenBackWithin returns a payment that a reopening has taken back from the line and that fits into its rest, perhaps
// less a discount. Otherwise it returns nil.
func (d *deciding) takenBackWithin(rest *big.Int) *matching.Record {
	n := d.lineOf(d.row)
	if rest.Sign() > 0 {
		return nil
	}
	for _, k := range d.row.stored.Bookings {
		payments, err := d.compare().Payments(k.Reference)
		if err != nil || len(payments) != 1 { // the booking is no transfer
			continue
		}
		discount := new(big.Int).Add(new(big.Int).Abs(payments[0].Amount), rest)
		fits := discount.Sign() <= 0 || isCharge(discount, new(big.Int).Abs(payments[0].Amount))
		if _, isTakenBack := returnedOn(n, payments[0]); isTakenBack && fits {
			return payments[0]
		}
	}
	return nil
}

func movementIn(r *matching.Result) bankstatement.Movement { return r.Movement }
