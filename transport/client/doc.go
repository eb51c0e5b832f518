// Package client connects programs to a Tallyvault cluster over the HTTP API of its nodes.
//
// [Open] makes a client from a genesis file and a key file. [Client.SignAndSend] signs a command and
// returns its outcome. [Read] reads any endpoint, and [Client.Follow] yields events.
//
//	ben, err := client.Open("genesis.json", "ben.key", client.Config{})
//	...
//	outcome, err := ben.SignAndSend(ctx, &fsm.Pause{Scope: "treasury", Reason: "a drill"})
//
// # Packages
//
// The client sends and reads. These packages below it need no network:
//
//   - command builds and signs commands, with one key or with several.
//   - receipt verifies receipts and policy chains.
//   - keytext reads key files.
//
// Package outbox, for gateways, keeps measurements on disk until they are paid for.
//
// # Trust
//
// The genesis, the file that bootstrapped the cluster, lists the node keys. With a genesis in
// [Config], the client accepts the certificate of a node only if the node has signed its TLS
// key with its node key. Such a signed key is a pin. A connection must show a pinned key before the client sends a byte
// of a request. If the client has no such pin, it requests the pins from /v1/nodes over that connection, and checks them
// against the genesis. It saves them beside [Config].ChainFile, and checks them again when it reads them. Without a genesis,
// certificate authorities vouch for the nodes, as in a browser.
//
// At the API address of a member, only that member's pins count. The genesis lists the addresses; a
// policy chain proves those of nodes that joined or moved later. At any other address, such as that of
// a load balancer, every member may answer. Wherever the client compares two nodes, it counts the answers of
// one node once, although they come from several URLs.
//
// TLS authenticates the node, but the node may still lie. Verify important facts with their
// receipts; see [Client.Verifier]. Where no receipt helps, the client compares two nodes: for
// refusals, the time, and the readings on which an oracle votes ([Client.OpenReadings]). To compare
// other answers, use [Client.GetFrom]. A client with one URL trusts that node.
//
// # Sending
//
// [Client.SignAndSend] and its two halves, [Client.Sign] and [Client.Send], manage the header and the nonce of a
// command with one signature. For multisig commands, batches or your own nonces, sign with package command and
// call [Client.Submit], [Client.SubmitBatch] or [Client.Post].
//
// [Client.Submit] sends the same bytes to one node after the other until one reports the
// outcome or ctx ends. When a node is late, the next node gets the same
// bytes as well. That is safe: a command takes effect once, however often it arrives.
//
// Requests begin with the first URL, and then with the node that answered last. Programs that run in
// large numbers call [Client.BeginAnywhere], so that they do not all load one node.
//
// If ctx ends first, the error wraps [ErrUnknown] if any node may have received the command.
// Then send only the same bytes again.
//
// A wait, such as [Client.AwaitCheckpoint], goes on at other nodes after [Config].Patience, since its node may be behind.
// [ErrNotFinal] means that the time ran out after the command was logged.
//
// # Slow links and proxies
//
// A request fails when nothing has moved for [Config].Timeout, or when it stays below 16 kbit/s. A deadline of ctx holds
// anyway, so give a large transfer none. A node is late if it has not begun to answer after [Config].Patience and two
// round trips, while it is below that rate, or when its answer is far longer than any honest one. Only then does a second node
// get the request.
//
// A request to all nodes, such as [Client.Post], waits 5 s for a silent one, or half of the time that ctx has left. Later
// requests do not wait for that handshake again.
//
// Requests to one node share a connection, which is tested after 10 s of silence. Several clients can share
// [Connections]. Bodies are compressed if the node can do that; the limit of an answer counts its unpacked bytes.
//
// The client uses the proxy in HTTPS_PROXY, with http, https or socks5, and names it in errors. If a proxy refuses all nodes or
// opens TLS ([ErrTLSOpened]), a request ends at once. Only [Client.Follow] keeps trying.
//
// # Refusals
//
// A refusal is a *[Refused]. If it is Logged, the refusal is replicated and has consumed the
// nonce. If not, an API server has refused the command before it was logged, and the nonce is
// still free.
//
// A node that lies or lags behind could refuse a command that has taken effect, and its author
// would sign a second payment. So the client sends each refused command to other nodes, too, until
// two give the same code. If no two do, the refusal is Unconfirmed.
//
// A newer release may add codes. Unless the log has the refusal, such a code is Unconfirmed too,
// and the error is [ErrUnknown].
//
// One signature can cover many readings. Such a command can be accepted although the cluster refused
// some of the readings: [ReadingResults] returns the result of each. The client returns such an outcome
// when two nodes name the same refused readings. Until then it sends the same bytes again.
//
// [Client.Try] returns the refusals that threshold commands would get, before anybody signs them.
//
// # Following
//
// [Client.Follow] yields the events of the journal from any position on, and reports which part
// is final. It continues through restarts of nodes and changes of the leader. A position is
// the number of a journal leaf and means the same on every node. A newer release may add kinds of
// events and members of receipts: skip unknown kinds, and decode receipts with [receipt.Parse].
//
// # Following the committee
//
// A client with a genesis and no URLs uses the members that the newest policy chain proves, and no others. Every
// response states how many changes its node can prove. If the client knows fewer, it requests that node's chain and
// verifies it before it goes on. Nodes of earlier releases state nothing, so it asks them when it cannot reach a member.
// A new chain must continue the known one ([ErrOtherCommittee]), so the keys of former members cannot sign another history.
//
// [Config].ChainFile keeps the chain for the next run. If all known members were replaced meanwhile, requests end
// with a [*NoMemberError], and one address in [Config].Via is enough.
//
// A client that was given URLs uses those only. It learns the chain too, and so stops trusting a node that has left.
// A client that hears no other node than one that has left cannot know of that.
//
// # New eras
//
// After a recovery, new nodes continue the cluster in a new era. One address that leads to a new node is enough:
// the client verifies the era from its genesis on, and then uses the addresses of all new nodes instead of the old
// ones. Before that it calls every address that it knows. It stays if a node of its era still has a leader
// ([ErrEraServes]), or if it finds another era with the same number ([ErrTwoEras]). It never returns to an earlier era.
//
// The addresses of a remembered era are used like those in [Config].Via, so each run makes these checks.
// A genesis file that contains the era needs none of this. The end of the old era may be lost; see [Client.Recoveries].
//
// # Time
//
// Tokens and commands carry the time, and the clock of a device may be wrong. A refusal for a
// wrong time includes the cluster's time; [Client.Now] returns the corrected time from then on,
// until the local clock is set or the machine is suspended.
// A correction of more than a minute takes two nodes that agree. Otherwise one node could collect
// tokens and commands that are valid in the future.
//
// A device whose clock is behind must be able to read the correct time from a node. So the
// client accepts pins that are not valid yet. It rejects expired pins: a device whose clock is
// a week ahead needs the time from another source.
//
// # Keys outside the program
//
// A key in a hardware token or another program is a [crypto.Signer] with an Ed25519 public key. Give it as
// Config.Signer, as the field External of a command.Signer, or to the functions that end in With. It gets the
// whole message, without a hash, and each of its signatures is verified.
package client
