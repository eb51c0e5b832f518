package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

const (
	helpIndent = "   "
	// maxHelpWidth keeps the rows readable in a wide window.
	maxHelpWidth = 100
	// maxNamesWidth limits the first column of a list, so that one long name does not squeeze all summaries.
	maxNamesWidth = 25
)

// installHelp replaces the printers that the cli library keeps in package variables. The text of a flag loses defaults
// such as "false" and "0s", and the second name of a repeatable flag.
var installHelp = sync.OnceFunc(func() {
	stock := cli.FlagStringer
	noise := strings.NewReplacer(" (default: false)", "", " (default: 0s)", "", " (default: 0)", "")
	again := regexp.MustCompile(` \[ --[^\t]* \]\t`)
	cli.FlagStringer = func(f cli.Flag) string { return again.ReplaceAllString(noise.Replace(stock(f)), "\t") }
	cli.HelpPrinter = func(w io.Writer, _ string, subject any) {
		_, _ = io.WriteString(w, helpOf(subject, terminal.WidthOf(w))) // the library has no way to report an error
	}
})

// helpOf returns the help of the program or of a command.
func helpOf(subject any, width terminal.Width) string {
	p := newHelpPage(width)
	if c, ok := subject.(*cli.Command); ok && c.Name != programName {
		p.command(c)
	} else {
		p.overview()
	}
	return p.String()
}

// A helpPage builds a help. For a terminal it wraps the text, and only names the shared flags. For a pipe each flag has one
// line with its variable, because programs parse that form.
type helpPage struct {
	strings.Builder
	width terminal.Width // behind helpIndent
}

func newHelpPage(width terminal.Width) *helpPage {
	if width == terminal.None {
		return &helpPage{}
	}
	return &helpPage{width: max(min(width, maxHelpWidth)-terminal.Width(len(helpIndent)), 1)}
}

func (p *helpPage) overview() {
	p.section("NAME", p.width.Wrap(programName+" - "+programSummary))
	p.section("USAGE", slices.Concat([]string{programUsage}, p.list([]entry{
		{"tallyvault help flags", "shared flags, settings and exit statuses"},
		{"tallyvault demo", "see a cluster at work, without any setup"},
	})))
	p.commands(topGroups)
	p.section("OPTIONS", p.list([]entry{
		{"--config FILE", "read settings from FILE [$" + shell.VariableOf("config") + "]"},
		{"--version", "print the version"},
	}))
}

func (p *helpPage) command(c *cli.Command) {
	name := strings.TrimSpace(c.HelpName)
	p.section("NAME", p.width.Wrap(name+" - "+c.Usage))
	if len(c.Subcommands) > 0 {
		p.section("USAGE", []string{name + " SUBCOMMAND [flags]"})
		p.section("DESCRIPTION", reflow(c.Description, p.width))
		p.commands(groupsOf(c))
		return
	}
	p.section("USAGE", p.width.Wrap(strings.TrimSpace(name+" [flags] "+c.ArgsUsage)))
	p.section("DESCRIPTION", reflow(c.Description, p.width))

	var own, shared []cli.Flag
	for _, f := range visibleFlags(c.Flags) {
		if isShared(f) {
			shared = append(shared, f)
		} else if f != cli.HelpFlag {
			own = append(own, f)
		}
	}
	if p.width == terminal.None {
		p.section("OPTIONS", p.flags(append(own, shared...)))
		return
	}
	p.section("OPTIONS", p.flags(own))
	p.section("SHARED OPTIONS (tallyvault help flags)", p.width.Wrap(strings.Join(dashed(flagNames(shared)), " ")))
}

// sharedFlagsHelp returns the text of "tallyvault help flags".
func sharedFlagsHelp(width terminal.Width) string {
	var firsts []cli.Flag
	for _, f := range sharedFlags() {
		if flagNamed(firsts, f.Names()[0]) == nil {
			firsts = append(firsts, f)
		}
	}
	p := newHelpPage(width)
	p.section("SHARED OPTIONS", p.flags(firsts))
	p.section("SETTINGS", reflow(settingsHelp, p.width))
	return p.String()
}

// section adds a title with its rows, unless there are none.
func (p *helpPage) section(title string, rows []string) {
	if len(rows) > 0 {
		p.title(title)
		p.indented(rows)
	}
}

func (p *helpPage) title(title string) {
	if p.Len() > 0 {
		p.WriteString("\n")
	}
	p.WriteString(title + ":\n")
}

func (p *helpPage) indented(rows []string) {
	for _, row := range rows {
		p.WriteString(strings.TrimRight(helpIndent+row, " ") + "\n")
	}
}

func (p *helpPage) commands(groups []group) {
	var all []entry
	for _, g := range groups {
		all = append(all, g.rows...)
	}
	p.title("COMMANDS")
	for _, g := range groups {
		if g.title != "" {
			p.WriteString(" " + g.title + "\n")
		}
		p.indented(p.aligned(g.rows, namesWidth(all)))
	}
}

func (p *helpPage) flags(flags []cli.Flag) []string {
	var entries []entry
	for _, f := range flags {
		names, summary, _ := strings.Cut(f.String(), "\t")
		if p.width != terminal.None { // settingsHelp states the rule; a variable with another name stays
			summary = strings.TrimSuffix(summary, " [$"+shell.VariableOf(f.Names()[0])+"]")
		}
		if _, isDuration := f.(*cli.GenericFlag); isDuration {
			names = strings.ReplaceAll(names, " value", " DURATION")
		}
		entries = append(entries, entry{names, summary})
	}
	return p.list(entries)
}

func (p *helpPage) list(entries []entry) []string { return p.aligned(entries, namesWidth(entries)) }

// namesWidth returns the width of the first column of a list.
func namesWidth(entries []entry) int {
	width := 0
	for _, e := range entries {
		if len(e.names) <= maxNamesWidth {
			width = max(width, len(e.names))
		}
	}
	return width
}

// aligned returns the rows of a list in two columns. Names that are wider than their column get a row of their own,
// unless the summary fits behind them.
func (p *helpPage) aligned(entries []entry, width int) []string {
	const gutter = "  "
	column := strings.Repeat(" ", width) + gutter
	var rows []string
	for _, e := range entries {
		start := e.names + strings.Repeat(" ", max(width-len(e.names), 0)) + gutter
		if p.width.Fits(start + e.summary) {
			rows = append(rows, start+e.summary)
			continue
		}
		if len(e.names) > width {
			rows, start = append(rows, e.names), column
		}
		for _, text := range max(p.width-terminal.Width(len(column)), 1).Wrap(e.summary) {
			rows, start = append(rows, start+text), column
		}
	}
	return rows
}
