// Package table reads and writes the tables that people open and save with spreadsheets.
//
// It settles the form of a file: its kind, encoding, line ends, separator and quotation marks. The
// sheets of a [Workbook] become such texts too. What the columns mean is the caller's business.
//
//   - [ReadList] returns the rows of a file with known titles.
//   - [Read] returns all rows of a file in memory.
//   - A large file takes [OpenText], [Text.Sample] and [Dialect.Each], which keep one row at a time.
//   - A [Sheet] is written as CSV or as a workbook, and none of its texts becomes a formula.
package table
