package forms

import (
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// takes ends the description of a download of transfers, whose signature has no question.
const takes = " From protocol version 4 on, your key signs that you have taken them, so that no other admin gets them."

func payingForms() []Form {
	claims := []Field{
		oneClaim, orMonth,
		{Name: "share", Label: "Pay only this percentage (--share)", Hint: "The rest is retained for the next part.", Seldom: true},
		{Name: "part", Label: "Part (--part)", Hint: "1 pays what is released of an open claim. 2 is the next transfer after that one.", Seldom: true},
	}
	return []Form{{
		ID: "pay", Title: "Pay claims", Group: groupPaying, Roles: admins,
		About: "This records a transfer for each claim whose money is released. No claim can be paid twice.",
		Then:  approval + " Then download the transfers for the bank.", Next: "transfers",
		Words: "claim pay --post", Fields: slices.Concat(claims, sepaChecks()),
	}, {
		ID: "transfers", Title: "Download the list of transfers", Group: groupPaying, Roles: admins,
		About: "It has each approved transfer that the bank has not confirmed yet, except those of your SEPA files. Check which of them you have made." + takes,
		Then:  "When the bank has paid, record its statement.", Next: "record-statement",
		Words: "claim pay", Out: "transfers-{object}{month}.{ending}", OnlyReads: true,
		Fields: slices.Concat(claims, []Field{sheetFormat}, replacement()),
	}, {
		ID: "sepa", Title: "Download a SEPA file", Group: groupPaying, Roles: admins,
		About: "In euros, the bank takes the transfers as a file. Download it before any list, and upload it only once." + takes,
		Then:  "When the bank has paid, record its statement.", Next: "record-statement",
		Words: "claim pay --format=sepa", Out: "transfers-{object}{month}.xml", OnlyReads: true,
		Fields: slices.Concat(claims, payingAccount(), replacement()),
	}, {
		ID: "record-statement", Title: "Record transfers from a statement", Group: groupPaying, Roles: admins, Successor: wholeStatement, Then: approval,
		About: "This finds the transfers that were paid, failed or came back. You can upload a statement twice.",
		Words: "treasury record-payout --post", Fields: statementFields(),
	}, {
		ID: "payouts", Title: "Pay withdrawals, or repeat failed transfers", Group: groupPaying, Roles: admins, Then: approval,
		About: "This records a transfer for each withdrawal, and for each approved payment to a payee.",
		Words: "treasury payouts --post", Fields: []Field{
			{Name: "retry", Label: "Also repeat the transfers that failed (--retry)", Kind: Switch},
			{Name: "by-hand", Label: "I make the transfers from a list, and not with a SEPA file (--by-hand)", Kind: Switch},
			{Name: "holder-address", Seldom: true},
		},
	}, {
		ID: "payouts-list", Title: "Download the list of an order", Group: groupPaying, Roles: admins,
		About: "It has the transfers that were approved together. Make each of them once." + takes,
		Then:  "When the bank has paid, record its statement.", Next: "record-statement",
		Words: "treasury payouts --format=csv", Out: "{again}.csv", OnlyReads: true, Fields: append([]Field{fileID("TV2612233F9A")}, replacement()...),
	}, {
		ID: "payouts-sepa", Title: "Download the SEPA file of an order", Group: groupPaying, Roles: admins,
		About: "It has the transfers that were approved together. Upload it to the bank only once." + takes,
		Then:  "When the bank has paid, record its statement.", Next: "record-statement",
		Words: "treasury payouts --format=sepa", Out: "{again}.xml", OnlyReads: true,
		Fields: slices.Concat([]Field{fileID("TV-20261223-221530-3F9A")}, payingAccount(), replacement()),
	}}
}

// replacement returns the fields with which a download replaces an earlier one.
func replacement() []Field {
	return []Field{{
		Name: "not-at-bank", Label: "The bank never got the earlier file or list (--not-at-bank)", Kind: Switch, Seldom: true,
		Hint: "This download replaces it, without the transfers that were recorded as failed. If the bank did get it, the others can be paid twice.",
	}, {
		Name: "take-from", Label: "The admin whose transfers you take over (--take-from)", Seldom: true,
		Hint: "Only if another admin has taken them. Ask the bank first, and tick the box above.",
	}}
}

func fileID(example string) Field {
	return Field{Name: "again", Label: "ID", Hint: "The page of each of its transfers fills it in. It looks like " + example}
}

// sepaChecks returns the fields with which a payment leaves out the accounts that a SEPA file cannot have.
func sepaChecks() []Field {
	format := Field{Name: "format", Label: "The bank will get", Kind: Choice, Options: []Option{
		{"", "single transfers"}, {"sepa", "a SEPA file: check the accounts now"},
	}}
	fields := append([]Field{format}, payingAccount()...)
	for i := range fields {
		fields[i].Seldom = true
	}
	return fields
}

func moneyForms() []Form {
	return []Form{{
		ID: "deposit", Title: "Record a deposit", Group: groupMoney, Roles: admins, Then: approval,
		About: "Money that has arrived on the committee's bank account.",
		Words: "deposit --post", Fields: []Field{account, amount, bankReference},
	}, {
		ID: "deposit-statement", Title: "Record deposits from a statement", Group: groupMoney, Roles: admins, Successor: wholeStatement, Then: approval,
		About: "This finds the payments whose text names an account, such as payer/grant. You decide the others.",
		Words: "deposit --post", Fields: statementFields(),
	}, {
		ID: "withdraw", Title: "Ask for a payout", Roles: parties,
		About: "The amount is reserved immediately, and the admins make the transfer.",
		Words: "treasury withdraw", Fields: []Field{
			amount, {Name: "payee", Label: "Holder and bank account", Hint: "Leave it empty if the admins have registered your account.", Optional: true},
		},
	}, {
		ID: "cancel-withdrawal", Title: "Cancel your request", Roles: parties,
		About: "The money returns to your account immediately.",
		Words: "treasury cancel-withdrawal", Fields: []Field{object("Withdrawal")},
	}}
}

// bankRowForms decide the open rows of a statement, and the transfers that have failed.
func bankRowForms() []Form {
	result := Field{Name: "result", Label: "Result", Kind: Choice, Options: []Option{{"paid", "Paid"}, {"failed", "Failed"}, {"unknown", "Unknown"}}}
	return []Form{{
		ID: "reverse", Title: "Reverse a deposit", Group: groupMoney, Roles: admins, Then: approval,
		About:  "For a deposit that was wrong, or that the bank has reversed.",
		Words:  "deposit --post -- reverse",
		Fields: []Field{{Name: "object", Label: "Reference of the deposit", Use: Argument}, optional(account), optional(amount), note},
	}, {
		ID: "debit", Title: "Book a debit", Roles: admins, Then: approval,
		About: "Money that is gone from the bank account, such as a fee. An account that lacks it owes it.",
		Words: "treasury debit --post", Fields: []Field{account, amount, bankReference, note},
	}, {
		ID: "record-result", Title: "Record the result of a transfer", Roles: admins, Then: approval,
		Words:  "treasury record-payout --post",
		Fields: []Field{{Name: "object", Label: "Id of the withdrawal", Use: Argument}, {Name: "reference", Label: "Reference of the transfer"}, result},
	}, {
		ID: "record-lost", Title: "Record or drop a debit without a withdrawal", Roles: admins, Then: approval,
		About: "Paid debits the account for a transfer whose record was lost. Failed drops such a debit, or an owed correction.",
		Words: "treasury record-payout --post", Fields: []Field{
			{Name: "lost", Label: account.Label, Hint: account.Hint, Suggests: account.Suggests},
			amount,
			{Name: "payee", Label: "Recipient", Optional: true},
			{Name: "reference", Label: "Reference"},
			result,
		},
	}, {
		ID: "recall", Title: "Cancel the transfer", Roles: admins, Then: approval,
		About: "Its money returns to the account, and can be paid again.",
		Words: "treasury recall --post", Fields: []Field{object("Withdrawal")},
	}}
}

func treasuryForms() []Form {
	open := Field{Name: "open", Label: "Open the vote now", Hint: "Otherwise it stays a draft.", Kind: Switch}
	return []Form{{
		ID: "propose", Title: "Propose a payment from the treasury", Group: groupMoney, Roles: admins,
		About: "The members of the treasury then vote on this disbursement.",
		Then:  "The page Treasury shows what it waits for.",
		Words: "treasury submit", Fields: []Field{
			{Name: "to", Label: "Recipient", Hint: "The name of a provider, a payer or a registered payee.", Suggests: "party"},
			amount,
			{Name: "title", Label: "Purpose"},
			{Name: "invoice", Label: "Invoice number", Hint: "For several, write NUMBER=AMOUNT for each, with commas between them.", Optional: true},
			{Name: "memo", Label: "Memo", Hint: "The recipient's bank statement shows it.", Optional: true},
			{
				Name: "besides", Label: "Owed besides", Seldom: true, Suggests: "disbursement",
				Hint: "An earlier payment with the same invoice number, such as the first instalment.",
			},
			{
				Name: "after", Label: "Comes after", Optional: true, Suggests: "disbursement",
				Hint: "A payment that must be final first. Pick it from the list that appears as you type its title, or enter IDs with commas between them.",
			},
			open,
		},
	}, {
		ID: "repeat", Title: "Repeat the payment", Roles: admins,
		About: "This proposes it again with the same invoice, to the bank account that the payee has now. It can be repeated only once.",
		Words: "treasury submit", Fields: []Field{
			{Name: "repeats", Label: "The payment that came back or was recalled", Kind: Given},
			{Name: "title", Label: "Purpose", Optional: true},
			{Name: "amount", Label: "Amount", Hint: "If less came back than was paid, enter what the payee still lacks.", Optional: true},
			open,
		},
	}}
}

func bookForms() []Form {
	moved := Field{Name: "month", Label: "Month in which the money moved", Kind: Month}
	format := Field{Name: "format", Label: "Format", Kind: Choice, Options: []Option{{"html", "A page to print"}, {"csv", "CSV"}}}
	owner := Field{Name: "object", Label: "Provider or payer", Use: Argument, Suggests: "party"}
	readers := []string{genesis.RoleAdmin, genesis.RoleAuditor}
	return []Form{{
		ID: "statement", Title: "Download your statement", Group: groupReports, Roles: parties,
		About: "Each movement of your money in a month, with its receipt.",
		Words: "statement", Out: "statement-{month}.{format}", OnlyReads: true, Fields: []Field{optional(object("Account")), moved, format},
	}, {
		ID: "statement-of", Title: "Download a statement", Group: groupReports, Roles: readers,
		About: "Each movement of a provider's or payer's money in a month.",
		Words: "statement", Out: "statement-{object}-{month}.{format}", OnlyReads: true, Fields: []Field{owner, moved, format},
	}, {
		ID: "books", Title: "Download the books", Group: groupReports, Roles: readers,
		About: "All postings of a month, for a spreadsheet.",
		Words: "treasury export --format=csv", Out: "books-{month}.csv", OnlyReads: true, Fields: []Field{
			moved, {Name: "bank-days", Label: "Follow the bank's recorded statements (--bank-days)", Kind: Switch},
		},
	}}
}
