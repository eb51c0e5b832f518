package shell

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
)

// Hangups are the SIGHUP signals of this process. Operators send them to make a node read its
// certificate again. The system sends one when the node's terminal closes, and that ends the
// node.
type Hangups struct {
	signals chan os.Signal
	// terminal is set if the process has a terminal and was not started with nohup.
	terminal bool
}

func CatchHangups() *Hangups {
	h := &Hangups{signals: make(chan os.Signal, 1), terminal: !signal.Ignored(syscall.SIGHUP) && hasTerminal()}
	signal.Notify(h.signals, syscall.SIGHUP)
	return h
}

func (h *Hangups) Stop() { signal.Stop(h.signals) }

// Handle calls reload for each signal until ctx ends. If the terminal was closed, it calls
// end instead.
func (h *Hangups) Handle(ctx context.Context, reload, end func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.signals:
			if h.terminal && !hasTerminal() {
				end()
				return
			}
			reload()
		}
	}
}

// hasTerminal reports whether the process has a controlling terminal.
func hasTerminal() bool {
	console, err := terminal.Open()
	if err != nil {
		return false
	}
	console.Close()
	return true
}

// UntilHangup returns a context that also ends when the terminal is closed, unless the program was started with nohup.
func UntilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
