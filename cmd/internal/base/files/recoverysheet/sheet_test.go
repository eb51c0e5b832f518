package recoverysheet

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// People type the key from paper. The text above it may be missing; a typing error is found.
func TestSheet(t *testing.T) {
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	text := Text("node-a", key)
	lines := strings.SplitAfter(text, "\n")
	typed := strings.Join(lines[len(lines)-6:], "")
	for name, sheet := range map[string]string{"whole": text, "only the key": typed, "of Windows": strings.ReplaceAll(typed, "\n", "\r\n"), "with empty lines": typed + "\n \n"} {
		if read, err := Parse(sheet); err != nil || read.Seed != key.Seed {
			t.Errorf("%s: %v", name, err)
		}
	}
	at := strings.Index(typed, "seed ") + 9
	digit := "0"
	if typed[at] == '0' {
		digit = "1"
	}
	for name, sheet := range map[string]string{"empty": "", "one digit wrong": typed[:at] + digit + typed[at+1:], "one digit missing": typed[:at] + typed[at+1:]} {
		if _, err := Parse(sheet); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if Check(key, genesis.Node{RecoveryKey: key.Public}) != nil || Check(key, genesis.Node{Name: "node-b"}) == nil {
		t.Error("the key is not compared with the node")
	}
}
