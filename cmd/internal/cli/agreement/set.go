package agreement

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/keys"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

func setCommand() *cli.Command {
	return &cli.Command{
		Name:      "set",
		Usage:     "create, amend or end agreements",
		ArgsUsage: "[SHEET]",
		Description: `An agreement has a ceiling, and lines: each line sets the price in one market for one period.

   tallyvault agreement set --payer grant --provider sola --market energy --from 2026-11-01 \
      --until 2027-10-31 --price 0.12/kWh --ceiling 50000.00 --key ann.key --post

In an amendment, omitted terms stay unchanged. --from with --price begins a new line, or changes
the one that begins then. --from alone moves a start, and --until alone the end. Once the
agreement is in use, you cannot lower the price for any time up to now. Here "now" means the
signing deadline: 10 minutes ahead with --submit, otherwise an hour, or the value of --valid-for.

   tallyvault agreement set --payer grant --provider sola --ceiling 80000.00 --key ann.key --post
   tallyvault agreement set --payer grant --provider sola --until now --key ann.key --post

SHEET is a CSV or xlsx file with one row for each line. Its rows replace all lines of their pair.
Flags fill empty cells. With a public key file and an account, it also registers the company. Its
key can withdraw money, unless you pass --gateway. All rows are checked first. Rows that change
nothing are skipped, so you can submit the same sheet again.

   tallyvault agreement set agreements.csv --meters meters.csv --key ann.key --post

   agreements.csv:
      payer,provider,market,from,until,price,ceiling
      grant,sola,energy,2026-11-01,2027-10-31,0.12/kWh,50000.00

Optional columns are "document" (sola.pdf), "key file" (sola.json) and "account" (holder and IBAN).
Days are in UTC unless you pass --tz. The day in "until" is included.` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			shell.RowsFlag(), importer.DecimalFlag(),
			&cli.StringFlag{Name: "payer", Usage: "`NAME` of the payer"},
			&cli.StringFlag{Name: "provider", Usage: "`NAME` of the provider"},
			&cli.StringFlag{Name: "market", Usage: "`ID` of the line's market (default: the only one; with --until alone, all)"},
			&cli.StringFlag{Name: "from", Usage: "first `DAY` of the line, or a month, a time or now"},
			&cli.StringFlag{Name: "until", Usage: "last `DAY` of the line, or a month, a time, now or none"},
			&cli.StringFlag{Name: "price", Usage: "`AMOUNT` for one unit of the market, or such as 0.12/kWh; market for the market's price"},
			&cli.StringFlag{Name: "ceiling", Usage: "maximum total that the payer pays across all lines: an `AMOUNT`, or none"},
			&cli.StringFlag{Name: "document", Usage: "`FILE` of the contract, its SHA-256, or none; only the hash is sent"},
			&cli.BoolFlag{Name: "remove-line", Usage: "remove the line that begins at --from"},
			&cli.StringFlag{Name: "tz", Usage: "time `ZONE` of days and times, such as Africa/Nairobi or +03:00 (default: UTC)"},
			&cli.StringFlag{Name: "meters", Usage: "CSV or xlsx `FILE` of meters to register or change, as for \"meter set\""},
			keys.GatewayFlag(),
		),
		Before: shell.NeedsAnd(checkSetFlags),
		Action: planned(func(ctx context.Context, p *plan) error {
			if err := p.addAgreements(ctx); err != nil || !p.c.IsSet("meters") {
				return err
			}
			return p.addMeters()
		}),
	}
}

func checkSetFlags(c *cli.Context) error {
	switch err := shell.RefuseEmpty(c, "market", "from", "until", "price", "ceiling", "document", "meters"); {
	case err != nil:
		return err
	case c.Bool("remove-line") && (c.Args().Present() || !c.IsSet("from") || c.IsSet("until") || c.IsSet("price")):
		return shell.Usage("--remove-line needs --from, and takes no --until, --price or sheet")
	case c.Args().Present():
		return nil
	case c.Bool("gateway"):
		return shell.Usage("--gateway is for the key files of a sheet")
	case !slices.ContainsFunc([]string{"from", "until", "price", "ceiling", "document"}, c.IsSet):
		return shell.Usage("pass a sheet, or --payer and --provider with the terms: --from, --until, --price, --ceiling or --document")
	}
	return shell.RequireFlags(c, "payer", "provider")
}

// addAgreements plans the agreement of the flags, or those of the sheet with their companies and accounts.
func (p *plan) addAgreements(ctx context.Context) error {
	rows := []row{flagRow(p.c)}
	if p.c.Args().Present() {
		var err error
		if rows, err = p.readSheet(payerCell, providerCell, marketCell, fromCell, priceCell); err != nil {
			return err
		}
	}
	for _, r := range rows {
		p.calendar.Observe(r.cells[fromCell])
		p.calendar.Observe(r.cells[untilCell])
		if r.has(currencyCell) && !r.is(currencyCell, p.money.Symbol) && !r.is(currencyCell, signs[p.money.Symbol]) {
			p.problem(r, currencyCell, "this cluster pays in %s, and converts nothing", cmp.Or(p.money.Symbol, "minor units"))
		}
	}
	for _, company := range groupRows(rows, providerCell) {
		p.addCompany(company)
	}
	ctx, cancel := shell.TimeLimit(ctx, p.c) // after the questions of the sheet
	defer cancel()
	for _, pair := range groupRows(rows, payerCell, providerCell) {
		p.addAgreement(ctx, pair)
	}
	return nil
}

// addAgreement plans the agreement that the rows of one pair describe, unless the cluster has it already.
func (p *plan) addAgreement(ctx context.Context, rows []row) {
	first, before := rows[0], len(p.problems)
	p.checkParty(first, payerCell, genesis.RolePayer)
	p.checkParty(first, providerCell, genesis.RoleProvider)
	d := p.draftOf(first.cells[payerCell], first.cells[providerCell])
	if r, given := p.commonCell(rows, ceilingCell); given {
		d.Ceiling = p.ceiling(r)
	}
	if r, given := p.commonCell(rows, documentCell); given {
		d.Document = p.document(r)
	}
	if first.line == 0 {
		p.amend(d, first)
	} else {
		d.lines = nil // the rows of a sheet replace them
		for _, r := range rows {
			d.lines = append(d.lines, p.line(d, r))
		}
	}
	if len(p.problems) > before {
		return
	}
	slices.SortStableFunc(d.lines, func(a, b line) int { return cmp.Or(strings.Compare(a.Market, b.Market), cmp.Compare(a.From, b.From)) })
	d.Lines = nil
	for _, l := range d.lines {
		d.Lines = append(d.Lines, l.AgreementLine)
	}
	if p.checkLines(d, first); len(p.problems) == before && d.inUse {
		p.checkPast(ctx, d, first)
	}
	if p.agreements[d.name()] = d.SetAgreement; encode(d.SetAgreement) == encode(d.old) {
		p.unchanged[agreementStep]++
		return
	}
	p.payloads[agreementStep] = append(p.payloads[agreementStep], &d.SetAgreement)
}

// A draft is the next version of an agreement.
type draft struct {
	fsm.SetAgreement
	old   fsm.SetAgreement // the terms in force, with the next version too
	lines []line           // they become Lines
	inUse bool
}

// A line is a line of a draft, with the row that gave it or changed it.
type line struct {
	fsm.AgreementLine
	row row
}

func (d *draft) name() string { return d.Payer + "/" + d.Provider }

func (p *plan) draftOf(payer, provider string) *draft {
	old, known := p.agreements[payer+"/"+provider]
	if !known {
		old = fsm.SetAgreement{Payer: payer, Provider: provider, Version: 1}
	}
	d := &draft{SetAgreement: old, old: old}
	d.inUse = !p.used[d.name()].IsZero()
	for _, l := range old.Lines {
		d.lines = append(d.lines, line{AgreementLine: l})
	}
	return d
}
