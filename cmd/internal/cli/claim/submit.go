package claim

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

func submitCommand() *cli.Command {
	return &cli.Command{
		Name: "submit", Usage: "sign and send a company's results of one month", ArgsUsage: "FILE",
		Description: `FILE is an xlsx or CSV sheet with the column Meter. Each row has one of these values:

   Delivered (kWh)   the units of the month, or of the day in the column Date
   Register (kWh)    the meter's counter at the end of the month, or of that day
   Connections       1 for a house that is connected now, with its own meter id

Other columns, such as the names of customers, are never sent. The column Date is needed if the
price or the ceiling of the agreement changed within the month.

   tallyvault claim submit november.xlsx --month 2026-11 --key sola.key

You can give a corrected file until the verifier has signed. Only the changed rows are sent.`,
		Flags:  signerFlags("the provider", monthFlag(), &cli.StringFlag{Name: "payer", Usage: "`NAME` of the payer, if you have agreements with several"}),
		Before: shell.NeedsAnd(checkMonth, "month", "key", "genesis"),
		Action: connected(submit),
	}
}

func submit(r *run) error {
	month, _ := claim.ParseMonth(r.c.String("month")) // checkMonth has accepted it
	provider, err := r.signer(genesis.RoleProvider, "submits a claim")
	if err != nil {
		return err
	}
	agreement, err := r.agreementOf(provider)
	if err != nil {
		return err
	}
	n := claim.Name{Payer: agreement.Payer, Provider: provider, Month: month}
	claims, err := readAll(r, api.GetClaims, url.Values{"payer": {n.Payer}, "provider": {n.Provider}})
	if err != nil {
		return err
	}
	claims = slices.DeleteFunc(claims, func(c api.Claim) bool { return c.Returned == 0 && nameOf(c) != n })
	a := fund.Answers{Now: r.node.Now().UnixMilli(), Agreement: agreement}
	if a.Markets, err = readAll(r, api.GetMarkets, nil); err != nil {
		return err
	}
	if a.Meters, a.Open, err = r.openReadings(n); err != nil {
		return err
	}
	if a.Rows, err = r.rows(words.Each(claims, nameOf)); err != nil {
		return err
	}
	sheet, err := r.readSheet(fund.DeliveryColumns)
	if err != nil {
		return err
	}
	if len(sheet.Ignored) > 0 {
		r.say("Not read, and never sent: the columns %.40q.\n", sheet.Ignored)
	}
	plan := fund.Submit(a, sheet, month, r.mostRows())
	if err := r.show(plan.Findings); err != nil {
		return err
	}
	if err := r.sendReadings(plan.Payloads); err != nil || signing.ModeOf(r.c).Check {
		return err
	}
	_, err = r.report(n)
	return err
}

// agreementOf returns the only agreement of a provider, or that with --payer.
func (r *run) agreementOf(provider string) (none api.Agreement, err error) {
	list, err := readAll(r, api.GetAgreements, url.Values{"provider": {provider}})
	payer := r.c.String("payer")
	list = slices.DeleteFunc(list, func(a api.Agreement) bool { return payer != "" && a.Payer != payer })
	switch {
	case err != nil:
		return none, err
	case len(list) == 0:
		err = fmt.Errorf("%s has no agreement with %s", provider, cmp.Or(payer, "any payer"))
		return none, shell.WithAdvice(err, "The admins make one: tallyvault agreement set --help")
	case len(list) > 1:
		return none, shell.Usage("%s has agreements with several payers: name one with --payer", provider)
	}
	return list[0], nil
}

// sendReadings sends the commands, and fails if the cluster refuses any of their readings.
func (r *run) sendReadings(parts []*fsm.SubmitReadings) error {
	var refused []string
	sent := 0
	commands := signing.Singles("submit_readings", len(parts), func(i int, h fsm.Header) any {
		parts[i].Header = h
		_, _ = rand.Read(parts[i].Salt[:]) // never fails
		return parts[i]
	})
	err := r.sendAll(commands, func(i int, o api.Outcome) error {
		readings := parts[i].Readings
		sent += len(readings)
		for _, why := range o.Refused {
			for _, at := range why.Positions {
				refused = append(refused, fmt.Sprintf("%s: %s %s", readings[min(at, len(readings)-1)].Meter, why.Cause, why.Recovery))
			}
		}
		return nil
	})
	if err == nil && len(refused) > 0 {
		return fmt.Errorf("the cluster refused %d of %s, and has the others:\n%s", len(refused), count(sent, "reading"), listed(refused))
	}
	return err
}
