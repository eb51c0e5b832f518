package cli

import (
	"fmt"
	"runtime"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/internal/format"
)

func versionCommand() *cli.Command {
	return &cli.Command{
		Name:  "version",
		Usage: "print the version",
		Description: `Prints the version of the program, with its commit, and the Go version.

   tallyvault version
   tallyvault version --json`,
		Flags: []cli.Flag{shell.JSONFlag()},
		Action: func(c *cli.Context) error {
			return shell.Print(c, map[string]string{"version": format.Release(), "go": runtime.Version(), "system": runtime.GOOS + "/" + runtime.GOARCH}, fmt.Sprintf("tallyvault %s (%s, %s/%s)\n", format.Release(), runtime.Version(), runtime.GOOS, runtime.GOARCH))
		},
	}
}
