package cli

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// Run executes one command line and returns the exit status.
func Run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	// The first signal starts an orderly shutdown. A second one ends the process at once.
	// On Windows, closing the window arrives as SIGTERM.
	context.AfterFunc(ctx, stop)

	defer terminal.EnableEscapes(stdout)()
	dropEmptyVariables()
	doubleClick := len(args) == 1 && terminal.HasOwnWindow()
	if doubleClick {
		args = []string{args[0], "open"}
	}
	app := NewApp(args, stdin, stdout, stderr)
	status := shell.Report(app.RunContext(ctx, FlagsFirst(app, args)), app.ErrWriter)
	shell.FlushOutput(app)
	if doubleClick && status != shell.ExitDone && ctx.Err() == nil {
		stop() // Ctrl-C and closing the window now end the process at once
		keepWindow(stdin, stderr)
	}
	return status
}

// keepWindow waits for the person, because Windows would close the window before she has read the error.
func keepWindow(stdin io.Reader, stderr io.Writer) {
	_, _ = io.WriteString(stderr, "\nPress Enter to close this window.\n")
	_, _ = stdin.Read(make([]byte, 1)) // a console returns after a whole line
}

// runNested implements [shell.Nested].
func runNested(ctx context.Context, args []string, d shell.Dialog) int {
	return shell.Report(NewApp(args, strings.NewReader(""), d, d).RunContext(shell.WithDialog(ctx, d), args), d)
}

// dropEmptyVariables unsets variables with an empty value, because the cli library would
// treat them as settings.
func dropEmptyVariables() {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		if value == "" && strings.HasPrefix(name, "TALLYVAULT_") {
			_ = os.Unsetenv(name) // fails for malformed names only, which Environ has none of
		}
	}
}
