package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/oracle"
)

// FlagsFirst moves flags before the arguments. The library stops parsing flags at the
// first argument, but people also write "genesis verify FILE --json". Words after "--"
// remain arguments, even with a leading dash. Shared flags before the subcommand move behind it.
func FlagsFirst(app *cli.App, args []string) []string {
	if len(args) == 0 {
		return args
	}
	out, rest := args[:1:1], args[1:]
	flags, commands, hasCommand := app.Flags, app.Commands, false
	var arguments, shared []string
	wantsHelp := false
	for len(rest) > 0 {
		n := 1
		switch command := commandNamed(commands, rest[0]); {
		case rest[0] == "--" && len(commands) == 0:
			arguments, n = append(arguments, rest[1:]...), len(rest)
		case len(commands) > 0 && sharedWords(rest) > 0:
			n = sharedWords(rest)
			shared = append(shared, rest[:n]...)
		case isFlag(rest[0]):
			n = wordsOfFlag(flags, rest)
			wantsHelp = wantsHelp || isHelpFlag(rest[0])
			out = append(out, inDecimal(flags, rest[:n])...)
		case len(commands) == 0:
			arguments = append(arguments, rest[0])
		case command == nil:
			return append(out, rest...)
		default:
			out, flags, commands = append(out, rest[0]), command.Flags, command.Subcommands
			hasCommand = true
			if len(commands) == 0 && command.Name != helpName {
				out = append(out, shared...)
			}
		}
		rest = rest[n:]
	}
	if !hasCommand && !wantsHelp { // the library checks the flags of the program itself
		return args
	}
	if len(arguments) == 0 || wantsHelp { // the library would look for help on the argument
		return out
	}
	return append(append(out, "--"), arguments...)
}

func isFlag(s string) bool { return len(s) > 1 && s[0] == '-' }

func isHelpFlag(s string) bool { return s == "--help" || s == "-h" }

// wordsOfFlag returns how many words a flag and its value take: two for "--name value".
func wordsOfFlag(flags []cli.Flag, line []string) int {
	if f := flagNamed(flags, line[0]); f != nil && shell.TakesValue(f) && !strings.Contains(line[0], "=") {
		return min(2, len(line))
	}
	return 1 // a switch, --help, or an unknown flag, which the library will reject
}

// flagNamed returns the flag of a word such as --key or --key=FILE, or nil.
func flagNamed(flags []cli.Flag, word string) cli.Flag {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	for _, f := range flags {
		if slices.Contains(f.Names(), name) {
			return f
		}
	}
	return nil
}

// inDecimal returns the words of a flag, with its value as [shell.Decimal] writes it.
func inDecimal(flags []cli.Flag, flag []string) []string {
	name, value, joined := strings.Cut(flag[0], "=")
	switch f := flagNamed(flags, name); {
	case f != nil && joined:
		return []string{name + "=" + shell.Decimal(f, value)}
	case f != nil && len(flag) == 2:
		return []string{name, shell.Decimal(f, flag[1])}
	}
	return flag
}

func commandNamed(commands []*cli.Command, name string) *cli.Command {
	for _, c := range commands {
		if c.HasName(name) {
			return c
		}
	}
	return nil
}

// isSlip reports whether somebody who typed a word may have meant a command. People seldom
// mistype the first or the last letter: "water" is a market and no wrong "meter" or "watch".
func isSlip(typed, command string) bool {
	return typed[0] == command[0] && (typed[len(typed)-1] == command[len(command)-1] || strings.HasPrefix(command, typed))
}

// firstNouns are the commands of the first release. They have never stood for a market of their name, except for the
// preset ones. The list never grows: a market can be older than any later command, and keeps its verbs.
const firstNouns = `accounts ad admin asset audit auditor backup bench command complete completion compute demo deposit dispute energy
	evidence explain genesis gov governor help key man market meter mirror node open oracle payer policy provider readiness reading
	receipt recover rename rules serve settle settlements sign statement status storage submit token treasury use version watch witness`

// marketVerbs returns the verbs that a first word has as the id of a market that is not a preset one. Markets are rows
// of the cluster's state, so this program has no list of all ids.
func marketVerbs(word string) []*cli.Command {
	if !oracle.ValidID(word) || slices.Contains(strings.Fields(firstNouns), word) {
		return nil
	}
	return market.TradeCommand(word).Subcommands
}

// marketNoun returns the id of such a market if the command line begins with it.
func marketNoun(app *cli.App, args []string) (id string, ok bool) {
	if len(args) == 0 {
		return "", false
	}
	rest := withoutSharedFlags(args[1:])
	for len(rest) > 0 && isFlag(rest[0]) {
		rest = rest[1:]
	}
	if len(rest) < 2 || marketVerbs(rest[0]) == nil {
		return "", false
	}
	if own := app.Command(rest[0]); own != nil && len(own.Subcommands) == 0 {
		// The command has no verbs, so also a misspelt one is meant for the market.
		return rest[0], !isFlag(rest[1]) && len(words.Similar(rest[1], namesOf(marketVerbs(rest[0])))) > 0
	}
	isVerb := commandNamed(marketVerbs(rest[0]), rest[1]) != nil
	meansCommand := slices.ContainsFunc(words.Similar(rest[0], namesOf(app.Commands)), func(name string) bool { return isSlip(rest[0], name) })
	return rest[0], isVerb || isHelpFlag(rest[1]) && !meansCommand
}

// addMarket adds the noun of a market. A command of the same name gets the market's verbs instead.
// If that command has no verbs of its own, its flags and checks must not apply to them.
func addMarket(app *cli.App, id string) {
	if noun := app.Command(id); noun != nil {
		noun.Flags, noun.Before = nil, nil
		noun.Subcommands = append(noun.Subcommands, marketVerbs(id)...)
		return
	}
	noun := market.TradeCommand(id)
	noun.Usage = "no such command"
	noun.Description = fmt.Sprintf("If %q is the ID of a market, it has the subcommands below. For all commands, see tallyvault --help.", id)
	if meant := byOtherName(app, app.Name, []string{id}); len(meant) > 0 {
		noun.Description = "Did you mean " + strings.Join(meant, ", or ") + "?\n\n" + noun.Description
	}
	app.Commands = append(app.Commands, noun)
}
