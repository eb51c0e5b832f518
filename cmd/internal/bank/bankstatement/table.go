package bankstatement

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/table"
)

// entry is a row of a sheet: a movement, or a balance, whose amount is zero.
type entry struct {
	Movement
	row       table.Row
	signed    bool
	isBalance bool
	debit     *big.Int   // as it is written, or nil
	fees      []*big.Int // as they are written, for each such column
	balance   *big.Int   // after it, or nil
	place     int        // of a balance: -1 before the movements of its day, 1 after them
}

var (
	// sumRow matches a row below the movements that has a total.
	sumRow         = regexp.MustCompile(`(?i)balance|saldo|solde|kontostand|total|summe`)
	pendingHeading = regexp.MustCompile(`^(pending|reserved|vorgemerkte?|nicht gebuchte|opérations à venir)( \pL+)?:?$`)
	// balanceRow matches the whole text of a row with a balance, which may end with its day.
	balanceRow = regexp.MustCompile(`^((opening|starting|start|beginning|initial|previous|old|anfangs|start|eröffnungs|alter|vorheriger|begin|ancien)|` +
		`(closing|ending|end|final|new|schluss|abschluss|neuer|eind|nouveau)|daily|tages|tagesend|current)? ?(balance|saldo|solde|kontostand|bestand)` +
		`(?: (brought forward|b/f|initial|inicial|iniziale|anterior|précédent|d'ouverture|at start|vortrag)| (carried forward|c/f|finale?|de clôture|at end))?` +
		`(?: (?:as of|as at|at|on|per|am|vom|au|al))?[-\d./: ]*$`)
)

// page reads the rows.
func (t *sheet) page() (p page, err error) {
	p.kind, p.name = "CSV", "the table"
	currency := ""
	p.account, currency = t.readHead()
	currency = first(t.titleOfMoney(), currency)
	if t.undecided {
		order, other := DayFirst, MonthFirst
		if t.monthFirst {
			order, other = other, order
		}
		p.Notes = []string{fmt.Sprintf("Its dates can be read in two ways, and are taken as %s. If that is wrong, add --dates %s.", order, other)}
	}
	entries, err := t.entries(&p, currency)
	if err != nil || len(entries) == 0 {
		return p, err
	}
	if isNewestFirst(entries) {
		slices.Reverse(entries)
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Or(a.Date.Compare(b.Date), a.place-b.place) })
	entries = t.findSigns(t.withEnds(entries), &p)
	if entries, err = t.withFees(entries); err != nil {
		return p, err
	}
	p.Opening, p.Closing = balancesOf(entries)
	for _, e := range entries {
		if e.Amount.Sign() != 0 {
			p.Movements = append(p.Movements, e.Movement)
		}
	}
	return p, nil
}

// entries returns the booked rows in the order of the file, and lists the others.
func (t *sheet) entries(p *page, currency string) (list []entry, err error) {
	var read []entry
	var count debits
	continued := false // whether the row before is the last of them
	pending := false   // whether a heading says that the rows below it are
	for i, r := range slices.Concat(t.above, t.rows) {
		if cells := r.Filled(); len(cells) == 1 && r.Cell(0) != "" {
			pending = pendingHeading.MatchString(fold(cells[0]))
		}
		if i < len(t.above) || t.isOther(r) {
			continue
		}
		if r.Cell(t.day)+r.Cell(t.amount)+r.Cell(t.out) == "" && !slices.ContainsFunc(r.Cells, isDay) { // more text of the movement before
			if last := len(read) - 1; continued {
				read[last].Texts, read[last].Text = append(read[last].Texts, r.Filled()...), read[last].Text+" "+strings.Join(r.Filled(), " ")
			}
			continue
		}
		if account := ibanIn(r.Cell(t.account)); account != "" && p.account != account {
			if p.account != "" {
				return nil, &OtherAccountError{Accounts: []string{p.account, account}}
			}
			p.account = account
		}
		e, err := t.read(r, currency)
		if pending {
			err = fmt.Errorf("%w: it stands under a heading for such rows", errUnbooked)
		} else if err == nil && e.isBalance {
			p.Notes = append(p.Notes, fmt.Sprintf("Line %d is a balance, and no movement: %q.", r.Line, e.Text))
		}
		if continued = err == nil; !continued {
			p.leaveOut(r.Line, r.Filled(), err)
			continue
		}
		if read = append(read, e); e.debit != nil {
			count.count(e.debit)
		}
	}
	for _, e := range read {
		if e.debit != nil {
			out, err := count.signed(e.debit)
			if err != nil {
				p.leaveOut(e.row.Line, e.row.Filled(), err)
				continue
			}
			e.Amount, e.Reversal = e.Amount.Add(e.Amount, out), e.Reversal || out.Sign() > 0
		}
		list = append(list, e)
	}
	return list, nil
}

// isOther reports whether a row is no movement: it repeats the titles, has one remark, or has a total instead of a day.
func (t *sheet) isOther(r table.Row) bool {
	texts := r.Filled()
	if len(texts) == 1 {
		return !strings.ContainsAny(texts[0], ",;\t|0123456789") && r.Cell(t.day) != ""
	}
	day := r.Cell(t.day)
	return slices.EqualFunc(r.Cells, t.titles.Cells, func(cell, title string) bool { return fold(cell) == title }) ||
		sumRow.MatchString(day) || day == "" && !slices.ContainsFunc(r.Cells, isDay) && sumRow.MatchString(strings.Join(texts, " "))
}

// read reads a row with a day.
func (t *sheet) read(r table.Row, currency string) (e entry, err error) {
	e.row, e.Amount, e.Plain = r, new(big.Int), true
	if t.commas && t.titles.Cells != nil && len(table.Row{Cells: r.Cells[min(len(r.Cells), len(t.titles.Cells)):]}.Filled()) > 0 {
		return e, errors.New("it has more cells than there are titles, so a comma may have split an amount: take the file as the bank wrote it")
	}
	for _, column := range append([]int{t.day}, t.statuses...) {
		if statusUnbooked.MatchString(fold(r.Cell(column))) {
			return e, fmt.Errorf("%w: its status is %s", errUnbooked, r.Cell(column))
		}
	}
	if err := checkCurrency(first(r.Cell(t.currency), currency), t.Money); err != nil {
		return e, err
	}
	known := false
	if e.Date, known = table.ParseDay(r.Cell(t.day), t.monthFirst); !known {
		return e, errNoDate
	}
	t.readTexts(&e)
	if e.balance = t.number(r.Cell(t.balance)); e.balance == nil && isAmount(r.Cell(t.balance)) {
		return e, errors.New("its balance cannot be read")
	}
	// A payer can write "balance" too. Her row has an amount beside the balance.
	amount := t.number(r.Cell(t.amount) + r.Cell(t.out))
	if place, is := placeOf(e.Text); is && (e.Party == "" || e.Party == e.Text) && (e.balance == nil || amount == nil || amount.Sign() == 0 || amount.CmpAbs(e.balance) == 0) {
		e.place, e.isBalance = place, true
		return e, t.readBalance(&e)
	}
	for _, column := range t.statuses {
		// An empty status is the usual one, unless the column has a word for that.
		if word := fold(r.Cell(column)); !t.isBooked(word) && (word != "" || slices.ContainsFunc(t.words(column), t.isBooked)) {
			return e, fmt.Errorf("%.40q in the column %q does not say whether it is booked: if it is, add --booked-word %[1]q", r.Cell(column), t.name(column))
		}
	}
	return e, t.readAmounts(&e)
}

// readTexts reads the cells that have no amount, day or word with a meaning.
func (t *sheet) readTexts(e *entry) {
	var texts, ibans []string
	for column, cell := range e.row.Cells {
		if cell == "" || t.ignored[column] || slices.Contains([]int{t.day, t.amount, t.out, t.side, t.balance}, column) || slices.Contains(t.fees, column) || slices.Contains(t.statuses, column) {
			continue
		}
		e.Texts = append(e.Texts, cell)
		if column != t.reference && column != t.account && column != t.currency && (column != t.party || strings.Contains(cell, "/")) && !isDay(cell) {
			texts = append(texts, cell)
		}
		if iban := onlyIBAN(cell); column != t.account && iban != t.Account {
			ibans = filled(append(ibans, iban)...)
		}
	}
	if len(ibans) == 1 {
		e.IBAN = ibans[0]
	}
	e.References, e.Order, e.Party = filled(reference(e.row.Cell(t.reference))), reference(e.row.Cell(t.order)), e.row.Cell(t.party)
	e.Text = first(strings.Join(texts, ", "), e.Party)
}

// placeOf reports whether a text is that of a balance, and whether it opens or closes a period.
func placeOf(text string) (place int, is bool) {
	part := balanceRow.FindStringSubmatch(fold(text))
	switch {
	case part == nil:
		return 0, false
	case part[2]+part[5] != "":
		return -1, true
	case part[3]+part[6] != "":
		return 1, true
	}
	return 0, true
}

// readBalance reads a row with a balance, which may stand in the column of the amounts.
func (t *sheet) readBalance(e *entry) error {
	if e.balance != nil {
		return nil
	}
	if err := t.readAmounts(e); err != nil {
		return err
	}
	if e.balance = e.Amount; e.debit != nil {
		e.balance.Sub(e.balance, new(big.Int).Abs(e.debit))
	}
	e.Amount, e.debit, e.signed = new(big.Int), nil, false
	return nil
}

// readAmounts reads the amount in one or two columns, and the fees.
func (t *sheet) readAmounts(e *entry) (err error) {
	in, out := e.row.Cell(t.amount), e.row.Cell(t.out)
	if strings.Trim(in+out, "-") == "" {
		return errNoAmount
	}
	if strings.Trim(in, "-") != "" {
		if e.Amount, e.signed, err = parseAmount(in, t.Money, t.point); err != nil {
			return err
		}
	}
	if strings.Trim(out, "-") != "" {
		if e.debit, _, err = parseAmount(out, t.Money, t.point); err != nil {
			return err
		}
	}
	word := e.row.Cell(t.side)
	switch cameIn, known := t.cameIn(word); {
	case t.side < 0:
		e.Reversal = t.out >= 0 && e.Amount.Sign() < 0
	case known && cameIn:
		e.Reversal = e.Amount.Sign() < 0
	case known:
		e.Amount, e.debit = new(big.Int), e.Amount
	case !e.signed:
		return fmt.Errorf("%.40q in the column %q does not say whether money came in or went out: name the word for money that came in with --in-word", word, t.name(t.side))
	}
	for _, column := range t.fees {
		fee := new(big.Int)
		if cell := e.row.Cell(column); strings.Trim(cell, "-") != "" {
			if fee = t.number(cell); fee == nil {
				return fmt.Errorf("its fee %.40q cannot be read", cell)
			}
		}
		e.fees = append(e.fees, fee)
	}
	return nil
}

// isNewestFirst reports whether the first row is the last movement.
func isNewestFirst(entries []entry) bool {
	if first, last := entries[0].Date, entries[len(entries)-1].Date; !first.Equal(last) {
		return first.After(last)
	}
	up, down := 0, 0
	for i := 1; i < len(entries); i++ {
		before, after := entries[i-1], entries[i]
		if before.balance == nil || after.balance == nil {
			continue
		}
		change := new(big.Int).Sub(after.balance, before.balance)
		up += explains(after, change)
		down += explains(before, change.Neg(change))
	}
	return down > up
}

// explains rates how well the amount of an entry fits a change of the balance. It may lack its sign.
func explains(e entry, change *big.Int) int {
	switch {
	case e.Amount.Cmp(change) == 0:
		return 2
	case e.Amount.CmpAbs(change) == 0:
		return 1
	}
	return 0
}

// withEnds adds the opening and the closing balance of rows without a day, above or below the movements.
func (t *sheet) withEnds(entries []entry) []entry {
	for _, r := range slices.Concat(t.above, t.rows) {
		cells := r.Filled()
		if len(cells) < 2 || len(cells) > 3 || r.Line > t.titles.Line && isDay(r.Cell(t.day)) {
			continue
		}
		place, _ := placeOf(cells[0])
		amounts := slices.DeleteFunc(cells, func(cell string) bool { return !isAmount(cell) })
		if place == 0 || len(amounts) != 1 {
			continue
		}
		end := entry{Movement: Movement{Amount: new(big.Int)}, balance: t.number(amounts[0]), place: place}
		entries = slices.Insert(entries, max(0, place*len(entries)), end)
	}
	return entries
}

// withFees takes fees into account that the amounts do not include. A credit is what remains of it. The fee of a
// debit is a movement of its own, so that the transfer keeps its amount.
func (t *sheet) withFees(entries []entry) ([]entry, error) {
	counts := make([]debits, len(t.fees))
	for _, e := range entries {
		for i, fee := range e.fees {
			counts[i].count(fee)
		}
	}
	column := slices.IndexFunc(counts, func(d debits) bool { return d != debits{} })
	if column < 0 || titleNet.MatchString(t.titles.Cell(t.amount)) {
		return entries, nil
	}
	var charged []entry
	for _, e := range entries {
		fee := e
		fee.Movement = Movement{Date: e.Date, Amount: new(big.Int), Text: "fee", Texts: []string{fmt.Sprintf("the fee in line %d", e.row.Line)}}
		for i, written := range e.fees {
			if counts[i].minus <= counts[i].plain {
				written = new(big.Int).Neg(written)
			}
			fee.Amount.Add(fee.Amount, written)
		}
		if net := new(big.Int).Add(e.Amount, fee.Amount); fee.Amount.Sign() == 0 || e.Amount.Sign() > 0 && net.Sign() > 0 && !e.Reversal {
			e.Amount, e.Sent = net, e.Amount
			charged = append(charged, e)
			continue
		}
		e.balance = nil
		charged = append(charged, e, fee)
	}
	name := t.name(t.fees[column])
	switch with, without := addsUp(charged), addsUp(entries); {
	case t.Out != "" && t.out < 0 || titleGross.MatchString(t.titles.Cell(t.amount)) || with && !without:
		return charged, nil
	case without && !with:
		return entries, nil
	}
	return nil, fmt.Errorf("the column %[1]q has fees, and no balance shows whether the amounts include them. If the bank took them in addition, add --out-column %[1]q; if they are included, --ignore-column %[1]q", name)
}

var titleGross = regexp.MustCompile(`^(gross|brut)`)

// addsUp reports whether entries have balances, and lead from the first to the last.
func addsUp(entries []entry) bool {
	opening, closing := balancesOf(entries)
	if opening == nil {
		return false
	}
	for _, e := range entries {
		opening.Add(opening, e.Amount)
	}
	return opening.Cmp(closing) == 0
}

// balancesOf returns the balances before the first and after the last movement. They are nil if every row has
// the same one: that is the balance at the time of the download.
func balancesOf(entries []entry) (opening, closing *big.Int) {
	sum, steps, changes := new(big.Int), 0, false
	for _, e := range entries {
		sum.Add(sum, e.Amount)
		if e.balance == nil {
			continue
		}
		if opening == nil {
			opening = new(big.Int).Sub(e.balance, sum)
		} else {
			steps, changes = steps+1, changes || closing.Cmp(e.balance) != 0 || e.Amount.Sign() == 0
		}
		closing, sum = new(big.Int).Set(e.balance), new(big.Int)
	}
	if closing == nil || steps > 0 && !changes {
		return nil, nil
	}
	return opening, closing.Add(closing, sum)
}
