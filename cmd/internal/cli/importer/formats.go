package importer

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/mapping"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portals"
)

func FormatsCommand(market string) *cli.Command {
	return &cli.Command{
		Name:  "formats",
		Usage: "list the portal export formats that import recognizes",
		Description: fmt.Sprintf(`Lists the portals and devices whose exports %[1]s import was tested with. It recognizes
their files by the columns; you confirm the layout of others once. With --format NAME, times without an
offset are in the time zone of the format. The list also has the formats that you have saved
with import --save-format NAME.

   tallyvault %[1]s formats
   tallyvault %[1]s import usage.csv --format pge --dry-run`, market),
		Flags:  []cli.Flag{shell.JSONFlag()},
		Action: listFormats,
	}
}

func listFormats(c *cli.Context) error {
	saved, err := settings.FormatNames()
	if err != nil {
		return fmt.Errorf("listing your formats: %w", err)
	}
	list := portals.Formats()
	for _, name := range saved {
		f, err := savedFormat(name)
		if err != nil {
			return err
		}
		f.Portal = cmp.Or(f.Portal, "saved by you")
		list = append(list, f)
	}
	table := words.Table{Header: []string{"format", "portal or device", "time zone"}, Prose: "portal or device"}
	for _, f := range list {
		table.Rows = append(table.Rows, []string{f.Name, f.Portal, cmp.Or(f.Zone, "-")})
	}
	return shell.Print(c, list, table.Fit(shell.OutputWidth(c)))
}

func savedFormat(name string) (portals.Format, error) {
	text, err := settings.ReadFormat(name)
	if err != nil {
		return portals.Format{}, err
	}
	return portals.ParseFormat(name, text)
}

// chooseFormat takes the format that a name stands for. A portal's name, or that of a saved format, gives answers about
// CSV files, and leaves open whether the file is one. A saved format comes first, since a later release may ship its name.
func (s *Source) chooseFormat(name string) error {
	name = strings.ToLower(name)
	format, unknown := meterdata.ParseFormat(name)
	if unknown == nil {
		s.Format = format
		return nil
	}
	text, err := settings.ReadFormat(name)
	if errors.Is(err, fs.ErrNotExist) {
		shipped := portals.Formats()
		at := slices.IndexFunc(shipped, func(f portals.Format) bool { return f.Name == name })
		if at < 0 {
			return fmt.Errorf("%w, or a name that tallyvault energy formats lists", unknown)
		}
		s.named = mapping.Format{Name: name, FitsAnyHeaders: shipped[at].IsGeneric()}
		s.saved = shipped[at].Answers()
		return nil
	}
	if err != nil {
		return err
	}
	f, err := portals.ParseFormat(name, text)
	s.named, s.saved = mapping.SavedFormat(name, text), f.Answers()
	return err
}

// saveFormat saves the flags, the file's own decisions and its mappings under the name in --save-format.
func (s Source) saveFormat(c *cli.Context, flags []doubt.Flag, read intervals.Summary, mappings string) error {
	name := c.String("save-format")
	if _, err := meterdata.ParseFormat(name); err == nil {
		return shell.Usage("--save-format %s: a built-in format has this name; choose another one", name)
	}
	o, err := s.Options(flags, nil)
	if err != nil {
		return err
	}
	if read.Format != string(meterdata.CSV) && o.Claim.IsEmpty() {
		return shell.Usage("--save-format is for csv files; %s files need no answers", read.Format)
	}
	path, err := settings.WriteFormat(name, portals.NewFormat(name, o, read).String()+mappings)
	if err != nil {
		return fmt.Errorf("saving the format: %w", err)
	}
	shell.PrintMessage(c, "Saved the answers in %s. Next time: --format %s\n", path, name)
	return nil
}
