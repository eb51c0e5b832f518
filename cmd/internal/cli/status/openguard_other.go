//go:build !linux

package status

import "net"

// knowsUsers says whether isOwn can tell the users apart.
const knowsUsers = false

// isOwn accepts every connection, since it cannot find the user at the other end on this system.
func isOwn(net.Conn) bool { return true }
