// Package loopback finds addresses for local servers that start later, or stop and start again.
package loopback

import (
	"crypto/rand"
	"fmt"
	"runtime"
)

// Private returns an address to listen on, with the port 0. On Linux its host is a random loopback address, so after
// the listener is closed, only a server that listens on all addresses can get its port. On 127.0.0.1 any program could.
// The host does not come from a test's seed, since tests that run side by side would all draw the same.
func Private() string {
	if runtime.GOOS != "linux" { // others have only this host
		return "127.0.0.1:0"
	}
	var random [3]byte
	_, _ = rand.Read(random[:]) // never fails
	return fmt.Sprintf("127.%d.%d.%d:0", 1+random[0]%254, random[1], 1+random[2]%254)
}
