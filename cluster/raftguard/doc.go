// Package raftguard protects Raft from a hostile member of the committee.
//
// The Raft library trusts every peer that it is connected to. One message can raise the term of all nodes
// for ever, delete the end of their logs, or make its sender their leader. A [Guard] stands between the
// library and the other members. It needs no change of the library, and sends only messages that the library knows.
//
// # Rules
//
//  1. Every message has a known sender. The messages of each member arrive through a transport of their own,
//     and one that names another sender is refused.
//  2. Votes are signed. A candidate becomes the leader with the signed votes of k members, where
//     k = floor((n+f)/2)+1. So there are never two leaders in a term, even if f members vote twice. A
//     request for votes contains as many signed pre-votes, or the signature of the leader that resigns. So no
//     term ends while fewer than k members are connected, or while they follow a leader.
//  3. A leader proves its term with these votes. A member that has checked them signs that it follows the
//     leader. The signatures of f+1 such followers are a proof too, for nodes that do not know all voters:
//     at least one of them is honest.
//  4. A newer term in an answer counts if f+1 members name it, and at least two. One member alone is believed
//     rarely, and then less and less often, because an honest node whose term is ahead could not return
//     otherwise. No term rises far at once, so a hostile member cannot use up the terms.
//  5. Entries are checked before Raft stores them: their kind, size and order, and the configuration, which may
//     change only the votes that the committee has decided.
//  6. A leader must work. If the committee applies nothing for a while, the leader is not followed any more. Package
//     cluster checks the rest of its work, and calls [Guard.Distrust].
//  7. Nothing is applied before k members have stored it. Followers sign a digest of their whole log with each
//     answer. The leader counts an answer only with that signature, and passes the newest ones on to the others. It
//     does so as soon as an entry is committed, so that they can apply it at once.
//  8. An applied entry stays, also after a restart. An entry that is only stored is given up if the signatures of
//     other members show that fewer than k have stored it. For this, leaders sign the entries that they log.
//     Otherwise a new leader could replace an entry whose command the old leader has acknowledged.
//  9. A snapshot ends with an entry that other members confirm. Raft receives it when it has arrived completely.
//     Package cluster verifies its content.
//
// With f = 0, as in a committee of three, k is a majority, and rules 7 to 9 do not apply. Members apply a change of f at
// different times. So leaders always sign their entries, and pass on signatures once any f above 0 was decided.
//
// # Reads and idle traffic
//
// A linearizable read counts only answers to heartbeats that were sent after it began, and needs them from k members
// ([Transport.ConfirmLeader]). Reads share these heartbeats. No read depends on a clock or on the library's lease.
//
// An idle leader sends each follower two heartbeats in an election timeout, without its proof. The guard drops the
// messages with which the library repeats the commit index. After the loss of a leader, the followers request
// pre-votes in turns.
//
// # Remaining gap
//
// Rule 8 is complete if n is at least 5f-1, so for five nodes of which one is hostile. In a committee of seven, two
// hostile members together can replace an acknowledged entry that no other node has applied yet: the one as the
// leader, the other as its witness.
//
// Once an era has decided another size, members may differ about k. A candidate with too few pre-votes is then still
// refused, but reported as hostile only if it has none but its own.
//
// # Fields of messages
//
// Protocol version 3 of the library leaves some fields unused. They carry the additions:
//
//	Leader of a leader's messages       its proof, a digest, the signatures of followers, and a mark
//	Addr of an answer to entries        the signature that the follower has stored them, or follows the leader
//	ID of a refusal of entries          the code of a postponement
//	Addr of a pre-vote, Peers of a vote its signature
//	Candidate of a request for votes    the pre-votes, or the signature of the leader that resigns
//	Peers of a snapshot                 the place of a part
//	ID of the answer to a part          how many bytes the follower has stored
//	ID of the message to a successor    that leader's signature
//
// # Upgrades of the library
//
// The guard relies on behaviour of the library that is not documented. TestContractWithRaft lists it, with the reason
// for each assumption, and checks it against the library itself.
//
// # Files, in reading order
//
//	guard.go      settings, and the state that outlives a run of Raft
//	proof.go      signed statements, and the proof of a leader
//	vote.go       the votes for this node
//	leader.go     which leader this node follows
//	candidate.go  how often a candidate may request votes
//	term.go       which newer term counts
//	entries.go    entries and configurations
//	transport.go  the transport that Raft uses
//	receive.go    messages from other members
//	crash.go      panics that a message causes
//	postpone.go   refusals that end by themselves
//	snapshot.go   snapshots from the leader
//	parts.go      their parts, which outlast a connection
//	send.go       messages to them, and their answers
//	heartbeat.go  heartbeats, on a connection of their own
//	readindex.go  the confirmation of a linearizable read
//	timing.go     when heartbeats and requests for votes are sent, and which messages are dropped
//	resume.go     snapshots to them, which continue after a broken connection
//	catchup.go    the length of messages, and the entries that are kept for a follower
//	pipeline.go   many messages at a time
//	announce.go   commits, without waiting for the next message
//	roundtrip.go  the distances of followers
//	chain.go      digests of the entries in Raft's log
//	author.go     the leader that has logged an entry
//	stored.go     which members have stored an entry
//	match.go      whether a leader's entries continue this node's log
//	history.go    the same with f = 0, after a restored disk image
//	replace.go    which entries a new leader may replace
package raftguard
