// Package matching compares the movements of a bank account with what the cluster has recorded. It is the one
// place that decides what a movement is, for recording deposits and payouts and for reconciling the books.
//
// Each movement gets one [Outcome]. In doubt it needs a decision, and nothing is recorded for it: a deposit
// can only be reversed, and the result of a payout is final.
//
// # Deposits
//
// A deposit stores one reference and no day. That is the transaction's own reference where it has one. All
// references of a movement are looked up, also "E1/2" for the second part of entry E1, which earlier releases stored.
// Two more forms keep each payment apart:
//
//	STO-7 2026-12-21              the bank uses its reference for several payments
//	2026-12-21 45.00 payer/city   it gives none
//
// A row that says more than its account adds its [bankstatement.Identity], such as "~k3fa.b2xq.7mde 09:41:07". A deposit
// with one stands for the same row in any download, and for no other. One without stands for any row of its day.
//
// Equal ones get " #2" and so on. Each deposit stands for one movement of a file, and only for one with its amount
// and account that the bank booked before it was recorded.
//
// # Payouts
//
// A movement names a payout by its reference, or all payouts of a file by its ID; package payouts has their grammar.
// MT940 may keep only 16 characters of either. Such a beginning counts if it fits one payout or file with that amount.
// A name of the grammar that the cluster lacks always needs a decision.
//
// A smaller debit with the text of a payout is a fee if the file also has the exact amount.
//
// # Transfers without a reference
//
// Somebody may pay in online banking before a reference is recorded, also in parts. So a debit without a record needs a
// decision if it has the amount or the recipient of an open payment, or adds up to one with other debits. The admins then
// record a payout whose reference names that line, such as "transfer 2026-12-21 700.00 ~k3fa.b2xq.7mde".
//
// # Opposite movements
//
// The words of a bank mean nothing. A credit is explained by its deposit, by the reference of a payout, or by an account
// that it names and that is not the payout's own. Any other one needs a decision if it has the amount of a payout, and
// so does that payout. The same holds for a debit without a record that has the amount of a credit or a deposit.
//
// The books keep each decision as an ordinary record: a failed payout, a deposit, its reversal, or a debit. A payout can
// fail without a debit, and a deposit can be a mistake. So the failure or the reversal stands for a movement only if the
// file has the original one. Otherwise the decision names its movement: a reversal in its note, and the return of a
// failed payout as a deposit, which a debit cancels.
//
// # Corrections
//
// Nothing is deleted, so a correction is a further record whose reference is derived from the wrong one:
//
//	return of B4              takes the deposit or the paid payout B4 back
//	correction of B4          is the right record, and stands for the movement from then on
//	debit 2026-12-31 4.90     is a fee of the bank on that day
//	refund of the fees of B4  came back together with the payout B4
//	debit of the failed B4    cancels the deposit for the return of the payout B4
//
// # Lines
//
// From protocol version 4 on the cluster records the bank's lines, each with the references of its bookings. A record
// that has a line stands for no other movement, so nothing has to be guessed about it. A [Comparison] turns each certain
// result into bookings, with the references above: older verbs then find these movements recorded.
//
// # Files, in reading order
//
//	matching.go     the steps, and what they return
//	index.go        references in the texts of a bank
//	deposits.go     the deposit that stands for a credit
//	derived.go      records with the identity of a row
//	credits.go      credits without a deposit
//	spare.go        deposits that may be the same money under another reference
//	accounts.go     the account that a text names
//	reversals.go    movements that take others back
//	chargebacks.go  debits that may do so
//	payouts.go      transfers of the committee, and their results
//	naming.go       the payouts that a movement names
//	files.go        those of a SEPA file
//	reports.go      those that the bank rejects or holds
//	returns.go      credits that may bring them back
//	outflows.go     the amounts with which they can come back
//	repeats.go      debits that may pay them again
//	lost.go         those whose records a recovery has lost, and the check of the recipient
//	corrections.go  reversed deposits
//	fees.go         debits for fees
//	guess.go        payouts that a debit without their reference may be
//	parts.go        debits that add up to one
//	unsent.go       payments that were made before they had a reference
//	lines.go        the records that have a line
//	bookings.go     the bookings that need no decision
//	choices.go      what a person can decide, and the references for that
package matching
