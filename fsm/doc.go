// Package fsm is the replicated state machine of Tallyvault. Raft orders entries;
// [Machine.Apply] turns each entry into a new state, journal leaves, outcomes and
// receipts. The same genesis file and the same entries give the same bytes on every
// machine. The package reads no clock, random source, file or network, and starts no
// goroutine. This page is its specification; docs/dev/design/fsm.md has the reasons for
// the larger decisions.
//
// # Terms
//
//   - A command is a request that its author signed, such as submit_reading.
//   - An entry is one Raft log entry: a header and up to 1,024 commands.
//   - The journal is an append-only Merkle tree (RFC 6962); a leaf is one record in
//     it. The tree edge is the list of hashes on the tree's right border. It is
//     enough to append leaves and to compute the root.
//   - An outcome is the result of one command: accepted, or refused with a code.
//   - A receipt is a leaf that states an effect, for example a settlement.
//   - A lane is a sequence of nonces of one key.
//   - The height is replicated time counted in blocks; an epoch is a fixed number of
//     heights.
//   - A tick is an entry without commands whose header carries signed clock readings
//     of a majority of the nodes.
//   - A cut is a point in the journal at which all nodes sign the same root. A
//     checkpoint is the signed statement of the journal's name, size and root there.
//     It is final with the cosignatures of k nodes. Of n nodes, f may lie, and k = floor((n+f)/2)+1.
//   - An era is the life of a committee from one founding of the cluster to the next.
//   - A seat is the place of one node in the committee, numbered from 0.
//   - A house is a group of voters with a quorum of its own.
//
// # Entries
//
// An entry is a header and a batch of commands:
//
//	version u8 (1) | number u64 | at u64
//	clock statements u8  x (seat u8, at u64, rules u32, signature 64)
//	cut u8 (0 or 1)
//	cosignatures u8, when not 0: cut u64, x (seat u8, time u64, signature 64)
//	commands u16   x (length u16, frame)
//
// Integers are big-endian. A frame is tag u16, signatures u8, x (key id 16,
// signature 64), payload. The number is one above that of the last entry. Clock
// statements and cosignatures are in order of seat; a majority of the nodes must
// have made the former, k nodes the latter.
//
// An entry is refused as a whole if it does not decode, exceeds its budget, has the
// wrong number, or carries an invalid clock statement or cosignature. It then changes
// nothing but the journal, where it leaves one leaf (0x03, reason u8, length u32,
// SHA-256). The cluster goes on; each node reports the leader that logged it.
//
// # Commands
//
//	tag  name                  signatures  scope           signed by
//	  1  submit_reading        one         submit_reading  provider
//	  2  attest                one         attest          oracle
//	  3  rotate_key            one         own keys        every role
//	  4  revoke_key            one         own keys        every role
//	  5  propose               one         propose         admin
//	  6  amend                 one         propose         its proposer
//	  7  open                  one         propose         its proposer
//	  8  cancel                one         propose         its proposer
//	  9  vote                  one         vote            admins and oracles in a house
//	 10  queue                 one         queue           admin
//	 11  execute               one         execute         admin
//	 12  veto                  one         veto            admin
//	 13  pause                 one         pause           admin
//	 14  withdraw              one         withdraw        provider, payer: own money
//	 15  cancel_withdrawal     one         withdraw        its owner
//	 16  settle                one         settle          parties of a meter, its market's oracles, admins
//	 17  submit_readings       one         submit_reading  provider
//	 18  dispute               one         dispute         parties of a settlement, its market's oracles, admins
//	 19  agree                 one         dispute         provider or payer of the settlement
//	 20  take_transfers        one         queue           admin, from rules 4 on
//	 21  attest_prices         one         attest          oracle, from rules 4 on
//	100  register_principal    threshold   threshold       admins
//	101  register_key          threshold   threshold       admins
//	102  revoke_principal_key  threshold   threshold       admins
//	103  register_meters       threshold   threshold       admins
//	104  rebase_meter          threshold   threshold       admins
//	105  set_oracle_weight     threshold   threshold       admins
//	106  set_market            threshold   threshold       admins
//	107  deposit               threshold   threshold       admins
//	108  replace_node          threshold   threshold       admins
//	109  cancel_replacement    threshold   threshold       admins
//	110  rollback              threshold   threshold       admins
//	111  unpause               threshold   threshold       admins
//	112  set_house             threshold   threshold       admins
//	113  set_treasury          threshold   threshold       admins
//	114  payout                threshold   threshold       admins
//	115  record_payout         threshold   threshold       admins
//	116  set_payee             threshold   threshold       admins
//	117  rollback_market       threshold   threshold       admins
//	118  resolve               threshold   threshold       admins
//	119  set_provider          threshold   threshold       admins
//	120  set_asset             threshold   threshold       admins
//	121  set_display_name      threshold   threshold       admins
//	122  raise_rules           threshold   threshold       admins
//	123  add_nodes             threshold   threshold       admins
//	124  remove_nodes          threshold   threshold       admins
//	125  set_witnesses         threshold   threshold       admins
//	126  set_agreement         threshold   threshold       admins, from rules 2 on
//	127  set_meters            threshold   threshold       admins, from rules 2 on
//	128  set_admin_rules       threshold   threshold       admins, from rules 2 on
//	129  revoke_principal      threshold   threshold       admins, from rules 2 on
//	130  set_account           threshold   threshold       admins, from rules 2 on
//	131  debit                 threshold   threshold       admins, from rules 2 on
//	132  recall                threshold   threshold       admins, from rules 2 on
//	133  set_budget            threshold   threshold       admins, from rules 2 on
//	134  correct               threshold   threshold       admins, from rules 3 on
//	135  record_statement      threshold   threshold       admins, from rules 4 on
//	136  set_prices            threshold   threshold       admins, from rules 4 on
//
// The table is append-only. A threshold command needs the signatures of several admins; genesis or
// set_admin_rules says how many. The payload type of a command is application/vnd.tallyvault.<name>.v1+json.
// The payload is one strict JSON object (package strict): the members of the header, then those of the body.
// The comment of [SubmitReadings] specifies many readings under one signature.
//
// # Rules and releases
//
// The state names the rules that it follows by a number. Every cluster begins with rules 1.
// A program knows a range of numbers, and the table in rules.go has the content of each.
// Leaders refuse commands of newer rules with NotActivated and do not log them. An entry that
// contains one is refused as a whole, because older programs cannot decode it.
//
// raise_rules decides to follow the next number from a height on. Each clock statement names
// the newest rules that the node's program knows. The number becomes active with the first
// tick at or above that height in which k active nodes state that they know it, and counts
// for the entries after that tick. A receipt records it. Neither step needs a final
// checkpoint, so both also work during an alarm. Until then the admins can withdraw the
// decision, by a raise_rules with the active number.
//
// A node that does not know the active number applies no further entry. It stops with an
// error that names the release it needs, and continues on the same data with that release.
//
// # Rules 2 and 3
//
// Rules 2 add the commands 126 to 133, whose lists count whole or not at all. Package oracle has the
// rules of agreements and meters, and package treasury those of accounts, debits, recalls and budgets.
// Three older commands accept more: set_market with epoch 0, attest with six more reasons of exclusions, and payout
// with terms and without a withdrawal ([PayoutID]). Rules 3 add only the command [Correct], whose comment specifies it.
//
// Released programs parse receipts strictly, so no older receipt has a new member, and money moves only
// with the older kinds. New facts are in the receipt notice: an event and an open list of facts. A notice
// is in no outcome; [RefSubject] finds it. The activation converts nothing. New tables start empty, and a
// new field of an older row is written only if it is not zero.
// The event cut states the units that a settlement leaves out because of an agreement. The events owed and
// dropped begin and end a debit, correction or lost payout that its account cannot pay. The others are about the delay.
//
// set_admin_rules replaces the threshold and the delay, also for later eras. When the threshold falls,
// commands that were issued before are refused (Expired, threshold_changed). With a delay, set_treasury,
// set_admin_rules, set_account, debit, set_budget and correct are checked and then wait, also during a pause.
// Their outcome is accepted, with the height waits_until. The notice waiting is followed by executed, by
// vetoed (a veto names the identity), by replaced (a newer command has the same object; that of a debit is
// its reference), or by lapsed (too few signers can still sign, the rule refuses it now, or an era began).
// revoke_principal ends all keys of a principal, unless fewer admins than the threshold would remain
// (InvalidTransition, last_admins). register_key readmits it.
//
// # Rules 4
//
// Rules 4 add [TakeTransfers], [RecordStatement], [SetPrices] and [AttestPrices], whose comments specify them. Package
// treasury has the rules of takes and lines, and package oracle those of a price series. Each change of a series writes
// a notice prices, and a late reading that gets less than the mean of its prices writes a notice gap. Until one of the
// commands is used, only the lag of a large state's digest changes.
//
// # Order of checks
//
// A command is checked in this order, and the first check that fails decides the
// refusal:
//
//  1. The payload parses, all signing keys are registered, the payload names no other
//     signer, and all signatures verify.
//  2. The keys are live, cluster and era match, and the command has not expired. For a
//     single-signature command: the key has the command's scope.
//  3. For a single-signature command: the key has the lane, and the nonce is above the
//     lane's last one by at most 2^20. For a threshold command: it was not decided
//     before, the threshold has not fallen since it was issued, and enough distinct admins signed it.
//  4. The command's own rule accepts it.
//
// Steps 1 to 3 consume nothing. After step 3 the nonce, or the identity of the
// threshold command, is spent, even if a later step refuses the command. A leader makes
// these steps before it logs a command, and the checks of step 4 that are cheap and
// certain ([View.CheckRule]); a command that fails one of them is not logged.
//
// Every key has the lanes "0" to "15"; a provider's key also has "m/<meter>" for each
// of the provider's meters. A threshold command has a random salt instead of a nonce.
// Its identity is remembered until the command expires. So nobody who kept the file
// can later execute a command that was reported as refused.
//
// The identity of a command is a hash of its payload alone, without signatures. An
// outcome is final for an identity once something was consumed. A command may be
// refused earlier, because a leader lied or signatures were missing. That is an
// outcome too, but the same command can still be accepted later
// ([Outcome].Unconsumed).
//
// Two signers who send equal payloads on the same lane in the same millisecond would
// share one identity. A header may therefore name its signer, and then no other key's
// signature is valid. Programs should always name it.
//
// # Keys
//
// A key is live in a range of heights and stays in the table for ever. When a key is
// rotated, the new key gets the scopes of the old one. A key whose end is set can
// neither rotate nor revoke another. A key can revoke itself and those keys of its
// principal that have no scope beyond its own. A principal can rotate until it has had
// 4,096 keys; after that the committee must register new ones. The lanes of a key are
// deleted when the key ends.
//
// # Time
//
// A tick carries signed clock statements of a majority; M is their lower median. Then
// now = max(now, clamp(entry.at, M, M + allowance)). The height counts the whole block
// intervals by which now advanced. At most 15 s count between two entries, so an outage
// uses up no window. All windows are counted in heights; only clock skew, the age of
// readings and expires_at use now.
//
// One node of three that lies about its clock cannot move M beyond the clocks of the
// other two if all three take part. If the leader gathers only two clocks, the liar can
// hold M back but cannot push it ahead.
//
// Work that is due at a certain time waits in two queues: one ordered by height, and
// the treasury's, ordered by the treasury height. One Apply processes at most 500
// items; the treasury may use up to half of them before the rest are processed. Rules
// compare heights, never positions in a queue: a vote in the very entry that reaches a
// reading's expiry is late.
//
// # The committee
//
// The nodes of genesis have seats 0 to n-1; each later node gets the next number, and
// no number is used twice. A member is joining, active or retired, in this order, and
// never goes back. Exactly 3, 5 or 7 members are active, and only they count: a majority of
// them for clock statements (no other node may make one), and k of them for
// cosignatures.
//
// replace_node seats a new node in the place of an active one. The command carries the
// new node's signed node file, whose two signatures every replica verifies, and the log
// key sealed to that node. The name and the keys must never have been used; the
// addresses must not be those of another active node. Only one change can be pending.
// Another replace_node for the same old node supersedes it, and cancel_replacement
// cancels it. Both retire the joining node, whose name and keys cannot be used again.
//
// add_nodes seats two new nodes, and remove_nodes retires two. f stays as it is, unless the
// command has another one; it is at most floor((n-1)/3). cancel_replacement cancels these too.
//
// A change takes effect with the first tick whose header carries, for a cut that
// includes the receipt of the decision, valid cosignatures of k nodes of the old
// committee, of k nodes of the new one, and of the new node itself. A change of the
// size needs all nodes of the new committee. It must be a tick
// because a leader has only one pending tick: it requests the clocks for the next one
// when all nodes know who is active. While a change is pending, a new cut is always
// needed.
//
// Each of these steps leaves a policy receipt: the number of the change (from 1), its
// standing, the hashes of the policy before and after it, and the new policy in full.
// The receipt of the effect also names the cut. A checkpoint is verified by the policy
// for its size: the new policy if the checkpoint includes the receipt of the effect, and
// the old one otherwise. If the tick that brings a change into effect also marks a cut,
// that cut still belongs to the old committee.
//
// A header may carry cosignatures of nodes that do not count. They must verify, and they
// prove that the node is running (Member.Seen), but add nothing to k. So no harm is done
// when a node's standing changes while its cosignature is on its way. All cosignatures
// must pass the stricter rule of package signature, because independent programs verify
// by that rule.
//
// set_witnesses names up to eight witnesses outside the committee, and how many of them a receipt
// needs. The state only keeps the list, also in a new era. Their cosignatures never enter the log,
// and a checkpoint is final without them. A key is Ed25519, or from rules 2 on ML-DSA-44.
//
// # Eras
//
// If too few nodes are left, new nodes continue the journal in a new era. [Machine.BeginEra]
// applies its file (package genesis), which names the exact state to begin with: the size and
// root of the journal and the number of the last entry. Balances, meters, keys, nonces and
// heights stay. The file becomes one leaf behind 0x04; the receipts of its effects follow.
//
//   - The founding in force changes: the nodes, f, k, the log key and the origin. Seats count
//     from 0 again, but names and keys are never used twice in all eras.
//   - Commands, clock statements and cosignatures of the old era count no more.
//   - All outflows are paused. If the file gives admins new keys, their old ones end, and the
//     pause lasts at least three days.
//   - Open withdrawals are unknown: the record of their payment may be lost.
//   - The withdrawal itself may be lost too. Until the pause ends, record_payout with terms and
//     without a withdrawal records such a payment, and debits the owner's account. If that lacks
//     the money, the payment is owed: the account pays nothing else until it is debited, or until
//     record_payout with the result failed deletes the record.
//   - From rules 2 on, waiting commands lapse, since a veto may be lost. No dispute window ends
//     until one window has passed since the end of the pause ([View.WindowEnd]).
//   - The first cut freezes the state, so that later nodes can begin with it.
//
// Recovery keys of a majority must sign the file: of the seats at the last final checkpoint,
// which everybody can know, and of those at the end. Programs that received the file by hand
// need no recovery keys ([genesis.Signed.InEra]).
//
// A checkpoint is verified by the policy for its origin and size. For the journal as it is now,
// the policies of an era apply to all sizes that include its file. Checkpoints of the era before
// may be larger than its start; the further leaves were lost.
//
// # The treasury
//
// Package treasury has the rules. This package checks who may use them and writes a
// receipt of every step, whether a command or time caused it. The id of a disbursement is
// the identity of the command that proposed it, and the id of a withdrawal that of the
// command that requested it. Receipts are found by these ids (RefDisbursement,
// RefWithdrawal), and those of deposits and payouts also by the reference of the bank
// transfer (RefReference). The treasury height advances with the height unless the treasury is
// paused. Rules and houses come from genesis. If it has none, the profile's rules apply,
// with one house of all admins, each with weight one. In profile production no window may
// be shorter than a day unless genesis allows it.
//
// payout and record_payout are about one payment or a list of up to 400. Each element of a list is
// recorded or refused by itself, because the owner of a withdrawal may cancel it at any time. The
// outcome has a field "recorded" with their number, then the refusals like those of submit_readings.
// If nothing can be recorded, the command is refused for the reason of its first element.
//
// An alarm pauses scope all, and nothing can be unpaused while an alarm is raised. After
// every Apply the balance equations of the treasury are checked; a violation raises the
// alarm.
//
// # Disputes
//
// Package oracle decides what a dispute concerns and how it ends. This package moves the money.
// The disputed part of a settlement stays in the held accounts, and bonds are in bonds/held. At the
// end the part goes back to the payer, back to the settlement, or to the owners of the held money if
// the rest was released. A settlement that waits for its payer's money leaves the payer's queue
// while it is disputed, and returns to its place.
//
// A fine is paid from the provider's free money. What is missing comes out of any money that the
// provider receives later, and until then that much cannot be withdrawn.
//
// # Limits against misuse
//
//   - A payer that never pays cannot fill the state. Once 2^18 settlements wait for money,
//     readings are refused if the payer of the meter owes any. Any money that a payer
//     receives pays its waiting settlements: a deposit, a cancelled withdrawal or a
//     disbursement.
//   - A deposit goes only to an account whose owner can spend from it, never to a held
//     account. Its reference counts once; case and extra spaces are ignored. The receipt
//     has the reference as it was written.
//   - A payer that owes settlements cannot withdraw money, and no payer can withdraw the price of
//     readings that are credited and not settled yet.
//   - The base of a meter cannot be set in the future, since that would close the meter
//     until then.
//   - A market row cannot shorten the windows that the profile guarantees.
//   - A new market starts at once; its activation epoch is ignored.
//   - Outcomes quote at most 128 bytes of a string that somebody signed.
//   - A payload has a maximum length, because JSON allows any white space: 1 KiB, or
//     4 KiB if it has a short text such as a reason, an address or a reference. Only
//     commands with lists or long texts (submit_readings, attest, propose, amend,
//     register_meters, set_house, set_treasury, payout, record_payout, add_nodes, set_witnesses,
//     set_agreement, set_meters, recall, correct and the four commands of rules 4) may fill a
//     frame of 60 KiB. A longer payload is malformed, and so is one above 4 KiB with more than
//     three quarters of white space.
//
// # Snapshots
//
// A snapshot is accepted only if some history leads to its state: its rows are in order
// and have the digest that its header names, its tables agree with each other, no money
// is missing, and held accounts hold exactly the amounts that wait for release. This does
// not prove the owed digest beside the state. A node that takes a snapshot from others
// must therefore use one of a frozen cut, which owes none.
//
// # The journal
//
// Every entry appends leaves: its header behind 0x01, each frame behind 0x02, then
// receipts, which are JSON and begin with '{'. The state contains the tree edge, so the
// root is part of the state. A cut marks the size and root just before the leaves of its
// own entry, and every node cosigns it. The receipt of the cut states both, and an HMAC
// (see below) of the hash chain over all outcomes:
//
//	chain = SHA-256(previous | record)
//	record = identity 32 | type u16 | ordinal u64 | entry u64 | leaf u64 | height u64 |
//	         at u64 | unconsumed u8 | code u16 | fields | leaves of its receipts
//
// A count u16 precedes the fields and the leaves (u64 each), and a length u16 each name
// and value. The fields of MalformedPayload are left out, because they are the message of
// a parser. The chain includes the outcomes of the cut's own entry; size and root do not.
//
// Now and then a state is frozen: copied, so that its digest can be computed outside of
// Apply. This happens just before the first cut of an epoch and before the first cut
// beyond each multiple of 2^18 leaves, unless the digest of an earlier state is still
// owed. The receipt of the fourth cut after it contains the digest. From rules 4 on, that lag is a
// cut longer for each 2^15 rows of the large tables, and at most 256 cuts ([View.DigestLag]). It follows the state just
// before each cut, so the digest is due immediately if the state shrinks.
//
// # Secrecy of receipts
//
// The hashes of all leaves are public, because proofs contain them. Most fields of a
// receipt can be guessed: a neighbour's settlement has only a few million possible values.
// So every receipt has a salt, and nobody can confirm a guess with a hash. The salt comes
// from the seed, a secret in the state:
//
//	seed = SHA-256(previous seed | length u32 | leaf), for each leaf that is not a receipt
//	salt = the first 16 bytes of HMAC-SHA-256(seed, leaf number u64)
//
// The first seed is 32 zero bytes. An entry's header and commands change the seed before
// its receipts are written. The seed is unguessable because those leaves contain
// signatures. A cut receipt states HMAC-SHA-256(seed, outcome chain): the chain covers
// identities of commands, and these can be guessed too.
//
// The state image contains the seed, so replays, audits and snapshots give the same
// receipts. No API, log or export may show the seed. Everybody who can read all leaves can
// compute it, so the API must give headers, and commands of others, only to keys that read
// everything. A reader who stops receiving leaves loses the seed with the next one.
//
// # Files
//
// In reading order:
//
//	machine, apply, execute    a machine, one entry, one command
//	table, payload, command    the command table, payloads, frames and envelopes
//	form                       the checks that need no state, made before signing
//	entry, replay              the entry codec; entries rebuilt from their leaves
//	admit, verify              checks before a rule, also with signatures missing; signatures ahead of Apply
//	refusal, reason            refusal codes, with more exact sentences for some reasons
//	clock, due, cut            replicated time, work that is due at a height, cuts and digests
//	readingrules, receivable   effects of package oracle, and payers without money
//	manyreadings               many readings under one signature; readingsresult has their results
//	silence                    how many oracles of a market may be silent; no rule needs it
//	disputerules, fines        disputes: bonds, refunds, and fines of providers, with disputereceipt
//	settlementrules            settlements: their money, receipts and releases; settlementsums checks receipts
//	marketrules                markets, meters, oracle weights and deposits
//	keys, keyrules, principal  keys and principals, with providerrules
//	adminrules, agreementrules the threshold and the delay; agreements and changes of meters, with correctionrules
//	members, changes           seats, and changes of the committee, with changerules
//	witnesses                  the witnesses outside the committee
//	era                        new nodes continue after a recovery
//	assetrules, displayname    how people write the money, and the names of members for people
//	rules, nextrules*          rules by number, and how the committee activates the next ones
//	treasuryrules              commands of the treasury, with accountrules, payoutrules and treasuryeffects
//	statement, statementrules  the bank's lines and their bookings, with day; takerules has who takes a transfer to the bank
//	pricerules                 price series, and their notices
//	outcome, receipt           results of commands and effects, with treasuryreceipt, notice and facts
//	seed                       the secret from which receipts get their salts
//	state, view, trial         the state, the state for reading, and a copy on which commands are tried
//	image, load, snapshot      the state as rows, with memberimage and consistent
//	mapped                     the conversion of lists
//	deprecated                 names of earlier releases
//
// # Worked example
//
// A provider submits register 1,500 for a meter whose base is 1,000. The market has three
// decimals, a price of 25 minor units per kWh and a fee of 1 %. The entry has one command,
// and its outcome is accepted with number 7. Two of three oracles attest to range 7-7. The
// entry of the second attestation also emits a settlement receipt: gross
// floor(500 x 25 / 1,000) = 12 with remainder 500, fee 0, net 12. It moves 12 from
// payer/<payer> to provider/<provider>/held. After dispute_window_blocks, a release receipt
// moves them to provider/<provider>.
package fsm
