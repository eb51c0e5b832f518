// Package lane tells which commands of a batch must keep their order.
//
// A command uses up all lower nonces of its lane. So whoever sends a batch in parts must hold back the commands behind
// one that has no outcome yet.
package lane

import "github.com/tallyvault/tallyvault/fsm"

// Of returns the key and lane of a signed single-signature command, or "". The command may be nil.
func Of(c *fsm.Command) string {
	if c == nil || c.Header() == nil || len(c.KeyIDs) == 0 {
		return ""
	}
	return string(c.KeyIDs[0][:]) + c.Header().Lane
}
