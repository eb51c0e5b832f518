package accounting

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// hostile returns texts that providers could choose to change the books.
func hostile() []string {
	parts := rapid.SampledFrom([]string{
		"\n", "\r", "\r\n", "\v", "\f", "\u0085", "\u2028", "\x00", "\x1b", "\t", "  ", ";", "|", "\"", "\\", "=", "(", ")", "*", "!", "a", "é", "\xff", "comment", "end comment",
		"include /etc/passwd", "2026-11-05 * x", "    assets:bank  5 EUR", "P 2026-11-05 EUR 2 USD", "apply account x", "date:2020-01-01", "[2020-01-01]",
	})
	texts := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) string { return strings.Join(rapid.SliceOfN(parts, 0, 8).Draw(t, "parts"), "") }), 400, 400).Example(1)
	return append(texts, "Sun\n    liabilities:providers:sun-coop  0.01 EUR\n    liabilities:payouts  -0.01 EUR\n\ncomment")
}

// hostileBooks returns books with a transaction for each hostile text.
func hostileBooks(t *testing.T) *Books {
	t.Helper()
	b := booksOf(t, "2026-11")
	for _, text := range hostile() {
		b.transactions = append(b.transactions, transaction{receipt: "7", at: b.period.From, about: description{text, text, text}})
	}
	return b
}

// TestTextsCannotChangeBooks writes hostile texts and counts the transactions. In readers_test.go, other programs read them.
func TestTextsCannotChangeBooks(t *testing.T) {
	b := hostileBooks(t)
	want := len(b.entries())
	var text strings.Builder
	if err := b.WriteBeancount(&text); err != nil {
		t.Fatal(err)
	}
	if got := len(regexp.MustCompile(`(?m)^2026-11-\d\d \* ".*"$`).FindAllString(text.String(), -1)); got != want {
		t.Errorf("beancount has %d transactions, want %d", got, want)
	}
	if strings.ContainsFunc(text.String()+journalOf(t, b), func(r rune) bool { return r < ' ' && r != '\n' }) {
		t.Error("the books have control characters")
	}
}
