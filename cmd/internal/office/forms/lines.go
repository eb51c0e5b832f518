package forms

import (
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
)

// wholeStatement is the form that replaces those for the deposits and for the transfers of a statement.
const wholeStatement = "record-lines"

// lineForms record the bank's statement, and decide or correct its lines.
func lineForms() []Form {
	const verb, line = "treasury record-statement --post", "Its day and amount, such as 2027-01-29:+250.00, or the bank's reference."
	rules := words.RulesNeeded(new(fsm.RecordStatement))
	file := statementFile
	file.Use = Argument
	iban := Field{Name: "iban", Label: "IBAN of the bank account", Hint: "A CSV file needs it, unless this computer has saved it.", Optional: true}
	bankAccount := Field{Name: "bank-account", Label: "Bank account", Hint: "Only if the committee has several.", Optional: true}
	decision := Field{
		Name: "decide", Label: "Decision", Optional: true,
		Hint: "The line, an equals sign, and an account, the IDs of payments, or noted. For example: 2027-01-29:+250.00=treasury",
	}
	reopen := Field{Name: "reopen", Label: "Line to reopen", Hint: line}
	return []Form{{
		ID: wholeStatement, Title: "Record a bank statement", Group: groupPaying, Roles: admins, Rules: rules, Then: approval,
		About: "This books its deposits, fees and transfers, and asks you about each line in doubt. A line counts once, so you can upload a statement twice.",
		Words: verb, Fields: slices.Concat([]Field{file, iban, folded(decision), folded(reopen)}, readingOptions("bank-account", "equal-lines")),
	}, {
		ID: "decide-line", Title: "Decide a line of the bank", Group: groupMoney, Roles: admins, Rules: rules, Then: approval,
		About: "You are asked about each undecided line that has no decision here.",
		Words: verb, Fields: []Field{decision, bankAccount},
	}, {
		ID: "reopen-line", Title: "Reopen a line of the bank", Group: groupMoney, Roles: admins, Rules: rules, Then: approval,
		About: "For a line that was decided wrongly. Its bookings are taken back, and you are asked about it again.",
		Words: verb, Fields: []Field{reopen, bankAccount},
	}, {
		ID: "void-line", Title: "Void a line of the bank", Group: groupMoney, Roles: admins, Rules: rules, Then: approval,
		About: "For a recorded line that the bank does not have. Its bookings are taken back.",
		Words: verb, Fields: []Field{{Name: "void", Label: "Line to void", Hint: line}, bankAccount},
	}}
}
