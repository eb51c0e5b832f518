// Package transport is the API server of a node: the HTTP API for clients, and a second
// listener for the node's operator ([OpsServer]). It contains no rules. It limits
// requests, turns JSON into commands, passes them to package cluster, and turns the
// results into JSON.
//
// Terms: a command is a signed request to change state. The Raft log holds entries with
// many commands each. Every command has an outcome: accepted, or refused with a code. The
// journal is an append-only Merkle tree; its leaves are the commands and the receipts. A
// receipt states a decision that took effect, such as a closed reading, a settlement or a
// payment; a refusal has none. A checkpoint is a signed size and root of the journal. An
// outcome is final once a checkpoint that enough nodes have cosigned covers it. A height
// is replicated time, counted in blocks.
//
// # Writing
//
// A command travels in a DSSE envelope. POST /v1/commands answers once the leader has
// applied or refused it:
//
//	200  applied and accepted; the body is the outcome
//	4xx  refused; the body is a problem document. logged true: the refusal is replicated
//	     and included as the outcome. logged false: the nonce is still unused
//	429  this address, signer or meter has sent too much; nothing was logged. The headers
//	     and the field retry_after_s state how long to wait
//	503  no leader, or too much load; nothing was logged
//	504  unknown whether the command was logged; send the same bytes again
//
// POST /v1/commands:batch takes one envelope per line and answers with one line for each,
// in the same order. Its status is 200 even if commands were refused. The identity of a
// command is a hash of the signed bytes. With it, the signer, admins and auditors can read the
// outcome again at /v1/commands/{id}.
//
// # Checks before a command is logged
//
// The server checks, in this order, the size, the address's budget for that many bytes, the
// syntax, the cluster and era, the scopes of the keys, and the address's budget for signature
// checks. The leader checks everything else, since it has the newest state: a node that lags must not refuse a key that was registered a moment
// ago, or report a replayed nonce whose outcome it does not have yet. The leader also
// applies the rate limits of commands (package ratelimit). The server applies that of
// reads.
//
// # Callers without a key
//
// Every request draws on the budget of its address when it starts. Addresses that have not
// proven a key also share a budget (limits.go). A valid token on any request proves a key for
// some minutes, and so does a new command (proofs.go). Connections, event streams, exports and
// memory for bodies keep a reserve for such addresses (quota.go). When there is no free slot
// for a connection, another one is closed for it (listener.go).
//
// # Slow links
//
// Answers and the bodies of requests are packed where the client can (package internal/packing); all limits count the
// unpacked bytes. They have no total time limit, but a patience and a least rate (package internal/pacing). So a handler
// sets no deadline and no coding. If it pauses in the middle of an answer, it flushes first.
//
// # Reading
//
// Records of households are personal data, so their readers need a key; a request proves it
// with a token (see api.SignToken). A provider or payer reads what concerns its own meters
// and money, an oracle the markets in which it has weight, admins and auditors everything.
// Public are checkpoints, cuts, hash tiles, the policy chain, the genesis, the list of nodes
// and the API's documents. A genesis with public_records opens everything to everybody.
//
// Package internal/rights holds all of these rules, internal/query the functions of reads, and
// internal/explain the explanations. internal/reads and reads.go register each read with its route, its function and
// those who may call it. A record that the caller may not read is left out of lists, and looks
// everywhere else like one that does not exist. Lists count only rows that the caller may
// read, because the position of the next page names the last of them.
//
// A read that examines more rows than it returns, such as a provider's position, also
// draws on the address's budget for signature checks, even where records are public. The budget
// is charged before the work, or becomes negative after it.
//
// The parameter consistency selects how fresh a read is: stale (the state of this node),
// default (at least what the leader had applied when the request came) or linearizable
// (the leader also confirms its leadership with a majority). With min_index the read waits
// for a log entry. Every answer contains an index, the last entry that it reflects.
//
// # Events
//
// GET /v1/events sends the contents of the journal in order, as server-sent events. The id
// of an event is the number of its leaf, which is the same on every node. So a reader that
// was disconnected can continue at any node and misses nothing. A leaf gives at most one
// event:
//
//	a command      reading_accepted (with all readings of the command that the reader may
//	               see), or outcome
//	a receipt      reading_closed (baseline, superseded), reading_rejected (rejected,
//	               quorum_failed), or the receipt's own kind: settlement, release,
//	               dispute, fine, threshold, evidence, disbursement, withdrawal, pause, cut, policy, rules
//	anything else  undecodable; headers of log entries give no event
//
// A submit_readings of which some readings were refused is a reading_accepted. A stream that
// selects outcome and not reading_accepted gets it as outcome, so it contains every refusal.
//
// A refusal that did not use up the command's nonce gives no event, since the same command
// can still get another outcome. The event checkpoint belongs to no leaf. It states the
// size below which everything is final, and follows all events below that size. A stream
// reports only the newest checkpoint once it has come that far; a reader of history finds
// the earlier ones as cuts. The last event is end, with a reason: shutdown, token_expired,
// key_ended, behind (this node has stayed behind the reader's position for too long),
// unavailable, or, if the reader has asked for it, committee_changed.
//
// A stream has no queue. It reads the journal at the reader's pace, and the last id alone
// determines the next event. So a slow reader costs one slot and no memory, and a reader
// that stops reading loses the slot. Streams take turns reading leaves, on half of the
// processors; readers of history and narrow filters leave the other half to the committee.
//
// # Pages
//
// Browsers get the pages of package explorer. Each is drawn from answers of this API: the server sends the
// reads to itself, with the rights of the browser's session (sessions.go). They reflect one state, never wait
// for a leader, and count as one read of the session's owner (pages.go). A session
// begins with a link that a client requests with its key. Its cookie opens no route of the API.
//
// # Documents
//
// A node describes its own API. The server generates /openapi.json from the routes and
// their Go types. /v1/schemas lists the JSON Schemas of all payloads, receipts and bodies
// (see package schema), and /v1/schemas/{name} serves each as a self-contained document.
// /reference is a page for people, rendered from both (see package reference).
//
// # Trust in TLS
//
// A node's API certificate comes from its operator or is self-signed. In both cases the
// node key signs a pin of the certificate's key, and /v1/nodes serves the pins of the
// answering node only. So a client requests the pins of each node that it connects to.
//
// Each node vouches for itself only. At the API address of a member, a client accepts the pins of that member
// and of no other. The genesis lists the addresses, and the policy chain proves later ones. At any other
// address, such as that of a load balancer, every member may answer. A client that compares two nodes
// compares the names that signed the pins, because two addresses can lead to one node. See docs/dev/design/transport.md.
//
// # Problems
//
// Every error is an RFC 9457 problem document. One function makes it from fsm's table of
// codes; internal/query/problem.go lists the HTTP status of each code.
//
// # Files, in reading order
//
//	server.go, routes.go, serve.go   configuration, the registration of routes, and the handling of requests
//	reads.go                         the reads that need the server or take no token; internal/reads has all others
//	access.go                        the checks of the caller before a read
//	limits.go, proofs.go, quota.go   budgets, and shares of limited resources for each address
//	listener.go, body.go             connections, and reading and unpacking request bodies
//	token.go, identity.go, certificate.go   reading tokens, and the TLS certificates of node and operator
//	commands.go, batch.go, treasury.go, problem.go   commands, and errors as problem documents
//	wait.go                          reads that wait for an outcome or a reading
//	trial.go                         unsigned commands, tried on a copy of the state
//	pending.go                       commands that wait for signatures (package inbox keeps them)
//	nodes.go, conditions.go          the committee, this node's status, and what needs somebody
//	treasuryexport.go                the treasury's export, sent at the pace of a budget
//	evidence.go, tiles.go            receipts, proofs, checkpoints and tiles
//	witnesses.go                     outside witnesses, and this node as a witness for others
//	events.go, eventfilter.go, commandevent.go   the stream of events
//	document.go, reference.go        OpenAPI, schemas and the reference page
//	pages.go                         the pages of package explorer, with the reads for them
//	sessions.go, signin.go           the browsers that read pages with the rights of a key
//	nodereport.go, violations.go     the node's report about itself
//	keyactivity.go                   violations and uses of expiring keys, across restarts
//	backups.go                       the report that a backup is complete
//	ops.go, opshosts.go, metrics.go  the operator's listener: health, profiles, metrics, the log's level, stepping down
//	deprecated.go                    names, a route and a member of earlier releases
package transport
