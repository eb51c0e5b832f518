// Package table reads the tables that people save with spreadsheets and other programs.
//
// It settles the form of a file: encoding, line ends, separator and quotation marks. What the
// columns mean is the caller's business. [Read] returns the rows of a text in memory. A large file
// takes [FindCharset], [Charset.Text] and [Dialect.Each], which keep one row at a time.
package table
