package treasury

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func treasurySubmitCommand() *cli.Command {
	return &cli.Command{
		Name: "submit", Usage: "propose a disbursement (as a draft)", ArgsUsage: "[FILE]",
		Description: `Pass the recipient, the amount and a title. Quorum, voting time and timelock are the minimum
that the treasury's rules allow for the amount. --open also starts the vote.

   tallyvault treasury submit --to sunny --amount 25.00 --title "New inverter" --open --key ann.key

--invoice states the number of an invoice. The proposal is refused if another payment to the
recipient has that number, with any amount. If both are owed, name the other with --besides. For
several invoices, write NUMBER=AMOUNT for each. Subtract a credit note from its invoice.

   tallyvault treasury submit --to acme --amount 700.00 --title Panels --invoice RE-14 --key ann.key

If the bank returned a transfer, --repeats proposes the same payment to the payee's current
account.

   tallyvault treasury submit --repeats ID --open --key ann.key

With --after, the payment waits until another one is finalized. It adds to the "deps" of a FILE.

A proposal with a schedule or stricter terms needs a file instead. FILE is the proposal in JSON;
"-" reads standard input. Amounts are strings, in minor units: write 15.00 EUR as "1500". Only
title, destination and amount are required:

   {"title": "Inverter", "destination": "provider/sunny", "amount": "1500",
    "memo": "invoice 12", "deps": [], "scheduled_epoch": "0"}

For a recipient outside the cluster, use the destination payee/NAME and write its bank account to
"payee". Before the payment, the admins register both: tallyvault treasury set-payee. The output
shows the disbursement ID. "tallyvault treasury example" prints complete proposals.
` + durationsHelp + `

   tallyvault treasury submit payment.json --key ann.key --genesis genesis.json

--every proposes a series of disbursements, each scheduled for its day. A shorter month uses its
last day. Days that already have an open or paid disbursement with this title and recipient are
skipped. So you can run the command again after an interruption, or with a higher --times to
extend the series. A vetoed day is reported and skipped, unless you pass it with --vetoed. To
change the amount, veto the series first. A second series with the same title needs --besides.
The subcommands open, vote, cancel and veto take --series to act on all payments together.

   tallyvault treasury submit rent.json --every month --times 12 --first 2027-01-31 --key ann.key`,
		Flags:  slices.Concat(proposalFlags(), seriesFlags(), signing.SingleFlags()),
		Before: shell.NeedsAnd(checkProposal),
		Action: submitProposal,
	}
}

func proposalFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "to", Usage: "`NAME` of a provider, payer or registered payee, such as sunny or provider/sunny"},
		shell.AmountToType("amount", "money to pay"),
		&cli.StringFlag{Name: "title", Usage: "purpose of the payment, one line of `TEXT`"},
		&cli.StringFlag{Name: "memo", Usage: "additional `TEXT`, which the recipient's bank statement shows"},
		&cli.StringSliceFlag{Name: "invoice", Usage: "`NUMBER` of the invoice, or NUMBER=AMOUNT for each of several; repeatable"},
		&cli.StringSliceFlag{Name: "besides", Usage: "`ID` of a payment with the same invoice number, or of a series with the same title, that is owed too; repeatable"},
		&cli.StringSliceFlag{Name: "after", Usage: "`ID` of a disbursement that must be finalized first; repeat it for several"},
		&cli.StringFlag{Name: "repeats", Usage: "`ID` of a disbursement to pay again, because the bank returned its transfer or the admins recalled it"},
		&cli.BoolFlag{Name: "open", Usage: "also start the vote, after which the proposal cannot be amended"},
	}
}

// checkProposal checks that the command line has one proposal, in flags or in a file.
func checkProposal(c *cli.Context) error {
	if err := checkSeries(c); err != nil {
		return err
	}
	if err := checkInvoiceFlags(c); err != nil {
		return err
	}
	if c.Bool("open") {
		if err := refuseFlags(c, "--open sends a second command for one proposal", "out", "dry-run", "times"); err != nil {
			return err
		}
	}
	if c.IsSet("repeats") {
		return checkRepeat(c)
	}
	if !c.Args().Present() {
		if err := shell.RequireFlags(c, "to", "amount", "title"); err != nil {
			return shell.Usage("%v, or a FILE with the proposal", err)
		}
		return nil
	}
	for _, name := range []string{"to", "amount", "title", "memo"} {
		if shell.IsTyped(c, name) { // a variable or a setting may be meant for another command
			return shell.Usage("pass --%s or a FILE, not both: found %q (a text with spaces needs quotes)", name, c.Args().First())
		}
	}
	return nil
}

func submitProposal(c *cli.Context) error {
	b, err := proposalOf(c)
	if err != nil {
		return err
	}
	if err := addDependencies(c, &b); err != nil {
		return err
	}
	if c.IsSet("times") {
		return submitSeries(c, b)
	}
	if err := addInvoices(c, &b); err != nil {
		return err
	}
	var id envelope.Identity
	commands := signing.Singles("propose", 1, func(_ int, h fsm.Header) any { return fsm.Propose{Header: h, DisbursementBody: b} })
	commands[0].Built = func(proposal envelope.Identity) { id = proposal }
	if c.Bool("open") {
		commands = append(commands, signing.Singles("open", 1, func(_ int, h fsm.Header) any { return fsm.Open{Header: h, Disbursement: id} })...)
	}
	return signing.Sequence{Commands: commands, Resume: func(done int) string {
		if done == 0 {
			return "There is no draft."
		}
		return "The draft exists, so do not submit it again. Start its vote: tallyvault treasury open " + phrase.Quote(id.String())
	}}.Run(c)
}

// proposalOf returns the proposal in the file, or else in the flags. These leave out all terms, so the cluster
// applies those of the amount's bracket.
func proposalOf(c *cli.Context) (b fsm.DisbursementBody, err error) {
	if c.Args().Present() {
		return readProposal(c, c.Args().First())
	}
	if err := shell.RequireFlags(c, "key", "genesis"); err != nil {
		return b, err
	}
	if c.IsSet("repeats") {
		return repeatOf(c)
	}
	b.Title, b.Memo = c.String("title"), c.String("memo")
	if strings.TrimSpace(b.Title) == "" {
		return b, shell.Usage("--title is empty: say what the payment is for")
	}
	if b.Amount, err = shell.TypedAmount(c, "amount"); err != nil {
		return b, err
	}
	if b.Amount.IsZero() {
		return b, shell.Usage("--amount must be more than zero")
	}
	err = shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) (err error) {
		b.Destination, b.Payee, err = findRecipient(ctx, node, c.String("to"))
		return err
	})(c)
	return b, err
}

// findRecipient returns the account that a name stands for, and the payment address if it belongs to a payee.
func findRecipient(ctx context.Context, node *client.Client, typed string) (account, address string, err error) {
	addresses, err := fetchRecipients(ctx, node)
	if client.IsCode(err, string(fsm.Unauthorized)) {
		return "", "", shell.WithAdvice(errors.New("this key may not look up recipients"), "Only admins propose disbursements: use the key of one.")
	}
	if err != nil {
		return "", "", fmt.Errorf("looking up the recipient: %w", err)
	}
	var found, names []string
	for _, account := range slices.Sorted(maps.Keys(addresses)) {
		_, name, _ := strings.Cut(account, "/")
		names = append(names, name, account)
		if typed == name || typed == account {
			found = append(found, account)
		}
	}
	if len(found) == 1 {
		return found[0], addresses[found[0]], nil
	}
	if len(found) > 1 {
		return "", "", shell.Usage("--to %q has several meanings: write %s", typed, phrase.List(found, "or"))
	}
	unknown := fmt.Errorf("--to %q is no provider, payer or payee that this key can see", typed)
	if similar := words.Similar(typed, names); len(similar) > 0 {
		return "", "", shell.WithAdvice(unknown, "Did you mean %s?", phrase.List(similar, "or"))
	}
	return "", "", shell.WithAdvice(unknown, "The admins first register a recipient outside the cluster: tallyvault treasury set-payee NAME --address TEXT --post")
}

// fetchRecipients returns the accounts that a disbursement can pay. Those of payees have their payment address.
func fetchRecipients(ctx context.Context, node *client.Client) (map[string]string, error) {
	keys, err := shell.FetchKeys(ctx, node, nil)
	if err != nil {
		return nil, err
	}
	payees, err := fetchPayees(ctx, node)
	if err != nil {
		return nil, err
	}
	addresses := map[string]string{}
	for _, k := range keys {
		if k.Role == genesis.RoleProvider || k.Role == genesis.RolePayer {
			addresses[k.Role+"/"+k.Principal] = ""
		}
	}
	for _, p := range payees {
		addresses[p.Account] = p.Address
	}
	return addresses, nil
}

func treasuryAmendCommand() *cli.Command {
	return &cli.Command{
		Name: "amend", Usage: "replace the contents of your draft", ArgsUsage: "ID FILE",
		Description: "FILE has the format of \"treasury submit\" and replaces the whole proposal.\n\n   tallyvault treasury amend ID payment.json --key ann.key --genesis genesis.json",
		Flags:       signing.SingleFlags(),
		Action: func(c *cli.Context) error {
			b, err := readProposal(c, c.Args().Get(1))
			if err != nil {
				return err
			}
			id, err := shell.IDArgument(c, api.KindDisbursement)
			if err != nil {
				return err
			}
			return signing.RunSingle(c, "amend", func(h fsm.Header) (any, error) {
				return fsm.Amend{Header: h, Disbursement: id, DisbursementBody: b}, nil
			})
		},
	}
}

// readProposal reads a proposal from a JSON file.
func readProposal(c *cli.Context, path string) (b fsm.DisbursementBody, err error) {
	text, err := readWithEpochs(c, path, nil)
	if err != nil {
		return b, err
	}
	if err := strict.Decode(text, &b); err != nil {
		return b, shell.WithAdvice(shell.Usage("%s is not a disbursement: %v", path, err),
			`Compare it with tallyvault treasury example. Amounts are in minor units, such as "1500" for 15.00, and ids have all their digits.`)
	}
	return b, nil
}
