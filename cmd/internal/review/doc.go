// Package review has all that is checked and shown before a signature. Every signer gets the same review: in a verb,
// in "command approve" and "sign", and in the browser. The package takes values and returns findings as data; it
// prints nothing and knows no flag.
//
// [Check] runs these steps on commands of one kind:
//
//  1. The form: the checks of the rules that need no state.
//  2. The trial: a node applies threshold commands to a copy of its state. So no rule is written here a second time.
//     A refusal stops a signature only if a second node agrees.
//  3. The guard: obstacles for which money would be lost although the rules accept the command. Guards use ordinary
//     reads, so they work with nodes that have no trial. [Guard] runs them for commands that are signed already.
//  4. The names: all principals, markets and meters that are missing or taken, with their rows. They explain a refusal.
//  5. The cautions, the competing posted commands, and the values before and after.
//
// The [Goal] of a run decides what a refusal means. It stops a submission, and a run that only checks. It is a warning
// for a command that goes to a file, that may pass once other posted commands have, or that waits in the inboxes.
//
// All of this is the word of nodes, and stays apart from what packages brief and words decode from the bytes.
//
// Below it, brief writes the short review, payouts plans and checks bank transfers, banklines follows the bank's balances,
// claimcheck checks the units of claims, and series reads recurring payments. Of cmd/internal, the folder may import only base, so that no reader of sheets or
// statements decides what a signer sees.
//
// rows.go has one row for each command, and a test fails for a command without one. Each row with checks has scenes in
// testdata. The other files, in reading order:
//
//	reviewer.go, findings.go   the steps, and their results
//	screen.go, resolve.go      the short review with the findings, and the objects that it refers to
//	ahead.go                   the reads of all steps, side by side
//	trial.go                   the form and the trial
//	mentions.go, names.go      the things that a command names
//	changes.go, inforce.go     the values before and after
//	prices.go                  prices and capacities that jump
//	setprices.go, varying.go   changes of a price series, and what a series means for other commands
//	agreements.go              an agreement against its version in force
//	reverts.go                 values that an old sheet would put back
//	others.go, record.go       posted and waiting commands; a command that the cluster has already
//	subjects.go, lookup.go     the objects of a multisig command, and the posted commands of an object
//	rivals.go, deadline.go     posted commands with the same effect or subject; the time left for signatures
//	keys.go                    a principal's keys before and after, with keyring.go, keysigners.go and paperkeys.go
//	removals.go                what an oracle, a party or a voter leaves behind
//	worksizes.go               the lengths that a hardware token must sign
//	money.go                   payouts, debits, recalls and budgets
//	stopped.go                 transfers against which a command is posted
//	proposals.go               payments for their proposers and voters, with invoices.go, recurring.go and dependencies.go
//	handpayments.go            debits of the bank that may have paid a proposal
//	payees.go                  payments that came back, and the open payments of a changed payee
//	withdrawals.go             requests that may pay twice, or lack the money
//	addresses.go               bank accounts that change, wait, or cannot be paid to
//	deposits.go, returns.go    deposits that may be recorded already, or that bring a transfer back
//	statements.go, bookings.go the lines of a bank statement, and their bookings
//	corrections.go corrections, with correctionfacts.go
//	claimpayments.go           payouts under the reference of a claim
//	cautions.go                houses and accounts
//	members.go                 the nodes that may be down after a change of the committee
//	raise.go                   the nodes that new rules stop, and the wait for their activation
//	markets.go                 markets and meters, with marketstate.go, meters.go, meterterms.go, meterfacts.go and exchange.go
//	meterstarts.go             a start, or a new device's first value, far from the first reading
//	pricecuts.go, behind.go    lower prices and rehearsals, and the meters whose backlog they reach
//	readings.go                a reading that claims a history, and excluded units
//	votes.go, disputes.go      votes and decisions, with the reads in claimstate.go
package review
