package verify

import (
	"encoding/json"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// A download is the JSON output of policy get and receipt get.
type download struct {
	Leaf     *uint64 `json:"leaf,omitempty"` // of a receipt
	Verified bool    `json:"verified"`       // against the genesis
	// Exactly one of these two is set.
	File string `json:"file,omitempty"`
	Text string `json:"text,omitempty"`
}

// write writes the content to --out or standard output. With --json it prints the result, unless standard output gets
// content that is JSON itself.
func (d download) write(c *cli.Context, content []byte) error {
	out := c.String("out")
	toFile := shell.WritesFile(c)
	switch {
	case !c.Bool("json"), !toFile && json.Valid(content):
		return shell.WriteOutput(c, content)
	case toFile:
		if err := shell.WriteOutput(c, content); err != nil {
			return err
		}
		d.File = out
	default:
		d.Text = string(content)
	}
	return shell.PrintJSON(c, d)
}
