package open

import (
	"errors"
	"net"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// The kernel names the user at the other end of a connection, so programs of other users get no answer. They
// can also connect to an IPv4 address with a socket of IPv6.
func TestOnlyOwnProgramsConnect(t *testing.T) {
	const nobody = 65534
	users := map[int]bool{os.Getuid(): true}
	if os.Getuid() == 0 {
		users[nobody] = false
	} else {
		t.Log("SKIPPED: only root can connect as another user")
	}
	four, mapped, six := net.IPv4(127, 0, 0, 1).To4(), net.IPv4(127, 0, 0, 1).To16(), net.IPv6loopback
	for _, c := range []struct {
		name, listen string
		to           net.IP
	}{{"IPv4", "127.0.0.1:0", four}, {"IPv4 through IPv6", "127.0.0.1:0", mapped}, {"IPv6", "[::1]:0", six}} {
		l, err := net.Listen("tcp", c.listen)
		if err != nil {
			t.Logf("SKIPPED: %s: %v", c.name, err)
			continue
		}
		defer l.Close()
		for user, own := range users {
			connectAs(t, user, c.to, l.Addr().(*net.TCPAddr).Port)
			conn, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if accepted := whyForeign(conn) == ""; accepted != own {
				t.Errorf("%s: a connection of user %d is accepted: %t", c.name, user, !own)
			}
		}
	}
}

// connectAs opens a connection until the test ends.
func connectAs(t *testing.T, user int, to net.IP, port int) {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, err := unix.SetfsuidRetUid(user)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = unix.SetfsuidRetUid(before) }()
	family, address := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Port: port, Addr: [16]byte(to.To16())})
	if len(to) == net.IPv4len {
		family, address = unix.AF_INET, &unix.SockaddrInet4{Port: port, Addr: [4]byte(to)}
	}
	socket, err := unix.Socket(family, unix.SOCK_STREAM, 0)
	if errors.Is(err, unix.EAFNOSUPPORT) {
		t.Skip("SKIPPED: this kernel has no IPv6")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(socket) })
	if err := unix.Connect(socket, address); err != nil {
		t.Fatal(err)
	}
}
