//go:build !linux && !darwin

package transfer

import "net"

// LimitUnsent does nothing on this system. Windows fits the queue to the link by itself.
func LimitUnsent(net.Conn) {}
