package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func adminRulesCommand() *cli.Command {
	return &cli.Command{
		Name:  "rules",
		Usage: "show or change the admins' signature threshold and delay",
		Description: `Without --threshold and --delay, it shows both, and the commands that wait for the delay.

With a delay, changes of the treasury's rules, of the admins' rules, of accounts and of budgets,
debits and corrections wait after their last signature. Any admin can stop one meanwhile:
tallyvault command veto. A change of the delay is subject to the current delay.

   tallyvault admin rules --key ann.key --genesis genesis.json
   tallyvault admin rules --threshold 3 --delay 2d --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.UintFlag{Name: "threshold", Usage: "`NUMBER` of admins who must sign (default: unchanged)"},
			&cli.DurationFlag{Name: "delay", Usage: "`DURATION` in whole epochs, at most 30d; 0s for none (default: unchanged)"},
		),
		Before: shell.NeedsAnd(checkAdminRules, "genesis"),
		Action: func(c *cli.Context) error {
			if setsAdminRules(c) {
				return setAdminRules(c)
			}
			return shell.Connected(showAdminRules)(c)
		},
	}
}

func setsAdminRules(c *cli.Context) bool { return c.IsSet("threshold") || c.IsSet("delay") }

func checkAdminRules(c *cli.Context) error {
	switch n := c.Uint("threshold"); {
	case c.IsSet("threshold") && (n < 1 || n > envelope.MaxSignatures):
		return shell.Usage("--threshold %d: from 1 to %d admins can sign a command", n, envelope.MaxSignatures)
	case c.Duration("delay") > fsm.MaxDelayMs*time.Millisecond:
		return shell.Usage("--delay %s: the longest delay is 30d", words.Duration(c.Duration("delay")))
	case !setsAdminRules(c) && (signing.ModeOf(c).Addressed() || signing.ModeOf(c).DryRun || c.IsSet("out")):
		return shell.Usage("nothing would change: pass --threshold or --delay")
	}
	return nil
}

// readAdminRules reads the rules in force. A node with only rules 1 has the threshold of the genesis.
func readAdminRules(ctx context.Context, c *cli.Context, node *client.Client) (api.AdminRules, error) {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return api.AdminRules{}, err
	}
	rules, err := review.ReadAdminRules(ctx, node)
	if err != nil {
		return rules, fmt.Errorf("requesting the rules of the admins: %w", err)
	}
	rules.Threshold = cmp.Or(rules.Threshold, g.AdminThreshold)
	return rules, nil
}

func showAdminRules(ctx context.Context, c *cli.Context, node *client.Client) error {
	rules, err := readAdminRules(ctx, c, node)
	if err != nil {
		return err
	}
	describer, err := shell.DescriberFrom(ctx, c, node)
	if err != nil {
		return err
	}
	threshold, delay := fmt.Sprint(rules.Threshold), "none: every command takes effect with its last signature"
	if len(rules.Admins) > 0 {
		threshold += fmt.Sprintf(" of %d admins: %s", len(rules.Admins), strings.Join(rules.Admins, ", "))
	}
	if rules.DelayEpochs > 0 {
		delay = words.Duration(time.Duration(rules.DelayMs)*time.Millisecond) + ", for " + words.Delayed
	}
	t := words.Table{Rows: [][]string{{"threshold", threshold}, {"delay", delay}}}
	return shell.PrintProse(c, rules, t.Fit(shell.OutputWidth(c))+describer.WaitingList(rules.Waiting))
}

// setAdminRules changes the threshold or the delay. With both flags it needs no node.
func setAdminRules(c *cli.Context) error {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	epochs, err := shell.CountOf(&g.Genesis, c.Duration("delay"), "epoch")
	if err != nil {
		return shell.Usage("--delay: %v", err)
	}
	b := fsm.SetAdminRules{Threshold: uint32(c.Uint("threshold"))}
	b.DelayEpochs, _ = strconv.ParseUint(epochs, 10, 64) // CountOf has written it
	if !c.IsSet("threshold") || !c.IsSet("delay") {
		err = shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
			rules, err := readAdminRules(ctx, c, node)
			if b.Threshold = cmp.Or(b.Threshold, rules.Threshold); !c.IsSet("delay") {
				b.DelayEpochs = uint64(rules.DelayEpochs)
			}
			return err
		})(c)
	}
	if errors.Is(err, client.ErrUnavailable) {
		return shell.WithAdvice(err, "Without a node, pass both --threshold and --delay.")
	} else if err != nil {
		return err
	}
	return signing.RunThreshold(c, "set_admin_rules", func(h fsm.ThresholdHeader) (any, error) {
		b.ThresholdHeader = h
		return b, nil
	})
}
