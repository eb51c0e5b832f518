package transport

import (
	"errors"
	"testing"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func TestDeprecatedPublicReads(t *testing.T) {
	c := Config{Genesis: &genesis.Signed{}, NodeKey: make([]byte, ed25519.PrivateKeySize), PublicReads: true}
	if _, err := c.normal(); !errors.Is(err, errRecordsNotPublic) {
		t.Errorf("with private records: %v", err)
	}
	c.Genesis.PublicRecords = true
	if _, err := c.normal(); err != nil {
		t.Errorf("with public records: %v", err)
	}
}
