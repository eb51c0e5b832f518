package treasury

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func treasuryReads() []*cli.Command {
	return []*cli.Command{
		treasuryRead("status", "show what a disbursement is waiting for, who can act, and the earliest dates", "ID", disbursementStatus),
		treasuryRead("show", "print a disbursement as JSON", "ID", func(ctx context.Context, c *cli.Context, node *client.Client) error {
			return shell.ShowAnswer(api.GetDisbursement.Of(shell.ArgumentID(c)))(ctx, c, node)
		}),
		treasuryTimelineCommand(), treasuryExportCommand(), treasuryReconcileCommand(),
		treasuryRead("balance", "show the money of the treasury", "", treasuryBalance),
		treasuryRead("summary", "print counts, balances and the state of automatic payments, as JSON", "", shell.ShowAnswer(api.GetTreasurySummary)),
		treasuryRead("rules", "print the current rules and voters, as JSON", "", shell.ShowAnswer(api.GetTreasuryRules)),
		shell.MoneyListCommand("list", "disbursements, newest first", "tallyvault treasury list --status voting,queued",
			listFilters(),
			listDisbursements, []string{"DISBURSEMENT", "STATUS", "AMOUNT", "TO", "TITLE", "WAITS FOR"},
			func(money phrase.Money, d api.Disbursement) []string {
				waits, status := "-", d.Status
				if d.Waits != nil {
					waits = d.Waits.For
				}
				if d.Transfer != nil {
					waits = transferWaits[d.Transfer.State]
				}
				if waits == "-" && d.Transfer != nil { // paid or recalled
					status += ", " + d.Transfer.State
				}
				return []string{d.ID, status, money.Amount(d.Amount), phrase.Called(d.DestinationName, d.Destination), fmt.Sprintf("%+q", d.Title), waits}
			}),
		shell.MoneyListCommand("withdrawals", "withdrawals", "tallyvault treasury withdrawals", nil, listWithdrawals,
			[]string{"WITHDRAWAL", "STATE", "AMOUNT", "FROM", "TO", "REFERENCE"},
			func(money phrase.Money, w api.Withdrawal) []string {
				return []string{w.ID, withdrawalState(w), money.Amount(w.Amount), w.Account, fmt.Sprintf("%+q", w.Payee), fmt.Sprintf("%+q", w.Reference)}
			}),
		shell.ListCommand("payees", "recipients outside the cluster", "tallyvault treasury payees", nil,
			func(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.Payee, error) {
				return fetchPayees(ctx, node)
			},
			[]string{"ACCOUNT", "ADDRESS"}, func(p api.Payee) []string { return []string{p.Account, fmt.Sprintf("%+q", p.Address)} }),
	}
}

// withdrawalState returns the state of a withdrawal for people.
func withdrawalState(w api.Withdrawal) string {
	switch {
	case payouts.NotSent(w):
		return "not sent"
	case w.Debit && w.State == treasury.Paid.String():
		return "debited"
	}
	return w.State
}

// fetchNewer reads a list that came with rules 2. A node of an older release lacks it, and has none of its rows.
func fetchNewer[P api.Paged[T], T any](ctx context.Context, node *client.Client, route api.Route[P], query url.Values) ([]T, error) {
	list, err := client.ReadAll(ctx, node, route, query)
	if client.IsCode(err, string(fsm.NotFound)) {
		return nil, nil
	}
	return list, err
}

func fetchPayees(ctx context.Context, node *client.Client) ([]api.Payee, error) {
	return client.ReadAll(ctx, node, api.GetPayees, nil)
}

func treasuryRead(name, what, args string, read shell.Online) *cli.Command {
	return &cli.Command{
		Name: name, Usage: what, ArgsUsage: args,
		Description: strings.TrimRight("   tallyvault treasury "+name+" "+args, " ") + " --key auditor.key --genesis genesis.json",
		Flags:       append([]cli.Flag{shell.ReaderKeyFlag(), shell.StaleFlag(), shell.JSONFlag()}, shell.ClusterFlags()...),
		Action: func(c *cli.Context) error {
			if args != "" {
				if _, err := shell.IDArgument(c, api.KindDisbursement); err != nil {
					return err
				}
			}
			return shell.Connected(read)(c)
		},
	}
}

// listFilters are the filters of the list. The API has the same names.
func listFilters() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "status", Usage: "only this `STATUS`, or several separated by commas"},
		&cli.StringFlag{Name: "destination", Usage: "only payments to this `ACCOUNT`"},
		shell.AmountToType("min-amount", "at least this much"),
		shell.AmountToType("max-amount", "at most this much"),
		&cli.StringFlag{Name: "from-epoch", Usage: "paid in this `EPOCH` or later"},
		&cli.StringFlag{Name: "to-epoch", Usage: "paid in this `EPOCH` or earlier"},
		&cli.StringFlag{Name: "since", Usage: "proposed at this `TIME` or later, such as 2025-10-09T12:15:00Z"},
		&cli.StringFlag{Name: "until", Usage: "proposed before this `TIME`"},
	}
}

func listDisbursements(ctx context.Context, c *cli.Context, node *client.Client) ([]api.Disbursement, error) {
	query := url.Values{}
	for _, f := range listFilters() {
		if name := f.Names()[0]; c.IsSet(name) {
			query.Set(strings.ReplaceAll(name, "-", "_"), c.String(name))
		}
	}
	for _, name := range []string{"min-amount", "max-amount"} {
		if !c.IsSet(name) {
			continue
		}
		amount, err := shell.TypedAmount(c, name)
		if err != nil {
			return nil, err
		}
		query.Set(strings.ReplaceAll(name, "-", "_"), amount.String())
	}
	for _, name := range []string{"since", "until"} {
		if !query.Has(name) {
			continue
		}
		at, err := time.Parse(time.RFC3339Nano, query.Get(name))
		if err != nil {
			return nil, shell.Usage("--%s %q: want a time with its zone, such as 2025-10-09T12:15:00Z", name, query.Get(name))
		}
		query.Set(name, strconv.FormatInt(at.UnixMilli(), 10))
	}
	return readDisbursements(ctx, node, query)
}

// readDisbursements reads all pages of a list, the newest first.
func readDisbursements(ctx context.Context, node *client.Client, query url.Values) ([]api.Disbursement, error) {
	list := []api.Disbursement{}
	query.Set("limit", "200")
	for {
		page, err := client.Read(ctx, node, api.GetDisbursements, query)
		if err != nil {
			return nil, err
		}
		list = append(list, page.Disbursements...)
		if page.Next == "" {
			return list, nil
		}
		query.Set("before", page.Next)
	}
}

func listWithdrawals(ctx context.Context, _ *cli.Context, node *client.Client) ([]api.Withdrawal, error) {
	list, err := client.ReadAll(ctx, node, api.GetWithdrawals, nil)
	owed, err2 := fetchNewer(ctx, node, api.GetOwedPayouts, nil)
	return append(list, owed...), cmp.Or(err, err2)
}

// disbursementStatus prints in its first line what the disbursement is waiting for and who
// can act.
func disbursementStatus(ctx context.Context, c *cli.Context, node *client.Client) error {
	d, err := client.Read(ctx, node, api.GetDisbursement.Of(shell.ArgumentID(c)), nil)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return shell.PrintJSON(c, d)
	}
	if err := nameActors(ctx, node, &d.Disbursement); err != nil {
		return err
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	lines := []string{statusSentence(d.Disbursement) + datesAhead(d)}
	lines = append(lines, fmt.Sprintf("  %s to %s: %+q, proposed by %s", money.Amount(d.Amount), phrase.Called(d.DestinationName, d.Destination), d.Title, d.Proposer))
	for _, t := range d.Tallies {
		lines = append(lines, fmt.Sprintf("  house %s: %d for, %d against, of %d; %d are needed", t.House, uint64(t.Approve), uint64(t.Reject), uint64(t.Weight), uint64(t.Required)))
	}
	if f := d.Failure; f != nil {
		lines = append(lines, fmt.Sprintf("  %s (%s), %s since %s, the last one at %s; %s must act: %s", f.Code, f.Detail,
			phrase.Count(uint64(f.Attempts), "attempt"), words.Time(f.First), words.Time(f.Last), f.Who, f.Recovery))
	}
	for _, line := range sameInvoice(d.SameInvoice) {
		lines = append(lines, "  "+line)
	}
	chain, err := dependencyLines(ctx, node, d.Disbursement)
	if err != nil {
		return err
	}
	return shell.Printf(c, "%s\n", strings.Join(append(lines, chain...), "\n"))
}

// nameActors replaces the role that can act on a disbursement by the names of those who
// can, as explain shows them.
func nameActors(ctx context.Context, node *client.Client, d *api.Disbursement) error {
	if d.Waits == nil || d.Waits.Who == actorNobody {
		return nil
	}
	e, err := node.Explain(ctx, api.KindDisbursement+"/"+d.ID)
	if err != nil {
		return err
	}
	for _, w := range e.Waits { // the disbursement may have moved on since it was read
		if w.For == d.Waits.For && len(w.Who) > 0 {
			d.Waits.Who = strings.Join(w.Who, ", ")
		}
	}
	return nil
}

// actorNobody is the actor of a wait that ends without anybody's action.
const actorNobody = "nobody"

func statusSentence(d api.Disbursement) string {
	if d.Transfer != nil {
		return d.Status + ": It " + transferClause(*d.Transfer) + "."
	}
	if d.Waits == nil {
		return fmt.Sprintf("%s: %s. This is final.", d.Status, d.Result)
	}
	said := fmt.Sprintf("%s: %s ", d.Status, d.Waits.Sentence)
	if d.Waits.Who == actorNobody {
		said += "Nobody needs to act"
	} else {
		said += "Who can act: " + d.Waits.Who
	}
	if u := d.Waits.Until; u != nil && u.At > 0 {
		next := "the next automatic step is at %s at the earliest"
		switch d.Waits.For {
		case treasury.WaitOpening, treasury.WaitFunds, treasury.WaitDependencies:
			next = "otherwise it expires at %s"
		case treasury.WaitVotes:
			next = "the vote ends at %s"
		}
		said += "; " + fmt.Sprintf(next, words.Time(u.At))
	}
	return said + "."
}

// datesAhead returns the earliest dates of payment and finality, given all dependencies.
func datesAhead(d api.OneDisbursement) string {
	switch at := d.Earliest; {
	case at == nil || at.Finalized.At == 0:
		return ""
	case d.Executed != nil:
		return fmt.Sprintf(" Final at %s at the earliest.", words.Time(at.Finalized.At))
	default:
		return fmt.Sprintf(" Earliest payment at %s, final at %s, after everything it depends on.", words.Time(at.Executed.At), words.Time(at.Finalized.At))
	}
}

// maxChain bounds the number of dependencies that treasury status reads.
const maxChain = 100

// dependencyLines describes the disbursements that this one waits for, directly or not.
func dependencyLines(ctx context.Context, node *client.Client, d api.Disbursement) (lines []string, err error) {
	if d.Waits == nil {
		return nil, nil
	}
	seen := map[string]bool{}
	for todo := d.Waits.On; len(todo) > 0 && len(seen) < maxChain; todo = todo[1:] {
		id := todo[0]
		if seen[id] {
			continue
		}
		seen[id] = true
		dep, err := client.Read(ctx, node, api.GetDisbursement.Of(id), nil)
		if client.IsCode(err, string(fsm.NotFound)) {
			lines = append(lines, "  waits for "+id+", which has not been proposed")
			continue
		} else if err != nil {
			return nil, err
		}
		lines = append(lines, fmt.Sprintf("  waits for %s, %+q, %s", id, dep.Title, statusSentence(dep.Disbursement)))
		if dep.Waits != nil {
			todo = append(todo, dep.Waits.On...)
		}
	}
	return lines, nil
}

func treasuryBalance(ctx context.Context, c *cli.Context, node *client.Client) error {
	b, err := client.Read(ctx, node, api.GetTreasuryBalance, nil)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return shell.PrintJSON(c, b)
	}
	money, err := shell.ClusterMoney(ctx, c, node)
	if err != nil {
		return err
	}
	owed, err := fetchNewer(ctx, node, api.GetOwedPayouts, nil)
	if err != nil {
		return err
	}
	return shell.Printf(c, "%s%s", words.Columns([][]string{
		{"initial", money.Amount(b.Initial), ""},
		{"accrued", money.Amount(b.Accrued), "all deposits, fees and fines so far"},
		{"executed", money.Amount(b.Executed), "all payments so far"},
		{"compensated", money.Amount(b.Compensated), "all payments taken back or recalled"},
		{"debited", money.Amount(cmp.Or(b.Debited, "0")), "all fees of the bank, reversed deposits and other losses"},
		{"current", money.Amount(b.Current), "initial + accrued - executed + compensated - debited"},
		{"reserved", money.Amount(b.Reserved), "for approved payments"},
		{"free", money.Amount(b.Free), "current - reserved"},
		{"set aside", money.Amount(cmp.Or(b.SetAside, "0")), "owed by the treasury; payments reserve only the free money beyond it"},
		{"held", money.Amount(b.Held), "paid, but can still be taken back"},
		{"leaving", money.Amount(b.Leaving), "withdrawals not paid out yet"},
		{"bonds", money.Amount(b.Disputes.Bonds), "deposits of those who dispute settlements"},
		{"disputed", money.Amount(b.Disputes.Disputed), "held until disputes of settlements end"},
		{"refunded", money.Amount(b.Disputes.Refunded), "all earnings that went back to payers"},
		{"fined", money.Amount(b.Disputes.Fined), "all fines of providers, of which " + money.Amount(b.Disputes.FinesOwed) + " are not paid yet"},
	}, 1), owedWords(owed, money))
}

// owedWords lists the payouts and debits for which accounts lack the money.
func owedWords(list []api.Withdrawal, money phrase.Money) string {
	if len(list) == 0 {
		return ""
	}
	rows := [][]string{{"  ACCOUNT", "AMOUNT", "SINCE", "REFERENCE", "FOR"}}
	for _, w := range list {
		rows = append(rows, []string{"  " + w.Account, money.Amount(w.Amount), words.Time(w.Changed.At), fmt.Sprintf("%+q", w.Reference), fmt.Sprintf("%+q", w.Payee)})
	}
	return "\nOwed: gone from the bank, and still in the books until the account has the money.\n" + words.Columns(rows, 1)
}

// checkedBody returns the proposal that a node shows and its hash. It fails if the node
// reports another hash.
func checkedBody(d api.Disbursement) (b fsm.DisbursementBody, content [32]byte, err error) {
	if b.Amount, err = strict.ParseAmount(d.Amount); err != nil {
		return b, content, err
	}
	b.Title, b.Summary, b.Destination, b.Payee, b.Memo, b.ScheduledEpoch = d.Title, d.Summary, d.Destination, d.Payee, d.Memo, uint64(d.ScheduledEpoch)
	for _, dep := range d.Deps {
		var id [32]byte
		if n, err := hex.Decode(id[:], []byte(dep)); err != nil || n != len(id) {
			return b, content, fmt.Errorf("the node names the dependency %q, which is not an id", dep)
		}
		b.Deps = append(b.Deps, id)
	}
	for _, e := range d.ExpectedReceipts {
		amount, err := strict.ParseAmount(e.Amount)
		if err != nil {
			return b, content, err
		}
		b.ExpectedReceipts = append(b.ExpectedReceipts, fsm.ExpectedReceipt{Account: e.Account, Amount: amount})
	}
	for _, f := range d.Asked.Quorum {
		b.Quorum = append(b.Quorum, genesis.Quorum(f))
	}
	b.VoteWindowEpochs, b.TimelockEpochs, b.RollbackWindowEpochs = uint64(d.Asked.VoteWindowEpochs), uint64(d.Asked.TimelockEpochs), uint64(d.Asked.RollbackWindowEpochs)
	content, refusal := b.Content()
	if refusal != nil {
		return b, content, refusal
	}
	if hex.EncodeToString(content[:]) != d.Content {
		return b, content, fmt.Errorf("the node reports the content hash %s, but the content shown has %x: do not vote, and use another node (--api)", d.Content, content)
	}
	return b, content, nil
}
