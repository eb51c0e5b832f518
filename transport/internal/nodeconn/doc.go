// Package nodeconn carries the requests of a client to one address. It knows nothing of committees: package client decides
// which node to ask, and which key to trust.
//
// # Connections
//
// A [Pool] has the connections to one address. Requests that begin together wait for one handshake, and then share an
// HTTP/2 connection. A handshake goes on when its requests have ended, so the next one finds the connection open.
// [Pool.SilentSince] tells how long the address has left its handshakes unanswered, so that not each request waits anew.
//
// The pool of net/http cannot be used, because a request cannot choose its connection there. Here a request sees the
// server's key first, and may fetch the proof for that key over the same connection. That saves two round trips.
//
// A connection that has received nothing for a while sends a ping, and ends without an answer. A read that fails on a
// connection which had worked before is repeated on a new one.
//
// # Progress
//
// Each request is watched by the rule of package transfer. Its progress is the larger of two counts:
//
//   - its own bytes, as they travel. HTTP/2 confirms each piece of an upload, so its end counts too, which waits in buffers.
//   - the bytes of its connection while any body moves there, since answers take turns. These count only as far as
//     a fair share explains, so a server cannot hold one request by serving others.
//
// The same count tells when a request is late; see [Exchange.LateAt].
//
// # Compression
//
// Answers are requested with the codings of package coding. A body is packed once the server has announced that it accepts that.
//
// # Files
//
//	pool.go       the connections to one address
//	conn.go       one connection, and the count of its bytes
//	exchange.go   one request
//	progress.go   its progress
//	body.go       its bodies
package nodeconn
