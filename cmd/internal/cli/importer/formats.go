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
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/portals"
)

func FormatsCommand(market string) *cli.Command {
	return &cli.Command{
		Name:  "formats",
		Usage: "list the exports of portals that import knows",
		Description: fmt.Sprintf(`Lists the portals and devices whose exports %[1]s import was tested with. It recognizes
their files by the columns; most others are read too. With --format NAME, times without an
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
	rows := [][]string{{"format", "portal or device", "time zone"}}
	for _, f := range list {
		rows = append(rows, []string{f.Name, f.Portal, cmp.Or(f.Zone, "-")})
	}
	return shell.Print(c, list, words.Columns(rows))
}

func savedFormat(name string) (portals.Format, error) {
	text, err := settings.ReadFormat(name)
	if err != nil {
		return portals.Format{}, err
	}
	return portals.ParseFormat(name, text)
}

// isShipped reports whether a name belongs to the program.
func isShipped(name string) bool {
	_, err := meterdata.ParseFormat(name)
	return err == nil || slices.ContainsFunc(portals.Formats(), func(f portals.Format) bool { return f.Name == name })
}

// chooseFormat returns the format that a name stands for. A portal's name, or that of a saved
// format, gives answers about CSV files, and leaves open whether the file is one.
func chooseFormat(name string) (meterdata.Format, intervals.Options, error) {
	name = strings.ToLower(name)
	for _, f := range portals.Formats() {
		if f.Name == name {
			return meterdata.Auto, f.Answers(), nil
		}
	}
	format, err := meterdata.ParseFormat(name)
	if err == nil {
		return format, intervals.Options{}, nil
	}
	f, savedErr := savedFormat(name)
	if errors.Is(savedErr, fs.ErrNotExist) {
		return format, intervals.Options{}, fmt.Errorf("%w, or a name that tallyvault energy formats lists", err)
	}
	return meterdata.Auto, f.Answers(), savedErr
}

// SaveFormat saves the flags, the answers and the file's own decisions under the name in --save-format, if it has one.
func (s Source) SaveFormat(c *cli.Context, answers []doubt.Flag, read intervals.Summary) error {
	name := c.String("save-format")
	switch {
	case name == "":
		return nil
	case isShipped(name):
		return shell.Usage("--save-format %s: the program has a format with this name; choose another one", name)
	}
	o, err := s.Options(answers)
	if err != nil {
		return err
	}
	if read.Format != string(meterdata.CSV) && o.Claim.IsEmpty() {
		return shell.Usage("--save-format is for csv files; %s files need no answers", read.Format)
	}
	path, err := settings.WriteFormat(name, portals.NewFormat(name, o, read).String())
	if err != nil {
		return fmt.Errorf("saving the format: %w", err)
	}
	shell.PrintMessage(c, "Saved the answers in %s. Next time: --format %s\n", path, name)
	return nil
}
