// Package recoverysheet writes and reads recovery sheets. A recovery sheet is a paper with the
// recovery key of a node's seat. If most nodes of a committee are lost, the owners of these
// papers sign the file of a new era (package genesis), and the key can do nothing else.
package recoverysheet

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// keyStart begins the first line of the key, below the text for people.
const keyStart = "tallyvault-key "

// Text returns the sheet of a node.
func Text(node string, key keyfile.Key) string {
	return fmt.Sprintf(`RECOVERY SHEET of node %s

If most nodes of the committee are lost, this key helps to found new ones that
continue with all balances. It can do nothing else.

- Keep this paper away from the machine and from the other sheets: whoever has
  most of them controls the committee.
- Test it once a year, on any machine: type the last five lines into a file and run
    tallyvault node sheet FILE

`, node) + key.Text(node+", recovery key")
}

// Parse reads the key from a sheet. The text for people above the key may be missing.
func Parse(text string) (keyfile.Key, error) {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	start := strings.Index(text, keyStart)
	if start < 0 || start > 0 && text[start-1] != '\n' {
		return keyfile.Key{}, fmt.Errorf("no line begins with %q: copy the last five lines of the sheet", keyStart+"v1")
	}
	key, err := keytext.Parse(strings.TrimRight(text[start:], " \n") + "\n")
	if err != nil {
		return keyfile.Key{}, err
	}
	if key.Kind != keyfile.Ed25519 {
		return keyfile.Key{}, errors.New("it is a key for encryption, which signs nothing")
	}
	return key, nil
}

// Check reports whether the key is the recovery key of the node.
func Check(key keyfile.Key, n genesis.Node) error {
	if key.Public != n.RecoveryKey {
		return fmt.Errorf("the sheet has key %x, but the recovery key of node %s is %s", key.ID(), n.Name, n.RecoveryKeyID())
	}
	return nil
}
