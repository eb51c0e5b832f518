package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

// The manual page has the usage of each visible command, and keeps the lines of descriptions.
func TestManualPage(t *testing.T) {
	var out, errs bytes.Buffer
	if status := Run([]string{"tallyvault", "man"}, strings.NewReader(""), &out, &errs); status != 0 {
		t.Fatalf("status %d: %s", status, &errs)
	}
	page := strings.ReplaceAll(out.String(), `\-`, "-")
	var check func(commands []*cli.Command, group string)
	check = func(commands []*cli.Command, group string) {
		for _, c := range commands {
			name := group + " " + c.Name
			check(c.Subcommands, name)
			if !c.Hidden && len(c.Subcommands) == 0 && !strings.Contains(page, "\n"+name+" [flags]") {
				t.Errorf("the page lacks %s", name)
			}
		}
	}
	check(NewApp(nil, nil, &out, &errs).Commands, "tallyvault")
	if want := "\n   tallyvault receipt verify r.tlog-proof --policy policy\n"; !strings.Contains(page, want) {
		t.Errorf("the page lacks the line %q", want)
	}
}
