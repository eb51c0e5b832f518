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
// # Columns
//
// Banks agree neither on the columns of a CSV file nor on their names. The package finds the columns of
// the amounts by their titles, in the languages of most banks in SEPA, or by the balance: that of a row
// is the balance of the row before plus its amount. If several columns remain possible, [Read] returns an
// error that names them, and the caller has to choose. It never guesses which column is money.
//
// The sign can be in the amount (-5.00, 5.00-, (5.00), 5.00 DR), in the choice of two columns (paid out,
// paid in), or in a column of its own (S and H, D and K). If it is nowhere, the balance shows it. Columns with a
// status, a currency or a fee change what a row means.
//
// Every row below the titles is a movement or a balance, or it is in [Statement.Unbooked] or [Statement.Unread] with
// the reason. The only other rows are empty, repeat the titles, or have a total.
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
//	rows.go       the table in a CSV file
//	columns.go    the meaning of its columns
//	cells.go      amounts, currencies and days
//	signs.go      whether money came in or went out
//	table.go      its movements and balances
package bankstatement
