// Package loopback finds addresses for local servers that start later, or stop and start again.
package loopback

import (
	"crypto/rand"
	"fmt"
	"runtime"
)

// Private returns an address to listen on, with the port 0. On Linux its host is a random loopback address, so the
// port stays free after the listener is closed. On 127.0.0.1 the system could give it to any other program.
func Private() string {
	if runtime.GOOS != "linux" { // others have only this host
		return "127.0.0.1:0"
	}
	var random [3]byte
	_, _ = rand.Read(random[:]) // never fails
	return fmt.Sprintf("127.%d.%d.%d:0", 1+random[0]%254, random[1], 1+random[2]%254)
}
