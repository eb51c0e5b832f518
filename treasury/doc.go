// Package treasury keeps the double-entry ledger and the book of the governed
// treasury: how the committee decides on payments, and how each one ends.
//
// The package is pure: the same calls in the same order give the same state on
// every machine. It has no dependency on readings, keys or signatures. The caller
// passes in the principal that signed a command and receives effects as data.
// Every operation of a [Book] finishes all its checks first and then changes
// state without an early return.
//
// # Terms
//
//	height           replicated time, counted in blocks
//	epoch            a fixed number of heights
//	treasury height  heights counted only while the treasury is not paused
//	principal        a person or organisation that signs commands
//	threshold        the number of admins who must sign certain commands together
//	asset            a currency; the treasury holds and pays [Asset]
//	account          money of one asset with one owner or purpose
//	leg              a posting: an amount debited to one account and credited to another
//	settlement       an amount that a payer owes a provider for metered units
//	disbursement     one payment out of the treasury, from the proposal to its end
//	vote             a principal's one approval or rejection of a disbursement
//	house            a group of voters with weights and a quorum of its own
//	quorum           the share of a house's weight that must approve
//	reservation      treasury money set aside for one disbursement
//	timelock         the wait between the decision and the execution
//	execution        the posting that pays the destination's held account
//	veto             an admin's cancellation before the execution
//	rollback         the reversal of an execution within a window, signed by the threshold
//	grace            how long a disbursement may wait before it expires
//	withdrawal       money on its way out of the ledger
//	payee            a registered recipient outside, with one payment address
//	reference        the text that identifies a bank transfer
//	debit            the booking of money that is gone from the bank, or never came
//	budget           a cap on the executions in any so many consecutive epochs
//
// # Accounts
//
// An [Account] holds one asset and keeps two sums: everything ever debited to it
// and everything ever credited to it. Both only grow. The balance is credits
// minus debits. The form of an [AccountID] gives the account's purpose:
//
//	external/<asset>           the world outside the ledger
//	payer/<principal>          a payer's deposits
//	provider/<principal>       earnings that a provider may withdraw
//	payee/<name>               payments to a payee; the money leaves at once
//	<any of these three>/held  money that its owner may still lose: to a dispute of a
//	                           settlement, or to the rollback of a disbursement
//	treasury                   money that the treasury can still promise
//	treasury/held              fees whose settlement may still be disputed
//	treasury/reserved          money reserved for disbursements
//	leaving                    withdrawals that are not paid out yet
//	bonds/held                 bonds of open disputes
//
// Only external accounts may be negative. The deficit of external/<asset> is
// exactly the amount of the asset that came in and has not gone out.
//
// # Legs
//
// A [Leg] debits one account and credits another with the same amount, never
// zero. [Ledger.Check] and [Ledger.Post] take legs all or none. They are checked
// in order with running balances, so a later leg may spend the money of an
// earlier one. The first leg that cannot be posted determines the refusal:
//
//	at most 64 legs                 LimitExceeded      legs
//	amount above zero               InvalidTarget      zero_amount
//	two different accounts          InvalidTarget      same_account
//	both exist                      InvalidTarget      unknown_account
//	both of one asset               InvalidTarget      other_asset
//	the balance suffices            InsufficientFunds  account, balance, needed
//	less than 2^80 is in            LimitExceeded      money
//	sums stay below 2^128           LimitExceeded      account_sum
//
// Post panics where Check refuses. Callers check first, and then change their
// whole state without an early return.
//
// # Invariants
//
// For every asset, debits and credits over all accounts are equal after every
// posting; [Ledger.CheckConservation] walks the ledger to verify it. Nothing
// posted is ever edited or deleted. A compensating transfer, a posting in the
// other direction, corrects a mistake, and the sums show both.
//
// Less than 2^80 of an asset can be in the ledger at a time. Moving all of it back
// and forth takes 2^48 postings to bring a sum to its limit, which nobody can do.
// So releases and refunds, which must not fail, are posted without a check.
//
// Money that may still be disputed moves in two phases: first from the payer into
// held accounts, where nobody can spend it, and then by a second posting to its
// owner or back. Reservations work in the same way. Held, reserved and leaving
// money are ordinary balances of ordinary accounts.
//
// # Example: a settlement
//
// A payer deposits 1,000. A settlement of gross 30 with a fee of 1 is held, and
// released when its dispute window is over:
//
//	deposit  external/BLOCK -> payer/grid          1,000
//	hold     payer/grid -> provider/sun/held          29
//	         payer/grid -> treasury/held               1
//	release  provider/sun/held -> provider/sun        29
//	         treasury/held -> treasury                 1
//
// Afterwards:
//
//	account            debits  credits  balance
//	external/BLOCK      1,000        0   -1,000
//	payer/grid             30    1,000      970
//	provider/sun            0       29       29
//	provider/sun/held      29       29        0
//	treasury                0        1        1
//	treasury/held           1        1        0
//	sum                 1,060    1,060        0
//
// # Life cycle of a disbursement
//
// The id of a [Disbursement] is the identity of the command that proposes it. Its
// content is the hash of its [Body]: votes name that hash, and the execution
// checks it again. Parentheses give the cause of a step; "time" is the executor,
// [Book.Tick].
//
//	          propose
//	             |
//	           draft ------- cancel (proposer), veto (admin) ----> cancelled
//	             |  \------- not opened within grace ------------> expired
//	             |
//	             | open (proposer): freezes houses and terms
//	             v
//	           voting ------ veto -------------------------------> cancelled
//	             |  \------- a house misses its quorum ----------> rejected
//	             |   \------ StaleDependency, CircularDependency,
//	             |           ExecutionFailed (graph too large) --> cancelled
//	             |
//	             | every house reaches its quorum (time: at the deadline, or
//	             | as soon as no vote can change the result)
//	             v
//	.--------> queued ------ veto, StaleDependency --------------> cancelled
//	|            |  \------- not timelocked within grace --------> expired
//	|            |
//	'-- InsufficientFunds: retried when money is free, oldest first
//	             |
//	             | amount reserved and every dependency finalized (time)
//	             v
//	.------> timelocked ---- veto -------------------------------> cancelled
//	|            |  \------- not executed within grace ----------> expired
//	|            |
//	'-- InvalidTarget, ExecutionFailed: retried at growing intervals
//	             |
//	             | timelock over, scheduled epoch reached, caps allow it, two
//	             | people confirmed if needed, destination valid (time, or execute)
//	             v
//	          executed ----- rollback (threshold) ---------------> rolled_back
//	             |
//	             | rollback window over (time)
//	             v
//	         finalized
//
// The proposer can amend a draft, which keeps its id. At most 16,384 disbursements are
// unfinished at a time, at most 1,024 of one proposer.
//
// A disbursement that ends without being finalized releases its reservation. It
// also cancels its voting and queued dependents, one after another in the order
// of their proposals. A dependent draft stays, but cannot be opened until it is
// amended. Every step is an effect and a receipt.
//
// A finished disbursement keeps its title, destination, amount, tallies and times. The
// rest of its text is only in the journal, at the leaf [Disbursement.Source]. The book
// forgets the oldest finished ones: it keeps the 16,384 that were finalized last, and
// the 4,096 others that ended last. A forgotten disbursement is like one that was never
// proposed: nothing that depends on it can start its timelock.
//
// # Votes
//
// A [House] is a table of weights. Opening a disbursement freezes the houses and
// the terms: in every respect the stricter of the body's own terms and those that
// the [Bracket] of its amount demands now.
//
// A principal has one vote and cannot change it. The vote counts in every house
// that the terms name and that had the principal as a member at the opening. A
// house approves when its approving weight reaches the quorum, given in millionths
// of its whole weight. The quorum is always more than half, so a house cannot both
// approve and oppose the same thing. A house without weight approves nothing.
//
// Voting ends before its deadline as soon as every house approves, or one house
// can no longer approve. A vote at or after the deadline is late, even if the
// executor has not closed the voting yet.
//
// # Dependencies
//
// A body names at most 100 disbursements that must be finalized before its own
// timelock starts. It may name them before they are proposed. At the end of the
// vote, the graph of all direct and indirect dependencies that have not ended is
// checked:
//   - A cycle cancels the disbursement with CircularDependency and the ids in the
//     cycle, beginning with the smallest.
//   - A chain of more than 32, more than 1,024 disbursements, or more than 8,192
//     dependencies cancel it with ExecutionFailed.
//   - A dependency that is missing or a draft is waited for until grace is over.
//     While every dependency is at least voting, grace starts again, since each of
//     them ends by itself.
//
// # Time
//
// Windows count the treasury height, which stands still while the treasury is
// paused. A window of n epochs lasts n x EpochBlocks treasury heights from the
// transition that starts it. Schedules and caps use the cluster's epochs, which
// are dates. A scheduled epoch and a pause can only delay a payment.
//
// A live disbursement has one timer, [Disbursement.Due]. Timers lie in a queue by
// treasury height, status and sequence. One Tick does a bounded amount of work; the
// caller repeats it until [Book.DueNow] returns false. Tick first handles
// follow-ups (dependents to cancel or to resume), then timers, then the sweep that
// offers free money to disbursements waiting for it. A failed execution is retried
// after 2, 4, 8 ... at most 4,096 heights, and once more at the end of its grace. So
// it delays no other disbursement.
//
// # Errors
//
// A [Failure] stays on the disbursement with the number of attempts, the times of
// the first and the last, and the next retry. [Failure.Remedy] names the people who
// can act, and their next step.
//
//	code                detail            raised when                                  then                              who acts
//	InsufficientFunds   treasury_free     queued: less is free than the amount         retried when money is free,       admins: deposit
//	                                                                                   oldest first; expires with grace
//	InvalidTarget       unknown_account   timelock over: the destination is not        retried, then expired             admins: register the payee
//	                                      registered
//	InvalidTarget       unknown_payee     timelock over: the payee is not registered   retried, then expired             admins: set_payee
//	InvalidTarget       other_address     timelock over: the payee has another         retried, then expired             proposer: propose anew
//	                                      payment address than the body
//	InvalidTarget       other_asset       timelock over: it holds another asset        retried, then expired             proposer: use another account
//	StaleDependency     ended_otherwise   voting or queued: a dependency ended         cancelled, then its dependents    proposer: propose anew
//	                                      without being finalized
//	CircularDependency  cycle             end of the vote                              cancelled                         proposer: propose anew
//	ExecutionFailed     epoch_cap         timelock over: the epoch's cap is used up    retried in the next epoch         nobody
//	ExecutionFailed     destination_cap   timelock over: the destination's cap of      retried in the next epoch         nobody
//	                                      the epoch is used up
//	ExecutionFailed     above_cap         timelock over: a cap is below the amount     retried, then expired             admins: set_treasury or veto
//	ExecutionFailed     budget            timelock over: it does not fit a budget      retried in the first epoch in     nobody if that is within
//	                                                                                   which it fits, or expired         grace; admins: set_budget
//	ExecutionFailed     four_eyes         timelock over: confirmations are missing     executed with the second one, or  two admins: execute
//	                                                                                   in the next epoch (see Controls)
//	ExecutionFailed     content           timelock over: the stored body is not the    expired                           admins: veto, compare digests
//	                                      one that was voted on
//	ExecutionFailed     ledger_limit      timelock or rollback window over             retried                           admins: veto
//	ExecutionFailed     dependency_depth  end of the vote: a chain of more than 32     cancelled                         proposer: propose anew
//	ExecutionFailed     dependency_graph  end of the vote: more than 1,024             cancelled                         proposer: propose anew
//	                                      disbursements or 8,192 dependencies
//
// "Retried" means after 2, 4, 8 ... heights and at the end of grace.
//
// # Controls
//
// Caps bound the amounts executed in one epoch, in all and to one destination. A
// rollback does not free any of a cap. Two people other than the proposer must each
// request an execution with which the destination has received more than the amount for
// four eyes in this epoch. It does not matter who proposed the payments or how they are
// split. If the amount alone is not above the limit, the payment is also retried in the
// next epoch, where a new sum begins.
//
// [Book.SetPayee] registers a payee with its payment address, such as a bank account. A
// disbursement may name a payee that is not registered yet, but is not paid before that.
// An address belongs to one payee, so a bank account is one destination. It cannot
// change in an epoch in which the payee was paid. A disbursement to a payee states the
// address too: the money goes where the voters saw it, or the payment waits. Addresses
// are compared by their letters and digits only, without upper and lower case.
//
// A pause of scope treasury stops time for all disbursements. Scope all also stops
// withdrawals and payouts. During a pause people can still propose, vote, veto,
// cancel and roll back.
//
// # Balances
//
// These equations hold at every height, and [Book.CheckBalances] verifies them
// after every Apply:
//
//	initial + accrued - executed + compensated - debited = current = treasury + treasury/reserved
//	reserved + free = current
//	leaving = the amounts of all withdrawals that are neither paid nor recalled
//
// Initial is zero, since genesis brings no money. [Book.Accrue] records money that
// the caller posted into the treasury's account, such as fees and deposits.
//
// # Withdrawals
//
// [Book.Withdraw] moves an owner's money into the account leaving. A payment to a
// payee moves there when its disbursement is finalized, under the disbursement's
// id. From there:
//
//	requested -- payout, with a reference --> sent -- paid --> paid: it goes to external
//	    ^                                      | \-- unknown --> unknown -- paid, failed
//	    | payout, with another reference       v
//	    +------------------------------------ failed
//	requested, failed -- recalled by its owner or the committee --> recalled
//
// A reference names one payment outside and can never be used again, regardless of case
// and spaces ([NormalizeReference]). While the result of a payment is unknown, the
// withdrawal can be neither paid again nor recalled. The book drops a withdrawal that is
// recalled before anybody sent it and keeps all others.
//
// A recovery can lose records of payments (recovery.go). All open withdrawals are unknown then.
// [Book.RecordLostPayout] records a payment whose withdrawal is lost too, from request to paid.
// If the account lacks the money, the payment is owed. A payer or a provider can then neither withdraw
// nor be paid out until [Book.Collect] has debited her. A payment to a payee is always owed: the next
// disbursement of that amount to that payee is paid as soon as it is finalized.
//
// # Rules 2
//
// Package fsm calls the next four operations only under rules 2.
//
//   - [Book.SetPayoutAddress] registers the only address of a payer or a provider. Withdrawals and
//     payouts to another one are refused (InvalidTarget, other_address; see [IsRegisteredAddress]).
//     [Book.PayOutAtOnce] pays a registered address without a request (otherwise no_address).
//   - [Book.RecallAll] recalls withdrawals for their owners. That of a payee becomes the treasury's,
//     and its amount counts as compensated.
//   - [Book.Debit] books a withdrawal from request to paid, or as owed. Unlike a lost payout it matches
//     and recalls no withdrawal, and can be the treasury's. Such a debit replaces an owed payout with
//     its reference and amount, except the row of a correction.
//   - [Book.SetBudget] sets a budget for one destination or for all. It counts from its creation on,
//     also through changes, and a rollback frees nothing. A change retries waiting payments at once.
//
// [Book.UseRules] changes two older rules. The treasury sets aside its owed debits and the owed
// payouts to payees: a disbursement reserves only money beyond that sum, less one owed payout with its
// own destination and amount. And a lost payout pays a failed withdrawal only if both have the same address.
//
// # Rules 3
//
// [Book.OweCorrections] adds owed payouts with a [Correction] as their tail, up to 2,048 owed payouts in all. They
// stop their provider's withdrawals and payouts like the others, and can be dropped like them. [Book.Collect] moves
// the money to the payer in one leg ([CorrectionPaid]). That makes no withdrawal, so the reference is free again.
//
// # Rules 4
//
// [Book.Take] records which admin has a sent transfer for the bank, and in which document. Another take of it is
// refused (InvalidTransition, taken), unless it names the one that it replaces. Each new payout clears the take.
//
// A [Line] is an entry of a bank account, and is identified without the bank's references, which differ between
// formats. Its bookings add up to its amount if it is decided, and to zero if it is void or undecided. The caller
// makes the bookings; [Book.PayByLine] is the only one that no older operation has.
//
//   - A revision replaces the one before it, and no other (other_revision). That frees the references of the
//     old bookings, and moves no money back.
//   - A reference belongs to one line in each direction (has_line), so one payout explains one debit.
//   - An undecided debit refuses payouts, takes and an owner's recall (held_back): of the accounts that it names. If
//     it names none, or has bookings left of a wrong decision, it refuses those of its whole amount and of its
//     unexplained part too.
//   - A transfer whose reference has a debit's line cannot be taken (has_line).
//   - [Book.DropDebit] makes a line undecided again if its debit is never booked: it is vetoed, lapses, is replaced
//     by a debit with other terms, or is dropped while it is owed. The line then no longer names the treasury. It
//     stays as it is if another command has booked that amount under the reference.
//   - The book has room for 1,024 undecided lines. Of the others it keeps the 262,144 with the latest days, without
//     their text. It refuses a new line up to the latest that it has forgotten, since that may have been booked.
//
// # Example: a disbursement
//
// Epochs have 10 heights and all windows last one epoch. The treasury holds 1,000.
// Three operators have equal weight and their quorum is 600,000:
//
//	height  0  ann proposes 300 to provider/sun, opens it, votes for it   voting
//	           ben votes for it: 2 of 3 reach the quorum                  queued
//	           treasury -> treasury/reserved 300                          timelocked until 10
//	height 10  treasury/reserved -> provider/sun/held 300                 executed
//	height 20  provider/sun/held -> provider/sun 300                      finalized
//
// Had the committee rolled it back at height 19, the posting provider/sun/held ->
// treasury 300 would have made current = 1,000 - 300 + 300, and every dependent
// would have been cancelled.
//
// # Effects and queries
//
// Every operation returns effects with the legs that it posted: a
// [DisbursementStep] for each change of a disbursement, a [WithdrawalStep] for each
// change of a withdrawal. Steps are numbered for each of them, so that a receipt can
// be found again. Queries are [Book.Get], [Book.List], [Book.Waits],
// [Book.Earliest], [Book.Ballots], [Book.Dependents], [Book.Balance],
// [Book.History], [Book.Health], [Book.Count], [Book.Withdrawals], [Book.References] and
// [Book.Payees]. Payments with one recipient, amount and text share a [Body.Invoice].
//
// # Image
//
// [Ledger.Image] writes one row per account in order of id: the tag 1, id and
// asset each after one byte with its length, debits and credits as 16 bytes each,
// big-endian. [Ledger.Load] is its strict inverse.
//
// [Book.Image] writes the scalars, rolls (houses as they were at one time),
// disbursements, votes, follow-ups, spent caps, withdrawals, references, flows, payees,
// owed payouts, payout addresses, budgets and the bank's lines. Debited sums are written only if they are not zero.
//
// A content is SHA-256 over the line "tallyvault disbursement v1" and the body in
// the encoding of a row. Texts follow two bytes with their length, lists two bytes
// with their count. Integers and amounts are big-endian in 8 and 16 bytes, and ids
// are raw. The order is: title, summary, destination, payee, amount, memo, deps,
// scheduled epoch, expected receipts (account, amount), quorum (house, ppm in 4
// bytes), and the windows of vote, timelock and rollback.
//
// docs/dev/design/treasury.md gives the reasons for these rules and the alternatives not taken.
package treasury
