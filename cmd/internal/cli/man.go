package cli

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// manCommand is called by "make release", for the Debian package.
func manCommand() *cli.Command {
	return &cli.Command{
		Name:        "man",
		Usage:       "print the manual page, with the help of all commands",
		Hidden:      true,
		Description: "   tallyvault man > tallyvault.1",
		Action: func(c *cli.Context) error {
			app := NewApp(nil, nil, nil, nil)
			describeUsage(app.Commands, app.Name)
			page, err := app.ToManWithSection(1)
			if err != nil {
				return err
			}
			return shell.Printf(c, "%s", page)
		},
	}
}

// describeUsage adds the arguments and the description of each command to its usage text. The
// library's page has only that text, and keeps its lines.
func describeUsage(commands []*cli.Command, group string) {
	for _, c := range commands {
		name := group + " " + c.Name
		describeUsage(c.Subcommands, name)
		if len(c.Subcommands) == 0 {
			c.UsageText = strings.TrimSpace(name+" [flags] "+c.ArgsUsage) + "\n\n" + strings.TrimRight(c.Description, "\n")
		}
	}
}
