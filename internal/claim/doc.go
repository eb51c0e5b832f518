// Package claim adds up receipts by month of delivery, and draws samples. It is pure, so a node and an
// offline verifier compute the same.
//
// A claim is the readings of one payer and one provider that were measured in one month of UTC. The first instant
// of a month belongs to the month before, since a reading at midnight closes that one. A settlement counts in the
// month of its last reading. Claims are no part of the replicated state.
//
// # Figures
//
// [Add] divides the units of a claim into parts, and each unit is in one of them:
//
//	claimed = open + struck + cut + forfeited - added + accepted
//	owed = accepted - refunded - corrected
//
// Prices have two more parts of claimed. Fractions of a minor unit are carried to each meter's next settlement. Repriced
// is the value that waiting units lose to their lowest price. Up to the release, the money adds up too:
//
//	accepted - refunded = rehearsed + fee + unfunded + held + released
//
// Units that wait above a ceiling are cut in the month of their delivery. The month whose reading credits them has them
// as added, at their first value, and as accepted. So each month keeps its own claimed units. A false reading or a rebase
// moves them from cut to forfeited, in their own month. See [Waiting]. An upheld contest moves units from struck to
// accepted. A verdict that lowers a meter's excluded total, as for a repaired house, adds to claimed and accepted.
//
// A correction counts from its opening, until the admins drop it. A row that contradicts its settlement is a [Mistake].
//
// # Money
//
// [Fold] assigns each transfer of a provider's available money once, in the order of the journal. The balance is always
// the payable money of its claims, to all payers, plus its other money.
//
//	release, payment, retry, recall   that claim's; a payment above its payable money is overpaid
//	deposit "return of REFERENCE"     payable again, if that transfer was paid; a shortfall is set off
//	its reversal                      as before that deposit; "correction of return of REFERENCE" is the right one
//	correction                        overpaid from its opening; collecting takes the claim's payable money first
//	other income                      other money
//	other outflow                     other money first, and then the oldest claims, as set off with the cause
//
// The excess of a payment or a correction is another outflow. An outflow that comes back goes where it came from, and
// so does money that reaches an overpaid claim. For each claim, with no term below zero:
//
//	released - corrected = payable + sent + paid + set off - overpaid
//
// # Seals
//
// [Add] cites the leaves that the proof of a claim needs. A [Seal] is a node's signature on all of them at a checkpoint.
// Nodes of two releases give equal seals only while they cite the same leaves. Stored seals never depend on that.
//
// # Samples
//
// A [Sample] has three signed parts:
//
//  1. The verifier signs the claim's name, the hash of some open readings, the count, and the hash of a secret.
//  2. The payer signs a random number, once for these readings, and how often she has answered for their meters before.
//  3. The verifier reveals the secret.
//
// The sample is the meters with the smallest SHA-256(identity of the request | secret | number | meter). Nobody can
// steer it while one of the two is honest. A checkpoint would be no source: the verifier runs a node, and as
// leader could try many. The same order goes on behind the drawn meters, and selects the houses of a deduction.
package claim
