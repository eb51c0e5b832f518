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
// log also holds the history of each meter. Without a log, an agent that
// is killed at that moment may contradict itself. One oracle must not be run by
// two agents, so the log belongs to one oracle and is locked.
//
// A restart reads the log once and never holds it in memory. Each decision goes into its meter's
// history, and its vote is kept only if its number is above that up to which the market is closed.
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
// A policy is one JSON object; [Schema] describes its members. Quantities look like
// "6 kW" or "0.5 kWh", or are whole steps of the register. Durations look like "90m"
// or "26h". Unknown members, null and duplicate members are errors, reported with line and column. The first rule
// whose market and meter pattern match a reading applies. In a pattern, * matches
// any characters.
//
//	{
//	  "comment": "households and roofs of the north feeder",
//	  "default": "abstain",
//	  "reject_unknown_meters": true,
//	  "references": {
//	    "grid": {"url": "https://readings.example/feeder-7.csv", "unit": "Wh", "refresh": "1m"}
//	  },
//	  "rules": [
//	    {
//	      "market": "energy",
//	      "meter": "pv-*",
//	      "max_staleness": "26h",
//	      "site": {"latitude": 48.14, "longitude": 11.58},
//	      "dark": {"sun_below": -3, "max_delta": "0"},
//	      "stale_run": {"readings": 8, "sun_above": 15},
//	      "repeated_deltas": {"readings": 12, "tolerance": "1 Wh"}
//	    },
//	    {
//	      "market": "energy",
//	      "meter": "*",
//	      "max_delta_per_hour": "15 kW",
//	      "night": {"from": "22:00", "to": "04:00", "utc_offset": "+10:00", "max_delta": "9 kWh"},
//	      "outlier": {"steps": 96, "deviations": 12, "margin_per_hour": "4 kW"},
//	      "reference": {"series": "grid", "tolerance": "20 Wh", "tolerance_ppm": "20000", "wait": "10m"}
//	    }
//	  ]
//	}
//
// The first exceeded limit decides, and those that exclude units come early. It
// rejects the reading, or abstains if its vote member says so. A reading without a
// matching rule gets the vote in default: abstain (also if default is absent),
// accept or reject. With reject_unknown_meters the agent rejects readings of meters
// that two nodes do not know, regardless of the rules. An agent without a
// policy attests nothing.
//
// # Excluded units
//
// A register is cumulative, so a rejection only delays: the next accepted reading brings the units
// along. To keep false units out, a vote states the meter's excluded total. Four rules hold:
//
//  1. The total is the committee's total at the base, plus the false units since. It falls only with
//     the register, because it also holds the decisions of verifiers and disputes.
//  2. Plausible units are never excluded to make them fit the capacity. The committee closes such a
//     reading as over_capacity, and credits a later one. Only the market's longest gap cuts them.
//  3. The total depends on the base, the policy, the facts and the readings, never on earlier
//     verdicts. With one of three oracles down, the others must agree to the unit.
//  4. Excluded units return by a dispute, not by a corrected policy.
//
// The evaluator walks from the base through the recorded readings (walk.go). It skips those that expired
// more than a day ago, so that agents with different histories agree again, unless a catch-up is
// still waiting. For each step:
//
//   - A fall that undoes a spike drops the spike. Any other fall is rejected, unless it lasts and is
//     within the excluded total.
//   - The limit is the rate times the time since the register reached its last value (physical.go).
//     Nights and the rest around them do not count, if the meter's history confirms them (night.go).
//   - Within the limit, all counts. Up to twice the limit, the limit counts if the step before was
//     too fast too. Otherwise nothing does.
//   - Beyond the tolerance of a reference, the reference's step counts, plus the units by which the
//     meter fell behind it (reference.go).
//   - A run of equal rates is rejected once it is too long. If it reaches the night, those steps are
//     excluded. If it ends before, as at an export limit, they count (runs.go).
//
// The first reading with false units is rejected, so a single false register needs no exclusion:
//
//	10:00  register 10,000, limit 4,000 an hour
//	10:15  register 28,100: rejected, above_rate
//	10:30  register 28,200: accepted, 18,100 units excluded, 100 count
//	10:45  register 28,300: accepted, 100 units count
//	11:00  register 10,400: rejected, decrease
//	11:15  register 10,500: accepted, the total falls to 300
//
// The admins can change a meter's capacity. The agent reads it again before it votes on a reading
// above it, and every ten minutes. The next walk uses it for all steps since the base.
//
// A rule with exclude states a verifier's finding, such as not_working. The agent accepts the
// readings of its meters, and excludes all their new units for that reason.
//
// # Refunded and waiting units
//
// The committee lowers a meter's base after a dispute about a false reading, and by units that wait
// for room below the ceiling of an agreement. The next register may have these units or not, and both
// are plausible. So they are no growth, and only exclude covers them. A reading that repeats the
// register claims them again, so it is no standstill and no outlier.
//
// # Checks that only reject
//
// Standstills, outliers and differences from neighbours can be the weather, so they only delay. With
// hold, the agent rejects all readings after a run until the committee's base is behind it. That takes
// other oracles, a rebase by the admins, or a policy without hold.
//
// # References
//
// A reference is a series of registers from an independent meter. It comes from a
// file or a server, which the agent reads again at each refresh. With meters instead
// of a file, it is the median of other meters of the market, in proportion to their
// capacity. The agent compares
// the quantities that both added since the earlier register, so the two registers
// need not start at the same value. With over, the tolerance is zero while the sum of
// that period exceeds it, which reveals small but lasting differences. Between two registers
// of the series that are at most max_gap apart, the series is interpolated.
//
// A file or server can state its unit. Without one, its registers count the steps of each
// meter. That may be a mistake, so such a series excludes only if most of its growth, in the
// step and the day before, was within a factor of three of the meter's. Otherwise a surplus
// is rejected and waits, and a shortfall is accepted.
//
// If the series is older than max_age, or has no data for the time, the reading
// waits for up to wait and then gets the vote in missing. Unless that is accept, the next
// reading with data is compared for the whole time. An answer that is too
// long, late, malformed or contradictory is ignored: the previous series stays valid
// for max_age.
package agent
