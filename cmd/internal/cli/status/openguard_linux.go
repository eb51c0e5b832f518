package status

import (
	"net"
	"os"

	"github.com/prometheus/procfs"
)

// knowsUsers says whether isOwn can tell the users apart.
const knowsUsers = true

// isOwn reports whether a program of this program's user opened a loopback connection. A connection whose user
// cannot be found is not.
func isOwn(conn net.Conn) bool {
	user, known := userOf(conn)
	return known && user == os.Getuid()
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
