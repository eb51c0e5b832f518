// Package words describes commands, outcomes and receipts in plain English, for the people who
// sign and read them.
//
// People must see exactly what they sign. So [Describer.Command] parses the same bytes that are
// signed, with the parser of the replicated rules, and uses no data from a server. It has a
// description for every command and returns an error for an unknown one.
package words
