package accounting

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/treasury"
)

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
	next := day(b.period.last(timeOf(b.export.Now)).AddDate(0, 0, 1)) // balances are those at the beginning of a day
	for _, account := range accounts {
		fmt.Fprintf(&text, "%s balance %s  %s %s\n", next, beancountName(account), b.number(b.closing[account]), currency)
	}
	return b.writeWithOwed(out, &text)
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
