package shell

import (
	"bytes"
	"io"
	"log"
	"log/slog"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/logqueue"
)

// QueueOutput makes a command independent of the readers of its standard output and error: for the rest of the
// process, lines are dropped if a reader stalls or closes its pipe. It is only for a command without a result.
// [FlushOutput] must follow.
func QueueOutput(c *cli.Context) {
	CatchClosedPipe() // not restored, because a queue may still write while the process exits
	messages := logqueue.New(c.App.ErrWriter, func(dropped uint64) []byte {
		var line bytes.Buffer
		logger := slog.New(logHandler(c.String("log-format"), &line, slog.LevelWarn))
		logger.Warn("log lines were dropped, because standard error did not accept them", "lines", dropped)
		return line.Bytes()
	})
	if c.App.ErrWriter == os.Stderr {
		log.SetOutput(messages) // libraries without a logger of their own, such as the client of net/http
	}
	c.App.Writer, c.App.ErrWriter = logqueue.New(c.App.Writer, nil), messages
}

// FlushOutput gives the readers of queued output a limited time for the last lines.
func FlushOutput(app *cli.App) {
	for _, stream := range []io.Writer{app.Writer, app.ErrWriter} {
		if queue, is := stream.(*logqueue.Queue); is {
			queue.Flush()
		}
	}
}

// DroppedLines returns a function that counts the lines which standard error has lost since [QueueOutput].
func DroppedLines(c *cli.Context) func() uint64 {
	if queue, is := c.App.ErrWriter.(*logqueue.Queue); is {
		return queue.Dropped
	}
	return func() uint64 { return 0 }
}
