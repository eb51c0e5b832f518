// Package bench measures how many signed readings a second a cluster accepts, how many
// of them it settles, and how long that takes. docs/performance.md has the figures.
//
// It founds a cluster in an empty directory and runs each node as a process of the
// tallyvault binary, with its own files, TLS and Raft. So it measures the software that
// operators run. With a target, it measures a cluster that is already running.
//
// # Phases
//
// Phase ingest sends readings that no oracle attests. They are signed before the clock
// starts. A reading counts when its outcome is answered, which is after the leader has
// applied it. The clock stops when every node has applied the last one. Each meter's
// first reading, its baseline, comes before the clock starts.
//
// Phase settle does the same in a second market, where three oracle agents attest. The
// clock stops when all readings are closed, so that a backlog counts as time. Clients
// wait while too many readings are open. A reading counts when it is closed, not when its
// outcome is answered. The summary has the processor time for each settled reading: of
// each node, and of this process, which also runs the agents. A busy node defers its statement
// index and its audit, so the summary has these figures a second time, with the wait for both.
//
// Readings are signed in advance for one window at a time. While the next window is
// signed, the clock stands. The time of every window includes waiting for all nodes.
//
// # Options
//
//   - SettleEvery settles a meter's readings of some time together. The clock stops when all
//     readings are closed, and the processor time includes their settlements.
//   - Agreements activates the newest rules, and gives the provider and the payer an agreement
//     with a ceiling. Without it the cluster keeps rules 1.
//   - Failovers replaces both phases. It kills the leader repeatedly, and measures the time until
//     another node acknowledges a reading.
//   - VsEtcd stores the same bytes in an etcd cluster, in turns with phase ingest. The
//     program for this is in the directory etcd, a module of its own.
//   - Pending extends phase ingest until so many readings are open, and then shows the
//     memory of each node.
//   - Leaves extends phase settle until the journal has so many leaves. Then the
//     readings of phase ingest are attested too, everything is closed and released, and
//     phase ingest is measured again. With Hold the state remains as large as it has
//     become: readings stay open, and settlements in a dispute window of days.
//
// Spans count the readings in every ten seconds of a phase's clock, which shows whether
// it became slower.
//
// # Distance
//
// Link puts a link of package slowlink between each two nodes, and replaces the phases. The clients stay beside their
// node. First the committee is left alone, and the links count its bytes. Then come three turns, each at the leader and
// at a follower, and each followed by the same in etcd if it takes part:
//
//   - Single readings, with pauses of different lengths. One time ends with the answer, and another when the same node
//     has returned the final receipt. The figures are medians, divided by the link's round trip.
//   - A block in which each client sends one reading after the other. The figure is the median of the turns.
//
// # Life
//
// Life replaces the phases. It first makes two clusters whose meters have sent a reading a day, for one month and for
// ten, with a clock that jumps. The program under measurement continues each, and runs the routine jobs after each of
// five more days; their median counts. The ratio between the two shows what grows with the journal.
//
// A third cluster has the market of the profile production, the newest rules that the program knows, and its agents
// as processes. Each meter gets half a day of credited readings, which is the average state. Then the meters send their
// own requests, one every half hour, evenly spread:
//
//   - Kept are the leaves and outcomes of that time, compressed as in sealed segments, with hashes and index rows.
//   - Written is what the kernel counts for the nodes' whole devices, divided by the nodes. So nothing else may write to
//     them. It depends on the file system: the script writes.sh gives each node its own ext4 with a journal.
//     The figure for a day adds an image for each frozen state, which a short run does not see.
//   - Memory is the most anonymous memory of any node in the second half of that time.
//
// The script compare.sh alternates two releases and etcd.
//
// # Fleet
//
// Fleet replaces the phases. Its cluster has the market and the rate limits of production, and the newest rules. The agents
// are processes with decision logs. The gateways are outboxes in this process, each of another provider, and a reading is
// settled when its gateway says so. An epoch is as long as the batch interval, so that the run has digests and snapshots.
//
//   - All meters report at once. The agents start only when the market is full, so the gateways must send again.
//   - The meters report in turn, each every half hour, until the first of those readings is settled.
//   - They go on while those readings are settled, which are due as fast as they were credited.
//   - They go on for one more epoch.
//
// The last three parts each have the response times at the gateways and at the nodes, and the wait for digests. Then the
// rest of the statement index, status, the first page, and the restarts of a node and of an agent are timed.
//
// Daily makes a past first, with a clock that jumps. It leaves each meter three settlements in their dispute window and 47
// credited readings, and each agent a log of three days. The reading that all meters report at once completes the day.
// A little over SettleEvery after the start, all days are due together, and so is the release of the oldest settlements.
//
// # Protection against false figures
//
// A directory in memory is refused, because an fsync there costs nothing. Readings that
// were refused, or accepted and not in the state, are counted and make the run fail. The
// bench shares the machine with the nodes, so the summary includes its processor time.
package bench
