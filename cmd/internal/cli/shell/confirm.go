package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
)

var ErrDeclined = errors.New("not signed")

// Confirm asks the person to type yes. If the command itself was read from standard input,
// it asks on the terminal.
func Confirm(c *cli.Context, question string) error {
	if c.Bool("yes") {
		return nil
	}
	defer ForgetReads(c)
	if d := dialogOf(c); d != nil {
		if !d.Confirm(c.Context) {
			return fmt.Errorf("the last prompt was declined, so its step and all later ones are %w", ErrDeclined)
		}
		return nil
	}
	in := c.App.Reader
	if slices.Contains(c.Args().Slice(), "-") {
		console, err := terminal.Open()
		if err != nil {
			return WithAdvice(fmt.Errorf("there is no terminal to ask for confirmation: %w", err), "Read the command from a file, or check it and add --yes.")
		}
		defer console.Close()
		in = console.Keyboard
	}
	PrintMessage(c, "%s [yes/no] ", question)
	said, err := awaitAnswer(c.Context, in)
	if err != nil || isYes(said) {
		return err
	}
	return fmt.Errorf("%w: the answer was %q, not yes (--yes signs without asking)", ErrDeclined, said)
}

func isYes(said string) bool { return said == "yes" || said == "y" }

// awaitAnswer waits for a line. A read from a terminal cannot be cancelled. After a signal, its goroutine stays
// blocked until the process ends, which follows at once.
func awaitAnswer(ctx context.Context, in io.Reader) (string, error) {
	answer := make(chan string, 1)
	go func() { answer <- readAnswer(in) }()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case said := <-answer:
		return said, nil
	}
}

// readAnswer reads one line and nothing behind it, which may be the answer to the next question.
func readAnswer(in io.Reader) string {
	var line strings.Builder
	for line.Len() < 100 && !strings.HasSuffix(line.String(), "\n") {
		if _, err := io.CopyN(&line, in, 1); err != nil {
			break
		}
	}
	if line.Len() == 0 {
		return "nothing"
	}
	return strings.ToLower(strings.TrimSpace(line.String()))
}
