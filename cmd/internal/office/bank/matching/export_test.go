package matching

// ModelBank gives the bank of the model to the tests that also need the books, whose package imports this one.
type ModelBank struct{ bank }

// ShellWord matches a word of a printed command.
var ShellWord = shellWord

// Book adds an entry on a day of December, and returns the bank's reference.
func (b *ModelBank) Book(day int, cents int64, iban, text string) string {
	b.add(day, false, payment{amount: cents, sent: max(cents, -cents), currency: "EUR", iban: iban, text: text})
	return b.entries[len(b.entries)-1].reference
}

// Balance returns that at the end of a day.
func (b *ModelBank) Balance(day int) int64 { return balance(b.entries, day+1) }

// Statement returns some days as camt.053, or as MT940 without the IBANs of recipients.
func (b *ModelBank) Statement(from, to int, withIBANs bool) string {
	if withIBANs {
		return camt(b.entries, from, to, "053", true)
	}
	return mt940(b.entries, from, to)
}
