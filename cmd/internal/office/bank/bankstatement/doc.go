// Package bankstatement reads the files that a bank offers for download. Each becomes the same list of booked
// movements of one account and currency.
//
// The formats are camt.052, camt.053 and camt.054 of ISO 20022 in all versions, MT940, CSV, and zip archives
// of them. A report on a file of transfers (pain.002) adds the transfers that the bank rejects or holds.
//
// # Amounts
//
// The amount of an entry is the truth, because it is what changed the balance. A single transaction in it has that
// amount, even if its details state another. Several are movements of their own if they add up to it. Where a
// file has balances, the movements must lead from one to the other; else [Statement.Check] refuses it.
//
// # Overlaps
//
// A notification and a statement can have the same movement, each with other references. Two movements are one if
// they share a reference of the bank and their amounts and days agree, also as a sum and its parts. It keeps the
// references of both. Without a reference, their [Identity] decides: the codes, the time and the words of their rows.
//
// # Tables
//
// Banks agree neither on the columns of a table nor on their names. A reading says which columns have the amounts, fees
// and balances, where the signs are, which decimal mark applies, and in which order the rows were booked. The sign can be in
// the amount (-5.00, 5.00-, (5.00), 5.00 DR), in the choice of two columns, in a column of words, or only in the balance.
//
// The package forms all readings that the flags allow, tests each against the file, and keeps the best supported:
//
//  1. those that known titles or flags name, and the balances fit;
//  2. those with one of these two proofs;
//  3. those of the only column with amounts, if these have signs.
//
// If they all give the same movements, the table is read. Otherwise [Read] returns a [doubt.Question]. Balances never
// prove a scale: 750.250 needs another amount that shows the decimal mark, or money with fewer decimals. A title such as
// Amount says that amounts without a sign came in, but only if every other column is known to be harmless. Without
// balances, a column that may have the amounts after a charge, or a status, is a question too.
//
// Every row below the titles is a movement or a balance, or it is in [Statement.Unbooked] or [Statement.Unread] with
// the reason. The only other rows have no amount, a total, or a summary below movements that the balances prove. Totals
// are compared with the movements.
//
// # Files, in reading order
//
//	statement.go  what a file says
//	read.go       which format a file has
//	merge.go      one statement from several
//	overlaps.go   the movements that they have in common
//	identity.go   the cells that tell two movements apart
//	camt.go       camt.052, camt.053 and camt.054
//	status.go     pain.002
//	mt940.go      MT940
//	cells.go      currencies, and the amounts of these formats
//
// A table:
//
//	options.go     the flags
//	formats.go     saved answers, and the formats of known banks
//	mapping.go     its layout for a person, and the mapping that she has confirmed
//	rows.go        its titles and rows
//	titles.go      the titles and words that are known
//	numerals.go    amounts as people write them
//	spellings.go   cells that only a flag or the currency explains
//	days.go        days as people write them
//	columns.go     the columns without amounts
//	lines.go       what a row is under any reading
//	profiles.go    the numbers in each column
//	money.go       the roles that flags and titles give them
//	signs.go       the columns with words for the sign
//	harmless.go    the columns that cannot have them
//	sequence.go    the orders of the rows
//	reading.go     a reading, and a row under it
//	candidates.go  all readings
//	evidence.go    what speaks for each
//	balances.go    whether the balances fit one
//	totals.go      rows with totals
//	footer.go      summaries below the movements
//	decide.go      the choice among the readings
//	questions.go   the flags that tell them apart
//	rivals.go      the questions about net amounts and statuses
//	table.go       the movements and balances of the chosen one
//	texts.go       the texts of a movement
//	marks.go       the cells that tell it from another
package bankstatement
