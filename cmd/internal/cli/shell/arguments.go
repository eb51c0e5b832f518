package shell

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/internal/limited"
)

// Needs returns the checks of a command, for its field Before: the arguments that its ArgsUsage
// shows, and a value for each of these flags. "FILE" is one argument, "[FILE]" at most one, and
// "FILE..." one or more. A command without Before gets Needs().
func Needs(flags ...string) cli.BeforeFunc {
	return func(c *cli.Context) error {
		shown := c.Command.ArgsUsage
		most := len(strings.Fields(shown))
		least := most - strings.Count(shown, "[")
		if strings.Contains(shown, "...") {
			most = -1
		}
		if err := RequireArguments(c, least, most); err != nil {
			return err
		}
		return RequireFlags(c, flags...)
	}
}

// NeedsAnd is [Needs] with a further check, for flags that depend on each other.
func NeedsAnd(check cli.BeforeFunc, flags ...string) cli.BeforeFunc {
	return func(c *cli.Context) error {
		if err := Needs(flags...)(c); err != nil {
			return err
		}
		return check(c)
	}
}

// OwnChecks is the Before of a command that takes any arguments, or checks them itself.
func OwnChecks(*cli.Context) error { return nil }

// RequireArguments checks that there are between least and most arguments. A negative most
// sets no limit.
func RequireArguments(c *cli.Context, least, most int) error {
	n := c.NArg()
	switch {
	case n < least:
		return Usage("%s is missing: the usage is %s %s", c.Command.ArgsUsage, c.Command.HelpName, c.Command.ArgsUsage)
	case most >= 0 && n > most && most == 0:
		return Usage("%s takes no arguments, found %q", c.Command.HelpName, c.Args().First())
	case most >= 0 && n > most:
		return Usage("%q is one argument too many", c.Args().Get(most))
	}
	return nil
}

// RefuseEmpty refuses a flag with an empty value, where its absence has a meaning of its own.
func RefuseEmpty(c *cli.Context, names ...string) error {
	for _, name := range names {
		if c.IsSet(name) && strings.TrimSpace(c.String(name)) == "" {
			return Usage("--%s is empty, perhaps from a variable that is not set: pass a value, or omit the flag", name)
		}
	}
	return nil
}

// RequireFlags checks that each flag has a value, from the command line or elsewhere.
func RequireFlags(c *cli.Context, names ...string) error {
	var missing []string
	for _, name := range names {
		if !c.IsSet(name) {
			missing = append(missing, "--"+name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	hint := ""
	if slices.ContainsFunc(names, func(name string) bool { return !c.IsSet(name) && TakesSaved(c, name) }) {
		hint = ` (or saved once with "tallyvault use")`
	}
	return Usage("%s must be given%s", strings.Join(missing, " and "), hint)
}

// MaxBodyFile bounds a proposal or a file of rules.
const MaxBodyFile = 64 << 10

// ReadFileOrInput reads a file, or standard input where the path is a dash.
func ReadFileOrInput(c *cli.Context, path string, most int) ([]byte, error) {
	if path == "-" {
		return limited.Read(c.App.Reader, "standard input", most)
	}
	return ReadFile(c, path, most)
}
