package treasury

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/statement"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func StatementCommand() *cli.Command {
	return &cli.Command{
		Name:      "statement",
		Usage:     "show the account statement of a provider or payer",
		ArgsUsage: "[ACCOUNT]",
		Description: `Shows the opening balance, every movement with its reason and receipt, the closing balance, sums
by day, month and meter, and the agreements with the units that they cut. For the current month,
it also shows the current balances and what the account owes. ACCOUNT is the name of a provider
or payer (default: the owner of your key). The default period is the current month. Days begin at
midnight UTC.

   tallyvault statement --month 2026-11 --key sunny.key --genesis genesis.json
   tallyvault statement city --month 2026-11 --format html --out city.html --key auditor.key --genesis genesis.json

--format csv has one row for each movement, for a spreadsheet. With --readings, the
statement of a provider also lists each reading that closed in that time, and why a rejected
one credits nothing; the CSV then has the readings only.`,
		Flags: append(PeriodFlags(), shell.ReadFlags(
			&cli.BoolFlag{Name: "readings", Usage: "list the closed readings of a provider"},
			formatFlag(formatText, formatJSON, formatCSV, formatHTML),
			shell.OutFlag("the statement"),
		)...),
		Action: showStatement,
	}
}

func showStatement(c *cli.Context) error {
	format, err := formatOf(c)
	if err != nil {
		return err
	}
	write, known := map[string]func(io.Writer, statement.Data) error{
		formatCSV: statement.Table, formatJSON: statementJSON,
		formatText: func(out io.Writer, d statement.Data) error { return statement.Text(out, d, resultWidth(c)) },
		formatHTML: func(out io.Writer, d statement.Data) error { return statement.Page(out, d, time.Now()) },
	}[format]
	if !known {
		return shell.Usage("--format %q: want text, json, csv or html", format)
	}
	period, err := PeriodOf(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	data, err := fetchStatement(ctx, c, node, period)
	if err != nil {
		return err
	}
	if err := data.Check(); err != nil {
		return fmt.Errorf("reading the amounts of the node's statement: %w", err)
	}
	if format == formatCSV && len(data.Movements) == 0 && data.Readings == nil {
		shell.PrintMessage(c, "%s\n", data.Empty())
	}
	return writeWhole(c, func(out io.Writer) error { return write(out, data) })
}

func statementJSON(out io.Writer, d statement.Data) error { return shell.EncodeJSON(out, d) }

// statementAccount returns the account in the first argument, or the owner of the key.
func statementAccount(ctx context.Context, c *cli.Context, node *client.Client) (string, error) {
	if name := c.Args().First(); name != "" {
		return name[strings.IndexByte(name, '/')+1:], nil // other commands name it payer/city
	}
	owner, err := shell.KeyOwner(ctx, c, node)
	if err == nil && owner.Role != genesis.RoleProvider && owner.Role != genesis.RolePayer {
		err = shell.Usage("ACCOUNT is missing: name a provider or payer, since %s is neither", owner.Principal)
	}
	return owner.Principal, err
}

// fetchStatement reads all parts of a statement.
func fetchStatement(ctx context.Context, c *cli.Context, node *client.Client, period accounting.Period) (d statement.Data, err error) {
	name, err := statementAccount(ctx, c, node)
	if err != nil {
		return d, err
	}
	g, err := shell.OptionalGenesis(c)
	if err != nil {
		return d, err
	}
	if g != nil {
		d.Cluster, d.Node = g.Name, node.Members()[0].URL
	}
	err = narrow.All(ctx,
		narrow.Into(&d.Money, func(ctx context.Context) (phrase.Money, error) { return shell.ClusterMoney(ctx, c, node) }),
		narrow.Into(&d.Statement, func(ctx context.Context) (api.Statement, error) {
			return fetchMovements(ctx, node, name, periodQuery(period))
		}))
	if err != nil {
		return d, err
	}
	if err := period.CheckBegun(time.UnixMilli(d.Now).UTC()); err != nil {
		return d, err
	}
	whole := d.Statement // the reads write to d, so none may copy it
	reads := []func(context.Context) error{
		narrow.Into(&d.Meters, func(ctx context.Context) ([]api.StatementMeter, error) {
			return fetchMeterSums(ctx, node, name, whole)
		}),
		func(ctx context.Context) error { return fetchOfRules2(ctx, node, periodQuery(period), &d) },
	}
	if d.Current() {
		reads = append(reads, func(ctx context.Context) error { return fetchNow(ctx, node, &d) })
	}
	if c.Bool("readings") {
		reads = append(reads, func(ctx context.Context) error { return fetchClosedReadings(ctx, node, name, periodQuery(period), &d) })
	}
	if err := narrow.All(ctx, reads...); err != nil {
		return d, err
	}
	if d.Provider == nil || len(d.Agreements) == 0 {
		return d, nil
	}
	payable, err := review.PayableClaim(ctx, node, d.Account)
	d.ByClaims = payable != ""
	return d, err
}

// fetchOfRules2 adds the agreements as they are now, and the notices of the period. Rules 1 have neither.
func fetchOfRules2(ctx context.Context, node *client.Client, query url.Values, d *statement.Data) error {
	status, err := node.Status(ctx)
	if err != nil || status.Rules.Active < 2 {
		return err
	}
	return narrow.All(ctx,
		narrow.Into(&d.Agreements, func(ctx context.Context) ([]api.Agreement, error) {
			return client.ReadAll(ctx, node, api.GetAgreements, url.Values{d.Role: {d.Account}})
		}),
		func(ctx context.Context) error { return fetchNotices(ctx, node, query, d) })
}

func fetchNotices(ctx context.Context, node *client.Client, query url.Values, d *statement.Data) error {
	query.Set("list", "notices")
	for query.Set("limit", "1000"); ; {
		page, err := client.Read(ctx, node, api.GetStatement.Of(d.Account), query)
		if d.Notices = append(d.Notices, page.Notices...); err != nil || page.Next == "" {
			return err
		}
		query.Set("after", page.Next)
	}
}

// periodQuery returns the parameters of a period. Without any, it is the present month.
func periodQuery(p accounting.Period) url.Values {
	query := url.Values{}
	if !p.Until.IsZero() {
		query.Set("until", p.Until.Format(time.DateOnly))
		query.Set("from", "1970-01-01")
	}
	if !p.From.IsZero() {
		query.Set("from", p.From.Format(time.DateOnly))
	}
	return query
}

// fetchClosedReadings adds the closed readings, and the decimals of their registers.
func fetchClosedReadings(ctx context.Context, node *client.Client, name string, query url.Values, d *statement.Data) error {
	meters, err := shell.FetchMeters(ctx, node, "")
	if err != nil {
		return err
	}
	d.Decimals = map[string]uint8{}
	for _, m := range meters {
		d.Decimals[m.Meter] = m.Decimals
	}
	d.Readings, err = client.ReadAll(ctx, node, api.GetStatementReadings.Of(name), query)
	return err
}

// fetchMovements reads all pages of movements. The period may go on meanwhile, so the sums are those of
// the first page, and later movements are left out.
func fetchMovements(ctx context.Context, node *client.Client, name string, query url.Values) (api.Statement, error) {
	query.Set("limit", "1000")
	whole, err := client.Read(ctx, node, api.GetStatement.Of(name), query)
	if err != nil {
		return whole, err
	}
	expected := uint64(0)
	for _, s := range whole.Sums {
		expected += uint64(s.Movements)
	}
	for next := whole.Next; next != ""; {
		query.Set("after", next)
		page, err := client.Read(ctx, node, api.GetStatement.Of(name), query)
		if err != nil {
			return whole, err
		}
		whole.Movements, next = append(whole.Movements, page.Movements...), page.Next
	}
	whole.Movements = whole.Movements[:min(uint64(len(whole.Movements)), expected)]
	whole.Next = ""
	return whole, nil
}

// fetchMeterSums reads the sums of a single whole month by meter.
func fetchMeterSums(ctx context.Context, node *client.Client, name string, s api.Statement) ([]api.StatementMeter, error) {
	from, err := time.Parse(time.DateOnly, s.From)
	until, err2 := time.Parse(time.DateOnly, s.Until)
	if err := cmp.Or(err, err2); err != nil {
		return nil, fmt.Errorf("read the period of the statement: %w", err)
	}
	end := from.AddDate(0, 1, 0)
	if from.Day() != 1 || until.After(end) || until.Before(end) && time.UnixMilli(s.Now).After(until) {
		return nil, nil
	}
	query := url.Values{"month": {from.Format("2006-01")}}
	return client.ReadAll(ctx, node, api.GetStatementMeters.Of(name), query)
}

// fetchNow adds where the money is now.
func fetchNow(ctx context.Context, node *client.Client, d *statement.Data) error {
	var waiting, owed []api.Withdrawal
	err := narrow.All(ctx,
		narrow.Into(&waiting, func(ctx context.Context) ([]api.Withdrawal, error) {
			return client.ReadAll(ctx, node, api.GetWithdrawals, url.Values{"state": {"requested,sent,unknown,failed"}})
		}),
		narrow.Into(&owed, func(ctx context.Context) ([]api.Withdrawal, error) {
			return fetchNewer(ctx, node, api.GetOwedPayouts, nil)
		}),
		func(ctx context.Context) error { return fetchPosition(ctx, node, d) })
	account := d.Role + "/" + d.Account
	ofOthers := func(w api.Withdrawal) bool { return w.Account != account } // admins read those of all
	d.Waiting = slices.DeleteFunc(waiting, ofOthers)
	d.Owed = slices.DeleteFunc(owed, func(w api.Withdrawal) bool {
		return ofOthers(w) && (w.Correction == nil || w.Correction.Payer != d.Account)
	})
	return err
}

func fetchPosition(ctx context.Context, node *client.Client, d *statement.Data) error {
	if d.Role == genesis.RolePayer {
		position, err := client.Read(ctx, node, api.GetPayerPosition.Of(d.Account), nil)
		d.Payer = &position
		return err
	}
	position, err := client.Read(ctx, node, api.GetProviderPosition.Of(d.Account), url.Values{"limit": {"1"}})
	d.Provider = &position
	return err
}
