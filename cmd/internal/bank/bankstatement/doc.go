// Package bankstatement reads the movements on a statement that a bank offers for download: a CSV file,
// or an ISO 20022 file such as camt.053.
//
// # Columns
//
// Banks agree neither on the columns of a CSV file nor on their names. The package finds the columns of
// the amounts by their titles, in the languages of most banks in SEPA, or by the balance: that of a row
// is the balance of the row before plus its amount. If several columns remain possible, [Read] returns an
// error that names them, and the caller has to choose. It never guesses which column is money.
//
// The sign can be in the amount (-5.00, 5.00-, (5.00), 5.00 DR), in the choice of two columns (paid out,
// paid in), or in a column of its own (S and H, DBIT and CRDT). If it is nowhere, the balance shows it.
//
// # Rows that cannot be read
//
// Every row below the titles is a movement, or it is in [Statement.Unread] with the reason. The only other
// rows are empty, repeat the titles, or have a total. A quotation mark without its partner spoils only
// the row that has it.
package bankstatement
