package shell

import (
	"flag"
	"os"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/logqueue"
)

// serve queues its log, and can replay a recovery for hours before it starts. The bar must not get into a log file.
func TestProgressFindsTheTerminalBehindAQueue(t *testing.T) {
	original := os.Stderr
	defer func() { os.Stderr = original }()
	for device, want := range map[string]bool{"/dev/ptmx": true, os.DevNull: false} {
		stream, err := os.OpenFile(device, os.O_RDWR, 0)
		if err != nil {
			t.Skipf("SKIPPED: this machine has no %s: %v", device, err)
		}
		os.Stderr = stream
		app := cli.NewApp()
		app.ErrWriter = logqueue.New(stream, nil)
		progress := NewProgress(cli.NewContext(app, flag.NewFlagSet("", flag.ContinueOnError), nil))
		if drawn := progress.bar != nil; drawn != want {
			t.Errorf("with standard error on %s, a bar is drawn: %t", device, drawn)
		}
		progress.End()
		FlushOutput(app)
		if err := stream.Close(); err != nil {
			t.Error(err)
		}
	}
}
