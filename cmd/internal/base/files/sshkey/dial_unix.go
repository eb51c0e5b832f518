//go:build unix

package sshkey

import (
	"context"
	"io"
	"net"
)

const (
	usualSocket = ""
	startAgent  = "start it again, and set " + SocketEnv + " to its socket"
)

func dial(ctx context.Context, socket string) (io.ReadWriteCloser, error) {
	return new(net.Dialer).DialContext(ctx, "unix", socket)
}
