// Package lane tells which commands of a batch must keep their order.
//
// A command uses up all lower nonces of its lane. If a batch is sent in parts and a command has no outcome yet,
// the later commands of its lane must wait.
package lane

import "github.com/tallyvault/tallyvault/fsm"

// Of returns the key and lane of a signed single-signature command, or "". The command may be nil.
func Of(c *fsm.Command) string {
	if c == nil || c.Header() == nil || len(c.KeyIDs) == 0 {
		return ""
	}
	return string(c.KeyIDs[0][:]) + c.Header().Lane
}
