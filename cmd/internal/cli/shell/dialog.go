package shell

import (
	"context"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A Dialog takes the place of the terminal for a command that a page has begun.
type Dialog interface {
	io.Writer // for all other messages and results
	// Describe takes words that are decoded from the bytes to be signed. A page shows them apart from those of a node.
	Describe(text string)
	Confirm(ctx context.Context) bool
	Sent(api.Outcome)
}

// A Nested runs a command line inside of another command, whose context is the parent of ctx. It uses the keys and the
// genesis that the outer one has opened, and returns the exit status.
type Nested func(ctx context.Context, args []string, d Dialog) int

type dialogKey struct{}

// WithDialog returns the context for a command that talks to a dialog.
func WithDialog(ctx context.Context, d Dialog) context.Context {
	return context.WithValue(ctx, dialogKey{}, d)
}

func dialogOf(c *cli.Context) Dialog {
	d, _ := c.Context.Value(dialogKey{}).(Dialog)
	return d
}

// InPage reports whether a page has begun the command. Then every signature needs a question.
func InPage(c *cli.Context) bool { return dialogOf(c) != nil }

// Describe shows the signer words that this program has decoded from the bytes to be signed. Words of a node take
// [PrintMessage].
func Describe(c *cli.Context, text string) {
	if d := dialogOf(c); d != nil {
		d.Describe(phrase.Escape(text))
	} else {
		writeMessage(c, text)
	}
}

// NoteOutcome lets a page show the receipts of a command that was logged.
func NoteOutcome(c *cli.Context, o api.Outcome) {
	if d := dialogOf(c); d != nil && o.ID != "" {
		d.Sent(o)
	}
}
