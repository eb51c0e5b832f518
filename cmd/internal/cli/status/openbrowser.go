package status

import (
	"context"
	"os/exec"
	"runtime"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// lead prints the address of the pages, and opens a browser at their entrance. The caller must call done.
func lead(c *cli.Context, entrance, pages string) (done func()) {
	switch {
	case c.Bool("no-browser") && mayAct(c):
		shell.PrintMessage(c, "Open %s\nThis address works once, for %d minutes. The browser that opens it can act with your key.\n", entrance, entranceLife/time.Minute)
	case mayAct(c):
		shell.PrintMessage(c, "The pages are at %s\nOnly the browser that opens now can act. If none opens, use --no-browser --act.\n", pages)
	default:
		shell.PrintMessage(c, "The pages are at %s\n", pages)
	}
	shell.PrintMessage(c, "Press Ctrl-C to end.\n")
	if done = func() {}; c.Bool("no-browser") {
		return done
	}
	if !knowsUsers {
		entrance, done = hideInFile(entrance)
	}
	openBrowser(c.Context, entrance)
	return done
}

// openBrowser opens an address, if it finds a browser.
func openBrowser(ctx context.Context, address string) {
	program := map[string][]string{"darwin": {"open"}, "windows": {"rundll32", "url.dll,FileProtocolHandler"}}[runtime.GOOS]
	if program == nil {
		program = []string{"xdg-open"}
	}
	command := exec.CommandContext(ctx, program[0], append(program[1:], address)...) //nolint:gosec // our own address
	if command.Start() == nil {
		go func() { _ = command.Wait() }() // the address is printed too
	}
}
