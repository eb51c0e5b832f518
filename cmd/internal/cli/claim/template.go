package claim

import (
	"cmp"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
)

func templateCommand() *cli.Command {
	return &cli.Command{
		Name: "template", Usage: "write a blank claim sheet with a company's meters",
		Description: `Writes one row for each meter that counts in the month, as xlsx or CSV. Houses that are paid
already are omitted. Fill one value in each row, with 0 if there was nothing, and pass the sheet
to "claim submit".

   tallyvault claim template --month 2026-11 --out november.xlsx \
      --key sola.key`,
		Flags:  append([]cli.Flag{monthFlag(), payerFlag(), shell.OutFlag("the sheet"), shell.KeyFlag("the provider"), shell.TypedJSONFlag()}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(func(c *cli.Context) error { return cmp.Or(checkMonth(c), checkSheetOutput(c)) }, "month", "out", "key", "genesis"),
		Action: connected(writeTemplate),
	}
}

func writeTemplate(r *run) error {
	own, err := r.ownMonth(r.signer, "gets the sheet of its meters")
	if err != nil {
		return err
	}
	sheet := fund.Template(own.Answers, own.name.Month)
	if len(sheet.Rows) == 1 {
		err := fmt.Errorf("%s has no meter that counts for %s in %s", own.name.Provider, own.name.Payer, own.name.Month)
		return shell.WithAdvice(err, "Check the month, or ask the admins to register the meters.")
	}
	r.say("The sheet has %s. Fill one value in each row, with 0 if there was nothing.\n", count(len(sheet.Rows)-1, "meter"))
	return r.writeSheetOf(sheet, own.name)
}
