package status

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/desk"
)

func checkOpen(c *cli.Context) error {
	switch {
	case c.Bool("plain-address") && !c.Bool("read-only"):
		return shell.Usage("--plain-address needs --read-only: only a secret address may act with your key")
	case !c.Bool("act"):
		return nil
	case c.Bool("read-only"):
		return shell.Usage("give --act or --read-only, not both")
	case c.Bool("link"):
		return shell.Usage("--act does not work with --link: the pages of a node have no key, and only show")
	}
	return shell.RequireFlags(c, "key", "genesis")
}

// mayAct reports whether a browser gets the right to act.
func mayAct(c *cli.Context) bool {
	return c.IsSet("key") && !c.Bool("read-only") && (c.Bool("act") || !c.Bool("no-browser"))
}

// runner runs the verbs of forms with the cluster and the key of open.
func runner(c *cli.Context, nested shell.Nested) desk.Runner {
	shared := []string{"--genesis=" + c.String("genesis"), "--key=" + c.String("key"), "--timeout=" + c.Duration("timeout").String()}
	for _, url := range c.StringSlice("api") {
		shared = append(shared, "--api="+url)
	}
	for _, url := range c.StringSlice("via") {
		shared = append(shared, "--via="+url)
	}
	rows := fmt.Sprint("--rows-per-command=", c.Uint("rows-per-command"))
	return func(ctx context.Context, a *desk.Action, line desk.Line) int {
		args := slices.Concat([]string{"tallyvault"}, line.Words, shared)
		if line.Rows {
			args = append(args, rows)
		}
		return nested(ctx, append(args, "--", line.Argument), a)
	}
}
