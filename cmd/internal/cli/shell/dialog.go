package shell

import (
	"context"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A Dialog takes the place of the terminal for a command that a page has begun.
type Dialog interface {
	io.Writer // for all other messages and results
	// Show takes the review for the next question.
	Show(screen.Review)
	Confirm(ctx context.Context) bool
	// Signed takes the objects of a command that the key has signed. A yes alone is no signature.
	Signed(objects []string)
	Sent(api.Outcome)

	// Files has the uploads of the form, and takes the files for download.
	Files() userfiles.Store
	// Choose waits for the answer to a question of a file. It returns false if the person gives none.
	Choose(ctx context.Context, q *doubt.Question) (doubt.Answer, bool)
	// Review waits until the person accepts or changes the layout of a table.
	Review(ctx context.Context, s doubt.Screen) doubt.Reply
	List(words.Rows)
	Advise(words.Step)
	// Progress reports how far the work has come. A total of 0 ends the report.
	Progress(things string, done, total uint64)
	// NewPassphrase returns the passphrase that the form has for a new key, or "".
	NewPassphrase() string
	// UseKey lets the pages go on with the key that replaces theirs.
	UseKey(path string) error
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

// ConfirmInPage asks before a use of the key for which typing the command is consent enough. A button is not.
func ConfirmInPage(c *cli.Context, r screen.Review) error {
	if !InPage(c) {
		return nil
	}
	ShowReview(c, r)
	return Confirm(c, "Do this?")
}

// Files returns the place of the files that the command line names.
func Files(c *cli.Context) userfiles.Store {
	if d := dialogOf(c); d != nil {
		return d.Files()
	}
	return userfiles.Disk{}
}

// ReadFile reads one of [Files], of at most the given number of bytes.
func ReadFile(c *cli.Context, path string, most int) ([]byte, error) {
	return userfiles.Read(Files(c), path, most)
}

// NewPassphraseInPage returns the passphrase that a form has for a new key, or "".
func NewPassphraseInPage(c *cli.Context) string {
	if d := dialogOf(c); d != nil {
		return d.NewPassphrase()
	}
	return ""
}

// UseKeyInPage gives a new key to the pages that have begun the command. It does nothing on the command line.
func UseKeyInPage(c *cli.Context, path string) error {
	if d := dialogOf(c); d != nil {
		return d.UseKey(path)
	}
	return nil
}

// NoteSigned lets a page report the signature of a command, and return to one of its objects.
func NoteSigned(c *cli.Context, objects []string) {
	if d := dialogOf(c); d != nil {
		d.Signed(objects)
	}
}

// NoteOutcome lets a page show the receipts of a command that was logged.
func NoteOutcome(c *cli.Context, o api.Outcome) {
	if d := dialogOf(c); d != nil && o.ID != "" {
		d.Sent(o)
	}
}
