package cli

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// Run executes one command line and returns the exit status.
func Run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	// The first signal starts an orderly shutdown. A second one ends the process at once.
	context.AfterFunc(ctx, stop)

	dropEmptyVariables()
	app := NewApp(args, stdin, stdout, stderr)
	return shell.Report(app.RunContext(ctx, flagsFirst(app, args)), stderr)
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
