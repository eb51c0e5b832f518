// Package statement writes the account statement of a provider or payer: as text for a terminal, as a
// table for a spreadsheet, and as a page for printing.
package statement
