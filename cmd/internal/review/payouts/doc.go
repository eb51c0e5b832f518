// Package payouts plans and writes all bank transfers of a committee: as a file for its bank, or as a list.
//
// There are three ways to pay: a withdrawal, a claim, and a payment without a request. Each gives its candidates to
// [Plan], and each signer runs the same guards with [Books.Check]. The admins then record a reference for every
// transfer. The cluster accepts a reference once, and no second one while the first has no result. So nothing is paid
// twice, even if a step is repeated or interrupted.
//
// # References and files
//
//	                ID of the file                 reference of a transfer
//	withdrawals     TV-20261223-221530-3F9A        TV-20261223-221530-3F9A-0001
//	the same, list  TV2612233F9A                   TV2612233F9A-0001
//	claims          TVC-5D41402ABC4B2A76B9719D91   TVC26119F3A61C2-01
//
// A file has the transfers that one command has recorded, except those that SEPA cannot make. Its ID follows from the
// cluster's records alone, and a bank can notice a file that is written again.
//
// The ID for withdrawals has the time of the command. Four random digits keep two admins apart who pay in the same
// second. The reference of a claim follows from its name, so it cannot have that ID. But its withdrawal has the moment
// of the command, and the ID is a hash of all references with that moment. Results and repeated transfers change
// neither. Only while the cluster's time stands still can two commands share a moment, and then they share a file.
//
// An ID never gets other transfers. A file for named claims, or for the rest of a file, has the [FileID] of its own
// references. Each computer keeps the [Documents] that it has written. From protocol version 4 on, the cluster also has
// the [Takes] of all admins: a transfer is taken before it is written, and goes to another document only by a [Handover].
//
// The text of each transfer begins with its reference, since some statements keep nothing else.
//
// # Files, in reading order
//
//	books.go       the facts that the guards need
//	open.go        the payments without a result
//	check.go       the guards
//	debits.go      the bank's debits that may have paid a transfer
//	invoices.go    the invoices that a transfer pays
//	plan.go        the transfers that are ready
//	names.go       the name that the bank gets
//	terms.go       the rows of their command
//	references.go  the grammar
//	files.go       the file of each recorded transfer
//	documents.go   the files and lists that are written
//	takes.go       the admins who have them
//	write.go       SEPA files and lists
package payouts
