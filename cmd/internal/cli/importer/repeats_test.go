package importer

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestTwoValuesForOneColumnAreRejected(t *testing.T) {
	for line, want := range map[string]string{
		"--value-column a --value-column=b":   "--add-column b",
		"--time-column a -time-column b":      `has "a" and "b"`,
		"--value-column a --value-column a":   "",
		"--ignore-column a --ignore-column b": "",
	} {
		var err error
		read := func(c *cli.Context) error {
			_, err = NewSource(c)
			return nil
		}
		app := cli.App{Commands: []*cli.Command{{Name: "submit", Flags: FormatFlags(), Action: read}}}
		if failed := app.Run(strings.Fields("tallyvault submit " + line)); failed != nil {
			t.Fatal(failed)
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
