// Package statements keeps an index of the money of providers and payers: each movement with the
// receipt that proves it, the balance at the end of each day, and sums by day, month and meter. A
// statement of any period, however old, takes one search and then constant time for each line.
//
// # What a movement is
//
// A provider has two accounts in the ledger: money that is held until the dispute windows end, and
// available money. To her they are one balance, of which a part is held. So a release is no
// movement, and a settlement is her income on the day on which the payer paid it. All transfers of a
// receipt for one [Reason] are one movement. [audit.Transfers] derives them from the receipt, as for
// the books that check the ledger. A debit or a lost payout that is owed becomes a movement on the day on
// which the account pays it. Until then, for the units that an agreement cuts, and for gaps in a market with a price series,
// there are only notices.
//
// # Energy
//
// [Energy] counts by the time of measuring, for the days of any time zone. A settlement is divided by its readings, and
// the step between two readings evenly by time. Restored units go to the readings that excluded them. A refund takes the
// highest units of its settlement. A meter's figures come from its settlements, and the others from sums of the same
// parts, so they agree to the unit and the cent.
//
// # The file
//
// The index is a bbolt file beside the journal. It contains nothing that the journal lacks, and no
// rule reads it. [Open] begins a new file if there is none, or if it is damaged, belongs to another
// cluster or has an older format. Its user then adds all leaves again from 0 on.
//
// The rows are a function of the journal and of the constants in [Facts]. They depend neither on the present state nor
// on the time or the size of the writes. So the index keeps the terms of meters and the ids of debits from their commands.
// The rows, with numbers in big-endian order:
//
//	progress                                  leaves read, log entry, replicated time, the entry's commands about meters
//	           protocol version               the leaf of its activation
//	accounts   name                           number of the account
//	terms      meter                          its provider, payer, capacity and interval
//	debits     id of a withdrawal             nothing: a debit makes it
//	days       account, day                   balance and held part at its end, sums by reason
//	movements  account, day, leaf, reason     amount, balance after it
//	meters     account, month, meter          settlements, units, amount, refunds, cut units
//	markets    market or meter, day           settlements, rejected readings, units, price, rehearsed settlements
//	epochs     market, epoch                  settled intervals, price, fees, used capacity, decided readings
//	           0, epoch                       its beginning
//	hours      market, hour of measuring,     the same sums
//	           epoch of the settlement
//	arrivals   provider, epoch                how long its commands took
//	services   meter, 0                       its base, the times that its newest readings cover, its unsettled registers
//	measured   meter, settlement              units at each of its readings, units and money after refunds
//	quarters   market, provider or payer,     units, price and fee of each quarter of an hour
//	           day of measuring, decimals, market
//	readings   provider or meter, day, leaf   nothing: the leaf closed readings of it
//	notices    account, day, leaf             nothing: the leaf is a notice about the account
//	claims     pair, month of measuring       the sums of package claim by meter and market, and the leaves of the proof
//	turnovers  account of the ledger, day     its debits and credits up to the day's end, without payments
//	payments   leaf                           nothing: the leaf is about a deposit, a disbursement or a withdrawal
//
// Days and months are in UTC. Days without a change have no row.
//
// # Damage
//
// All rows are in one sorted table, below a tree of checksums. About 32 neighbours form a group with one checksum, and
// about 32 checksums form a group of the next level. A read or a write checks each group that it touches, and the four
// above it. So a row that is changed, lost, added or from an older state gives a [DamagedError] as soon as it matters, and
// never counts as zero. Opening checks only the groups above the position, and a read a few hundred rows more than it
// needs. The checksums find accidents. They do not stop somebody who can write the file.
package statements
