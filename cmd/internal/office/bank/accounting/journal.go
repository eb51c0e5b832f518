package accounting

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/treasury"
)

// WriteJournal writes the books as a journal for hledger.
func (b *Books) WriteJournal(out io.Writer) error {
	var text bytes.Buffer
	b.writeHead(&text)
	for _, t := range b.entries() {
		code := ""
		if t.receipt != "" {
			code = "(" + t.receipt + ") "
		}
		fmt.Fprintf(&text, "\n%s * %s%s\n", day(t.at), code, t.about.line())
		for _, p := range t.postings {
			fmt.Fprintf(&text, "    %s  %s\n", p.account, b.amount(p.amount))
		}
	}
	if len(b.closing) > 0 {
		source := "the cluster's ledger"
		if b.followsBank() {
			source = "the bank's recorded statements and " + source
		}
		fmt.Fprintf(&text, "\n%s * committee | closing balances, as in %s\n", day(b.lastDay()), source)
		for _, account := range slices.Sorted(maps.Keys(b.closing)) {
			fmt.Fprintf(&text, "    %s  %s = %s\n", account, b.amount(new(big.Int)), b.amount(b.closing[account]))
		}
	}
	return b.writeWithNotes(out, &text)
}

// writeWithNotes ends a journal with a comment for each note.
func (b *Books) writeWithNotes(out io.Writer, text *bytes.Buffer) error {
	for _, t := range b.notes {
		fmt.Fprintf(text, "\n; %s %s\n", day(t.at), t.about.line())
	}
	_, err := out.Write(text.Bytes())
	return err
}

// writeHead explains the journal and declares its accounts.
func (b *Books) writeHead(text *bytes.Buffer) {
	fmt.Fprintf(text, "; The books of cluster %s %s. Days begin at midnight UTC.\n", b.export.Cluster, b.span())
	text.WriteString("; The number in brackets is that of the receipt: tallyvault receipt get 41 downloads the proof of (41).\n;\n")
	for _, g := range b.groups() {
		fmt.Fprintf(text, "; %-21s  %s\n", g.name, g.meaning)
	}
	text.WriteString("; The treasury has the rest, assets minus liabilities.\n\n")
	fmt.Fprintf(text, "commodity 1000.%s %s\n", strings.Repeat("0", int(b.money.Decimals)), b.commodity())
	for _, account := range slices.Sorted(maps.Keys(b.closing)) {
		fmt.Fprintf(text, "account %s  ; type:%s\n", account, typeOf(account).letter)
	}
}

// span describes the period.
func (b *Books) span() string {
	last := "to " + day(b.lastDay())
	if !b.period.From.IsZero() {
		last = "from " + day(b.period.From) + " " + last
	}
	if !b.period.ended(timeOf(b.export.Now)) {
		last += ", as of log entry " + fmt.Sprint(uint64(b.export.Index))
	}
	return last
}

func (b *Books) amount(minor *big.Int) string { return b.number(minor) + " " + b.commodity() }

// commodity returns the symbol of the money, in quotes if it has other characters than letters.
func (b *Books) commodity() string {
	if strings.ContainsAny(b.money.Symbol, "0123456789") {
		return `"` + b.money.Symbol + `"`
	}
	return b.money.Symbol
}

// line returns a description in one line: the party and, if there is one, the reference come first,
// since hledger shows only the beginning. It replaces the characters with which a comment or a note
// begins in hledger.
func (d description) line() string {
	clean := strings.NewReplacer(";", ",", "|", "/")
	text := d.text
	if d.reference != "" {
		text = d.reference + ", " + text
	}
	return clean.Replace(words.Line(d.party)) + " | " + clean.Replace(words.Line(text))
}

// WriteBeancount writes the books as a ledger for Beancount.
func (b *Books) WriteBeancount(out io.Writer) error {
	currency := strings.ToUpper(b.money.Symbol)
	if len(currency) < 2 { // Beancount wants at least two letters
		currency = treasury.Asset
	}
	var text bytes.Buffer
	fmt.Fprintf(&text, "; The books of cluster %s %s. Days begin at midnight UTC.\n", b.export.Cluster, b.span())
	fmt.Fprintf(&text, "option \"operating_currency\" \"%s\"\n\n", currency)
	first := "1970-01-01"
	if !b.period.From.IsZero() {
		first = day(b.period.From)
	}
	accounts := slices.Sorted(maps.Keys(b.closing))
	for _, account := range accounts {
		fmt.Fprintf(&text, "%s open %s %s\n", first, beancountName(account), currency)
	}
	for _, t := range b.entries() {
		fmt.Fprintf(&text, "\n%s * %s %s\n", day(t.at), quoted(t.about.party), quoted(t.about.text))
		if t.receipt != "" {
			fmt.Fprintf(&text, "  receipt: %s\n", t.receipt)
		}
		if t.about.reference != "" {
			fmt.Fprintf(&text, "  reference: %s\n", quoted(t.about.reference))
		}
		for _, p := range t.postings {
			fmt.Fprintf(&text, "  %s  %s %s\n", beancountName(p.account), b.number(p.amount), currency)
		}
	}
	text.WriteString("\n")
	next := day(b.lastDay().AddDate(0, 0, 1)) // balances are those at the beginning of a day
	for _, account := range accounts {
		fmt.Fprintf(&text, "%s balance %s  %s %s\n", next, beancountName(account), b.number(b.closing[account]), currency)
	}
	return b.writeWithNotes(out, &text)
}

// beancountName returns the name of an account in Beancount. Its parts begin with a capital letter
// and have no dots and underscores. Names have no capital letters, so two of them stay different.
func beancountName(account string) string {
	parts := strings.Split(account, ":")
	for i, part := range parts {
		parts[i] = strings.ToUpper(part[:1]) + strings.NewReplacer(".", "-P-", "_", "-U-").Replace(part[1:])
	}
	return strings.Join(parts, ":")
}

func quoted(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(words.Line(text)) + `"`
}
