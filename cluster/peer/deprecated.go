package peer

import (
	"net/http"
	"time"
)

// Deprecated: use [RefusalReasons].
func Reasons() []string { return RefusalReasons() }

// Transport returns an HTTP transport with the URLs of a [Client], in which each call takes a connection of its own.
//
// Deprecated: use [Port.Client].
func (p *Port) Transport() *http.Transport { return p.pool(MaxPerMember / 2) }

// HandshakeTimeout is the time that earlier releases gave a handshake.
//
// Deprecated: the port allows twice as much, and does not use this constant.
const HandshakeTimeout = 5 * time.Second
