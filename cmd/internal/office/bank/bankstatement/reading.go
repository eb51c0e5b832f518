package bankstatement

import (
	"errors"
	"fmt"
	"iter"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// reading is one way to get movements from the lines of a sheet.
type reading struct {
	// The columns with the money: amount, or one or both of in and out.
	amount, in, out int

	side        int             // the column with words for the sign of amount
	words       map[string]bool // these, and whether they mark money that came in
	byBalance   bool            // only the balance shows the signs of amount
	oldest      string          // the direction of the oldest movement then, if no balance stands before it
	minusDebits bool            // most debits have a minus

	fees     []int // columns with fees on top of the amounts
	balance  int
	mark     byte // before the fraction of an amount that does not show its own, or 0 if all do
	sequence *sequence
	ends     string // what the first and the last row are
	turnover []int  // the lines with a day that have the sums of the debits and of the credits

	foreign error // why the amounts are no money of the cluster

	evidence
}

func newReading(amount, in, out int) reading {
	return reading{amount: amount, in: in, out: out, side: none, balance: none, ends: endsMove}
}

// moneyIn returns the one or two columns with the amounts.
func (r *reading) moneyIn() []int {
	return slices.DeleteFunc([]int{r.amount, r.in, r.out}, func(column int) bool { return column == none })
}

// numbersIn returns all columns whose numbers count.
func (r *reading) numbersIn() []int {
	list := append(r.moneyIn(), r.fees...)
	if r.balance != none {
		list = append(list, r.balance)
	}
	return list
}

// takesForBalance reports whether this reading treats a line at an end of the table as a balance, regardless of its cells.
func (r *reading) takesForBalance(i int) bool {
	switch r.ends {
	case endsBalances:
		return i == r.sequence.oldest || i == r.sequence.newest
	case endsOpening:
		return i == r.sequence.oldest
	}
	return false
}

// entry is a line under a reading.
type entry struct {
	index    int // of the line
	amount   *big.Int
	fee      *big.Int // below zero, or nil
	balance  *big.Int // after it, or nil
	reversal bool
	err      error // why it is no movement

	isBalance bool // it only states one, and its amount is zero
}

// change returns by how much the entry changes the balance.
func (e entry) change() *big.Int {
	if e.fee == nil {
		return e.amount
	}
	return new(big.Int).Add(e.amount, e.fee)
}

// zero is the amount of a line without one. Nothing changes it.
var zero = new(big.Int)

func negative(amount *big.Int) *big.Int { return new(big.Int).Neg(amount) }

// lineReader turns the lines of a sheet into entries.
type lineReader struct {
	*sheet
	r                       *reading
	amounts, outs, balances []value // each is nil without such a column
}

func (t *sheet) readerFor(r *reading) lineReader {
	return lineReader{
		sheet: t, r: r,
		amounts:  t.valuesOf(max(r.amount, r.in), r.mark),
		outs:     t.valuesOf(r.out, r.mark),
		balances: t.valuesOf(r.balance, r.mark),
	}
}

func at(values []value, i int) value {
	if values == nil {
		return value{}
	}
	return values[i]
}

// entries yields the lines of a reading, the oldest first.
func (t *sheet) entries(r *reading) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		lr := t.readerFor(r)
		var before *big.Int // the balance
		for _, i := range r.sequence.lines {
			e := lr.entry(i)
			if r.byBalance && e.err == nil {
				e.amount = signedBy(before, e, r.oldest)
			}
			if e.err == nil && e.balance != nil {
				before = e.balance
			}
			if !yield(e) {
				return
			}
		}
	}
}

// signedBy gives an amount the sign of the balance's change.
func signedBy(before *big.Int, e entry, oldest string) *big.Int {
	fell := oldest == wentOut
	if before != nil && e.balance != nil {
		fell = e.balance.Cmp(before) < 0
	}
	if fell {
		return negative(e.amount)
	}
	return e.amount
}

var errNoBalance = errors.New("its balance cannot be read")

func (lr lineReader) entry(i int) entry {
	l := &lr.lines[i]
	e := entry{index: i, amount: zero, err: l.problem}
	switch {
	case e.err != nil:
		return e
	case l.kind == stated:
		e.isBalance = true
		if lr.r.foreign == nil {
			e.balance = parseValue(l.Cell(0), lr.Money, lr.r.mark).minor
		}
		return e
	case l.kind == undated:
		e.isBalance = true
		if lr.isBlank(i) {
			e.balance = at(lr.balances, i).minor
		}
		return e
	case lr.r.foreign != nil && l.Cell(lr.currency) == "":
		e.err = lr.r.foreign
		return e
	}
	e.balance = at(lr.balances, i).minor
	switch {
	case e.balance == nil && isAmount(l.Cell(lr.r.balance)):
		e.err = errNoBalance
	case lr.statesBalance(e):
		e.isBalance = true
		if e.balance == nil {
			e.balance, e.err = lr.asWritten(i)
		}
	case lr.r.ends == endsTotalled && i == lr.r.sequence.lastRow, slices.Contains(lr.r.turnover, i):
		e = entry{index: i, amount: zero, isBalance: true}
	case l.status != nil:
		e.err = l.status
	default:
		e.err = lr.readAmounts(&e)
	}
	return e
}

// isBlank reports whether a line has nothing in the columns with the amounts.
func (lr lineReader) isBlank(i int) bool {
	return at(lr.amounts, i).isBlank() && at(lr.outs, i).isBlank()
}

// statesBalance reports whether a line with a day is a balance, and no movement. It is if it has only a balance, in
// any wording. A payer can write "balance" too: her row has an amount beside the balance.
func (lr lineReader) statesBalance(e entry) bool {
	if lr.r.takesForBalance(e.index) {
		return true
	}
	if lr.lines[e.index].label == "" {
		return e.balance != nil && lr.isBlank(e.index) && !lr.mayLackAmount(e.index)
	}
	amount, err := lr.asWritten(e.index)
	return e.balance == nil || err != nil || amount.Sign() == 0 || amount.CmpAbs(e.balance) == 0
}

// accountName matches a text such as payer/city.
var accountName = lazyregexp.New(`\pL{2,}/\pL{2,}`)

// mayLackAmount reports whether a line with only a balance could be a payment whose amount is lost, or unreadable in
// the next column. The balance before it would show that, but the oldest line has none.
func (lr lineReader) mayLackAmount(i int) bool {
	if i != lr.r.sequence.oldest {
		return false
	}
	l := &lr.lines[i]
	texts := lr.phrases(l.Row)
	if reference(l.Cell(lr.reference)) != "" || slices.ContainsFunc(texts, accountName.MatchString) {
		return true
	}
	own := lr.r.moneyIn()
	return len(own) == 1 && len(texts) > 1 && slices.ContainsFunc([]int{own[0] - 1, own[0] + 1}, func(other int) bool {
		return !isBlank(l.Cell(other)) && lr.profiles[other].others == 1
	})
}

// asWritten returns a balance that stands in the columns of the amounts.
func (lr lineReader) asWritten(i int) (*big.Int, error) {
	in, out, err := lr.cells(i)
	if err != nil {
		return nil, err
	}
	if cameIn, known := lr.r.words[lr.signWord(i, lr.r.side)]; known && !cameIn {
		in, out = zero, in
	}
	return new(big.Int).Sub(in, new(big.Int).Abs(out)), nil
}

// cells returns the numbers in the columns of the amounts.
func (lr lineReader) cells(i int) (in, out *big.Int, err error) {
	if lr.isBlank(i) {
		return nil, nil, errNoAmount
	}
	in, err = at(lr.amounts, i).orZero()
	if err != nil {
		return nil, nil, err
	}
	out, err = at(lr.outs, i).orZero()
	return in, out, err
}

func (v value) orZero() (*big.Int, error) {
	if v.isBlank() {
		return zero, nil
	}
	return v.minor, v.err
}

// readAmounts reads the amount in one or two columns, and the fees.
func (lr lineReader) readAmounts(e *entry) error {
	in, out, err := lr.cells(e.index)
	if err != nil {
		return err
	}
	r := lr.r
	isCredit := r.in != none
	if lr.amounts == nil && lr.outs[e.index].signed && lr.profiles[r.out].marksOnlyCredits() {
		in, out = out, zero
	}
	if r.side != none {
		word := lr.signWord(e.index, r.side)
		cameIn, known := r.words[word]
		switch {
		case known && cameIn:
			isCredit = true
		case known:
			in, out = zero, in
		case !lr.amounts[e.index].signed && in.Sign() != 0:
			return fmt.Errorf("%.40q in the column %q does not say whether money came in or went out: name it with --in-word or --out-word",
				word, lr.name(r.side))
		}
	}
	e.amount = in
	e.reversal = isCredit && in.Sign() < 0
	if out.Sign() != 0 {
		if out, err = lr.debit(out); err != nil {
			return err
		}
		e.amount = new(big.Int).Add(in, out)
		e.reversal = e.reversal || out.Sign() > 0
	}
	return lr.readFees(e)
}

var errDebit = errors.New("it is a debit without a minus, and most have one: it is not clear whether it takes one back")

// debit returns the movement of an amount that the file marks as a debit: below zero, unless it takes one back. Some
// banks write the minus always, and the others only when they take a debit back.
func (lr lineReader) debit(amount *big.Int) (*big.Int, error) {
	switch {
	case !lr.r.minusDebits:
		return negative(amount), nil
	case amount.Sign() > 0:
		return nil, errDebit
	}
	return amount, nil
}

func (lr lineReader) readFees(e *entry) error {
	sum := zero
	for _, column := range lr.r.fees {
		fee, err := lr.valuesOf(column, lr.r.mark)[e.index].orZero()
		if err != nil {
			return fmt.Errorf("its fee %.40q cannot be read", lr.lines[e.index].Cell(column))
		}
		if p := lr.profiles[column]; p.minus <= p.plain {
			fee = negative(fee)
		}
		sum = new(big.Int).Add(sum, fee)
	}
	if sum.Sign() != 0 {
		e.fee = sum
	}
	return nil
}
