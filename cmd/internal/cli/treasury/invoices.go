package treasury

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/invoice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func checkInvoiceFlags(c *cli.Context) error {
	if c.IsSet("invoice") {
		return refuseFlags(c, "--invoice belongs to one payment", "times")
	}
	if c.IsSet("besides") && !c.IsSet("times") {
		return shell.Usage("--besides needs --invoice or --every")
	}
	return nil
}

// addInvoices adds --invoice and --besides to a proposal, and compares it with the earlier payments.
func addInvoices(c *cli.Context, b *fsm.DisbursementBody) error {
	if !c.IsSet("invoice") {
		return nil
	}
	if len(b.ExpectedReceipts) > 0 {
		return shell.Usage("pass --invoice or the expected_receipts of a FILE, not both")
	}
	money, err := shell.TypedMoney(c)
	if err != nil {
		return err
	}
	if b.ExpectedReceipts, err = parseInvoices(c.StringSlice("invoice"), b.Amount, money); err != nil {
		return shell.Usage("--invoice: %v", err)
	}
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		besides, err := besidesOf(ctx, c, node, b.Destination)
		if err != nil {
			return err
		}
		for _, d := range besides {
			b.Summary = strings.TrimSpace(b.Summary + " " + invoice.Besides(d.ID))
		}
		return review.CheckInvoices(ctx, node, money, *b)
	})(c)
}

// parseInvoices returns the expected receipts of a payment. Its only invoice needs no amount.
func parseInvoices(typed []string, total fsm.Amount, money phrase.Money) (list []fsm.ExpectedReceipt, err error) {
	var numbers, amounts []string
	for _, text := range typed {
		number, amount, hasAmount := strings.Cut(text, "=")
		number = strings.TrimSpace(number)
		e := fsm.ExpectedReceipt{Account: invoice.Account(number), Amount: total}
		switch _, isNumber := invoice.Number(e.Account); {
		case !isNumber:
			return nil, fmt.Errorf("%q has no number: want letters or digits, such as RE-14", text)
		case slices.ContainsFunc(numbers, func(other string) bool { return invoice.SameNumber(other, number) }):
			return nil, fmt.Errorf("the number %q occurs twice: state each invoice once", number)
		case hasAmount:
			if e.Amount, err = invoiceAmount(strings.TrimSpace(amount), money); err != nil {
				return nil, fmt.Errorf("%q: %w", text, err)
			}
		case len(typed) > 1:
			return nil, fmt.Errorf("%q has no amount: write NUMBER=AMOUNT for each of several invoices. A comma begins the next one", text)
		}
		list, numbers, amounts = append(list, e), append(numbers, number), append(amounts, e.Amount.String())
	}
	if sum := decimal.MustSum(amounts...).String(); sum != total.String() {
		return nil, fmt.Errorf("the invoices add up to %s, but the payment is %s: correct one of them", money.Amount(sum), money.Amount(total.String()))
	}
	return list, nil
}

func invoiceAmount(text string, money phrase.Money) (fsm.Amount, error) {
	minor, err := words.ParseAmount(text, money)
	if strings.HasPrefix(text, "-") || (err == nil && minor == "0") {
		err = errors.New("want an amount above zero: subtract a credit note from its invoice, and name it in --memo")
	}
	if err != nil {
		return fsm.Amount{}, err
	}
	return strict.ParseAmount(minor)
}

// besidesOf returns the payments that --besides names.
func besidesOf(ctx context.Context, c *cli.Context, node *client.Client, destination string) (list []api.Disbursement, err error) {
	for _, typed := range c.StringSlice("besides") {
		id, err := shell.WholeID(c, api.KindDisbursement, strings.TrimSpace(typed))
		if err != nil {
			return nil, fmt.Errorf("--besides: %w", err)
		}
		d, err := client.Read(ctx, node, api.GetDisbursement.Of(id), nil)
		if err != nil {
			return nil, fmt.Errorf("--besides: %w", err)
		}
		if d.Destination != destination {
			return nil, shell.Usage("--besides: %.12s pays %s: want a payment to %s", id, d.Destination, destination)
		}
		list = append(list, d.Disbursement)
	}
	return list, nil
}

// repeatedInvoices returns the invoices of a returned or recalled payment for its repetition, unless --invoice replaces them.
func repeatedInvoices(c *cli.Context, returned api.Disbursement, amount fsm.Amount) []fsm.ExpectedReceipt {
	if c.IsSet("invoice") {
		return nil
	}
	var list []fsm.ExpectedReceipt
	for _, e := range returned.ExpectedReceipts {
		if _, is := invoice.Number(e.Account); !is {
			return nil
		}
		part, _ := strict.ParseAmount(e.Amount) // the cluster refuses a zero
		list = append(list, fsm.ExpectedReceipt{Account: e.Account, Amount: part})
	}
	switch {
	case len(list) == 1:
		list[0].Amount = amount
	case len(list) > 1 && amount.String() != returned.Amount:
		shell.WarnOfInput(c, "the proposal has no invoice numbers, since their amounts have changed. Add --invoice NUMBER=AMOUNT for each.")
		return nil
	}
	return list
}
