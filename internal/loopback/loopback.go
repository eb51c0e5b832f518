// Package loopback finds addresses for local servers that start later, or stop and start again.
package loopback

import (
	"crypto/rand"
	"fmt"
	"net"
	"runtime"
)

// HasManyHosts reports whether this machine has all of 127.0.0.0/8, as Linux usually does. Others may have only 127.0.0.1.
func HasManyHosts() bool {
	if runtime.GOOS != "linux" {
		return false
	}
	listener, err := net.Listen("tcp", "127.254.255.254:0")
	return err == nil && listener.Close() == nil
}

// Private returns an address to listen on, with the port 0. With [HasManyHosts] its host is a random loopback address, so after
// the listener is closed, only a server that listens on all addresses can get its port. On 127.0.0.1 any program could.
// The host does not come from a test's seed, since tests that run side by side would all draw the same.
func Private() string {
	if !HasManyHosts() {
		return "127.0.0.1:0"
	}
	var random [3]byte
	_, _ = rand.Read(random[:]) // never fails
	return fmt.Sprintf("127.%d.%d.%d:0", 1+random[0]%254, random[1], 1+random[2]%254)
}
