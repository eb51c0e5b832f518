package shell

import (
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
)

// Texts advise commands without a key and a cluster, because nodes write many of them and cannot name the reader's
// files. Saved values and variables supply both by themselves. This file supplies them for a person who gives flags.

// carriedFlags name the person and her cluster.
var carriedFlags = []string{"key", "passphrase-file", "genesis", "api"}

// WithOwnFlags adds to each command in a text the flags that this person needs to run it, and quotes it for her shell.
func WithOwnFlags(c *cli.Context, text string) string { return terminal.ForShell(addOwnFlags(c, text)) }

func addOwnFlags(c *cli.Context, text string) string {
	if !strings.Contains(text, "tallyvault ") || c.Context.Value(invocationKey{}) == nil {
		return text
	}
	var b strings.Builder
	for {
		at := advice.Start(text)
		rest, found := strings.CutPrefix(text[at:], advice.Program)
		if !found {
			return b.String() + text
		}
		p := ParsePrinted(c.App.Commands, rest)
		b.WriteString(text[:at] + advice.Program + p.Text)
		if !p.IsName() && !slices.Contains(p.Flags, "help") {
			b.WriteString(p.missingFlags(c))
		}
		text = rest[len(p.Text):]
	}
}

// A Printed is a command within a text for people.
type Printed struct {
	Command   *cli.Command
	Text      string   // its words after the name of the program, each with a space before it
	Flags     []string // their names
	names     []string // of the command and its subcommands
	arguments int
}

// ParsePrinted reads the command in the text that follows the name of the program. The command's own flags and
// arguments determine where the sentence goes on.
func ParsePrinted(commands []*cli.Command, text string) Printed {
	p := Printed{Command: &cli.Command{Subcommands: commands}}
	needsValue := false
	for {
		word := advice.NextWord(text[len(p.Text):])
		if word == "" {
			return p
		}
		longer := p.Text + " " + word
		name, isFlag := strings.CutPrefix(word, "--")
		switch {
		case needsValue:
			needsValue = false
		case isFlag:
			p.Flags = append(p.Flags, name)
			needsValue = takesValue(p.Command, name)
		case p.Command.Command(word) != nil:
			p.Command = p.Command.Command(word)
			p.names = append(p.names, word)
		case p.takesArgument(word, text[len(longer):]):
			p.arguments++
		default:
			return p
		}
		p.Text = longer
	}
}

func takesValue(command *cli.Command, name string) bool {
	return slices.ContainsFunc(command.Flags, func(f cli.Flag) bool { return firstName(f) == name && TakesValue(f) })
}

// takesArgument reports whether a word is an argument. A plain word before another one belongs to the sentence.
func (p Printed) takesArgument(word, rest string) bool {
	if p.arguments >= len(strings.Fields(p.Command.ArgsUsage)) { // only a name like energy/17 is surely one more of a list
		return strings.Contains(p.Command.ArgsUsage, "...") && strings.Contains(word, "/")
	}
	isPlain := strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") == ""
	isKeyword := strings.Contains(p.Command.ArgsUsage, "["+word+"]")
	return isKeyword || !isPlain || advice.NextWord(rest) == "" || strings.HasPrefix(rest, " --")
}

// IsName reports whether the text only names a command that needs more words to do anything.
func (p Printed) IsName() bool {
	if p.arguments+len(p.Flags) > 0 {
		return false
	}
	needsArgument := p.Command.ArgsUsage != "" && !strings.HasPrefix(p.Command.ArgsUsage, "[")
	return needsArgument || len(p.Command.Subcommands) > 0 || HasFlag(p.Command, "check")
}

// missingFlags returns the flags that the printed command lacks, each with a space before it.
func (p Printed) missingFlags(c *cli.Context) (text string) {
	if !meansOwn(p.Command, "genesis") {
		return ""
	}
	for _, name := range carriedFlags {
		if slices.Contains(p.Flags, name) || !meansOwn(c.Command, name) || !meansOwn(p.Command, name) {
			continue
		}
		for _, value := range p.valuesFor(c, name) {
			text += " --" + name + " " + phrase.Quote(value)
		}
	}
	if path := ConfigPath(c); path != os.Getenv(VariableOf("config")) && !slices.Contains(p.Flags, "config") {
		text += " --config " + phrase.Quote(path)
	}
	return text
}

// meansOwn reports whether a flag of a command names the person's usual key or cluster.
func meansOwn(command *cli.Command, flag string) bool {
	return HasFlag(command, flag) && command.Name != "use" && !slices.Contains(explicitOnly[command.HelpName], flag)
}

// valuesFor returns the values of a carried flag. FILE stands for a key that the program cannot name.
func (p Printed) valuesFor(c *cli.Context, flag string) []string {
	if flag == "key" && HasFlag(p.Command, "yes") && ReadingKey(c) == "" {
		return []string{"FILE"}
	}
	switch {
	case !IsTyped(c, flag), flag == "passphrase-file" && p.isForAnother(c):
		return nil
	case flag != "key":
		return valuesOf(c, flag)
	case p.isForAnother(c):
		return []string{"FILE"}
	}
	return []string{firstKey(c)}
}

// isForAnother reports whether somebody else than the reader must sign the command.
func (p Printed) isForAnother(c *cli.Context) bool {
	forNextAdmin := signsAlone(c) && p.Command.Name == "approve"
	return forNextAdmin || p.needsOtherKey(c)
}

// ForOutput is [WithOwnFlags] for standard output. Programs may read a pipe, so it gets no flags. Data stays as it is.
func ForOutput(c *cli.Context, text string) string {
	switch format := c.String("format"); {
	case c.Bool("json"):
		return text
	case OnTerminal(c.App.Writer):
		return WithOwnFlags(c, text)
	case format == "" || format == "text":
		return terminal.ForShell(text) // a person may copy a command from a pager
	}
	return text
}
