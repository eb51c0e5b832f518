// Package lineplan turns a statement of the bank and a person's decisions into commands record_statement. It does no I/O.
//
// Each entry of the file is a line, also one with several payments. A line that the cluster has is found again in any
// format. Package matching says what a new or undecided line is. In doubt it stays undecided, and a debit then holds
// back the transfers that it may have paid.
//
// # Equal lines
//
// A line is its day, its amount and a number that counts equal ones. So the equal lines of a file are the stored ones,
// unless the file begins or ends in the middle of their day. Each stored line has the bank's reference and the balance
// after it. One whose balance leads to the file's opening balance is before the file, one that its closing balance
// leads to is after it, and one between two of its balances is in it. That fails if a day has the same balance twice,
// or its files have different orders. If the references do not tell either, [Make] returns a question.
//
// Equal lines can mean different things, such as the deposits of two payers. If nothing shows which of them is the
// stored one, the new line stays undecided.
//
// # Files, in reading order
//
//	plan.go       the steps, and what they return
//	entries.go    the lines of a file, and the movement of a stored line
//	numbering.go  how many of the stored lines a file has
//	cutday.go     what the balances show of that
//	pairing.go    which entry each of them is
//	names.go      the line that a person names
//	reopen.go     the bookings that take a decision back
//	decide.go     the bookings of a person's decision
//	conflicts.go  the decisions that contradict the bookings of their line
//	certain.go the bookings that need none
//	choices.go    the decisions that are offered
//	commands.go   the commands, and the statement's balances
package lineplan
