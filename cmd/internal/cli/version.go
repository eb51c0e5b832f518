package cli

import (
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
			if err := shell.RequireArguments(c, 0, 0); err != nil {
				return err
			}
			if c.Bool("json") {
				return shell.PrintJSON(c, map[string]string{"version": format.Release(), "go": runtime.Version(), "system": runtime.GOOS + "/" + runtime.GOARCH})
			}
			return shell.Printf(c, "tallyvault %s (%s, %s/%s)\n", format.Release(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
		},
	}
}
