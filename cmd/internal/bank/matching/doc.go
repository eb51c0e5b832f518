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
// Equal ones get " #2" and so on. Each deposit stands for one movement of a file, and only for one with its amount
// and account that the bank booked before it was recorded.
//
// # Payouts
//
// A movement names a payout by its reference, or all payouts of a file by its ID; package payouts has their grammar.
// MT940 may keep only 16 characters of either. Such a beginning counts if it fits one payout or file with that amount.
// A name of the grammar that the cluster lacks always needs a decision.
//
// # Corrections
//
// Nothing is deleted, so a correction is a further record whose reference is derived from the wrong one:
//
//	return of B4            takes the deposit or the paid payout B4 back
//	correction of B4        is the right record, and stands for the movement from then on
//	debit 2026-12-31 4.90   is a fee of the bank on that day
//
// # Files, in reading order
//
//	matching.go     the steps, and what they return
//	index.go        references in the texts of a bank
//	deposits.go     the deposit that stands for a credit
//	credits.go      credits without one
//	spare.go        deposits that may be the same money under another reference
//	accounts.go     the account that its text names
//	reversals.go    movements that take others back
//	payouts.go      transfers of the committee
//	lost.go         those whose records a recovery has lost, and the check of the recipient
//	corrections.go  reversed deposits, and debits for fees
//	guess.go        payouts that a movement without their reference may be
package matching
