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
// after it. One whose balance leads to the file's opening balance is before the file, and one that its closing
// balance leads to is after it. If neither balances nor references tell, [Make] returns a question.
//
// # Files, in reading order
//
//	plan.go       the steps, and what they return
//	entries.go    the lines of a file, and the movement of a stored line
//	numbering.go  the stored lines that a file has
//	names.go      the line that a person names
//	reopen.go     the bookings that take a decision back
//	decide.go     the bookings of a person's decision
//	certain.go    the bookings that need none
//	choices.go    the decisions that are offered
//	commands.go   the commands, and the statement's balances
package lineplan
