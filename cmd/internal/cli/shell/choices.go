package shell

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// A choiceFlag is a flag for text with a fixed list of values.
type choiceFlag struct {
	cli.StringFlag
	choices []string
}

// ChoiceFlag declares the values of a flag. The help lists them at the end of its usage text, and the shell
// completes them. The command validates the value, with [Choice] or with its own parser.
func ChoiceFlag(flag cli.StringFlag, choices ...string) cli.Flag {
	flag.Usage += ": " + phrase.List(choices, "or")
	return &choiceFlag{flag, choices}
}

// ChoicesOf returns the declared values of the flag with this name, or nil.
func ChoicesOf(flags []cli.Flag, name string) []string {
	for _, f := range flags {
		if declared, is := f.(*choiceFlag); is && slices.Contains(declared.Names(), name) {
			return declared.choices
		}
	}
	return nil
}

// Choice returns the value of a [ChoiceFlag], and refuses one that the flag does not declare. A command calls it only
// where it uses the value, because a variable such as TALLYVAULT_FORMAT may be meant for another command.
func Choice(c *cli.Context, name string) (string, error) {
	value, choices := c.String(name), ChoicesOf(c.Command.Flags, name)
	if !slices.Contains(choices, value) {
		return "", Usage("--%s %q: want %s", name, value, phrase.List(choices, "or"))
	}
	return value, nil
}
