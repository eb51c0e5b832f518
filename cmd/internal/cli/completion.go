package cli

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// completionScripts pass the words typed so far to "tallyvault complete" and offer its
// output, or file names if there is none. The scripts of the cli library are not used: they
// evaluate the line that is being typed.
var completionScripts = map[string]string{
	"bash": `_tallyvault() {
	local IFS=$'\n'
	COMPREPLY=($("${COMP_WORDS[0]}" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o bashdefault -o default -F _tallyvault tallyvault
`,
	"zsh": `#compdef tallyvault
_tallyvault() {
	local -a found
	found=("${(@f)$("${words[1]}" complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
	if [[ -n "${found[1]}" ]]; then compadd -- "${found[@]}"; else _files; fi
}
compdef _tallyvault tallyvault
`,
	"fish": `complete -c tallyvault -a '(tallyvault complete -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null)'
`,
}

func completionCommand() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a shell completion script",
		ArgsUsage: "bash|zsh|fish",
		Description: `   tallyvault completion bash > /etc/bash_completion.d/tallyvault
   tallyvault completion zsh > /usr/share/zsh/site-functions/_tallyvault
   tallyvault completion fish > ~/.config/fish/completions/tallyvault.fish

or, only for the current shell:

   source <(tallyvault completion bash)`,
		Action: func(c *cli.Context) error {
			script, ok := completionScripts[c.Args().First()]
			if !ok {
				return shell.Usage("there is no completion for %q: want bash, zsh or fish", c.Args().First())
			}
			return shell.Printf(c, "%s", script)
		},
	}
}

// completeCommand is called by the completion scripts.
func completeCommand() *cli.Command {
	return &cli.Command{
		Name:        "complete",
		Usage:       "print the possible completions of the last word",
		ArgsUsage:   "WORD...",
		Hidden:      true,
		Description: "Called by the scripts that \"tallyvault completion\" prints.\n\n   tallyvault complete -- meter re",
		Before:      shell.OwnChecks,
		Action: func(c *cli.Context) error {
			for _, word := range candidates(c.App, c.Args().Slice()) {
				if err := shell.Printf(c, "%s\n", word); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// candidates returns the completions of the last word.
func candidates(app *cli.App, words []string) []string {
	if len(words) == 0 {
		return nil
	}
	words = joinedAtColons(words)
	rest, last := words[:len(words)-1], words[len(words)-1]
	flags, commands, atNoun := slices.Concat(app.Flags, sharedFlags()), app.Commands, true
	rest = slices.DeleteFunc(slices.Clone(rest), func(word string) bool { return word == "=" }) // bash splits --flag=value
	for len(rest) > 0 {
		if isFlag(rest[0]) {
			n := wordsOfFlag(flags, append(slices.Clone(rest), last))
			if n > len(rest) { // the last word is this flag's value
				return beginningWith(strings.TrimPrefix(last, "="), choicesOf(flags, rest[0]))
			}
			rest = rest[n:]
			continue
		}
		command := commandNamed(commands, rest[0])
		// A command with a market's name shows the market's verbs once one of them is begun.
		verb := append(withoutSharedFlags(rest), last)[1]
		begun := func(c *cli.Command) bool { return len(verb) > 1 && strings.HasPrefix(c.Name, verb) }
		if verbs := marketVerbs(rest[0]); atNoun && verbs != nil && (command == nil || slices.ContainsFunc(verbs, begun) && !slices.ContainsFunc(command.Subcommands, begun)) {
			command = &cli.Command{Name: rest[0], Subcommands: verbs}
			addSharedFlags(command, command.Name)
		}
		commands = nil // no verb follows an argument
		if command != nil {
			flags, commands = command.Flags, command.Subcommands
		}
		if len(commands) > 0 {
			flags = sharedFlags()
		}
		atNoun, rest = false, rest[1:]
	}
	if name, _, joined := strings.Cut(last, "="); joined && isFlag(name) {
		var found []string
		for _, choice := range choicesOf(flags, name) {
			found = append(found, name+"="+choice)
		}
		return beginningWith(last, found)
	}
	if strings.HasPrefix(last, "-") {
		return beginningWith(last, dashed(append(flagNames(flags), "help")))
	}
	return beginningWith(last, namesOf(commands))
}

// joinedAtColons restores the URLs and addresses that bash splits at each colon.
func joinedAtColons(words []string) []string {
	joined := []string{words[0]}
	for i, word := range words[1:] {
		if word == ":" || words[i] == ":" {
			joined[len(joined)-1] += word
		} else {
			joined = append(joined, word)
		}
	}
	return joined
}

// choicesOf returns the declared values of the flag that a word names.
func choicesOf(flags []cli.Flag, word string) []string {
	return shell.ChoicesOf(flags, strings.TrimLeft(word, "-"))
}

// beginningWith returns the words with a prefix, sorted.
func beginningWith(prefix string, words []string) []string {
	found := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !strings.HasPrefix(word, prefix) })
	slices.Sort(found)
	return slices.Compact(found)
}
