package accounting

import (
	"io"
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// WriteTable writes one row for each posting, for a spreadsheet.
func (b *Books) WriteTable(out io.Writer) error {
	rows := [][]string{{"Date", "Receipt", "Party", "Description", "Bank reference", "Account", "Debit", "Credit", "Currency"}}
	for _, t := range b.entries() {
		for _, p := range t.postings {
			debit, credit := b.sides(p.amount)
			rows = append(rows, []string{day(t.at), t.receipt, t.about.party, t.about.text, t.about.reference, p.account, debit, credit, b.money.Symbol})
		}
	}
	for _, t := range b.notes {
		rows = append(rows, []string{day(t.at), "", t.about.party, t.about.text, t.about.reference, "", "", "", b.money.Symbol})
	}
	return table.Sheet{Rows: rows, Numbers: []string{"Debit", "Credit"}}.CSV(out)
}

// WriteBalances writes a trial balance: one row for each account, with the balances at both ends of
// the period and the sums between them.
func (b *Books) WriteBalances(out io.Writer) error {
	rows := [][]string{{"Account", "Type", "Opening debit", "Opening credit", "Debits", "Credits", "Closing debit", "Closing credit", "Currency"}}
	for _, account := range slices.Sorted(maps.Keys(b.closing)) {
		row := []string{account, typeOf(account).name, "", "", "", "", "", "", b.money.Symbol}
		if opening := b.opening[account]; opening != nil {
			row[2], row[3] = b.sides(opening)
		}
		if s := b.turnover[account]; s != nil {
			row[4], _ = b.sides(&s.debits)
			row[5], _ = b.sides(&s.credits)
		}
		row[6], row[7] = b.sides(b.closing[account])
		rows = append(rows, row)
	}
	for _, t := range b.notes {
		text := t.about.text
		if t.about.reference != "" {
			text += ", reference " + t.about.reference
		}
		rows = append(rows, []string{text, "Note", "", "", "", "", "", "", b.money.Symbol})
	}
	return table.Sheet{Rows: rows, Numbers: rows[0][2:8]}.CSV(out)
}

// sides returns an amount as debit or as credit. Zero is empty on both sides.
func (b *Books) sides(amount *big.Int) (debit, credit string) {
	switch amount.Sign() {
	case 1:
		return b.number(amount), ""
	case -1:
		return "", b.number(new(big.Int).Neg(amount))
	}
	return "", ""
}
