// Package table reads and writes the tables that people open and save with spreadsheets.
//
// It settles the form of a file: its kind, encoding, line ends, separator and quotation marks. The
// sheets of a [Workbook] become such texts too. What the columns mean is the caller's business.
//
//   - [ListOptions.ReadList] returns the rows of a file with known titles. [List.SettleNumbers] proves their decimal mark or asks for it.
//   - [Read] returns all rows of a file in memory, up to a limit in cells.
//   - A large file takes [OpenText], [Text.Sample] and [Dialect.Each], which keep one row at a time.
//   - A [Sheet] is written as CSV or as a workbook, and none of its texts becomes a formula.
//
// A cell of a workbook keeps its type in its text, so only a number looks like one:
//
//	number    1234.5, to 15 digits and never with three decimals; see [WithoutNoise]
//	currency  12.5 €, or 12.5 ¤ in a built-in format
//	percent   80%; see [Share]
//	boolean   TRUE or FALSE; see [Tick]
//	date      2026-11-30, 2026-11-30 14:00:00 or 14:00:00
//	error     #DIV/0!
package table
