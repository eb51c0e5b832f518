// Package touchkey imitates a hardware token for tests.
package touchkey

import (
	"crypto"
	"crypto/ed25519"
	"errors"
	"io"
	"time"
)

// Key declines so many touches, and takes a while for each.
type Key struct {
	ed25519.PrivateKey
	Declines, Touches int
}

// Sign takes 8 s, so call it in a bubble of testing/synctest.
func (k *Key) Sign(random io.Reader, message []byte, opts crypto.SignerOpts) ([]byte, error) {
	<-time.After(8 * time.Second)
	if k.Touches++; k.Touches <= k.Declines {
		return nil, errors.New("declined")
	}
	return k.PrivateKey.Sign(random, message, opts)
}
