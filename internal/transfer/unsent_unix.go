//go:build linux || darwin

package transfer

import (
	"net"

	"golang.org/x/sys/unix"
)

// LimitUnsent makes writes to a TCP connection wait while the kernel holds a [Step] that it has not sent. Bytes in flight
// do not count, so a long link stays full. Other connections, and kernels without the option, stay as they are.
func LimitUnsent(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, Step)
	})
}
