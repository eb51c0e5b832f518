// Package agent is an oracle that attests to readings by a policy: a file with
// limits for plausible readings.
//
// # How it works
//
// The agent handles each market of its policy separately. It waits for new
// readings, evaluates each one, and submits one attestation for all that arrived
// meanwhile. Each reading is compared with the meter's earlier registers, back to
// its base, the register that the committee closed last. The attestation leaves out the readings on which the agent abstains. Every rejection
// is logged with its [Reason], the measured value, the limit and the number of the
// rule.
//
// One lying node cannot decide a vote: the agent evaluates the values that the provider signed, and
// a second node must return the same readings; see [client.Client.Feed]. If the two return
// different bases of a meter, and the vote depends on that, the agent requests the readings again.
//
// To learn of new readings, the agent keeps one request open for each market. The node answers it
// as soon as there is a reading, or after ten seconds. The agent sends the next request when all
// votes on this answer have an outcome, so the busier the market, the more readings an attestation
// covers. Only if there are more readings than one answer can have, it requests the next ones during
// the vote. After an empty answer the next request goes to another node: the first one may be cut off.
// If the other oracles have decided the newest reading between two requests, the node still returns it,
// and the agent votes late. So a far agent does not count as silent.
//
// # Gathered votes
//
// An attestation stays in the journal for good, and is larger than a reading. So where a market settles in batches, the agent
// decides at once and holds its votes for up to a minute, at most a tenth of the expiry and of the time between two settlements.
// It sends them sooner if 128 readings come together, or if open readings reach half a limit of the market.
//
// # Never two different votes
//
// A second, different vote on a reading is an equivocation, and the committee
// keeps evidence of it. So the agent never evaluates a reading again after voting
// on it: the meter's base may have moved, and the result could differ.
//
// After a restart the agent reads the live readings with linearizable reads until
// it has caught up, and skips those on which its oracle has voted. That is not
// enough if the agent was killed before it knew an attestation's outcome, because
// the vote may take effect later. So an agent keeps a log of its [Decisions]: a
// decision is on disk before its vote is sent, and is repeated from then on. The
// log also holds the history for runs and outliers. Without a log, an agent that
// is killed at that moment may contradict itself. One oracle must not be run by
// two agents, so the log belongs to one oracle and is locked.
//
// While it runs, the agent sends the same attestation to any node that answers
// until the outcome is known. A change of the leader only delays it.
//
// # New eras
//
// After a recovery the end of the journal may be lost, and its numbers are used again. So the agent
// begins with the first open reading when its client enters a new era.
//
// # The policy file
//
// A policy is one JSON object; [Schema] describes its members. Register units are
// decimal strings, and durations look like "90m" or "26h". Unknown members, null
// and duplicate members are errors, reported with line and column. The first rule
// whose market and meter pattern match a reading applies. In a pattern, * matches
// any characters.
//
//	{
//	  "comment": "households and roofs of the north feeder",
//	  "default": "abstain",
//	  "reject_unknown_meters": true,
//	  "references": {
//	    "grid": {"url": "https://readings.example/feeder-7.csv", "refresh": "1m"}
//	  },
//	  "rules": [
//	    {
//	      "market": "energy",
//	      "meter": "pv-*",
//	      "max_delta_per_hour": "6000",
//	      "max_register_step": "40000",
//	      "max_staleness": "26h",
//	      "site": {"latitude": 48.14, "longitude": 11.58},
//	      "dark": {"sun_below": -3, "max_delta": "0"},
//	      "stale_run": {"readings": 8, "sun_above": 15},
//	      "repeated_deltas": {"readings": 12, "tolerance": "1", "hold": true}
//	    },
//	    {
//	      "market": "energy",
//	      "meter": "*",
//	      "max_delta_per_hour": "15000",
//	      "night": {"from": "22:00", "to": "04:00", "utc_offset": "+10:00", "max_delta": "9000"},
//	      "outlier": {"steps": 96, "deviations": 12, "margin_per_hour": "4000"},
//	      "reference": {"series": "grid", "tolerance": "20", "tolerance_ppm": "20000", "wait": "10m"}
//	    }
//	  ]
//	}
//
// Limits apply in the order of [Reasons], and the first exceeded one decides. It
// rejects the reading, or abstains if its vote member says so. The physical limits
// (rate, step, night, dark) also exclude what exceeds them. A reading without a
// matching rule gets the vote in default: abstain (also if default is absent),
// accept or reject. With reject_unknown_meters the agent rejects readings of meters
// that two nodes do not know, regardless of the rules. An agent without a
// policy attests nothing.
//
// # Excluded units
//
// A register is cumulative, so a rejection alone keeps nothing out: the next
// accepted reading would bring the false units along. So the agent decides about
// units:
//
//   - A register that jumps beyond a physical limit is doubtful, and the reading is rejected.
//   - If the next register has fallen back, it is accepted as if nothing had happened.
//   - If it has not, it is accepted too, and the jump is excluded. Only the meter's usual rate
//     counts for its time: the median of the last six movements, at most the limit. A new meter
//     has no usual rate.
//   - If the register falls back later, the excluded total falls as well.
//
// The vote then states the meter's excluded total: all units of its register that
// do not count. The committee's total at the base holds, and the agent adds what is
// new. Agents with the same policy and the same readings state the same total. The
// decision log has what is necessary for that after a restart.
//
//	10:00  register 10,000, limit 4,000 an hour, usually 100 in 15 minutes
//	10:15  register 28,100: rejected, above_rate
//	10:30  register 28,200: accepted, 18,000 units excluded
//	10:45  register 28,300: accepted, 100 units count
//	11:00  register 10,400: accepted, nothing is excluded any more, 100 units count
//
// A jump at night is excluded only if the meter was quiet in the nights before.
// Otherwise the hours or the place in the policy are probably wrong, and the limit
// only rejects.
//
// The physical limits leave room for one step of the register and for the error of
// the clock that the market allows. This room is the same for one reading and for
// the last six together. A rate counts for the market's longest gap at most, and for
// a meter without six movements only for a day, two of its intervals, or twice its longest
// movement. So a meter cannot claim the energy of a year with its second reading. Only the
// market's longest gap limits the time since a start that the admins stated.
//
// The admins can change a meter's capacity. The agent reads it again before it votes on a reading
// above it, and every ten minutes. It does not exclude a jump that the new capacity allows.
//
// A rule with exclude states a verifier's finding, such as not_working. The agent accepts the
// readings of its meters, and excludes all their new units for that reason.
//
// A register below one that the agent accepted is rejected once. If the next one
// confirms it, the accepted one was false, and the committee may have rejected it.
// Only the base is a firm lower limit.
//
// # Refunded and waiting units
//
// The committee lowers a meter's base after a dispute about a false reading, and by units that wait
// for room below the ceiling of an agreement. The next register may
// have the refunded units again or not, and both are plausible. So they are left out of all limits and
// of the history until the base moves on, and a register may fall by as many without a rejection. If
// that register jumps beyond a limit nevertheless, the refunded units are excluded with the jump.
// A reading that repeats the register claims them again, so it is no standstill and no outlier.
//
// # Runs
//
// All other limits only reject. They compare the units that count with those of the
// last accepted register. A run of repeated deltas looks plausible once it is over.
// With hold, the agent rejects all readings of that meter until the committee's base
// is behind the run. That takes other oracles, or a rebase by the admins.
//
// Runs and outliers use all readings of a meter in order of measuring, also
// rejected ones. So a third repetition counts even if the second was rejected, and a
// meter whose use changes for good does not stay an outlier for ever.
//
// # References
//
// A reference is a series of registers from an independent meter. It comes from a
// file or a server, which the agent reads again at each refresh. With meters instead
// of a file, it is the median of other meters of the market, in proportion to their
// capacity. The agent compares
// the quantities that both added since the earlier register, so the two registers
// need not start at the same value. With over, it compares the quantities of about
// that period, which reveals small but lasting differences. Between two registers
// of the series that are at most max_gap apart, the series is interpolated.
//
// If the series is older than max_age, or has no data for the time, the reading
// waits for up to wait and then gets the vote in missing. An answer that is too
// long, late, malformed or contradictory is ignored: the previous series stays valid
// for max_age.
package agent
