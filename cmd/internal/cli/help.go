package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

const helpName = "help"

func helpCommand() *cli.Command {
	return &cli.Command{
		Name:      helpName,
		Usage:     "show the help of a command, or the shared flags",
		ArgsUsage: "[COMMAND [SUBCOMMAND]]",
		Description: `   tallyvault help treasury
   tallyvault help treasury vote
   tallyvault help flags`,
		Before: shell.OwnChecks,
		Action: func(c *cli.Context) error { return showHelpOf(c, c.Args().Slice()) },
	}
}

// showHelpOf prints the help of the command that the words name. The command line is built
// anew, since the words can begin with the id of a market.
func showHelpOf(c *cli.Context, path []string) error {
	if slices.Equal(path, []string{flagsTopic}) {
		return shell.WriteResult(c, sharedFlagsHelp(shell.OutputWidth(c)))
	}
	args := slices.Concat([]string{c.App.Name}, path, []string{"--help"})
	app := NewApp(args, c.App.Reader, c.App.Writer, c.App.ErrWriter)
	commands, name := app.Commands, app.Name
	for i, word := range path {
		command := commandNamed(commands, word)
		if command == nil {
			return unknownCommand(app, name, commands, path[i:])
		}
		commands, name = command.Subcommands, name+" "+word
	}
	return app.RunContext(c.Context, args)
}

// showGroupHelp handles a noun without a valid verb: it prints the verbs.
func showGroupHelp(c *cli.Context) error {
	if !c.Args().Present() {
		// The command line was incomplete, so the help is no result: it goes to stderr.
		c.App.Writer = c.App.ErrWriter
		if err := cli.ShowSubcommandHelp(c); err != nil {
			return err
		}
		return shell.ExitStatus(shell.ExitUsage)
	}
	name, typed := strings.TrimSpace(c.Command.HelpName), c.Args().Slice()
	if typed[0] == helpName {
		return showHelpOf(c, append(strings.Fields(name)[1:], typed[1:]...))
	}
	return unknownCommand(c.App, name, c.Command.Subcommands, typed)
}

// unknownCommand returns the error for a word that is no command of its group, with the
// commands that the person probably meant.
func unknownCommand(app *cli.App, group string, commands []*cli.Command, typed []string) error {
	wrong := &shell.UsageError{Message: fmt.Sprintf("%s has no command %q", group, typed[0]), Command: group}
	if len(commands) == 0 {
		wrong.Message = fmt.Sprintf("%s has no commands of its own, found %q", group, typed[0])
		return wrong
	}
	if wrong.Meant = byOtherName(app, group, typed); len(wrong.Meant) > 0 {
		return wrong
	}
	for _, name := range words.Similar(typed[0], namesOf(commands)) {
		wrong.Meant = append(wrong.Meant, group+" "+name)
	}
	if len(wrong.Meant) == 0 && group == app.Name {
		wrong.Meant = otherOrder(app, typed)
	}
	// The line may also begin with the id of a market and a misspelt verb.
	if line := append(strings.Fields(group)[1:], typed...); len(wrong.Meant) == 0 && len(line) > 1 {
		for _, verb := range words.Similar(line[1], namesOf(marketVerbs(line[0]))) {
			wrong.Meant = append(wrong.Meant, app.Name+" "+line[0]+" "+verb)
		}
	}
	return wrong
}

// otherNames are words that people know from other systems or from the API, with the commands for them.
var otherNames = map[string][]string{
	"start":            {"dev", "serve"},
	"node start":       {"serve"},
	"disbursement":     {"treasury"},
	"disbursements":    {"treasury list"},
	"treasury propose": {"treasury submit"},
	"treasury approve": {"treasury vote", "command approve"},
	"meter add":        {"meter register"},
	"ui":               {"open"},
	"reading submit":   {"energy submit-reading", "MARKET submit-reading"},
	"init":             {"node init", "genesis create"},
	"bootstrap":        {"genesis create"},
	"cluster":          {"status", "node"},
	"upgrade":          {"rules raise"},
	"restore":          {"recover"},
	"node rotate":      {"node replace", "key rotate"},
}

// byOtherName returns the commands for which the first typed word is another name. It keeps a subcommand that fits.
func byOtherName(app *cli.App, group string, typed []string) (meant []string) {
	path := strings.Fields(group)[1:]
	noun := path[max(0, len(path)-1):] // treasury is also below gov
	for _, name := range otherNames[strings.Join(append(noun, typed[0]), " ")] {
		if command := app.Command(name); command != nil && len(typed) > 1 {
			if inner := byOtherName(app, app.Name+" "+name, typed[1:]); len(inner) > 0 {
				return inner
			}
			if command.Command(typed[1]) != nil {
				name += " " + typed[1]
			}
		}
		meant = append(meant, app.Name+" "+name)
	}
	return meant
}

// otherOrder returns the commands for a line that begins with a verb.
func otherOrder(app *cli.App, typed []string) []string {
	var meant []string
	for _, noun := range app.Commands {
		if _, isMarket := genesis.PresetMarket(noun.Name); isMarket {
			continue // MARKET stands for all of them
		}
		if verb := commandNamed(noun.Subcommands, typed[0]); verb != nil {
			name := app.Name + " " + noun.Name + " " + verb.Name
			if len(typed) > 1 && noun.HasName(typed[1]) {
				return []string{name}
			}
			meant = append(meant, name)
		}
	}
	if verb := commandNamed(market.TradeCommand("MARKET").Subcommands, typed[0]); verb != nil {
		meant = append(meant, app.Name+" MARKET "+verb.Name)
	}
	return meant
}

func namesOf(commands []*cli.Command) []string {
	var names []string
	for _, c := range commands {
		if !c.Hidden {
			names = append(names, c.Name)
		}
	}
	return names
}

// flagNames returns the names of the flags that the help shows.
func flagNames(flags []cli.Flag) []string {
	return words.Each(visibleFlags(flags), func(f cli.Flag) string { return f.Names()[0] })
}

func dashed(names []string) []string {
	return words.Each(names, func(name string) string { return "--" + name })
}

// Forms of the library's errors for invalid flags.
var (
	unknownFlag  = regexp.MustCompile(`^flag provided but not defined: -(.*)$`)
	missingValue = regexp.MustCompile(`^flag needs an argument: -(.*)$`)
	invalidValue = regexp.MustCompile(`^invalid (?:boolean )?value ("(?:[^"\\]|\\.)*") for (?:flag )?-([^:]+): `)
)

// wrongUsage converts the library's error for invalid flags.
func wrongUsage(c *cli.Context, err error, _ bool) error {
	wrong := &shell.UsageError{Message: err.Error(), Command: c.Command.HelpName}
	if found := unknownFlag.FindStringSubmatch(wrong.Message); found != nil {
		wrong.Message = "there is no flag --" + found[1]
		if flagNamed(sharedFlags(), found[1]) != nil {
			wrong.Message += " for " + strings.TrimSpace(c.Command.HelpName)
		}
		wrong.Meant = dashed(words.Similar(found[1], flagNames(c.Command.Flags)))
	} else if found := missingValue.FindStringSubmatch(wrong.Message); found != nil {
		wrong.Message = "--" + found[1] + " needs a value"
	} else if found := invalidValue.FindStringSubmatch(wrong.Message); found != nil {
		wrong.Message = fmt.Sprintf("invalid value %s for --%s: %s", found[1], found[2], wantedValue(c.Command.Flags, found[2], err))
	}
	return wrong
}

// wantedValue describes the values that a flag accepts.
func wantedValue(flags []cli.Flag, name string, err error) string {
	for _, f := range flags {
		if !slices.Contains(f.Names(), name) {
			continue
		}
		if !shell.TakesValue(f) {
			return "want true or false, or the flag alone"
		}
		switch f.(type) {
		case *cli.GenericFlag: // a duration, whose error has the reason
			return invalidValue.ReplaceAllString(err.Error(), "")
		case *cli.IntFlag, *cli.Int64Flag, *cli.UintFlag, *cli.Uint64Flag, *cli.Uint64SliceFlag, *cli.IntSliceFlag:
			if other, is := shell.DurationOf[name]; is {
				return "want a whole number; for a duration, use --" + other
			}
			return "want a whole number"
		case *cli.Float64Flag:
			return "want a number"
		}
	}
	return err.Error()
}
