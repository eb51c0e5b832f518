// Package sepa writes credit transfers in euros for a bank, as the XML message pain.001.001.09 of ISO 20022.
//
// The types have only the elements that are needed. A library with all of them would be many times
// the size of this program's own code; the only one in Go with users was given up by its makers.
//
// A [File] has one payment instruction with one transfer for each recipient, in the element order of
// the standard's schema. Texts are reduced to the letters that every bank accepts: "Müller" becomes
// "Mueller". Names are never cut, since banks compare them with the account. Each transfer has a reference of at
// most 35 letters (EndToEndId), which banks pass on unchanged. Equal values give equal bytes. A file that is
// written again on a later day has another day of execution, since banks refuse one in the past. Its ID is the
// same, but not every bank notices that.
//
// If either account is outside the European Economic Area, as in Switzerland or the United Kingdom, the scheme
// demands the postal address of the one who pays. The file then also has that of the recipient, if it is known.
package sepa
