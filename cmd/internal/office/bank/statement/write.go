package statement

import (
	"cmp"
	_ "embed" // the page's template
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	tables "github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Text writes the statement for a terminal. The answer to the usual question comes last, where it stays
// visible.
func Text(out io.Writer, d Data, width terminal.Width) error {
	var b strings.Builder
	b.WriteString(d.Title() + "\n" + d.basis() + "\n")
	for _, t := range d.tables() {
		for _, row := range t.Rows {
			for i, cell := range row {
				row[i] = strings.ReplaceAll(cell, "\n", " ")
			}
		}
		b.WriteString("\n" + t.Title + "\n" + t.fit(width))
	}
	for _, note := range d.notes() {
		b.WriteString("\n" + note + "\n")
	}
	b.WriteString("\n" + d.Answer() + "\n")
	_, err := io.WriteString(out, width.Fold(phrase.Escape(b.String())))
	return err
}

// fit aligns a table. On a narrow terminal, its last column wraps unless it has amounts.
func (t table) fit(width terminal.Width) string {
	fitted := words.Table{Header: slices.Clone(t.Head), Rows: t.Rows, Right: t.Sums, Optional: t.Optional}
	if last := len(t.Head) - 1; width != terminal.None && !t.IsSum(last) {
		fitted.Prose = cmp.Or(t.Head[last], "note")
		fitted.Header[last] = fitted.Prose
	}
	return fitted.Fit(width)
}

// Table writes one row for each movement, and then one without an amount for each notice. With readings, it writes one row for each of these instead.
func Table(out io.Writer, d Data) error {
	if d.Readings != nil {
		return readingsTable(out, d)
	}
	rows := [][]string{{"Date", "Time (UTC)", "Reason", "Details", "Amount", "Balance", "Currency", "Other party", "Meter", "Settlement", "Bank reference", "Receipt"}}
	for _, m := range d.Movements {
		at := time.UnixMilli(m.At).UTC()
		rows = append(rows, []string{
			at.Format(time.DateOnly), at.Format(time.TimeOnly), m.Reason, m.Text, d.Money.Plain(m.Amount), d.Money.Plain(m.Balance), d.Money.Symbol,
			m.Other, m.Meter, m.Settlement, m.Reference, fmt.Sprint(uint64(m.Leaf)),
		})
	}
	for _, n := range d.Notices {
		at := time.UnixMilli(n.At).UTC()
		rows = append(rows, []string{at.Format(time.DateOnly), at.Format(time.TimeOnly), n.Event, n.Text, "", "", d.Money.Symbol, "", n.Meter, n.Settlement, n.Reference, fmt.Sprint(uint64(n.Leaf))})
	}
	return tables.Sheet{Rows: rows, Numbers: []string{"Amount", "Balance"}}.CSV(out)
}

func readingsTable(out io.Writer, d Data) error {
	rows := [][]string{{"Reading", "Meter", "Measured (UTC)", "Register", "Result", "Reason", "Receipt"}}
	for _, r := range d.Readings {
		register, receipt := d.provenRegister(r)
		rows = append(rows, []string{
			fmt.Sprintf("%s/%d", r.Market, r.Number), r.Meter, time.UnixMilli(r.MeasuredAt).UTC().Format(time.DateTime),
			strings.ReplaceAll(register, ",", ""), r.Status, r.Cause, receipt,
		})
	}
	return tables.Sheet{Rows: rows, Numbers: []string{"Register"}}.CSV(out)
}

// The page is one file without scripts, fonts, pictures or network access, and people print it.
var (
	//go:embed page.html
	pageText string
	//go:embed style.css
	style string

	page = template.Must(template.Must(template.New("style").Parse(style)).New("page").Parse(pageText))
)

// Page writes the statement for printing.
func Page(out io.Writer, d Data, made time.Time) error {
	shown := struct {
		Data
		Basis, Made string
		Tables      []table
		Notes       []string
	}{d, d.basis(), words.Time(made.UnixMilli() / 1000 * 1000), d.tables(), d.notes()}
	if err := page.Execute(out, shown); err != nil {
		return fmt.Errorf("write the page: %w", err)
	}
	return nil
}

// IsSum reports to the page's template whether a column has amounts.
func (t table) IsSum(column int) bool { return slices.Contains(t.Sums, column) }
