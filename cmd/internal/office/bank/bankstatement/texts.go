package bankstatement

import (
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// textReader reads the cells that have no amount and no word with a meaning.
type textReader struct {
	lineReader
	isText   []bool // by column
	marker   marker
	layout   string
	unsigned bool
}

func (t *sheet) textReaderFor(r *reading) textReader {
	taken := slices.Concat(r.numbersIn(), []int{t.day, r.side}, t.money.fees, t.statuses)
	tr := textReader{lineReader: t.readerFor(r), isText: make([]bool, t.width), layout: t.describeLayout()}
	tr.unsigned = t.isUnsigned(r) && r.fit != fits
	for column := range tr.isText {
		tr.isText[column] = !t.ignored[column] && !slices.Contains(taken, column)
	}
	tr.marker = t.markerFor(tr.isText)
	return tr
}

func (tr textReader) movement(e entry) Movement {
	l := &tr.lines[e.index]
	m := Movement{Date: l.date, Amount: new(big.Int).Set(e.amount), Balance: e.balance, Reversal: e.reversal, Plain: true}
	var texts, ibans []string
	for column, cell := range l.Cells {
		if cell == "" || !tr.isText[column] {
			continue
		}
		m.Texts = append(m.Texts, cell)
		if tr.isWrittenByPayer(column, cell) {
			texts = append(texts, cell)
		}
		if iban := onlyIBAN(cell); column != tr.account && iban != tr.Account {
			ibans = filled(append(ibans, iban)...)
		}
	}
	if len(ibans) == 1 {
		m.IBAN = ibans[0]
	}
	m.References = filled(reference(l.Cell(tr.reference)))
	m.Order = reference(l.Cell(tr.order))
	m.Party = l.Cell(tr.party)
	m.Text = first(strings.Join(texts, ", "), m.Party)
	m.Marks, m.Weak = tr.marker.read(l)
	m.Layout = tr.layout
	m.Unsigned = tr.unsigned
	tr.addMoreText(&m, e.index+1)
	return m
}

func (tr textReader) isWrittenByPayer(column int, text string) bool {
	switch {
	case tr.texts != nil:
		return slices.Contains(tr.texts, column)
	case column == tr.reference, column == tr.account, column == tr.currency:
		return false
	case column == tr.party:
		return strings.Contains(text, "/")
	}
	return !cell.IsDay(text)
}

// addMoreText adds the lines below a movement that have neither a day nor an amount.
func (tr textReader) addMoreText(m *Movement, from int) {
	for i := from; i < len(tr.lines) && tr.lines[i].kind == undated; i++ {
		l := &tr.lines[i]
		if l.Cell(tr.day) != "" || !tr.isBlank(i) || !at(tr.balances, i).isBlank() {
			return
		}
		m.Texts = append(m.Texts, l.Filled()...)
		m.Text += " " + strings.Join(l.Filled(), " ")
	}
}

// describeLayout returns [Movement.Layout].
func (t *sheet) describeLayout() string {
	if t.titles.Cells == nil {
		return strconv.Itoa(t.width)
	}
	return strings.Join(slices.Sorted(slices.Values(t.titles.Filled())), "|")
}
