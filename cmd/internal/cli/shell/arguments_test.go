package shell

import (
	"fmt"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestNeeds(t *testing.T) {
	for _, c := range []struct{ shown, typed, refusal string }{
		{"", "--key k", ""},
		{"", "--key k a", `takes no arguments, found "a"`},
		{"", "", "--key must be given"},
		{"FILE|-", "--key k -", ""},
		{"FILE", "", "FILE is missing"},
		{"ID FILE", "--key k a", "ID FILE is missing"},
		{"ID FILE", "--key k a b c", `"c" is one argument too many`},
		{"[ID]", "--key k", ""},
		{"[ID]", "--key k a b", `"b" is one argument too many`},
		{"FILE...", "--key k", "FILE... is missing"},
		{"FILE...", "--key k a b c", ""},
		{"[SETTLEMENT...]", "--key k", ""},
	} {
		verb := &cli.Command{Name: "verb", ArgsUsage: c.shown, Flags: []cli.Flag{KeyFlag("somebody")}, Action: cli.ActionFunc(Needs("key"))}
		app := cli.App{Commands: []*cli.Command{verb}}
		err := app.Run(strings.Fields("tallyvault verb " + c.typed))
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%q with the usage %q: %v; want %q", c.typed, c.shown, err, c.refusal)
		}
	}
}
