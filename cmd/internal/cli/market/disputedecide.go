package market

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/screen"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func disputeAgreeCommand() *cli.Command {
	return &cli.Command{
		Name:      "agree",
		Usage:     "concede disputes, as the provider or the payer",
		ArgsUsage: "DISPUTE...",
		Description: `Once both parties agree, the dispute is upheld: the disputed amount returns to the payer, or
excluded units are paid. The fine for a false reading is then halved.

   tallyvault dispute agree energy/5 --key sunny.key --genesis genesis.json`,
		Flags: signing.SingleFlags(),
		Action: func(c *cli.Context) error {
			market, numbers, err := numberedNames(c, api.KindDispute)
			if err != nil {
				return err
			}
			return signing.Single{Name: "agree", Build: func(ctx context.Context, node *client.Client, h fsm.Header) (any, error) {
				disputes, _, err := showDisputes(ctx, c, node, market, numbers)
				shell.Preface(c).Reported = notesOf(disputes)
				return fsm.Agree{Header: h, Market: market, Disputes: numbers}, err
			}}.Run(c)
		},
	}
}

// notesOf returns the openers' notes, which the list that a review reads does not have.
func notesOf(disputes []api.Dispute) (notes []screen.Section) {
	for _, d := range disputes {
		if d.Note != "" {
			note := screen.Fact{Label: "Note", Value: fmt.Sprintf("%s (dispute %d)", quoted.Text(d.Note), d.Number)}
			notes = append(notes, screen.Section{Facts: []screen.Fact{note}})
		}
	}
	return notes
}

func disputeResolveCommand() *cli.Command {
	return &cli.Command{
		Name:      "resolve",
		Usage:     "decide disputes, as admins",
		ArgsUsage: "DISPUTE...",
		Description: `Pass the decision: --uphold for the opener, --dismiss for the other side, or --upheld with the
number of disputed units about which the opener is right. If that is less than half, the opener's
bond goes to the other party.

   tallyvault dispute resolve energy/5 --uphold --note 'photo of the meter' \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.BoolFlag{Name: "uphold", Usage: "the opener is right"},
			&cli.BoolFlag{Name: "dismiss", Usage: "the opener is wrong"},
			&cli.StringFlag{Name: "upheld", Usage: "disputed `UNITS` about which the opener is right, such as 12.5 or 12.5kWh (only for a single dispute)"},
			shell.ChoiceFlag(cli.StringFlag{Name: "reason", Usage: "correct the opener's `REASON`"}, oracle.FalseReading, oracle.NotOwed),
			&cli.StringFlag{Name: "note", Usage: "one line with the reasons, visible to the parties"},
		),
		Before: shell.NeedsAnd(checkDecision),
		Action: disputeResolve,
	}
}

func checkDecision(c *cli.Context) error {
	if given := btoi(c.Bool("uphold")) + btoi(c.Bool("dismiss")) + btoi(c.IsSet("upheld")); given != 1 {
		return shell.Usage("decide with one of --uphold, --dismiss and --upheld")
	}
	return nil
}

func disputeResolve(c *cli.Context) error {
	market, numbers, err := numberedNames(c, api.KindDispute)
	if err != nil {
		return err
	}
	if c.IsSet("upheld") && len(numbers) > 1 {
		return shell.Usage("--upheld decides a single dispute")
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	disputes, counted, err := showDisputes(ctx, c, node, market, numbers)
	if err != nil {
		return err
	}
	b := fsm.Resolve{Market: market, Note: c.String("note")}
	for _, d := range disputes {
		upheld := uint64(0)
		switch {
		case c.Bool("uphold"):
			upheld = uint64(d.Units)
		case c.IsSet("upheld"):
			if upheld, err = disputedQuantity(c, "upheld", counted, d.Decimals); err != nil {
				return err
			}
		}
		if upheld > uint64(d.Units) && (!c.Bool("json") || !signing.ModeOf(c).Submit) { // a program gets the refusal of the cluster, as JSON
			return shell.WithAdvice(fmt.Errorf("%s is more than is disputed", c.String("upheld")),
				"The dispute is about %s, so check the unit. Nothing was signed.", unit.Quantity(uint64(d.Units), d.Decimals, counted))
		}
		b.Resolutions = append(b.Resolutions, fsm.Resolution{Dispute: uint64(d.Number), Upheld: upheld, Reason: c.String("reason")})
	}
	return signing.RunThreshold(c, "resolve", func(h fsm.ThresholdHeader) (any, error) {
		b.ThresholdHeader = h
		return b, nil
	})
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// showDisputes reads disputes and the unit of their market. It prints those that no review will describe.
func showDisputes(ctx context.Context, c *cli.Context, node *client.Client, market string, numbers []uint64) (list []api.Dispute, counted string, err error) {
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return nil, "", err
	}
	markets, err := shell.FetchMarkets(ctx, node)
	if err != nil {
		return nil, "", err
	}
	var m api.Market
	if i := slices.IndexFunc(markets, func(m api.Market) bool { return m.Market == market }); i >= 0 {
		m = markets[i]
	}
	for _, n := range numbers {
		d, err := shell.OneDispute(ctx, node, market, n)
		if err != nil {
			return nil, "", err
		}
		if !shell.ShowsReviews(c) || d.Status != fsm.DisputeOpen {
			shell.PrintMessage(c, "%s\n", disputeText(money, d, m.Unit, unit.Quantity))
		}
		list = append(list, d)
	}
	return list, m.Unit, showMeanPrices(ctx, c, node, money, m, list)
}
