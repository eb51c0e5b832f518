package shell

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/deploy/examples"
)

// An Example is a file of deploy/examples with the name that people type.
type Example struct{ Name, File string }

// ExampleCommand returns the verb that prints one of these files, by default the first. They are JSON with or without --json.
func ExampleCommand(usage, description string, files ...Example) *cli.Command {
	names := words.Each(files, func(f Example) string { return f.Name })
	return &cli.Command{
		Name: "example", Usage: usage, Description: description, ArgsUsage: "[" + strings.Join(names, "|") + "]",
		Flags: []cli.Flag{OutFlag("the example"), TypedJSONFlag()},
		Before: NeedsAnd(func(c *cli.Context) error {
			if c.Args().Present() && !slices.Contains(names, c.Args().First()) {
				return Usage("there is no example %q: want one of %s", c.Args().First(), strings.Join(names, ", "))
			}
			return nil
		}),
		Action: func(c *cli.Context) error {
			text, err := examples.Files.ReadFile(files[max(0, slices.Index(names, c.Args().First()))].File)
			if err != nil {
				return err
			}
			return WriteOutput(c, text)
		},
	}
}
