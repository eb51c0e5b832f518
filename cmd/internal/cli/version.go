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
		Description: `Prints the number of the release, after a "+" the commit if the build has recorded it, and the
Go version. With --json, "release" is the number alone.

   tallyvault version
   tallyvault version --json`,
		Flags:  []cli.Flag{shell.JSONFlag()},
		Action: printVersion,
	}
}

func versionFlag() cli.Flag {
	return &cli.BoolFlag{Name: "version", Usage: "print the version"}
}

// showVersionOrHelp is the action of the program without a command.
func showVersionOrHelp(c *cli.Context) error {
	if c.Bool("version") {
		return printVersion(c)
	}
	return showGroupHelp(c)
}

func printVersion(c *cli.Context) error {
	version, system := format.Build(), runtime.GOOS+"/"+runtime.GOARCH
	result := map[string]string{"release": format.Release(), "version": version, "go": runtime.Version(), "system": system}
	return shell.Print(c, result, fmt.Sprintf("tallyvault %s (%s, %s)\n", version, runtime.Version(), system))
}
