package treasury

import (
	"bytes"
	"io"

	"github.com/urfave/cli/v2"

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

// writeWhole writes the output only once it is complete.
func writeWhole(c *cli.Context, write func(io.Writer) error) error {
	var out bytes.Buffer
	if err := write(&out); err != nil {
		return err
	}
	return shell.WriteOutput(c, out.Bytes())
}
