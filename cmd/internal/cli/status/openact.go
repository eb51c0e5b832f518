package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/desk"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/explorer"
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

// inboxPatience bounds how long a silent node delays the first page.
const inboxPatience = 2 * time.Second

// postedThrough lists the commands that wait for signatures, in this program's words.
func postedThrough(node *client.Client, g *genesis.Signed) func(context.Context, phrase.Money) []explorer.Posted {
	return func(ctx context.Context, money phrase.Money) (list []explorer.Posted) {
		ctx, cancel := context.WithTimeout(ctx, inboxPatience)
		defer cancel()
		in, _ := node.Inbox(ctx) // the page reports nodes that do not answer
		for _, group := range signing.Groups(in, words.Describer{Genesis: g, Money: money, Now: time.Now()}) {
			list = append(list, explorer.Posted{
				ID: group.ID, Command: group.Command, Words: phrase.Escape(strings.Join(group.Does, "\n")), Standing: group.Standing, Waits: group.Waits, MayDecline: group.MayDecline, Disputes: group.Disputes,
			})
		}
		return list
	}
}
