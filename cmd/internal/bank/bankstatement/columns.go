package bankstatement

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
)

// Titles of columns, in lower case.
var (
	titleDay     = regexp.MustCompile(`date|datum|buchungstag|valuta|fecha|^data|^tag$`)
	titleAmount  = regexp.MustCompile(`amount|betrag|umsatz|montant|importe|importo|bedrag|kwota|belopp|beløb|^value$|^wert$|^valor`)
	titleOut     = regexp.MustCompile(`paid out|money out|withdraw|debit|débit|soll|ausgang|belastung|lastschrift|cargo|addebit|^dare|uitga|^af$|^out$`)
	titleIn      = regexp.MustCompile(`paid in|money in|deposit|credit|crédit|haben|eingang|gutschrift|abono|accredit|^avere|^bij$|^in$`)
	titleBalance = regexp.MustCompile(`balance|saldo|solde|kontostand`)
	// exactAmount matches titles that mean nothing but the amount, such as "Betrag (EUR)".
	exactAmount = regexp.MustCompile(`^(amount|betrag|umsatz|montant|importe|importo|bedrag|kwota|belopp|beløb)( ?\(.*\)| in eur| eur)?$`)
)

// findColumns finds the columns with amounts and balances.
func (t *table) findColumns(chosen Columns) (err error) {
	if chosen.Amount != "" || chosen.Out != "" {
		return t.choose(chosen)
	}
	amounts := t.titled(titleAmount)
	if exact := t.titled(exactAmount); len(exact) == 1 {
		amounts = exact
	}
	if balances := t.titled(titleBalance); len(balances) > 0 {
		t.balance = balances[0]
	}
	out, in := t.all(titleOut), t.all(titleIn) // also if no money went out in this month
	switch {
	case len(amounts) == 0 && len(out) == 1 && len(in) == 1 && out[0] != in[0]:
		t.amount, t.out = in[0], out[0]
		return nil
	case len(amounts) == 0:
		amounts = slices.DeleteFunc(t.numeric(), func(column int) bool { return column == t.balance })
	}
	if len(amounts) > 1 {
		amounts = t.explained(amounts)
	}
	if len(amounts) != 1 {
		return fmt.Errorf("it is not clear which column has the amounts: name it with --amount-column, and one for money that went out with --out-column. There are %s", strings.Join(t.names(), ", "))
	}
	t.amount = amounts[0]
	t.findSide()
	return nil
}

// choose takes the columns that somebody named.
func (t *table) choose(chosen Columns) error {
	t.amount = -1
	for _, c := range []struct {
		title  string
		column *int
	}{{chosen.Amount, &t.amount}, {chosen.Out, &t.out}} {
		if c.title == "" {
			continue
		}
		if *c.column = slices.Index(t.names(), strings.ToLower(strings.TrimSpace(c.title))); *c.column < 0 {
			return fmt.Errorf("there is no column %q. There are %s", c.title, strings.Join(t.names(), ", "))
		}
	}
	if balances := t.titled(titleBalance); len(balances) > 0 && balances[0] != t.amount {
		t.balance = balances[0]
	}
	if t.out < 0 {
		t.findSide()
	}
	return nil
}

// names returns the titles of the columns, or their numbers.
func (t *table) names() []string {
	names := make([]string, t.width())
	for i := range names {
		if names[i] = t.titles.cell(i); names[i] == "" {
			names[i] = fmt.Sprint(i + 1)
		}
	}
	return names
}

// all returns the columns with such a title.
func (t *table) all(title *regexp.Regexp) (list []int) {
	for column, text := range t.titles.cells {
		if title.MatchString(text) {
			list = append(list, column)
		}
	}
	return list
}

// titled returns the columns with such a title that have amounts.
func (t *table) titled(title *regexp.Regexp) []int {
	amounts := t.numeric()
	return slices.DeleteFunc(t.all(title), func(column int) bool { return !slices.Contains(amounts, column) })
}

// numeric returns the columns that have amounts, apart from days.
func (t *table) numeric() (list []int) {
	for column := range t.width() {
		amounts, others := 0, 0
		for _, r := range t.rows {
			cell := r.cell(column)
			if _, _, err := parseAmount(cell, t.money); err == nil && !isDay(cell, t.monthFirst) {
				amounts++
			} else if cell != "" {
				others++
			}
		}
		if column != t.day && amounts > 0 && (amounts >= others || t.titles.cells != nil) {
			list = append(list, column)
		}
	}
	return list
}

// explained returns the columns of which another column is the balance. It sets that column.
func (t *table) explained(columns []int) (list []int) {
	balances := t.numeric()
	if t.balance >= 0 {
		balances = []int{t.balance}
	}
	found := -1
	for _, column := range columns {
		for _, balance := range balances {
			if column == balance {
				continue
			}
			if up, down := t.steps(column, balance); max(up, down) > 0 && max(up, down) == len(t.rows)-1 {
				list, found = append(list, column), balance
			}
		}
	}
	if len(list) == 1 {
		t.balance = found
		return list
	}
	return columns
}

// steps counts the rows whose amount is the change of the balance, if the oldest row is the first one, and
// if it is the last one. Signs do not count.
func (t *table) steps(amount, balance int) (up, down int) {
	for i := 1; i < len(t.rows); i++ {
		before, _, err := parseAmount(t.rows[i-1].cell(balance), t.money)
		after, _, err2 := parseAmount(t.rows[i].cell(balance), t.money)
		if err != nil || err2 != nil {
			continue
		}
		change := new(big.Int).Sub(after, before)
		if a, _, err := parseAmount(t.rows[i].cell(amount), t.money); err == nil && a.CmpAbs(change) == 0 {
			up++
		}
		if a, _, err := parseAmount(t.rows[i-1].cell(amount), t.money); err == nil && a.CmpAbs(change) == 0 {
			down++
		}
	}
	return up, down
}

// findSide finds a column that has nothing but words for the sign.
func (t *table) findSide() {
	for column := range t.width() {
		words := 0
		for _, r := range t.rows {
			if _, known := sides[strings.ToUpper(r.cell(column))]; known {
				words++
			} else if r.cell(column) != "" {
				words = -len(t.rows)
			}
		}
		if words > 0 && column != t.day && column != t.amount {
			t.side = column
			return
		}
	}
}
