package lineplan

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sepa"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/bankstatement"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/matching"
	"github.com/tallyvault/tallyvault/cmd/internal/review/banklines"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// The most bytes that the cluster accepts in the texts of a line.
const (
	textBytes = 256
	idBytes   = treasury.MaxReference
)

// separator stands between the cells of a line's text.
const separator = " | "

// An entry is a line of a file, with the payments in it.
type entry struct {
	line   treasury.Line // without a number, a revision and a state
	parts  []bankstatement.Movement
	stored *treasury.Line // or nil, if the cluster does not have it
	// isUnsure is set if the entry is one of several equal ones that differ, and nothing shows which of them are stored.
	isUnsure bool
}

// entriesOf returns the entries of a statement, in its order.
func entriesOf(s bankstatement.Statement, bankAccount string) (list []*entry) {
	sums := map[*big.Int]*entry{} // the parts of a sum share its amount
	for _, m := range s.Movements {
		if m.Sum == nil {
			list = append(list, &entry{parts: []bankstatement.Movement{m}})
			continue
		}
		if sums[m.Sum.Amount] == nil {
			sums[m.Sum.Amount] = new(entry)
			list = append(list, sums[m.Sum.Amount])
		}
		sums[m.Sum.Amount].parts = append(sums[m.Sum.Amount].parts, m)
	}
	// If a statement is missing between those of an archive, nobody knows the balance after a line.
	hasBalances := s.Opening != nil && s.Missing().Sign() == 0
	total := new(big.Int)
	for _, e := range list {
		e.describe(bankAccount)
		if total.Add(total, e.amount()); hasBalances {
			e.line.Evidence.Balance = new(big.Int).Add(s.Opening, total).String()
		}
	}
	return list
}

func (e *entry) amount() *big.Int {
	sum := new(big.Int)
	for _, m := range e.parts {
		sum.Add(sum, m.Amount)
	}
	return sum
}

// isOnlyNotified reports whether no statement in the file has the entry.
func (e *entry) isOnlyNotified() bool { return e.parts[0].OnlyNotified }

// references returns the bank's references of the entry. Its own one is the last.
func (e *entry) references() []string {
	m := e.parts[0]
	if m.Sum != nil {
		return words.Each(m.SumReferences(), func(r string) string { return plain(r, idBytes) })
	}
	return words.Each(m.References, func(r string) string { return plain(r, idBytes) })
}

func (e *entry) describe(bankAccount string) {
	m, amount := e.parts[0], e.amount()
	e.line = treasury.Line{
		BankAccount: bankAccount, Day: m.Date.Format(time.DateOnly), Credit: amount.Sign() > 0, Amount: matching.Noted(amount, "").Amount,
		Evidence: treasury.LineEvidence{Format: m.Format(), ID: m.Identity().String()},
	}
	if references := e.references(); len(references) > 0 {
		e.line.Evidence.ID = references[len(references)-1]
	}
	// The free text comes last, since a long one is cut.
	cells := []string{m.Party, m.IBAN, m.Order, m.Returned, m.Text}
	if m.IBAN != "" {
		cells[4] = strings.Replace(m.Text, m.IBAN+", ", "", 1) // the text of a table has all its cells
	}
	if strings.Contains(m.Text, m.Order) {
		cells[2] = ""
	}
	if m.Batch {
		cells = slices.Insert(cells, 0, m.File)
	}
	if len(e.parts) > 1 {
		parties := strings.Join(words.Each(e.parts, func(part bankstatement.Movement) string { return part.Party }), " ")
		cells = []string{m.File, fmt.Sprintf("%d payments %s", len(e.parts), parties)}
	}
	cells = slices.DeleteFunc(words.Each(cells, strings.TrimSpace), func(cell string) bool { return cell == "" })
	e.line.Evidence.Text = plain(strings.Join(cells, separator), textBytes)
}

// plain returns the beginning of a text, with spaces for the characters that the cluster refuses.
func plain(text string, most int) string {
	text = strings.Map(func(c rune) rune {
		if !genesis.PlainText(string(c), utf8.UTFMax) {
			return ' '
		}
		return c
	}, text)
	text = strings.Join(strings.Fields(text), " ")
	return strings.TrimSpace(strings.ToValidUTF8(text[:min(len(text), most)], ""))
}

// movementOf returns what a stored line still says of its movement.
func movementOf(n treasury.Line) bankstatement.Movement {
	day, _ := time.Parse(time.DateOnly, n.Day) // the cluster has checked it
	cells := strings.Split(n.Evidence.Text, separator)
	m := bankstatement.Movement{Date: day, Amount: banklines.Signed(n), Text: cells[len(cells)-1], Texts: cells}
	if len(cells) > 1 {
		m.Party = cells[0]
	}
	for _, cell := range cells {
		if to, err := sepa.FindRecipient(cell); err == nil && to.Name == "" && !n.Credit {
			m.IBAN = to.IBAN
		}
	}
	if _, isRow := bankstatement.ParseIdentity(n.Evidence.ID); !isRow && n.Evidence.ID != "" {
		m.References = []string{n.Evidence.ID}
	}
	return m
}
