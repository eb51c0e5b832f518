// Package accounting writes the books of a committee for its accountant: as a journal for
// hledger or Beancount, or as tables for a spreadsheet.
//
// The books are those of the committee, which keeps money for payers and providers on its bank
// accounts. What a payer pays for readings goes to a provider and is no income of the committee.
// Its income is the fee in each settlement, and the fines:
//
//	assets:bank             -external/BLOCK            money on the bank accounts
//	liabilities:payers      payer/city                 paid in advance and not used yet
//	liabilities:providers   provider/sunny             earned, and payable at any time
//	liabilities:held        provider/sunny/held        may still go back: earnings and fees that can be
//	                        treasury/held, bonds/held  disputed, bonds, payments that can be taken back
//	liabilities:approved    treasury/reserved          approved payments that are not executed yet
//	liabilities:payouts     leaving                    bank transfers to make or to confirm
//	equity:contributions    treasury                   deposits into the treasury
//	equity:results          treasury                   income minus expenses of earlier periods
//	income:fees             treasury                   fees of settlements, once nobody can dispute them
//	income:fines            treasury                   fines that providers paid
//	expenses                treasury                   payments from the treasury, by recipient, from the
//	                                                   day on which they are approved
//	expenses:debits         treasury                   fees of the bank and other losses
//
// So every account of the ledger has an account in the books with the same balance, except the
// treasury, which is the rest: assets minus liabilities.
//
// A reversed deposit of the treasury leaves equity:contributions again, and a recalled or returned payment its expense. Payouts, debits
// and corrections that are owed have moved nothing yet. The file of the present period names them at its end.
//
// Every receipt that moved money is a transaction, with the number of its journal leaf. Package
// audit derives the transfers from the receipts, independently of the totals in the state machine.
// [Books.Finish] compares both, account by account, also for a period in the past. Then the last
// transaction of the journal moves nothing and asserts all balances, so that hledger compares them
// once more:
//
//	2026-11-28 * (41) acme | "Cable": approved
//	    expenses:payees:acme  300.00 EUR
//	    liabilities:approved  -300.00 EUR
//
// The books of a period need only its own settlements, releases, disputes and fines: for those before and after it,
// [Books.Carry] takes sums from a node's index. They are the node's word, like the export: the comparison misses
// an error that the sums at both ends of a past period share.
//
// The file of a month begins with the balances at its start. They equal those at the end of the
// month before. A month that is over has the same file at any later time, from any node.
//
// # Books that follow the bank
//
// After [Books.FollowBank], the accounts of the bank come from its recorded lines, and some accounts change:
//
//	assets:bank:NAME        the opening balance of one bank account, and its lines that are not void
//	assets:suspense         the other side of those, and of each deposit, debit and paid transfer
//	equity:reserved         replaces liabilities:approved; equity:appropriations is its other side
//	expenses                payments from the day of their execution, less refunds of payees
//
// A record has the day of the line that has its reference in its direction, also if that line only notes it or is
// void. Any other record keeps its own day. So the suspense account is zero if bank and ledger agree, and a month
// changes when a late statement is recorded. A deposit that takes a debit of the treasury back lowers that expense.
//
// A gap between the bank's balances is posted against the suspense account on its last day, so that later months still
// have the bank's balances. [Books.Findings] reports gaps, lines that the ledger lacks, and the rest of the suspense account.
package accounting
