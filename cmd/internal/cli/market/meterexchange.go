package market

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func meterExchangeCommand() *cli.Command {
	return &cli.Command{
		Name:  "exchange",
		Usage: "reset a meter's register after its device was replaced",
		Description: `A new device counts from another value, so the cluster would reject its readings. First let the
last reading of the old device be settled: energy that it counted later is never paid. Then pass
the value and the time at which the new device began. runbooks/register.md has all steps.

   tallyvault meter exchange --meter roof-1 --register 0.2kWh --measured-at 2026-11-23T10:00:00Z \
      --key ann.key --genesis genesis.json --post

If a company claims the meter by month, do not submit a reading manually: its register may not be
the device's counter. A sheet with Delivered needs no exchange. Each signer sees the unclaimed
months that an exchange would close.

With --reason rollover it does the same for a register that wrapped around to zero.` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.StringFlag{Name: "meter", Usage: "`ID` of the meter"},
			&cli.StringFlag{Name: "register", Usage: "first value of the new register, in the unit of the market or such as 0.2kWh"},
			&cli.StringFlag{Name: "measured-at", Usage: "when it had this value: \"2026-11-23 10:00\" in UTC, 2026-11-23T10:00:00+03:00, or \"1h ago\" (default: now)"},
			shell.ChoiceFlag(cli.StringFlag{Name: "reason", Value: oracle.RebaseSwap, Usage: "`REASON`, a new device or a register that wrapped around"}, oracle.RebaseSwap, oracle.RebaseRollover),
		),
		Before: shell.Needs("meter", "register", "genesis"),
		Action: shell.Connected(meterExchange),
	}
}

func meterExchange(ctx context.Context, c *cli.Context, node *client.Client) error {
	meter, err := meterNamed(ctx, node, c.String("meter"))
	if err != nil {
		return err
	}
	b, err := newBase(c, node, meter)
	if err != nil {
		return err
	}
	return signing.RunThreshold(c, "rebase_meter", func(h fsm.ThresholdHeader) (any, error) {
		b.ThresholdHeader = h
		return b, nil
	})
}

// newBase returns the new base of a meter's register. It refuses what the cluster would refuse
// after all admins have signed.
func newBase(c *cli.Context, node *client.Client, m api.Meter) (fsm.RebaseMeter, error) {
	b := fsm.RebaseMeter{Meter: m.Meter, Reason: c.String("reason")}
	if m.Base == nil {
		return b, shell.WithAdvice(fmt.Errorf("meter %s has no settled reading yet, so there is no register to replace", m.Meter),
			"Let the new device send its readings: the first one becomes the baseline.")
	}
	if m.Pending > 0 {
		return b, shell.WithAdvice(fmt.Errorf("meter %s still has %s", m.Meter, phrase.Count(uint64(m.Pending), "open reading")),
			"Wait until the oracles have closed them: tallyvault explain meter/%s.", phrase.Quote(m.Meter))
	}
	register, err := entered.ParseQuantity(c.String("register"), m.Unit, m.Decimals)
	if err != nil {
		return b, shell.Usage("--register %v", err)
	}
	at, err := timeInUTC(c, "measured-at", node.Now())
	if err != nil {
		return b, err
	}
	if at < m.Base.MeasuredAt {
		return b, shell.Usage("--measured-at %s is before the last settled reading of the meter, which was measured %s. "+
			"Pass that time or a later one, with the value that the new device had then", words.Time(at), words.Time(m.Base.MeasuredAt))
	}
	if m.Until != 0 && at > m.Until {
		return b, shell.WithAdvice(fmt.Errorf("meter %s is retired since %s", m.Meter, words.Time(m.Until)), "tallyvault meter show %s has its terms.", phrase.Quote(m.Meter))
	}
	b.Register, b.MeasuredAt = register, at
	return b, nil
}
