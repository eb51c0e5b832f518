// Package cluster runs one node of a committee. A node replicates signed commands with
// Raft, applies them to the state machine (package fsm), writes the results to its
// journal, and makes them final together with its peers. This package owns the clock,
// the goroutines, the files and the only lock around the state; the packages below it
// only compute. docs/dev/design/cluster.md has the decisions, with the alternatives not taken.
//
// # Terms
//
//	committee   the nodes that replicate the state. k of them have to elect a leader, store
//	            an entry before it is applied, and sign a checkpoint.
//	seat        the place of one node in the committee. A seat is never given twice.
//	command     a signed request to change the state. Its identity is the hash of its payload.
//	entry       one entry of Raft's log, with many commands. Entries are numbered.
//	outcome     the result of one command: accepted with its effects, or refused.
//	journal     the append-only log of leaves (commands, entry headers, receipts), with a
//	            Merkle tree over them. The outcomes lie beside it.
//	receipt     a leaf that records an effect, such as a settlement.
//	term        Raft's count of elections. A term has at most one leader.
//	leadership  the work of one node as the leader of one term.
//	tick        an entry with signed clock readings of the nodes, which moves the time.
//	height      replicated time, counted in blocks.
//	cut         an entry at which all nodes sign the same root of the journal.
//	checkpoint  the signed note about a cut: size and root of the journal.
//	final       covered by a checkpoint with k cosignatures.
//	base        a state with a final digest, from which a snapshot begins.
//	tail        the leaves of a snapshot that follow its base.
//	gap         the part that the journal lacks up to a state from a snapshot.
//	scrub       the check and repair of the journal's old files while the node runs.
//
// # Files, in reading order
//
//	config.go node.go run.go datadir.go      settings, construction, start and stop, files
//	dryrun.go                                a start that changes nothing, for the doctor
//	submit.go forward.go pending.go          a command from any node to the leader
//	resend.go                                the answer to a command that was sent before
//	admission.go queue.go                    rate limits, and the order of waiting commands
//	verify.go                                signatures in batches
//	lead.go leadership.go logentry.go        elections; numbering and proposing entries
//	pacing.go                                the leader's rests while a follower catches up
//	handover.go                              the choice of the next leader
//	tick.go clock.go                         ticks, cuts, the time of the committee
//	duepace.go                               fewer entries while many items are due
//	clockdoubt.go                            the wait for clocks that jump ahead
//	replica.go record.go applied.go          Apply, the journal, and the announcement
//	digester.go                              digests of frozen states, beside Apply
//	finality.go collect.go proofs.go         cosignatures, checkpoints, and proofs under them
//	flush.go                                 late cosignatures of the last checkpoint
//	witnessing.go                            cosignatures of outside witnesses
//	reads.go scan.go status.go ready.go      reads, status, readiness
//	health.go                                reports for the count of working nodes
//	gauges.go namedgauges.go                 metrics of the state,
//	epochtotals.go                           and of the receipts of an epoch
//	economy.go service.go                    figures of whole epochs: markets, and providers
//	consensus.go raftsetup.go raftlog.go     Raft: opening, settings, log,
//	rafttransport.go raftlogger.go           transport and log lines,
//	linelimit.go                             and their limit
//	takesnapshot.go tailreference.go         snapshots that this node takes
//	snapshotfiles.go snapshotstore.go        snapshots on disk, and the log beside them
//	snapshotsink.go incoming.go restore.go   snapshots from the leader,
//	place.go                                 and their place in Raft's log
//	joinsnapshot.go                          a snapshot instead of the log for a node that joins
//	backfill.go missing.go                   leaves fetched from peers
//	recenttree.go copies.go                  cosigning and leading without the whole journal
//	scrub.go                                 repairs of the journal
//	members.go membersfile.go reconcile.go   members, and Raft's configuration
//	electorate.go                            the votes that count while the size changes
//	firststart.go join.go removal.go         new, joining and replaced nodes,
//	oldcopy.go rafthold.go                   and old copies of a directory
//	fork.go earlyreplay.go                   two histories, and the replay that proves them
//	survivor.go newera.go oldera.go          recovery by new nodes, in a new era
//	startcheck.go checkstore.go              one replay of a start, and its stored result
//	wire.go calls.go serve.go                calls between nodes
//	peermonitor.go forwardwatch.go           checks on peers and on the leader,
//	leaderwatch.go uselesscommands.go        on the leader's other work,
//	lag.go                                   unless this node is behind,
//	ruleswatch.go                            on the committee's rules,
//	diskwatch.go refusedentry.go             on the disk, and on the entries of leaders
//	auditor.go leaffollower.go alarms.go     on the ledger, by reading the journal; alarms
//	statementkeeper.go arrivals.go           sums and movements for statements
//	lastbackup.go                            the time of the last backup
//	signal.go                                waiting for changes and results
//	deprecated.go                            names of earlier releases
//
// # From a command to its outcome
//
//  1. A client calls [Node.Submit] on any node. A follower forwards the command to the
//     leader over the peer port.
//  2. The leader verifies the signatures in parallel. It refuses commands that the state
//     would refuse before using their nonce, and some that their rule is certain to refuse;
//     these are not logged. A command that was executed before gets its outcome again.
//  3. The command waits in the leader's queue, which serves principals in turn, by the share
//     of an entry that their commands use. One goroutine packs waiting commands into an
//     entry, gives it the next number and hands it to Raft. Only a few entries are proposed
//     at a time, so that under load many commands share one. Entries that only travel to far
//     followers do not count (package flight). Readings that several clients send steadily
//     wait up to [Config.CollectFor] for further ones (package linger).
//  4. Once k nodes have stored the entry, every node applies it: it decodes the entry,
//     verifies signatures that it has not verified yet, calls Apply, and writes leaves,
//     outcomes and index rows to the journal. The leader keeps its own entries parsed and
//     verified.
//  5. The leader answers each command with its outcome. If members may be hostile, a follower
//     passes this on when it has applied the entry, too.
//
// If the same command is submitted again while it is pending, all callers get the same
// answer. If the leader is lost between steps 3 and 5, the entry may or may not be
// applied. Submit then looks for the outcome in this node's index and sends the same
// command to the next leader. It returns [UnknownOutcome] only if neither helps in time.
// Sending a command again is always safe. A node that lacks history, through a gap or damage,
// answers a resend with UnknownOutcome and never with a refusal.
//
// # Members are not trusted
//
// The Raft library believes its peers. Package raftguard checks every message of another
// member first: who may lead, which term counts, and which entries may be stored, replaced
// or applied. Up to f hostile members can then delay the committee, but neither undo nor
// split what it has applied.
//
// With f > 0 a follower answers for itself. It returns the outcome of a forwarded command
// only when it has applied the entry, and a refusal only if its own state refuses the
// command too. Otherwise the outcome is unknown, and [Node.Submit] sends the command again.
// The leader announces each commit at once, so this costs callers little. With f = 0 the
// follower passes on the leader's answer, and compares it with its own outcome as soon as
// it has applied the same entry.
//
// A follower refuses a linearizable read index below its own last applied entry. With f > 0
// it also refuses one below an entry that an honest peer has reported as applied. A false
// outcome or read index raises [AlarmAnswer]. A command that the leader withholds raises
// [AlarmForward] after 30 s, and this node does not follow that leader for a minute.
// Without enough followers it loses its seat.
//
// With any f, each follower also checks the rest of the leader's work (leaderwatch.go). It
// raises [AlarmLeader] and does not follow a leader that refuses commands without a reason,
// holds the committee's time back, or lets no cut become final. A follower blames no leader
// that it cannot call, or while it is behind; see lagWatch for the limit. If the statuses of
// its peers show that too few members can call the leader, it votes for another one.
//
// A follower cannot detect a leader that prefers some commands, delays reads, or hides entries
// that no peer has reported yet. Only a receipt under a cosigned checkpoint proves an
// outcome.
//
// # Leadership
//
// A leadership begins behind Raft's barrier: the node has then applied all entries of
// earlier terms, so it knows the number of the next entry. It proposes one tick and
// accepts commands after that. The entries of a term have no holes. A log entry contains
// the term in which it was built, and every node drops an entry that Raft logged in a
// later term. So a leader that was paused while another one led cannot give one number to
// two entries.
//
// A leader sends two heartbeats a second. A follower gives it up when one is late by
// [Config.RaftTimeout], and a leader steps down after the same silence. Each node also
// streams its status to each peer: once a second, and up to four times if it has news.
//
// # Time
//
// For each tick the leader collects signed clock readings from a majority that includes
// itself, and waits 50 ms more for the other live nodes. While the clocks disagree by more
// than the allowance it waits up to 2 s for all live nodes. It proposes a tick every five seconds,
// and at once when an item is due at a height that has been reached, or when a change of the
// committee has its cosignatures. Only one tick is pending at a time. A node signs clock readings
// only for its own cluster and era, and only for ticks near its own count.
//
// A node's clock may be arbitrarily wrong. So the leader schedules ticks by the committee's
// time, each node keeps the time of its cosignatures within the bounds of the state, and
// [Node.Time] returns the node's clock within the committee's bounds. A difference of more
// than 30 s raises [AlarmClock]; the node stays in service.
//
// Replicated time never goes back. So a node doubts a clock that is over a minute beyond the time
// that it knows, for 1/30 of the excess, and a tick needs one node without doubt. Until then the
// leader takes no commands, and followers that doubt do not blame it. After a start the doubt lasts
// 30 s at most, unless a node that stayed up knows an earlier time. [Config.ConfirmedTime] and
// [Node.Tick] end it.
//
// # Finality
//
// There are two cuts a second, more among large entries and in a far committee, and only if
// something was added since the last one. A cut covers the leaves before its entry. That is a
// tick, an entry with little work, or an empty one, and it does not wait until the earlier entries
// are applied. Every node that has applied the cut compares its root with its journal and cosigns
// it (the rules are in package cosign). The leader collects the cosignatures, publishes the
// checkpoint when k nodes agree, and pushes it to all nodes. So a command is final after two
// round trips between the nodes, and after three at a follower.
//
// Some cuts state the digest of an earlier state, and Apply cannot pass them without it. The leader
// holds such a cut back until its own digest is ready. A slow digest then delays finality, but none of its
// responses. A follower that is slower than the leader and the rest of the lag still waits in Apply.
//
// The leader goes on collecting for a final cut, up to 10 s and beside later cuts. The header of the
// next tick carries the cosignatures that complete a pending change of the committee, or else the
// most of any recent cut. So those of a far member count too.
//
// A node publishes only checkpoints that match its own computation. If k others have
// cosigned another root, the node ends with an error. A single contradicting cosignature,
// in an answer or on a pushed note, is kept as evidence. Once the committee's checkpoint of
// that size is final it is added to the evidence, which then convinces third parties. While
// there is a replicated alarm, no node cosigns.
//
// If the committee has named outside witnesses, one node sends them final checkpoints (package
// witness). If it requires some, [Node.Receipt] waits for their cosignatures. Nothing else does.
//
// # Disk
//
// Raft's log is the write-ahead log of the journal. The journal is synced before a snapshot
// is written, because afterwards Raft may drop the entries from which the journal could be
// written again. After a crash the journal returns to its last mark, and replaying the log
// writes the same bytes again; a byte that differs ends the node. The first failed write
// ends it too, before any caller is answered.
//
// A write or sync that does not return within 10 s also ends the node (diskwatch.go). The
// node first closes its peer port: Raft's heartbeats would otherwise go on and keep the
// leadership on a node that can commit nothing. Run then returns without waiting for
// anything.
//
// The node survives other errors of its storage, and reports each to [Node.Storage], from which its status
// and its conditions follow. Such a fault ends only when the same operation succeeds. Package storagewatch
// observes the journal and the snapshots themselves, so their callers report nothing. It also compares the
// files that the node needs with their paths. A node that has lost one goes on, because the committee may need its
// vote to replace it.
//
// A corrupt or missing sealed segment, hash or file of the index ends neither the start nor the node. Package scrub
// repairs it. Meanwhile the node votes and cosigns, but is not ready. Raft starts only when the tail of the newest
// snapshot can be read.
//
// # Snapshots
//
// A snapshot consists of a base and its tail (package snapshot). The first base is genesis.
// A node takes no snapshot while its journal is incomplete, or while the tail would be
// longer than package snapshot allows, as when nothing becomes final. Raft's log grows
// instead.
//
// A snapshot from the leader waits in a file until it is verified, because Raft deletes
// older ones before it reads it. It must continue everything that this node has signed and
// applied and that is in its journal. Any peer may supply a proof that this requires. A
// snapshot that fails verification changes nothing. The node keeps at most three of them in
// the directory refused, with the reason and the leader's name, raises [AlarmSnapshot], and
// still accepts the snapshot of an honest leader. It rejects snapshots that would take more
// than a third of the free disk space. If a snapshot is truncated in head and tail alike, it
// looks like an older honest one. Then the number of the next entry does not follow, this
// node's next root contradicts the others', and the node ends.
//
// Besides the leader, f members must confirm the snapshot's place in Raft's log. If they have forgotten it, the node
// refuses the snapshot, and the leader takes a new one.
//
// Of its own snapshots a node uses only the newest. If that is unreadable or lacks a valid
// description, the node refuses to start ([DamagedSnapshotError]): with an older one it would
// silently forget what it has acknowledged. An older snapshot may lack any of its files.
//
// The state from a snapshot may be ahead of the journal. The node then takes part in Raft, but
// publishes no checkpoint and serves no history until the gap is closed. It cosigns meanwhile,
// unless the snapshot begins after its last signature, or a change of the committee would lose a
// copy of the journal (copies.go). As the leader it hands over to a ready node. The leaves in the
// snapshot suffice if the journal reaches their beginning. Otherwise the node fetches the
// missing leaves and outcomes from peers and verifies them against the root and the outcome
// chain in the state.
//
// A snapshot from the leader replaces everything before it. So a log without the snapshot's
// last entry is dropped; term and vote stay. If such a log reaches past the snapshot, as on
// a leader that was cut off, Raft is stopped and reopened within the process. The leadership
// ends, and clients notice no more than a change of the leader. A snapshot older than the
// applied state is refused.
//
// # Members
//
// The members are part of the state, and also in a file (members.go), because a node needs
// its peers before it has replayed its log. If the file is missing, the node makes it again
// from its snapshot and log (membersfile.go). Connections, clock readings and cosignatures
// follow this list, and each checkpoint is verified by the committee of its size. The leader
// brings Raft's configuration into line with the state, one change at a time (reconcile.go).
// A joining node first becomes a non-voter. When the change takes effect, it gets a vote and
// the replaced node is removed; a dead node is removed first. A leader that was replaced
// transfers the leadership to an active member once the new node has its vote.
//
// When the size changes, Raft's guard follows one vote at a time (electorate.go). A node that
// leaves without a successor ends like a replaced one.
//
// A node with an empty disk may have forgotten its votes and signatures. At the first start
// of a cluster all nodes of genesis must answer once that they are new. Later an empty node
// may start only if the leader commits an entry without it, and f+1 nodes, at least two, then
// find none of its signatures in the log. Otherwise it is refused (firststart.go).
//
// A node that replaces another requests the member list from the members it knows until as
// many admit it with the same list (join.go). It uses this list until its own state contains the members, and
// verifies no checkpoint before. A replaced node ends when its log, or most remaining members and at
// least f+1 and two, show that Raft no longer counts it. One that was away learns of the
// change in the same way. It records the change in a file and never starts again (removal.go).
//
// A starting node ends for good if a peer shows its signature on a larger journal, or on another root (oldcopy.go).
// The two also compare their final checkpoints, and do so again while one is stalled. If these are of two histories, all nodes
// store the proof and stop Raft, and those that cosigned both end (fork.go).
//
// Before a node votes, and whenever it has no leader, it reads the policy chains at the API
// addresses of its peers. If one proves a newer era, the node ends for good (oldera.go). A node
// that has a leader ignores eras. So stolen sheets of a majority, with one member's address,
// stop each node only at its next start.
//
// # Releases
//
// Nodes with different releases can run side by side. The state names the rules that all of
// them follow (package fsm, "Rules and releases"), and each clock statement the newest rules
// that its node knows. While new rules wait for their activation, the leader waits for the
// clocks of all live nodes, because a majority may be too few for it.
//
// A node ends after the entry that activates rules it does not know. If it was away then, it
// ends as soon as f+1 members report such rules (ruleswatch.go).
//
// # Reads
//
// [Node.View] returns the state after the last applied entry. A view never changes and needs
// no lock. [Node.ReadIndex] returns the entry that a read must wait for: the leader's last
// applied entry or, for a linearizable read, the last entry that any client may have been
// answered for. Readers see only entry numbers; Raft's own index runs ahead of the state
// machine.
//
// For a linearizable read, k members must have been in the leader's term after the read
// arrived. The leader and the follower that has the read count themselves; the others
// answer a heartbeat that is sent afterwards. So the read takes one round trip, or two at
// a follower if k is above 2. A default read takes one at a follower.
//
// # Limits
//
//	commands in one Submit              MaxSubmit (8,192)
//	commands in the leader's queue      16,384 and 32 MiB, and for each principal as much as
//	                                    is free; beyond: Unavailable, try again
//	commands and reads of a signer      see package ratelimit; beyond: wait, nothing is logged
//	proposed entries                    4, and up to 64 that travel
//	lag of a follower                   2,048 entries; then the leader waits for it, unless
//	                                    it is dead for 3 s, stuck for 10 s, or has used up
//	                                    its 30 s by lagging most of the time. The f slowest
//	                                    followers, at least one, do not count
//	lag after a restart or a silence    1 s; then a saturated leader rests for up to half of
//	                                    the time, 0.5 s at a time, for at most 10 minutes
//	one call between nodes              1,024 commands and 8 MiB, 4 MiB of leaves
//	forwarded and not applied           alarm 30 s after its call
//	Submit looks for a leader           3 s
//	Submit looks for an outcome         15 s, or until the leader is silent for 6 s
//
// With a RaftTimeout above one second the interval between statuses and the times
// for dead, stuck, silent and lagging peers grow in proportion.
//
// # Stopping
//
// When Run's context ends, the node stops being ready, waits for its pending commands (3 s
// at most), ends its leadership and transfers it, closes the calls of its peers, stops Raft
// and closes its files. After a fatal error it neither waits nor transfers its leadership.
//
// Every step has a time limit, listed in run.go; together they take less than a minute. A
// leader without a quorum therefore stops too, although its last entries are never committed.
// If Raft or a goroutine does not end in time, Run returns an error and the process must end.
package cluster
