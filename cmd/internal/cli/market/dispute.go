package market

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func DisputeCommand() *cli.Command {
	return &cli.Command{
		Name:  "dispute",
		Usage: "dispute a settlement, agree with a dispute, or decide it",
		Description: `A settlement is held for a while before it is paid out. Until then, its payer, its provider,
an oracle of its market or an admin can dispute the units that it credits. Only the
disputed part stays held. The other party can agree; otherwise the admins decide.`,
		Subcommands: []*cli.Command{disputeOpenCommand(), disputeAgreeCommand(), disputeResolveCommand(), disputeListCommand(), disputeShowCommand()},
	}
}

// numberedNames splits arguments such as energy/17 into a market and numbers in ascending order.
// All of them must belong to one market.
func numberedNames(c *cli.Context, what string) (market string, numbers []uint64, err error) {
	for _, name := range c.Args().Slice() {
		id, digits, _ := strings.Cut(strings.TrimPrefix(name, what+"/"), "/")
		n, err := strconv.ParseUint(digits, 10, 64)
		if err != nil || n == 0 || id == "" {
			return "", nil, shell.Usage("%q is no %s: want MARKET/NUMBER, such as energy/17", name, what)
		}
		if market != "" && id != market {
			return "", nil, shell.Usage("%s belongs to market %s, and the first %s to %s: one command concerns one market", name, id, what, market)
		}
		market, numbers = id, append(numbers, n)
	}
	slices.Sort(numbers)
	if len(slices.Compact(slices.Clone(numbers))) < len(numbers) {
		return "", nil, shell.Usage("a %s is listed twice", what)
	}
	if len(numbers) > fsm.MaxDisputesPerCommand {
		return "", nil, shell.Usage("one command takes at most %d, found %d", fsm.MaxDisputesPerCommand, len(numbers))
	}
	return market, numbers, nil
}

func disputeListCommand() *cli.Command {
	var units map[string]string
	return shell.MoneyListCommand("list", "open or closed disputes", "tallyvault dispute list --market energy",
		[]cli.Flag{&cli.StringFlag{Name: "market", Usage: "only those of the market with this `ID`"}, &cli.BoolFlag{Name: "ended", Usage: "list closed disputes instead, newest first"}},
		func(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Dispute, error) {
			var err error
			if units, err = marketUnits(ctx, node); err == nil && c.IsSet("market") {
				return shell.FetchDisputes(ctx, node, c.String("market"), c.Bool("ended"))
			}
			list := []api.Dispute{}
			for _, market := range slices.Sorted(maps.Keys(units)) {
				more, failed := shell.FetchDisputes(ctx, node, market, c.Bool("ended"))
				list, err = append(list, more...), errors.Join(err, failed)
			}
			return list, err
		},
		words.Table{
			Header:   []string{"dispute", "settlement", "meter", "opened by", "units", "price", "status", "agreed", "ends at height"},
			Optional: []string{"ends at height", "settlement", "agreed", "opened by"},
			Empty:    "No disputes to list. --ended lists the closed ones instead of the open ones.",
		},
		func(money phrase.Money, d api.Dispute) []string {
			others := slices.DeleteFunc(d.Agreed, func(party string) bool { return party == d.Opener })
			return []string{
				fmt.Sprintf("%s/%d", d.Market, d.Number), fmt.Sprintf("%s/%d", d.Market, d.Settlement), d.Meter, d.Opener,
				unit.Cell(uint64(d.Units), d.Decimals, units[d.Market]), money.Amount(d.Gross), d.Status, strings.Join(others, ", "), fmt.Sprint(uint64(d.Ends)),
			}
		})
}

func disputeShowCommand() *cli.Command {
	return &cli.Command{
		Name:        "show",
		Usage:       "show a dispute: the claim, who can act and until when",
		ArgsUsage:   "DISPUTE",
		Description: "   tallyvault dispute show energy/5 --key city.key --genesis genesis.json",
		Flags:       shell.ReadFlags(),
		Action:      disputeShow,
	}
}

func disputeShow(c *cli.Context) error {
	market, numbers, err := numberedNames(c, api.KindDispute)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	if c.Bool("json") {
		d, err := shell.OneDispute(ctx, node, market, numbers[0])
		if err != nil {
			return err
		}
		return shell.PrintJSON(c, d)
	}
	e, err := node.Explain(ctx, fmt.Sprintf("%s/%s/%d", api.KindDispute, market, numbers[0]))
	if err != nil {
		return err
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	units, err := marketUnits(ctx, node)
	if err != nil {
		return err
	}
	return shell.Prosef(c, "%s\n%s", disputeText(money, *e.Dispute, units[market], resultFormatter(c)), shell.Explanation(money, e, shell.OutputWidth(c)))
}

// disputeText describes a dispute for those who decide it.
func disputeText(money phrase.Money, d api.Dispute, counted string, quantity formatter) string {
	if d.Correction { // its explanation has all other facts
		return fmt.Sprintf("Dispute %s/%d is a correction. The admins say: %s\n", d.Market, d.Number, phrase.Escape(d.Note))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Dispute %s/%d, opened by %s on %s: %s.\n", d.Market, d.Number, d.Opener, words.Time(d.OpenedAt), words.DisputeReason(d.Reason))
	fmt.Fprintf(&b, "  Settlement %s/%d of meter %s: %s pays %s.\n", d.Market, d.Settlement, d.Meter, d.Payer, d.Provider)
	fmt.Fprintf(&b, "  Disputed: %s for %s. Bond: %s.\n", quantity(uint64(d.Units), d.Decimals, counted), money.Amount(d.Gross), money.Amount(d.Bond))
	if d.Reason == oracle.WronglyExcluded && d.Bond == "0" && d.Opener == d.Provider {
		b.WriteString("  A claim of excluded units needs no bond under an agreement. If it is upheld, units above the ceiling wait.\n")
	}
	if d.Note != "" {
		fmt.Fprintf(&b, "  %s says: %s\n", d.Opener, phrase.Escape(d.Note))
	}
	if d.Status != fsm.DisputeOpen {
		fmt.Fprintf(&b, "  It was %s on %s by %s: %s upheld, refund %s, fine %s.\n", d.Status, words.Time(d.EndedAt), d.EndedBy,
			quantity(uint64(d.Upheld), d.Decimals, counted), money.Amount(d.Refund), money.Amount(d.Fine))
		if d.BondLost {
			fmt.Fprintf(&b, "  The other party got the bond of %s, since less than half of the units were upheld.\n", money.Amount(d.Bond))
		}
		if d.Decision != "" {
			fmt.Fprintf(&b, "  The admins say: %s\n", phrase.Escape(d.Decision))
		}
	}
	return b.String()
}
