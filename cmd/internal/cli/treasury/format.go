package treasury

import (
	"bytes"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// The values of --format.
const (
	formatText      = "text"
	formatJSON      = "json"
	formatHTML      = "html"
	formatHledger   = "hledger"
	formatBeancount = "beancount"
	formatCSV       = "csv"
	formatSEPA      = "sepa"
)

// formatOf returns --format, for which --json can stand.
func formatOf(c *cli.Context) (string, error) {
	switch format := c.String("format"); {
	case !c.Bool("json"):
		return format, nil
	case c.IsSet("format") && format != formatJSON:
		return "", shell.Usage("--json and --format %s exclude each other", format)
	}
	return formatJSON, nil
}

// formatFlag is --format. The first of its values is the default.
func formatFlag(formats ...string) cli.Flag {
	return shell.ChoiceFlag(cli.StringFlag{Name: "format", Value: formats[0], Usage: "output `FORMAT`"}, formats...)
}

// resultWidth returns the width for a result that --out can send to a file, which has no width.
func resultWidth(c *cli.Context) terminal.Width {
	if shell.WritesFile(c) {
		return terminal.None
	}
	return shell.OutputWidth(c)
}

// writeWhole writes the output only once it is complete.
func writeWhole(c *cli.Context, write func(io.Writer) error) error {
	var out bytes.Buffer
	if err := write(&out); err != nil {
		return err
	}
	return shell.WriteOutput(c, out.Bytes())
}
