package open

import (
	"bytes"
	"fmt"
	"net"
	"os"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// knowsUsers reports whether whyForeign keeps all other users out.
func knowsUsers() bool { return !underWSL() }

// underWSL reports whether this Linux runs inside of Windows. sudo and ssh drop the variable, but the kernel's name stays.
func underWSL() bool {
	if os.Getenv("WSL_DISTRO_NAME") != "" {
		return true
	}
	var system unix.Utsname
	return unix.Uname(&system) == nil && bytes.Contains(bytes.ToLower(system.Release[:]), []byte("microsoft"))
}

// whyForeign returns why a loopback connection is refused, or "" if it may come from this user's browser.
func whyForeign(conn net.Conn) string {
	user, known := userOf(conn)
	// A browser of Windows arrives through a relay of root. In WSL 1 and with mirrored networking, Linux lists no other end.
	fromWindows := underWSL() && (!known || user == 0)
	switch {
	case fromWindows:
		return ""
	case !known:
		return "the system does not name its user"
	case user != os.Getuid():
		return fmt.Sprintf("it belongs to user %d, and you are user %d", user, os.Getuid())
	}
	return ""
}

// userOf returns the id of the user whose program opened a loopback connection. The kernel lists it with the
// other end of the connection. That end can be an IPv6 socket although this one is of IPv4, so it can be in
// either table.
func userOf(conn net.Conn) (id int, known bool) {
	here, isTCP := conn.LocalAddr().(*net.TCPAddr)
	there, also := conn.RemoteAddr().(*net.TCPAddr)
	system, err := procfs.NewDefaultFS()
	if !isTCP || !also || err != nil {
		return 0, false
	}
	for _, read := range []func() (procfs.NetTCP, error){system.NetTCP, system.NetTCP6} { //nolint:staticcheck // netlink, which it recommends, is faster and a further dependency; one look at a connection is enough here
		list, err := read()
		if err != nil {
			continue // a system without IPv6 has one table
		}
		for _, row := range list {
			if row.LocalPort == uint64(there.Port) && row.RemPort == uint64(here.Port) && row.LocalAddr.Equal(there.IP) && row.RemAddr.Equal(here.IP) {
				return int(row.UID), true
			}
		}
	}
	return 0, false
}
