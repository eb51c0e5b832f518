package mapping

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

const (
	requireFlag = "require-mapping"
	reviewFlag  = "review-mapping"
)

// Flags are those of each command that calls [Read].
func Flags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: requireFlag, Usage: "use the mapping of a saved format too; without a terminal, refuse a table whose layout nobody has confirmed"},
		&cli.BoolFlag{Name: reviewFlag, Usage: "show the layout of the table, to correct its mapping"},
	}
}

// YesFlag is for such a command if it has no question before a signature.
func YesFlag() cli.Flag {
	return &cli.BoolFlag{Name: "yes", Usage: "do not prompt about the file's layout (on the command line only)"}
}

// Command returns the verbs that manage mappings.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "mapping",
		Usage: "list and remove the confirmed layouts of your files",
		Description: `A mapping says what each column of a table means. You confirm it when a command first reads
such a table, and later commands find it by the headers. Mappings stay on this computer.

To correct one, read a file again with --review-mapping.

   tallyvault mapping list
   tallyvault energy import usage.csv --dry-run --review-mapping`,
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "list the confirmed mappings",
				Description: "Lists each mapping with the cluster, the party or the bank account for which it was confirmed.\n\n   tallyvault mapping list",
				Flags:       []cli.Flag{shell.JSONFlag()}, Action: list,
			},
			{
				Name: "show", Usage: "show the headers and the settings of a mapping", ArgsUsage: "ID",
				Description: "The beginning of the ID is enough.\n\n   tallyvault mapping show 3fa2",
				Flags:       []cli.Flag{shell.JSONFlag()}, Before: shell.Needs(), Action: show,
			},
			{
				Name: "remove", Usage: "remove a mapping", ArgsUsage: "ID",
				Description: "The next file with its headers is a new layout. A saved format keeps its own copy.\n\n   tallyvault mapping remove 3fa2",
				Flags:       []cli.Flag{shell.TypedJSONFlag()}, Before: shell.Needs(), Action: remove,
			},
		},
	}
}

type listed struct {
	ID string `json:"id"`
	settings.Mapping
}

func tableOf(list ...listed) words.Table {
	return words.Table{
		Header: []string{"id", "kind", "cluster", "party or account", "confirmed", "headers"}, Rows: words.Each(list, listed.row),
		IDs: []string{"cluster"}, Prose: "headers", Optional: []string{"cluster", "confirmed", "headers"},
	}
}

func (l listed) row() []string {
	const width = 60
	headers := words.Cut(strings.Join(l.Headers, ", "), width)
	kind := l.Kind
	if l.Format != "" {
		kind += ", format " + l.Format
	}
	if len(l.SavedAs) > 1 {
		kind += ", unused: the formats " + strings.Join(l.SavedAs, ", ") + " differ"
	}
	return []string{l.ID, kind, cmp.Or(l.Cluster, "any"), words.Line(cmp.Or(l.Party, l.Account, "-")), l.Confirmed, headers}
}

func list(c *cli.Context) error {
	ids, err := settings.MappingIDs("")
	if err != nil {
		return fmt.Errorf("listing your mappings: %w", err)
	}
	all := []listed{}
	for _, id := range ids {
		m, err := settings.ReadMapping(id)
		if err != nil {
			shell.WarnOfInput(c, "%v", err)
			continue
		}
		all = append(all, listed{id, m})
	}
	if len(all) == 0 {
		return shell.Print(c, all, "You have confirmed no mapping.\n")
	}
	return shell.Print(c, all, tableOf(all...).Fit(shell.OutputWidth(c)))
}

// namedID returns the only ID that begins with the argument.
func namedID(c *cli.Context) (string, error) {
	prefix := c.Args().First()
	ids, err := settings.MappingIDs(prefix)
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0 || prefix == "":
		return "", shell.WithAdvice(fmt.Errorf("no mapping has the ID %.40q", prefix), "See tallyvault mapping list.")
	case len(ids) > 1:
		return "", shell.Usage("%s is the beginning of several IDs: %s", prefix, strings.Join(ids, ", "))
	}
	return ids[0], nil
}

func show(c *cli.Context) error {
	id, err := namedID(c)
	if err != nil {
		return err
	}
	m, err := settings.ReadMapping(id)
	if err != nil {
		return err
	}
	var text strings.Builder
	text.WriteString(tableOf(listed{id, m}).Fit(shell.OutputWidth(c)) + "\nHeaders:\n")
	for i, title := range m.Headers {
		fmt.Fprintf(&text, "  %d  %s\n", i+1, words.Line(title))
	}
	text.WriteString("\nSettings:\n")
	for _, line := range m.Lines {
		fmt.Fprintf(&text, "  %s\n", words.Line(line))
	}
	if m.OnlyIfRequired {
		text.WriteString("\nThese settings apply only with --" + requireFlag + ".\n")
	}
	if m.Otherwise != nil {
		text.WriteString("\nSettings without --" + requireFlag + ":\n")
		for _, line := range m.Otherwise.Lines {
			fmt.Fprintf(&text, "  %s\n", words.Line(line))
		}
	}
	return shell.PrintProse(c, listed{id, m}, text.String())
}

func remove(c *cli.Context) error {
	id, err := namedID(c)
	if err != nil {
		return err
	}
	noteCopies(c, id)
	if err := settings.RemoveMapping(id); err != nil {
		return fmt.Errorf("removing the mapping: %w", err)
	}
	shell.PrintMessage(c, "Removed the mapping %s.\n", id)
	return shell.Print(c, map[string]string{"removed": id}, "")
}
