package shell

import (
	"io"
	"log/slog"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport"
)

var logLevels = []string{"debug", "info", "warn", "error"}

// LogFlags configure the log of a long-running command.
func LogFlags() []cli.Flag {
	return []cli.Flag{
		ChoiceFlag(cli.StringFlag{Name: "log-level", Value: "info", Usage: "initial `LEVEL` (PUT /loglevel at --ops-addr changes it)"}, logLevels...),
		ChoiceFlag(cli.StringFlag{Name: "log-format", Value: "text", Usage: "`FORMAT` of the log"}, "text", "json"),
	}
}

// Logger returns a logger to standard error, and its level, which can change later. Standard
// output is for results.
func Logger(c *cli.Context) (*slog.Logger, *slog.LevelVar, error) {
	first, ok := transport.ParseLevel(c.String("log-level"))
	if !ok {
		return nil, nil, Usage("--log-level %q: want %s", c.String("log-level"), phrase.List(logLevels, "or"))
	}
	level := new(slog.LevelVar)
	level.Set(first)
	format, err := Choice(c, "log-format")
	if err != nil {
		return nil, nil, err
	}
	return slog.New(logHandler(format, c.App.ErrWriter, level)), level, nil
}

// logHandler returns the handler for a value of --log-format.
func logHandler(format string, out io.Writer, level slog.Leveler) slog.Handler {
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: plainErrors}
	if format == "json" {
		return slog.NewJSONHandler(out, options)
	}
	return slog.NewTextHandler(out, options)
}

// plainErrors writes errors in the log with the same words as those that end a command. The
// original text follows as another attribute, because people search for it.
func plainErrors(_ []string, a slog.Attr) slog.Attr {
	if err, ok := a.Value.Any().(error); ok && err != nil {
		text, _ := words.Cause(err)
		if text == err.Error() {
			return slog.String(a.Key, text)
		}
		// A group without a name puts its attributes beside the others.
		return slog.Attr{Value: slog.GroupValue(slog.String(a.Key, text), slog.String("original_"+a.Key, err.Error()))}
	}
	return a
}
