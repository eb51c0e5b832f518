package shell

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// PrintMessage writes a message for people to standard error. Its own failure cannot be
// reported anywhere.
func PrintMessage(c *cli.Context, format string, args ...any) {
	writeMessage(c, WithOwnFlags(c, fmt.Sprintf(format, args...)))
}

// PrintVerbatim is [PrintMessage] for the description of signed bytes, in which it completes no command.
func PrintVerbatim(c *cli.Context, text string) { writeMessage(c, text) }

func writeMessage(c *cli.Context, text string) {
	_, _ = io.WriteString(output{c, c.App.ErrWriter}, prose(c.App.ErrWriter, text))
}

// prose escapes the control characters of a text, and folds it if the stream is a terminal.
func prose(stream io.Writer, text string) string {
	return terminal.WidthOf(stream).Fold(phrase.Escape(text))
}

// OutputWidth returns the width of standard output.
func OutputWidth(c *cli.Context) terminal.Width { return terminal.WidthOf(c.App.Writer) }

// OnTerminal reports whether a person reads a stream. Programs get the same bytes from every release.
func OnTerminal(w io.Writer) bool {
	_, _, is := terminal.Size(w)
	return is
}

// Brief reports whether the texts for a stream leave out what people seldom need.
func Brief(c *cli.Context, w io.Writer) bool { return OnTerminal(w) && !c.Bool("verbose") }

// Printf writes a result as text or as one line of JSON. It escapes control characters.
func Printf(c *cli.Context, format string, args ...any) error {
	return WriteResult(c, phrase.Escape(ForOutput(c, fmt.Sprintf(format, args...))))
}

// Prosef is [Printf] for sentences, which it folds to the width of a terminal. It is not for data that people copy.
func Prosef(c *cli.Context, format string, args ...any) error {
	return WriteResult(c, prose(c.App.Writer, ForOutput(c, fmt.Sprintf(format, args...))))
}

// WriteResult writes a result that may contain escape sequences for the terminal.
func WriteResult(c *cli.Context, text string) error {
	_, err := io.WriteString(output{c, c.App.Writer}, text)
	return notWritten(err)
}

// CatchClosedPipe makes a write to a closed pipe fail instead of ending the program, until restore is called.
// A command needs that if its result has the only copy of a key.
func CatchClosedPipe() (restore func()) {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGPIPE)
	return func() { signal.Stop(caught) }
}

// DelayClosedPipe is [CatchClosedPipe] for a command that must first clean up. If it has met a closed pipe, end writes
// to that once more, and so ends the program by SIGPIPE after all. Go ignores that signal from any other source.
func DelayClosedPipe(c *cli.Context) (end func()) {
	restore := CatchClosedPipe()
	return func() {
		restore()
		if closed := stateOf(c).closedPipe.Load(); closed != nil {
			_, _ = io.WriteString(closed.stream, "\n")
		}
	}
}

// An output is a standard stream of a command. It notes a closed pipe.
type output struct {
	c      *cli.Context
	stream io.Writer
}

func (o output) Write(p []byte) (int, error) {
	n, err := o.stream.Write(p)
	if errors.Is(err, syscall.EPIPE) {
		stateOf(o.c).closedPipe.Store(&o)
	}
	return n, err
}

// notWritten names the operation in an error of writing a result, and returns nil for none.
func notWritten(err error) error {
	if err != nil {
		return fmt.Errorf("writing the result: %w", err)
	}
	return nil
}

// PrintJSON writes a result as indented JSON.
func PrintJSON(c *cli.Context, v any) error {
	return notWritten(EncodeJSON(output{c, c.App.Writer}, v))
}

// EncodeJSON writes a value in the form of all results in JSON.
func EncodeJSON(out io.Writer, v any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(v)
}

// WriteOutput writes a result to the file named by --out, else to standard output. It does
// not overwrite a file, which could hold a signature.
func WriteOutput(c *cli.Context, data []byte) error {
	return WriteTo(c, c.String("out"), data)
}

// WritesFile reports whether --out sends the result to a file, and not to standard output.
func WritesFile(c *cli.Context) bool { return c.String("out") != "" && c.String("out") != "-" }

// WriteTo is WriteOutput for another path than that of --out.
func WriteTo(c *cli.Context, path string, data []byte) error {
	return writeFrom(c, path, bytes.NewReader(data))
}

// WriteOutputFrom is WriteOutput for content that is too large for memory.
func WriteOutputFrom(c *cli.Context, data io.Reader) error {
	return writeFrom(c, c.String("out"), data)
}

func writeFrom(c *cli.Context, path string, data io.Reader) error {
	if path == "" || path == "-" {
		_, err := io.Copy(c.App.Writer, data)
		return notWritten(err)
	}
	if err := createFileFrom(Files(c), path, data); err != nil {
		return err
	}
	if !InPage(c) { // a page offers the file
		PrintMessage(c, "Wrote %s.\n", path)
	}
	return nil
}

func CreateFile(path string, data []byte) error {
	return createFileFrom(userfiles.Disk{}, path, bytes.NewReader(data))
}

// createFileFrom creates a file. After a failure there is no partial file.
func createFileFrom(in userfiles.Store, path string, data io.Reader) error {
	err := in.Create(path, data)
	if errors.Is(err, os.ErrExist) {
		return WithAdvice(fmt.Errorf("%s exists already and is not overwritten", path), "Name another file, or remove that one.")
	}
	return notWritten(err)
}

// OptionalNumber writes a number, or a dash if there is none.
func OptionalNumber(n *api.Uint64) string {
	if n == nil {
		return "-"
	}
	return Number(*n)
}

// PrintTable writes a table that fits standard output.
func PrintTable(c *cli.Context, t words.Table) error { return Printf(c, "%s", t.Fit(OutputWidth(c))) }

// RoundPercent writes a share with one decimal, rounded down.
func RoundPercent(ppm uint32) string { return phrase.Percent(uint64(ppm - ppm%1_000)) }

func Number(n api.Uint64) string { return strconv.FormatUint(uint64(n), 10) }

func YesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "NO"
}

// Print writes a result: the value with --json, else the text.
func Print(c *cli.Context, value any, text string) error {
	if c.Bool("json") {
		return PrintJSON(c, value)
	}
	return Printf(c, "%s", text)
}

// PrintIfJSON is [Print] for a command that has no text on standard output.
func PrintIfJSON(c *cli.Context, value any) error {
	if !c.Bool("json") {
		return nil
	}
	return PrintJSON(c, value)
}

// PrintProse is [Print] for a text that [Prosef] may fold.
func PrintProse(c *cli.Context, value any, text string) error {
	if c.Bool("json") {
		return PrintJSON(c, value)
	}
	return Prosef(c, "%s", text)
}

// ShowAnswer prints the JSON answer of a node, indented. Members that this release lacks are kept.
func ShowAnswer[T any](route api.Route[T]) Online {
	return func(ctx context.Context, c *cli.Context, node *client.Client) error {
		raw, err := client.Read(ctx, node, api.Route[json.RawMessage](route), nil)
		if err != nil {
			return err
		}
		return PrintJSON(c, raw)
	}
}
