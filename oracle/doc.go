// Package oracle holds the rules for readings: submission, votes of oracles,
// closing, and the price of the metered quantity.
//
// The package is pure: the same calls in the same order give the same state and
// the same effects on every machine. The caller passes in the time as a [Clock]
// and each reading's identity as a hash. Every command is one method. It either
// returns a [Refusal] and changes nothing, or changes the [State] and returns
// [Effect] values in order: receipts to write, amounts to move, calls to make at
// a later height.
//
// Rules 2 add agreements, changes of meters, the first price, and longer dispute windows after a recovery. The
// caller offers these only once they are active. [State.UseRules] switches the calls that rules 1 have too. Rules 4 add
// price series.
//
// # Terms
//
//	height          replicated time, counted in blocks
//	epoch           a fixed number of heights; new parameters begin with an epoch
//	principal       a person or organisation that signs commands
//	market          a row of parameters for one traded good: unit, price, limits and others
//	meter           a device with a register
//	register        a number that only grows, in 10^-decimals of the market's unit
//	provider        the principal that owns a meter and is paid
//	payer           the principal that pays
//	reading         a provider's signed claim: this meter had this register at this time
//	oracle          a principal that votes on readings
//	weight          how much an oracle's vote counts in a market
//	attestation     an oracle's signed votes on ranges of readings
//	electorate      a frozen list of oracles with their weights, and a threshold
//	quorum          the weight that must accept a reading
//	closing         the final decision on a reading; until then the reading is live
//	baseline        a meter's first closed reading; it credits nothing
//	base            the register from which a meter's next reading is measured
//	excluded total  the units of a meter's register that do not count
//	credited        closed, with units that count
//	span            a meter's credited readings that are not settled yet
//	settlement      the amount that a payer owes a provider for a span
//	dispute window  the heights during which a settlement's amounts stay held
//	dispute         the claim that a settlement credits too many units, or too few
//	bond            money that a payer or provider deposits with a dispute
//	agreement       the prices, dates and ceiling of one payer and one provider
//	line            the part of an agreement about one market and one period
//	ceiling         the most that a payer pays under an agreement
//	waiting units   units above the ceiling, which a later reading can credit
//	series          consecutive steps of time, each with a price; it replaces a market's price
//	gap             a reading so late that it gets the lowest price of its steps
//
// A reading is submitted, collects votes until it reaches its quorum, and closes
// behind the earlier readings of its meter. Its units then count, and are settled at once
// or together with those of later readings. The amounts are held during the dispute
// window and then released.
//
// # Markets and meters
//
// A market is a row of parameters ([Market]); no market has code of its own.
// [State.ScheduleMarket] replaces a whole row from a later epoch on. Only the
// asset is fixed. The tolerance is that of the row that is
// valid when the reading closes, and the dispute window that of the row valid when it begins.
// The threshold is frozen with the electorate.
// [State.RollBackMarket] cancels a scheduled row. It also brings back the row before
// the newest one, for 24 epochs; what closed meanwhile stays as it is.
//
// Under rules 2, activation epoch 0 sets the first price: the row applies at once, as if the market had begun
// with it. Scheduled rows stay. Once the market has credited a reading, that is refused (InvalidTransition credited).
//
// A meter belongs to one market, one provider and one payer. Its base moves when a reading closes, and with
// [State.RebaseMeter] after a rollover of the register or an exchange of the device. A rebase settles the
// meter's span, credits nothing, drops waiting units and sets the excluded total to zero.
//
// [State.SetMeter] registers a meter or changes it. A start makes a register the base at counts_from, so no baseline
// is needed. Capacity, interval, until and highest can always change. A change of any other member resets the base:
// to the start if the change states one, and otherwise to none. The meter is then fresh until it credits a reading.
//
//	a new meter has market, parties,
//	  decimals, capacity and interval   MalformedPayload    missing
//	counts_from <= now                  MalformedPayload    out_of_range
//	a reset: fresh, or without a base   InvalidTransition   fixed
//	a reset: no live reading            SettlementConflict  pending_readings
//	until >= base's measured_at         SettlementConflict  closed
//
// Until retires a meter, and highest limits its register. A connection is a meter with start 0 and highest 1.
//
// # Submitting
//
// [State.Submit] checks in this order and returns the first refusal:
//
//	market exists                       NotFound            kind, id
//	the signer is the meter's provider  MeterMismatch       not_own_meter
//	provider active                     ProviderInactive
//	quality is two short words          MalformedPayload    out_of_range
//	meter of the market                 MeterMismatch       other_market
//	|now - issued_at| <= skew           TimestampSkew       now, issued_at, skew_ms
//	measured_at > base's measured_at    SettlementConflict  closed
//	measured_at <= min(issued_at, now) + skew
//	                                    TimestampSkew       also measured_at
//	measured_at >= now - max age        SettlementConflict  too_old
//	measured_at <= the meter's until    SettlementConflict  retired
//	register <= the meter's highest     SettlementConflict  above_highest
//	(meter, measured_at) is free        SettlementConflict  duplicate
//	  or supersedes names its reading   NotFound, SettlementConflict  decided
//	half an interval from the base and
//	  the meter's other live readings   SettlementConflict  too_close
//	the market has an electorate        InvalidTransition   current no_electorate
//	room for the meter, in the market   LimitExceeded       pending_per_meter, live_readings
//	measured_at <= the end of a series  LimitExceeded       priced_until
//
// An accepted reading gets the market's next number, from 1 without gaps.
//
// A reading can supersede another one of the same meter and measured_at: the old
// one closes as superseded and loses its votes, and the new one gets a number of
// its own. Only a reading without its quorum can be superseded. A wrong
// measured_at cannot be corrected in this way; oracles reject such a reading.
//
// # Voting
//
// Electorates are numbered. [State.BeginEpoch] freezes a new one in every market
// whose weights or threshold changed. Each reading is tallied under the newest
// electorate at its acceptance. The state keeps the newest electorate and those
// that live readings need.
//
// An [Attestation] names ranges of reading numbers. Each range carries the
// SHA-256 over the identities of its readings, so a vote counts only for exactly
// these readings. An oracle must check that the values which a node shows it
// belong to the identity. The attestation accepts every reading of
// its ranges except the listed rejects. It may state the register that the
// oracle observed itself, and the excluded total of the meter; see below. Ranges may include closed readings, as long as their
// identities are kept: those of the newest [IdentityWindow] numbers, and those
// of all live readings.
//
//	market exists                       NotFound
//	1 <= ranges <= 64, ascending, disjoint
//	                                    MalformedPayload, LimitExceeded  ranges
//	no number above the last            NotFound
//	at most 1,024 readings              LimitExceeded       readings_attested
//	rejects, values, exclusions ascend,
//	  in ranges                         MalformedPayload    not_ascending, outside_ranges
//	exclusions have a known reason and
//	  belong to no reject               MalformedPayload    unsupported, rejected
//	a vote in the newest electorate or
//	  on a live reading of the ranges   Unauthorized        not_in_electorate
//	identities kept                     NotFound
//	hash of each range                  SettlementConflict  range_hash
//
// Each vote is then counted in exactly one way ([AttestResult]):
//   - The first vote of an oracle on a reading stands.
//   - The same vote again is a repetition. So is an observed register or an excluded
//     total that was left out at first.
//   - Accept against reject, or two different observed registers or excluded totals, is
//     an equivocation. The first one of each oracle and reading is recorded as
//     [Equivocated] and changes nothing else.
//   - A first vote is late when the reading is decided, unless an oracle that accepted it
//     excludes units, and from the height of its [DueExpire] on. The height decides, not the moment at which the caller
//     processes that item.
//
// The quorum of an electorate is
//
//	required = ceil(threshold x total / 10^6)
//
// A reading is accepted once accept >= required, and rejected as outvoted once
// total - reject < required. No oracle counts on both sides, so at most one of
// the two ever holds. The set of votes decides which, not their order. The vote that decides a reading ends its tally. A
// reading that is still undecided at the height of its [DueExpire] closes as
// quorum_failed.
//
// # Closing
//
// Accepted readings of a meter close strictly in order of measured_at. An
// accepted reading waits while the meter has an earlier live one; it can no
// longer be superseded. A reading that is outvoted or expires closes
// at once, credits nothing and leaves the base as it is, so the next reading
// covers its time. After every closing, accepted readings that are now first
// close too.
//
// One call closes all readings that its votes decide, at most [MaxAttested], and
// at most [MaxCascade] that were waiting. If a meter has more, the call returns a
// [DueClose] for it.
//
// A closing reading is checked against the base, which is final by then. Here delta is the
// growth of register - excluded total.
//
//	beyond the meter's until or highest rejected, retired or above_highest
//	no base                             baseline: credits nothing
//	register < base - excluded total    rejected, decreasing
//	delta > 1.2 x capacity x elapsed    rejected, over_capacity; elapsed is at most max_gap
//	|claim - median| x 10^6 > deviation_ppm x |median - base|
//	                                    rejected, deviation
//
// [MostUnits] returns the bound on delta, so that clients can check a reading before they sign it.
//
// The median is that of the registers that accepting oracles observed, by weight. An
// oracle that stated none counts as observing the claim. If half of the weight lies on
// either side, several registers are medians, and the closest to the claim counts. So a
// claim is rejected only if oracles with more than half of the accepting weight observed
// other registers. With a threshold of two thirds or more, they could also have outvoted
// it. A claim is rejected or stands; it is never corrected.
//
// A baseline is not checked against the capacity. Its deviation is measured
// against capacity x interval, the most that the meter registers in one
// interval. A share of the whole register would let an old meter begin far too
// low and credit the difference with the next reading. For the same reason, a baseline
// that was measured more than an interval before the meter's units count is rejected as
// unobserved, unless accepting oracles with the required weight observed a register.
// Units count from the registration on, or from the time that it names.
//
// # Excluded totals
//
// Registers are cumulative. Rejecting a false reading keeps its units out only until
// the next reading is accepted. So oracles judge units too: an oracle that accepts a
// reading may state the excluded total of the meter with this reading, and a reason. It
// states the whole total, never an addition, so the fate of earlier readings does not
// matter. An oracle that states none agrees with the meter's own total at closing.
//
// Units count only if the required weight accepts them. A closing reading gives its
// meter the smallest total T such that accepting oracles with the required weight state T
// or less. Units that are excluded are lost for ever. So a total above the meter's own also needs
// oracles that state T or more and could have outvoted the reading; otherwise the reading closes
// as quorum_failed with reason exclusion. No total takes back units that were credited before, so at most
// register - (base - its excluded total) counts.
//
// If the votes that are still missing could lower T, the reading stays open and takes
// further votes. If they are missing at its expiry, it closes as quorum_failed
// with reason exclusion, and the next reading covers its time.
//
// When the register falls, the meter's own total falls by as much. The rules exclude
// nothing by themselves.
//
// The reasons are rate, step, night and dark. Rules 2 add those of a verifier: not_found, not_working,
// duplicate, ineligible, no_evidence and sample.
//
// # Settling
//
// A reading that closes and is not rejected joins its meter's span. In mode real_time the
// span is settled in the same call. In mode batch it is settled batch_interval_blocks after
// its first reading ([DueSettle]), or when somebody calls [State.Settle].
//
// A span has one price, fee, stage, mode and electorate, and at most [MaxSpan] readings. All are agreed, or none. If
// the next reading does not fit, if it closes at or after the span's height, or before a
// rebase, the span is settled first. So the order in which due items are processed changes
// no amount.
//
// The price of a reading is the lowest one that was valid at any time between the
// measurement of the base and its own, and its fee the highest one. So holding a reading back
// over a change earns nothing. A market keeps its last 16 prices and fees. For the same
// reason, a reading whose base was measured in a rehearsal belongs to the rehearsal.
//
//	gross = floor((delta x unit_price + remainder) / 10^decimals)
//	fee   = floor((gross x fee_bps + fee remainder) / 10,000)
//	net   = gross - fee
//
// The meter keeps both rounding remainders for its next settlement. So any number
// of settlements together pay for their total delta to within one minor unit, and so
// does their fee.
//
// [State.Owed] is the price of a payer's open spans, which the payer cannot withdraw.
//
// A settlement states the number of its readings and the root of a Merkle tree over their
// identities. The effect [Settled] also lists the readings, with the oracles that accepted
// each, and the weight that was required. The state keeps this list only until then: with a
// dispute window of days it would be the largest table.
//
// The dispute window of a [Settlement] starts when the caller reports that the
// amounts are held ([State.StartDisputeWindow]). A settlement that moves no
// money, with gross zero or in stage rehearsal, starts it at once.
// [State.ReleaseDue] ends the window and drops the settlement.
//
// After a recovery, no window ends and no dispute ends by silence until one dispute window has passed since the end
// of the pause ([Clock.Recovered]). Settlements can be disputed until then. An item that is due earlier moves: during
// the pause by one window, afterwards to the end of that window. Restored units are not held.
//
// [State.Settle] can name a time that the settlement must cover:
//
//	no such meter, or no such reading   SettlementConflict  unknown
//	it is covered by a settlement       SettlementConflict  already_settled, settled_until
//	it is live                          SettlementConflict  not_due, height of its expiry
//	nobody can submit it any more       SettlementConflict  expired
//
// # Agreements
//
// [State.SetAgreement] replaces the [Agreement] of a payer and a provider, and keeps its used amount and its corrections.
//
//	1 to 64 lines                       LimitExceeded       lines
//	lines of a market do not overlap    MalformedPayload    overlap
//	provider and markets exist          NotFound
//	the version is one above the row's  InvalidTransition   changed_since
//	room for a new pair                 LimitExceeded       agreements
//	if the used amount is above zero,
//	  no instant up to now gets cheaper InvalidTransition   backdated
//
// A line covers the time after from, up to and including until. Its instants have its price, or the market's if it
// has none. Instants before a market's first line have the market's price, and all others price zero.
// [LineAt] returns these terms for an instant.
//
// If the used amount is above zero, a lower ceiling holds only for readings that are measured later. A new ceiling
// also lifts earlier ones that are lower. A row keeps [MaxCeilings]; beyond that the two oldest become the higher one.
//
// A reading is agreed if a line for its market begins before its measurement. It closes in these steps:
//
//  1. Units by which the base fell come first. Waiting units keep their price, and others get at most the reading's.
//  2. The reading's price is the lowest one above zero since the base, or zero. The fee is the market's.
//  3. If only a share of that time has a price above zero, that share of the new units counts, rounded down. The
//     others lie outside the dates and are never paid.
//  4. Each of the two parts is cut to the most units whose gross fits below the ceiling. The others wait.
//
// A reading that is cut does not join a span. Its settlement ends below its register, and the effect [Cut] follows.
// The base moves to the reading and falls by the waiting units, which keep the lowest of their prices. The next
// accepted reading credits them as far as they fit: also after the last line, or if an amendment has removed the lines.
// They are no debt, and oracles can still exclude them.
//
//	no money        The settlement is a debt, and counts as used.
//	refund          It lowers the used amount, also if the payer has not paid yet.
//	false reading   Waiting units count as refunded ones from then on: the highest units are the most doubtful.
//	                The base does not fall by units outside the dates, so the meter may need a rebase.
//	restored units  They are cut at the ceiling of their time. The others wait; after a rebase they are lost.
//	bond            A dispute about the excluded units of an agreed settlement takes none.
//	rehearsal       Prices and dates apply. The ceiling does not, the used amount stays, and waiting units keep waiting.
//
// So the used amount is the gross of all agreed settlements and open spans, minus refunds. No reading lifts it, less
// corrections, above its ceiling, and no unit is paid twice. After an agreed reading outside a rehearsal, units wait only if no
// further one fits.
//
// For example, a line pays 20 per kWh from 0:00 to 3:00, with a ceiling of 100. The base at 0:00 is zero.
//
//	2:00  Register 4,000 Wh: gross 80.
//	4:00  Register 8,000. Half of the time has a price, so 2,000 count. 1,049 fit: gross 20, remainder 980. 951 wait.
//	6:00  The ceiling is 200 now, and the register still 8,000. The 951 are credited: gross 20.
//
// # Disputes
//
// [State.OpenDispute] states how many units are owed for a settlement. Only the difference is
// disputed, and the rest is released on time. Several disputes of one settlement can be open, each
// about a part of its own, so a small one shields nothing.
//
//	the settlement exists               SettlementConflict  unknown
//	fewer than 1,024 open disputes      LimitExceeded       open_disputes
//	it is no result of a dispute        SettlementConflict  restored
//	height < release height             SettlementConflict  released
//	owed differs from delta             MalformedPayload    owed
//	units are left to dispute           SettlementConflict  disputed
//	the admins have not found them owed SettlementConflict  found_owed
//	excluded units are not credited yet SettlementConflict  credited
//	fewer than 8 ended by agreement     LimitExceeded       agreements_per_settlement
//
// A dispute ends in one of these ways:
//
//	upheld     at once, if the opener is the party that it costs money
//	upheld     provider and payer agree ([State.Agree]; opening counts)
//	upheld     the admins find the opener right about some units ([State.Resolve])
//	dismissed  they find the opener right about none
//	dismissed  nobody decides until dispute_epochs and one dispute window are over
//
// The price of the upheld units returns to the payer. The consequence depends on the reason:
//
//	false_reading  The register was never that high. Registers are cumulative, so the meter's base
//	               falls by the refunded units: real ones are credited again, once, with the next
//	               reading. It may exceed the capacity by as many. They form a settlement of their
//	               own, at the old terms at most. After a rebase the base stays.
//	not_owed       The base stays, so the units are never paid.
//	excluded       The opener claims units that oracles excluded. They become a settlement of their
//	               own, at the old terms and without a dispute window. The meter's excluded total
//	               falls by as many, so oracles that lower it later do not credit them again.
//
// The admins can correct the reason. What they find owed cannot be disputed again.
//
// An upheld false_reading is fined with slashing_rate_bps of the refund: half of it if both parties
// agreed, and nothing if the provider opened the dispute or the payer had not paid yet. But an agreement
// always costs the provider the fee in the refund, or the parties could trade without one, and at
// least one minor unit, which covers the rounding of the refund.
//
// The bond is 1 % of the disputed gross, and at least dispute_bond. If the payer has not paid yet, it is
// 1 % of the whole settlement, which then waits as a whole. Later ones are paid from the money beyond
// its undisputed part. Oracles and admins pay none. The
// other party gets it if the admins uphold less than half of the units. So a payer who disputes
// everything without reason pays 40 % of a settlement of 250, or 1 % of a large one, for a delay of
// at most dispute_epochs and one window: six days with the parameters of profile production (fsm,
// script disputes_abuse). An oracle can delay 1,024 settlements for as long, until 16 commands
// dismiss its disputes for good.
//
// In a rehearsal the same happens without money.
//
// # Rules beside their types
//
// From its start, a [Series] replaces the price of its market. A [Correction] takes units back from settlements that
// have left the state. Each provider has a [Reputation], and each member of a market's electorate an [OracleRecord];
// these two inform people, and no rule reads them. The comments of the four types specify them.
//
// # Example
//
// A market pays 25 per kWh with a fee of 100 bps; meters count watt-hours (3
// decimals). Three oracles weigh 1 each and the threshold is 660,000, so
// required = ceil(0.66 x 3) = 2.
//
//	11:45 Reading 1 claims 1,000,000. Two oracles accept it: baseline.
//	12:00 Reading 2 claims 1,001,230. One oracle accepts, one rejects, and the
//	      third accepts and observed 1,001,230 itself: accepted, and first of
//	      its meter. Delta 1,230; 1,230 x 25 = 30,750; gross 30, remainder 750;
//	      fee 0 with remainder 3,000, net 30.
//	12:15 Reading 3 claims 1,002,000, and at 12:30 reading 4 claims 1,003,000.
//	      Two oracles accept 4: it waits for 3. Two oracles reject 3: outvoted.
//	      Now 4 is first. Delta 1,003,000 - 1,001,230 = 1,770;
//	      1,770 x 25 + 750 = 45,000; gross 45, remainder 0.
//
// In all, 3,000 Wh were credited, from the baseline to the last register, and 75
// was paid: 3 kWh at 25.
//
//	12:45 Reading 5 claims 1,021,500, as the counter jumped by 18,000. Two oracles reject it:
//	      outvoted.
//	13:00 Reading 6 claims 1,022,000. All accept it and state an excluded total of 18,000.
//	      Delta (1,022,000 - 18,000) - 1,003,000 = 1,000; gross 25.
//
// # Limits
//
//	markets                   64       few enough to copy with the state
//	oracles of a market       64       votes fit a bit mask
//	an attestation            1,024 readings in 64 ranges; it must fit a log entry
//	live readings             max_live_readings of the market, at most 1,000,000;
//	                          each takes about 0.5 KiB of memory
//	pending readings          max_pending_per_meter; a gateway that was offline
//	                          submits its backlog in portions
//	readings of a settlement  240, so that its receipt can list them
//	identities for ranges     the newest 262,144 numbers, for late attestations
//	agreements                65,536, each with 64 lines and a ceiling of at most 2^80
//
// # Files, in reading order
//
//	state.go market.go schedule.go prices.go       the state; markets and their changes
//	meter.go reading.go identities.go              meters, and readings with their indexes
//	meterchange.go                                 changes, retirement and rebase of meters
//	submit.go                                      new readings
//	electorate.go attest.go vote.go                who votes, and how a vote is counted
//	close.go plausibility.go exclusion.go          the decision on a reading
//	agreement.go credit.go                         agreements, and the units that a reading credits
//	series.go serieschange.go tariff.go            price series, and the price of a reading
//	span.go settlement.go                          credited readings, and the amounts owed
//	dispute*.go part.go correction.go              disputes about settlements, and corrections after them
//	reputation.go record.go                        how reliable providers and oracles were
//	effect.go refusal.go query.go unpaid.go        results of calls, and reads
//	image.go row.go load*.go consistent.go         the state as rows
//	deprecated.go                                  names of earlier releases
//
// # Image
//
// [State.Image] writes everything that influences later behaviour as rows.
// [State.Load] is its strict inverse, and [State.CheckConsistency] checks a
// loaded state as a whole. Each row begins with the tag of its table: 1 market,
// 2 scheduled row, 3 weight, 4 electorate, 5 provider, 6 meter, 7 identities,
// 8 reading, 9 settlement, 10 span, 11 record of an oracle, 12 dispute, 13 agreement,
// 14 price series. Integers are big-endian; strings
// follow one byte with their length. The fields that later rules add to a row are its tail, which is written only if it is
// not zero. So a state of rules 1 keeps its digest.
package oracle
