// Package peer connects the nodes of a committee. A [Port] is the one listening socket of
// a node for its peers; Raft's streams and the HTTP calls between nodes share it. The same
// Port dials the other nodes.
//
// # Authentication
//
// Both sides of a connection present a certificate that they made in memory from their
// node key, and both check only the Ed25519 public key in it. The listening side accepts
// the keys of the members on its list. The dialling side accepts only the key of the
// member that it dials.
//
// Names, issuers and validity times are not checked. A pinned key proves more than any of
// them, and a node with a wrong clock must still reach its peers, since they correct its
// clock. TLS is always 1.3. Sessions are never resumed, so each connection proves
// possession of the key anew.
//
// The server name of the handshake is the cluster's id. Raft's protocol carries no cluster
// id, so this keeps two clusters apart that share a node key: a restored copy, for example,
// or a rehearsal.
//
// Former members may connect too, but only for calls: a replaced node that comes back has
// to learn that it was replaced. The HTTP server decides which calls it answers them.
//
// # Protocols
//
// ALPN selects the protocol. Every other one is refused, and so are Raft's streams until [Port.Raft] is called.
//
//	tallyvault-raft/2     a stream for Raft's transport, in frames
//	tallyvault-shared/1   calls with HTTP/2, in frames
//	tallyvault-peer/2     calls with HTTP/1.1, in frames
//	tallyvault-raft/1     without frames, for releases up to 1.1.1
//	tallyvault-peer/1     the same for calls
//
// A frame has up to 64 KiB, plain or packed with zstd, or is a receipt for bytes that have arrived. A port packs only
// long writes, and only so many bytes in a second.
//
// A [Client] sends short calls to a member over one shared connection. Load that would delay the control calls takes a
// second one. A long request or answer has a connection of its own, from a pool.
//
// Raft uses a member's name as its address. [Port.Raft] looks up key and network address at
// each dial, so a node can move without a change of Raft's configuration.
//
// # Limits
//
// A connection has 10 s to prove its key. At most [MaxHandshakes]
// handshakes run at once; one more ends the oldest of the host that has the most. There
// are at most [MaxConnections] admitted connections, and at most [MaxPerMember] of one
// member, which may open only so many in a second. A refused connection is closed and counted by reason.
//
// Raft's library allocates as much memory as a message announces. So the port reads along: a message to Raft and its
// answer may not announce more values or bytes than an honest one, and a member may send only a few messages before
// they are answered.
//
// These limits count unpacked bytes.
//
// # Slow and dead connections
//
// All deadlines follow the rule of package transfer: they move with the bytes that are read, written or confirmed by a
// receipt. An admitted stream has a read deadline only within a message, because Raft keeps idle connections for the
// moment of an election.
//
// TCP's keep-alive does not see a connection that a relay has lost. So a shared connection is probed when it is silent
// while a call waits. When that fails, or a message to Raft times out, the port closes all silent connections that it
// has dialled to that member. On the listening side a silent connection gives way when its member reaches a limit.
//
// # Files
//
//	port.go          the listening side and its limits
//	conn.go          admitted connections
//	members.go       who may connect
//	certificate.go   TLS and the names of the protocols
//	dial.go          the dialling side
//	outgoing.go      dialled connections, and the end of dead ones
//	frames.go        frames and receipts
//	pack.go          packing, with its budget and limits
//	client.go        the connection for a call
//	shared.go        connections with HTTP/2
//	messages.go      limits of Raft's messages
//	values.go        the sizes that they announce
//	probe.go         a trial connection, for the doctor
package peer
