//go:build unix

package terminal

import "io"

const (
	keyboardPath = "/dev/tty"
	screenPath   = "/dev/tty"

	// systemArgument adds no form to the pattern of a command's argument.
	systemArgument = ""
)

// EnableEscapes does nothing, because terminals of Unix always obey escape sequences.
func EnableEscapes(io.Writer) (restore func()) { return func() {} }

// HasOwnWindow reports false: only Windows opens a window for a program, and closes it at the program's end.
func HasOwnWindow() bool { return false }
