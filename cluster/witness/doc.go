// Package witness has both sides of c2sp.org/tlog-witness.
//
// A witness remembers the newest checkpoint of a log. It cosigns another one only with a proof that the
// new tree continues the old one. So nodes that sign two histories can have only one of them witnessed.
//
// # Protocol
//
// The log posts to /add-checkpoint the size that it believes the witness to have, a consistency proof,
// and the signed note:
//
//	old 20852014
//	<base64 of one hash per line>
//
//	<signed note>
//
//	200  signature lines of the witness
//	400  the request is malformed
//	403  the signatures on the note do not satisfy the witness
//	404  the witness does not know the origin
//	409  the witness has another size, which is the body of the answer;
//	     if the request's two sizes are equal and there is no body, it has another root
//	422  the proof is wrong: the witness has cosigned another history
//
// # Collecting cosignatures
//
// Each node runs a [Collector], and one of them asks a witness: the one that got its newest cosignature. It sends
// final checkpoints only, and after each answer waits for the witness's interval ([Intervals]) or its Retry-After, also over a restart. The
// other nodes fetch its [Report], and verify the cosignatures in it.
//
// If a witness lacks a final checkpoint although its interval has passed, the others take over, one after the other. So
// a node that is down, cannot reach the witness or keeps its cosignatures for itself delays receipts only for seconds. A
// node believes another that a witness wants a pause, for two minutes at most, and in no other failure. A witness that hangs delays no other one.
//
// # Being a witness
//
// A [Server] witnesses the logs that its operator has named in policy files. It demands the whole policy, not
// only the log's signature. Every node of a committee has the log key, and could otherwise lead the witness into a
// history of its own. GET /<SHA-256 of the origin>/checkpoint shows everybody its newest cosigned note.
package witness
