package treasury

import (
	"cmp"
	"crypto/sha256"
	"strings"
	"unicode"
)

// Invoice identifies what a payment is for, so that people notice when one invoice is paid twice.
// It is a hash of the destination, the amount and the text, separated by line feeds. The text is
// the memo, or the title of a payment without one. Only its letters and digits count, without upper
// and lower case. No rule uses it: the same invoice may be right.
func (b Body) Invoice() [sha256.Size]byte {
	text := cmp.Or(plainText(b.Memo), plainText(b.Title))
	return sha256.Sum256([]byte(string(b.Destination) + "\n" + b.Amount.String() + "\n" + text))
}

// InvoiceFilter selects the payments that may be for the same invoice, since they are under way or were
// made, and have the same recipient and amount. They are if their [Body.Invoice] is equal, too.
func (b Body) InvoiceFilter() Filter {
	return Filter{
		Destination: b.Destination, MinAmount: b.Amount, MaxAmount: b.Amount,
		Statuses: []Status{Draft, Voting, Queued, Timelocked, Executed, Finalized},
	}
}

func plainText(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return -1
	}, text)
}
