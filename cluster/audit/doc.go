// Package audit checks a journal without trusting any node. It applies the journal's
// commands again, and compares every result with the results that the journal records.
//
// # Input
//
// An audit reads only leaves, which are the records of the journal, and the genesis file.
// The leaves of one Raft log entry are its header, its commands and the receipts for what
// they changed. Header and commands are the input of the state machine; the receipts are the
// output that applying them again must produce. Signatures are verified in parallel, ahead
// of the one goroutine that applies entries.
//
// An entry that all nodes refused has a single leaf with its hash. Its bytes are not in the
// journal, so the audit accepts this leaf as it is.
//
// # Checks
//
//   - Every leaf that the state machine produces equals the recorded one, byte by byte. Cut
//     receipts are among them; they contain roots, the chain over all outcomes, and digests
//     of the state.
//   - Every recorded leaf has the hash that the journal's tree has for it, if the journal is
//     read from a directory.
//   - The journal has the root of a given checkpoint, and the checkpoint's note meets the
//     policy of its size.
//   - The sum of all debits equals the sum of all credits.
//   - Every account agrees with [Books], a second ledger that is computed from the receipts
//     alone, without the code of package treasury. The books check gross amount, rounded fee and net amount of each settlement;
//     that none is held or released twice; the steps and transfers of each disbursement and
//     withdrawal, including reservations and rollbacks; and that only external accounts have
//     a negative balance.
//   - The books also agree with the state about the rows of rules 2 and 3, and no receipt breaks one.
//
// # Rules 2
//
//   - Agreements: versions, ceilings, and the used amount in the state and in each notice of a cut. No
//     settlement lifts it above a ceiling that can hold for its time.
//   - Budgets: amounts, periods and what is spent. No execution exceeds one.
//   - Payout accounts: no request and no payout goes elsewhere, and a payout without a request has one.
//     Only the comparison of two addresses is that of package treasury.
//   - Debits, recalls and payouts: each has the receipt of its command, and each reference counts once. The
//     treasury's sums debited and compensated follow from them.
//   - Owed payouts: each is paid or dropped once, with its account and amount. No disbursement reserves
//     the money that is set aside for them.
//
// Receipts leave three things open:
//
//   - Rules 1 write none for an owed payout. The books accept such rows if the journal can have them.
//   - In mode batch, readings count against a ceiling before their receipt. The books take these open spans from
//     the state. The receipt of set_market does not state the mode, so its market counts as one in mode batch.
//   - No receipt states whether a settlement is agreed. That is in doubt for a meter's first one in mode batch after
//     the beginning of the lines has changed, and for waiting units whose lines are gone. The used amount may then
//     lie between two sums.
//
// # Rules 3
//
//   - Corrections: their numbers, and the corrected amount in the state and in each notice of a cut. Each row has
//     its notice, then its dispute, and ends once: with the whole amount from provider to payer, or dropped.
//   - Ceilings: the bound allows for all that was ever corrected, since a dropped row may have made room.
//
// The settlement of a row is only the admins' word, so the books never look it up. No row that the rules accept
// makes the books disagree.
//
// # Price series
//
// An audit also checks the notices of each series against the signed commands, and recomputes the mean price of its
// settlements from their readings. Package priceaudit has the rules. [Books] do not, since receipts lack the registers.
//
// # Result
//
// The first leaf that disagrees ends the audit, because all later leaves depend on it, and
// the report names it. An attacker could alter a leaf of a copy together with everything that
// is computed from it. That does not change the root that k nodes have cosigned, so the
// first disagreement is then the next cut or the checkpoint.
//
// An audit can save its state and its books as they are at the checkpoint. A later one continues there: it reads only
// newer leaves, and its checkpoint proves that they continue the same history.
//
// An audit changes nothing in the journal's directory, and a running node may be using it.
package audit
