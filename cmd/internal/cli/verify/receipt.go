package verify

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func ReceiptCommand() *cli.Command {
	return &cli.Command{
		Name:        "receipt",
		Usage:       "list and download receipts, and verify them offline",
		Subcommands: []*cli.Command{receiptGetCommand(), receiptListCommand(), receiptVerifyCommand()},
	}
}

func receiptGetCommand() *cli.Command {
	return &cli.Command{
		Name:      "get",
		Usage:     "download a receipt with its proof",
		ArgsUsage: "[LEAF]",
		Description: `Downloads the receipt at a journal leaf, or the newest receipt of a reading, a
settlement or a dispute, as a C2SP tlog-proof file. Waits until a cosigned checkpoint covers it, and
verifies it. Your key must be allowed to read it; you can pass the file on to anybody.

   tallyvault receipt get 4711 --key pv-1.key --genesis genesis.json \
      --out r.tlog-proof
   tallyvault receipt get --settlement 12 --market energy \
      --key pv-1.key --genesis genesis.json --out r.tlog-proof

--walk saves all evidence from the money back to the readings in one file: the releases that
a withdrawal was paid from, their settlements, the signed readings and the oracles that
accepted them. tallyvault receipt verify --walk checks it offline.

   tallyvault receipt get --withdrawal 9c56ab12 --walk --key pv-1.key \
      --out payout.json

--archive takes the receipt from the journal of a cluster that was migrated, without any node.

   tallyvault receipt get --archive migration --settlement 12 \
      --out r.tlog-proof`,
		Flags: append([]cli.Flag{
			&cli.Uint64Flag{Name: "reading", Usage: "`NUMBER` of a reading, instead of a leaf"},
			&cli.Uint64Flag{Name: "settlement", Usage: "`NUMBER` of a settlement, instead of a leaf"},
			&cli.Uint64Flag{Name: "dispute", Usage: "`NUMBER` of a dispute, instead of a leaf"},
			&cli.StringFlag{Name: "withdrawal", Usage: "`ID` of a withdrawal, its first digits or the reference of its bank transfer, instead of a leaf"},
			&cli.StringFlag{Name: "command", Usage: "`ID` of a command or its first digits, instead of a leaf: the last receipt or notice that it caused"},
			&cli.BoolFlag{Name: "walk", Usage: "save the evidence back to the readings"},
			&cli.BoolFlag{Name: "whole", Usage: "with --walk: add signed commands that also show readings of other meters"},
			&cli.BoolFlag{Name: "notices", Usage: "with --walk: add why agreements have cut settlements; older verifiers refuse such a file"},
			&cli.BoolFlag{Name: "prices", Usage: "with --walk: like --notices, and add the attested prices behind each mean price; verifiers before v1.4.0 refuse such a file"},
			&cli.StringFlag{Name: "archive", Usage: "`DIR` of a migration, or of a stopped node of release v0.1.0"},
			shell.MarketFlag(), shell.OutFlag("the receipt"), shell.ReaderKeyFlag(), shell.TypedJSONFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(checkOneReceipt),
		Action: receiptGet,
	}
}

func receiptListCommand() *cli.Command {
	return shell.ListCommand("list", "the newest receipts and notices", `tallyvault receipt list --about "agreement grant/sola"`,
		[]cli.Flag{
			&cli.StringFlag{Name: "about", Usage: "only those about a `THING`: agreement, meter, account, principal, reference, identity, withdrawal or command, a space and its name"},
			&cli.StringFlag{Name: "kind", Usage: "only those of this `KIND`, such as notice, threshold or withdrawal"},
			&cli.IntFlag{Name: "limit", Value: 50, Usage: "`NUMBER` of rows, at most 200"},
			&cli.Uint64Flag{Name: "before", Usage: "only those before this `LEAF`"},
		},
		func(ctx context.Context, c *cli.Context, node *client.Client) ([]api.ListedReceipt, error) {
			query := url.Values{"limit": {c.String("limit")}}
			for _, filter := range []string{"about", "kind", "before"} {
				if c.IsSet(filter) {
					query.Set(filter, c.String(filter))
				}
			}
			page, err := client.Read(ctx, node, api.GetReceiptList, query)
			if page.Next != "" {
				shell.PrintMessage(c, "There may be older ones: add --before %s.\n", page.Next)
			}
			return append([]api.ListedReceipt{}, page.All()...), err
		},
		words.Table{Header: []string{"leaf", "time", "kind", "what happened"}, Prose: "what happened", Empty: "No matching receipts or notices that your key may read."},
		func(r api.ListedReceipt) []string {
			return []string{shell.Number(r.Leaf), words.Time(r.At - r.At%1000), r.Kind, words.Line(r.Sentence)}
		})
}

func checkOneReceipt(c *cli.Context) error {
	ways := 0
	for _, given := range []bool{c.NArg() == 1, c.IsSet("reading"), c.IsSet("settlement"), c.IsSet("dispute"), c.IsSet("withdrawal"), c.IsSet("command")} {
		if given {
			ways++
		}
	}
	if ways != 1 {
		return shell.Usage("pass either a leaf, --reading, --settlement, --dispute, --withdrawal or --command")
	}
	if c.Bool("prices") && !c.Bool("walk") {
		return shell.Usage("a receipt file has room for one receipt: pass --prices with --walk")
	}
	return nil
}

func receiptGet(c *cli.Context) error {
	if c.IsSet("archive") {
		return getArchived(c)
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	leaf, err := leafOf(ctx, c, node)
	if err != nil {
		return err
	}
	if c.Bool("walk") {
		return getWalk(ctx, c, node, leaf)
	}
	file, err := node.Receipt(ctx, leaf)
	if err != nil {
		return fmt.Errorf("downloading the receipt at leaf %d: %w", leaf, err)
	}
	if c.IsSet("genesis") {
		if err := verifyDownload(ctx, c, node, file); err != nil {
			return err
		}
	}
	return download{Leaf: &leaf, Verified: c.IsSet("genesis")}.write(c, file)
}

// verifyDownload verifies a receipt before it is written, under the committee that the genesis
// and the policy chain since then name.
func verifyDownload(ctx context.Context, c *cli.Context, node *client.Client, file []byte) error {
	verifier, err := node.Verifier(ctx)
	if err != nil {
		return fmt.Errorf("requesting the policy: %w", err)
	}
	p, err := verifier.Verify(file)
	if err != nil {
		return shell.WithAdvice(fmt.Errorf("the node sent a receipt that does not verify: %w", err), "Download it from another node with --api URL, and report this one to its operator.")
	}
	shell.PrintMessage(c, "Verified: leaf %d of %d, cosigned by %s.\n", p.Leaf, p.Size, strings.Join(p.Cosigners, ", "))
	return nil
}

// leafOf returns the journal leaf that the command line selects.
func leafOf(ctx context.Context, c *cli.Context, node *client.Client) (uint64, error) {
	market := c.String("market")
	switch {
	case c.IsSet("reading"):
		n := c.Uint64("reading")
		r, err := client.Read(ctx, node, api.GetReading.Of(market, n), nil)
		if err != nil {
			return 0, fmt.Errorf("requesting reading %d: %w", n, err)
		}
		if r.Receipt == nil {
			return 0, fmt.Errorf("reading %d is %s and has no receipt yet", n, r.Status)
		}
		return uint64(r.Receipt.Leaf), nil
	case c.IsSet("settlement"):
		n := c.Uint64("settlement")
		s, err := client.Read(ctx, node, api.GetSettlement.Of(market, n), nil)
		if err != nil {
			return 0, fmt.Errorf("requesting settlement %d: %w", n, err)
		}
		if s.MeanPrice && !c.Bool("prices") {
			shell.PrintMessage(c, "The price of settlement %d is a mean of attested prices. To save them too, pass --walk --prices.\n", n)
		}
		for _, r := range slices.Backward(s.Receipts) {
			if r.Kind == fsm.KindSettlement || r.Kind == fsm.KindRelease { // others are about its disputes
				return uint64(r.Leaf), nil
			}
		}
		return 0, fmt.Errorf("settlement %d has no receipt yet", n)
	case c.IsSet("dispute"):
		d, err := shell.OneDispute(ctx, node, c.String("market"), c.Uint64("dispute"))
		if err != nil {
			return 0, err
		}
		return uint64(d.Receipts[len(d.Receipts)-1].Leaf), nil
	case c.IsSet("withdrawal"):
		name := c.String("withdrawal")
		e, err := node.Explain(ctx, name)
		if err == nil && e.Kind == api.KindCommand { // a withdrawal has the id of the command that requested it
			e, err = node.Explain(ctx, api.KindWithdrawal+"/"+name)
		}
		if err != nil {
			return 0, fmt.Errorf("requesting withdrawal %s: %w", name, err)
		}
		if e.Kind != api.KindWithdrawal || e.Receipt == nil {
			return 0, fmt.Errorf("%q is not a withdrawal, but a %s", name, e.Kind)
		}
		return uint64(e.Receipt.Leaf), nil
	case c.IsSet("command"):
		return leafOfCommand(ctx, c, node)
	}
	return typedLeaf(c)
}

func leafOfCommand(ctx context.Context, c *cli.Context, node *client.Client) (uint64, error) {
	id, err := shell.WholeID(c, api.KindCommand, c.String("command"))
	if err != nil {
		return 0, err
	}
	o, err := client.Read(ctx, node, api.GetOutcome.Of(id), nil)
	if client.IsCode(err, string(fsm.NotFound)) { // a debit of a statement waits under an ID that no logged command has
		about := url.Values{"about": {fsm.Subject("identity", id)}, "kind": {fsm.KindNotice}, "limit": {"1"}}
		if page, unlisted := client.Read(ctx, node, api.GetReceiptList, about); unlisted == nil && len(page.Notices) > 0 {
			return uint64(page.Notices[0].Leaf), nil
		}
	}
	if err != nil {
		return 0, fmt.Errorf("requesting command %.12s: %w", id, err)
	}
	if len(o.Notices) > 0 { // it had to wait for the admins' delay
		return uint64(o.Notices[len(o.Notices)-1]), nil
	}
	if len(o.Receipts) == 0 {
		return 0, shell.WithAdvice(fmt.Errorf("command %.12s caused no receipt", id), "See tallyvault explain %s.", phrase.Quote(id[:12]))
	}
	return uint64(o.Receipts[len(o.Receipts)-1]), nil
}

func typedLeaf(c *cli.Context) (uint64, error) {
	leaf, err := strconv.ParseUint(c.Args().First(), 10, 64)
	if err != nil {
		return 0, shell.Usage("%q is not a leaf number; for a command ID, use --command", c.Args().First())
	}
	return leaf, nil
}
