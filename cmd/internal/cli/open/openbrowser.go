package open

import (
	"context"
	"html"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/internal/private"
)

// lead prints the address of the pages, and opens a browser at their entrance. The caller must call done.
func lead(c *cli.Context, entrance, pages string) (done func()) {
	address := "The web UI is at " + pages
	if !shell.OnTerminal(c.App.ErrWriter) {
		address = "The pages are at " + pages // scripts wait for this line, and take the address from it
	}
	switch {
	case c.Bool("no-browser") && mayAct(c):
		shell.PrintMessage(c, "Open %s\nThis address works once, for %d minutes. The browser that opens it can act with your key.\n", entrance, entranceLife/time.Minute)
	case mayAct(c):
		shell.PrintMessage(c, "%s\nOnly the browser that opens now can act. If none opens, use --no-browser --act.\n", address)
	default:
		shell.PrintMessage(c, "%s\n", address)
	}
	shell.PrintMessage(c, "Press Ctrl-C to end.\n")
	if done = func() {}; c.Bool("no-browser") {
		return done
	}
	if knowsUsers() {
		openBrowser(c.Context, entrance)
		return done
	}
	path, err := hideInFile(entrance)
	if err != nil {
		shell.PrintMessage(c, "No browser was opened: %v\nOpen %s yourself. This address works once.\n", err, entrance)
		return done
	}
	shell.PrintMessage(c, "The browser starts with the file %s\n", path)
	openBrowser(c.Context, path)
	return func() { _ = os.Remove(path) } // its address ends with the program
}

// hideInFile writes a private file that leads a browser to an address. It is for systems on which other users could
// read that address in the arguments of a process, and use it first.
func hideInFile(address string) (path string, err error) {
	page := `<!doctype html><meta http-equiv="refresh" content="0; url=` + html.EscapeString(address) + `"><title>Tallyvault</title>`
	path = private.TempPath("tallyvault-open-*.html")
	return path, private.WriteFile(path, []byte(page))
}

// openBrowser opens an address or a file, if it finds a browser.
func openBrowser(ctx context.Context, target string) {
	line := browserCommand(ctx, target)
	command := exec.CommandContext(ctx, line[0], line[1:]...) //nolint:gosec // our own address
	if command.Start() == nil {
		go func() { _ = command.Wait() }() // the address is printed too
	}
}

func browserCommand(ctx context.Context, target string) []string {
	switch {
	case runtime.GOOS == "darwin":
		return []string{"open", target}
	case runtime.GOOS == "windows":
		return []string{"rundll32", "url.dll,FileProtocolHandler", target}
	case underWSL():
		explorer, missing := exec.LookPath("explorer.exe")
		inWindows, err := exec.CommandContext(ctx, "wslpath", "-w", target).Output()
		if missing == nil && err == nil {
			return []string{explorer, strings.TrimSpace(string(inWindows))}
		}
	}
	return []string{"xdg-open", target}
}
