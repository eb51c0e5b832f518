package status

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func ExplainCommand() *cli.Command {
	return &cli.Command{
		Name:      "explain",
		Usage:     "show what an object is waiting for, and who can act",
		ArgsUsage: "ID",
		Description: `ID is one of:

   energy/17             reading 17 of the market energy; 17 is enough if
                         no other market has such a reading
   settlement/energy/3   settlement 3 and its money
   tally/energy/17       the votes on reading 17
   roof-1, sunny, city   a meter, provider, payer, oracle, admin or node
   agreement/city/sunny  the agreement between a payer and a provider
   provider/sunny/held   a ledger account
   9c56, 9c56ab12...     a command, payment, withdrawal or key, by ID prefix
   receipt/42            the receipt at leaf 42 of the journal
   "bank 2026-11-23/1"   the reference of a bank transfer
   "invoice 77"          words from the title or memo of a treasury payment
   sunny.key             a key, public key, signed command or receipt file

If an ID matches several objects, the output lists them. Then use KIND/NAME, such as
meter/windy.

   tallyvault explain energy/17 --key auditor.key --genesis genesis.json`,
		Flags:  append([]cli.Flag{shell.ReaderKeyFlag(), shell.StaleFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Before: shell.OwnChecks, // the words of an ID need no quotes
		Action: explain,
	}
}

func explain(c *cli.Context) error {
	if err := shell.RequireArguments(c, 1, -1); err != nil {
		return err
	}
	id, err := idIn(c, strings.Join(c.Args().Slice(), " "))
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	if c.Bool("json") {
		e, err := explainEither(ctx, node, id)
		if err != nil {
			return err
		}
		return shell.PrintJSON(c, e)
	}
	var money phrase.Money
	var moneyErr error
	var running sync.WaitGroup
	running.Go(func() { money, moneyErr = shell.ClusterMoney(ctx, c, node) })
	defer running.Wait()
	e, err := explainEither(ctx, node, id)
	if err != nil {
		done()
		return err
	}
	if running.Wait(); moneyErr != nil {
		return moneyErr
	}
	defer printTake(ctx, c, node, e)
	return shell.Prosef(c, "%s", explanationWithPosted(ctx, c, node, money, e))
}

// printTake says who has the bank transfer of a withdrawal or a disbursement.
func printTake(ctx context.Context, c *cli.Context, node *client.Client, e api.Explanation) {
	if e.Withdrawal != nil {
		shell.PrintTakes(c, *e.Withdrawal)
	} else if e.Disbursement != nil {
		shell.PrintTakeOfPayment(ctx, c, node, *e.Disbursement)
	}
}

// explainEither explains an id. The books have a reference of another alphabet in an encoded form, so it tries that too.
// The object is missing only if a node has refused both forms.
func explainEither(ctx context.Context, node *client.Client, id string) (api.Explanation, error) {
	e, err := node.Explain(ctx, id)
	encoded := payouts.Encode(id)
	if _, refused := errors.AsType[*client.Refused](err); !refused || encoded == id {
		return e, err
	}
	e, second := node.Explain(ctx, encoded)
	if _, refused := errors.AsType[*client.Refused](second); refused {
		return e, err
	}
	return e, second
}

// maxExplained bounds the size of a file whose id is explained.
const maxExplained = 1 << 20

// idIn returns the id of the object in a file. Every other argument is an id itself.
func idIn(c *cli.Context, argument string) (string, error) {
	if info, err := os.Stat(argument); err != nil || !info.Mode().IsRegular() {
		return argument, nil //nolint:nilerr // There is no such file.
	}
	content, err := limited.ReadFile(argument, maxExplained)
	if err != nil {
		return "", err
	}
	kind := smallfile.Kind(content)
	switch {
	case kind == "":
		return argument, nil
	case strings.Contains(kind, "key"):
		k, err := shell.DescribeKey(c, argument)
		return api.KindKey + "/" + k.KeyID, err
	case kind == "a receipt":
		p, err := proof.ParseProof(content)
		return fmt.Sprintf("%s/%d", api.KindReceipt, p.Index), err
	case strings.HasPrefix(kind, "a command"):
		e, err := envelope.Parse(content)
		return api.KindCommand + "/" + e.Identity().String(), err
	}
	return "", fmt.Errorf("%s looks like %s: explain takes the file of a key, a signed command or a receipt", argument, kind)
}
