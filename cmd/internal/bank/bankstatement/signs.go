package bankstatement

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
)

var (
	// wordIn and wordOut match the words that banks write in a column for the sign.
	wordIn  = regexp.MustCompile(`^(\+|c|cr|crdt|credit|crédit|credito|crédito|k|kredit|kreedit|h|haben|haber|avere|bij|in|incoming|eingang|gutschrift|deposit|ma)$`)
	wordOut = regexp.MustCompile(`^(-|d|dr|db|dbit|debit|débit|debito|débito|debet|deebet|s|soll|debe|dare|af|out|outgoing|ausgang|belastung|lastschrift|withdrawal|wn)$`)
	// titleSide matches the title of that column.
	titleSide = regexp.MustCompile(`^([dcsh]|dr|cr)[ /-]?([dcksh]|cr|dr)$|(deb|soll|\baf\b).*(cred|kre|haben|bij)|(cred|haben).*(deb|soll)|cdtdbt|^sign$|direction|richtung|^sens$|^in ?/ ?out$`)
	// titleKind matches that of a column which may have such words.
	titleKind = regexp.MustCompile(`(typ|type|tipo|kind|soort|rodzaj|\bart|sart)$`)
	// oneWord matches a cell that could be a word for the sign in any language.
	oneWord = regexp.MustCompile(`^\pL{1,16}\.?$`)
)

// cameIn reports what a word in the column for the sign means.
func (t *sheet) cameIn(word string) (in, known bool) {
	if word = fold(word); t.In != "" {
		return word == fold(t.In), word != ""
	}
	return wordIn.MatchString(word), wordIn.MatchString(word) || wordOut.MatchString(word)
}

// findSide finds the column with words for the sign. If amounts have no sign and a column could have such words, it asks.
func (t *sheet) findSide() error {
	if t.out >= 0 {
		return nil
	}
	known := func(word string) bool {
		in, known := t.cameIn(word)
		return in || known && t.In == ""
	}
	signed := t.hasSigns(t.amount)
	if t.side = t.one(titleSide); t.side == t.amount || t.side < 0 {
		t.side = t.having(known)
	}
	unclear := -1
	for column := range t.width {
		if t.side >= 0 || signed && t.In == "" || !t.isFree(column) {
			continue
		}
		switch list := t.words(column); {
		case slices.ContainsFunc(list, known):
			t.side = column
		case t.balance >= 0 || len(list) == 0:
		case titleKind.MatchString(t.titles.Cell(column)) || len(list) > 1 && only(list, oneWord.MatchString):
			unclear = column
		}
	}
	switch {
	case t.side >= 0:
	case t.In != "":
		return fmt.Errorf("no column has the word %q: leave out --in-word, or check its spelling", t.In)
	case unclear >= 0:
		return fmt.Errorf("no amount has a sign, and the column %q has %s. If one word marks money that came in, name it with --in-word. If all of it came in, add --ignore-column %q",
			t.name(unclear), strings.Join(t.words(unclear), ", "), t.name(unclear))
	}
	return nil
}

// debits counts the amounts with and without a minus among those that the file marks as debits in another way. Some
// banks write the minus always, and the others only when they take a debit back.
type debits struct{ minus, plain int }

func (d *debits) count(amount *big.Int) {
	switch amount.Sign() {
	case -1:
		d.minus++
	case 1:
		d.plain++
	}
}

// signed returns the movement of such an amount: below zero, unless it takes a debit back.
func (d debits) signed(amount *big.Int) (*big.Int, error) {
	switch {
	case d.minus <= d.plain:
		return new(big.Int).Neg(amount), nil
	case amount.Sign() > 0:
		return nil, errors.New("it is a debit without a minus, and most have one: it is not clear whether it takes one back")
	}
	return amount, nil
}

// findSigns takes the signs from the balance if the amounts have none. That of the oldest movement stays
// unknown then.
func (t *sheet) findSigns(entries []entry, p *page) []entry {
	if t.out >= 0 || t.side >= 0 || slices.ContainsFunc(entries, func(e entry) bool { return e.signed }) {
		return entries
	}
	wentOut := false
	for i := 1; i < len(entries); i++ {
		before, e := entries[i-1].balance, entries[i]
		if before != nil && e.balance != nil && e.Amount.Sign() != 0 && new(big.Int).Sub(before, e.Amount).Cmp(e.balance) == 0 {
			e.Amount.Neg(e.Amount)
			wentOut = true
		}
	}
	if oldest := &entries[0]; wentOut && oldest.Amount.Sign() != 0 {
		p.leaveOut(oldest.row.Line, oldest.row.Filled(), errors.New("no column shows whether this money came in or went out"))
		oldest.Amount = new(big.Int)
	}
	return entries
}
