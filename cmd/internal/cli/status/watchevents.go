package status

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/notify"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/client"
)

func eventFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "events", Usage: "deliver settlements, payments, withdrawals, disputes and claims, instead of conditions"},
		&cli.StringSliceFlag{Name: "only", Usage: "with --events: only this `TYPE`, such as withdrawal.paid or claim; repeatable"},
		&cli.StringFlag{Name: "position", Usage: "with --events: `FILE` that keeps the position (default: one for each receiver, in your configuration directory)"},
		&cli.StringFlag{Name: "after", Usage: "with --events: begin after this `LEAF` of the journal, or now, if there is no position yet (default: the beginning)"},
	}
}

func checkEventFlags(c *cli.Context) error {
	if !c.Bool("events") {
		if at := slices.IndexFunc(eventFlags()[1:], func(f cli.Flag) bool { return c.IsSet(f.Names()[0]) }); at >= 0 {
			return shell.Usage("--%s needs --events", eventFlags()[1+at].Names()[0])
		}
		return nil
	}
	for _, name := range c.StringSlice("only") {
		if name != notify.Rewound && !slices.ContainsFunc(notify.Types, func(known string) bool { return notify.Selects([]string{name}, known) }) {
			return shell.Usage("--only %q: want one of these, or its first word: %s", name, strings.Join(notify.Types, ", "))
		}
	}
	_, err := firstPosition(c)
	return cmp.Or(err, shell.RequireFlags(c, "genesis"))
}

func firstPosition(c *cli.Context) (after uint64, err error) {
	switch text := c.String("after"); text {
	case "":
	case "now":
		after = client.FromNow
	default:
		if after, err = strconv.ParseUint(text, 10, 63); err != nil {
			return 0, shell.Usage("--after %q: want the number of a leaf, or now", text)
		}
	}
	return after, nil
}

// watchEvents delivers events. Without a receiver it only prints them.
func watchEvents(c *cli.Context, receiver notify.Receiver) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	path, handover, err := positionFiles(c, g.ClusterID())
	if err != nil {
		return err
	}
	node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), OnNoMember: printNoMember(c)})
	if err != nil {
		return err
	}
	defer node.Close()
	if receiver == nil {
		receiver = func(context.Context, notify.Message) error { return nil }
	}
	feed := printingFeed(c, path)
	feed.Client = node
	feed.Cluster = g.ClusterID()
	feed.Handover = handover
	feed.Receiver = receiver
	err = feed.Run(c.Context)
	if notify.IsGone(err) {
		return webhookGone(err, fmt.Sprintf("It then continues with this event: the position is kept in %s.", path))
	}
	return err
}

// printingFeed returns a feed with the settings of the flags, which prints its progress.
func printingFeed(c *cli.Context, path string) notify.Feed {
	after, _ := firstPosition(c) // checkEventFlags has accepted it
	return notify.Feed{
		Path: path, After: after, Only: c.StringSlice("only"), Timeout: c.Duration("timeout"),
		TakenOver: func() {
			shell.PrintMessage(c, "This webhook takes the position of one that responded with 410. To start over instead, pass a new file with --position.\n")
		},
		Started: func(next uint64, resumed bool) {
			shell.PrintMessage(c, "%s after leaf %d. The position is in %s.\n", map[bool]string{false: "Beginning", true: "Continuing"}[resumed], next-1, path)
			if resumed && c.IsSet("after") {
				shell.PrintMessage(c, "--after counts only for a new position.\n")
			}
		},
		Delivered: func(e notify.Event) error { return printEvent(c, e) },
		Failed: func(err error, again time.Duration) {
			text, _ := words.Cause(err)
			shell.PrintMessage(c, "%s. Next attempt in %s.\n", strings.TrimSuffix(text, "."), again)
		},
	}
}

// positionFiles returns --position, or a file that only this receiver of these events uses. So a trial with another
// program cannot use up the events of the real one. Such a file changes with the URL, so all webhooks for these events
// also share one for [notify.Feed.Handover].
func positionFiles(c *cli.Context, cluster string) (position, handover string, err error) {
	if c.IsSet("position") {
		return c.String("position"), "", nil
	}
	saved, err := settings.SavedFile()
	if err == nil {
		err = private.MkdirAll(filepath.Dir(saved))
	}
	if err != nil {
		return "", "", shell.Usage("--position must be given, since there is no configuration directory for it: %v", err)
	}
	key, _ := filepath.Abs(shell.ReadingKey(c))
	file := func(prefix, webhook string) string {
		sum := sha256.Sum256(fmt.Appendf(nil, "%q", append([]string{cluster, key, c.String("exec"), webhook}, c.StringSlice("only")...)))
		return filepath.Join(filepath.Dir(saved), fmt.Sprintf("%s-%x.json", prefix, sum[:6]))
	}
	if c.IsSet("webhook") {
		handover = file("gone", "")
	}
	return file("events", c.String("webhook")), handover, nil
}

func printEvent(c *cli.Context, e notify.Event) error {
	if !c.Bool("json") {
		return shell.Printf(c, "%s  %-21s  %s  %s\n", words.Time(e.Timestamp.Unix()*1000), e.Type, e.Data.Object, e.ID)
	}
	line, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return shell.Printf(c, "%s\n", line)
}
