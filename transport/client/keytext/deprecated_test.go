package keytext

import "testing"

func TestSealed(t *testing.T) {
	if !Sealed([]byte("\n-----BEGIN AGE ENCRYPTED FILE-----\n")) || Sealed([]byte(newKey(t, Ed25519).Text("ann"))) {
		t.Error("Sealed confuses an encrypted key with a plain one")
	}
}
