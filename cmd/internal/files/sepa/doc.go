// Package sepa writes credit transfers in euros for a bank, and reads the bank's answers.
//
// Both are XML messages of ISO 20022: pain.001.001.09 for the transfers, which European banks take
// since 2023, and camt.053 (statement) or camt.054 (notification) of any version for the answers.
// The types have only the elements that are needed. A library with all of them would be many times
// the size of this program's own code; the only one in Go with users was given up by its makers.
//
// # Transfers
//
// A [File] has one payment instruction with one transfer for each recipient, in the element order of
// the standard's schema. Texts are reduced to the letters that every bank accepts: "Müller" becomes
// "Mueller". Each transfer has a reference of at most 35 letters (EndToEndId), which banks pass on
// unchanged. Equal values give equal bytes. A file that is written again on a later day has another day of
// execution, since banks refuse one in the past; its ID is the same, so a bank takes it once.
//
// # Answers
//
// [Read] returns the transactions of an answer, and the balances in a statement. A bank books a file of transfers one by one, with the
// reference of each, or as one sum that only names the file. A transfer that comes back is a credit with
// the reference of the transfer, and mostly with a reason such as AC04 (account closed).
//
// # Hostile input
//
// A document type, entities, elements that are nested more than 64 levels deep, more than 32 MiB of
// XML and more than 100,000 transactions are refused, also in a zip archive.
package sepa
