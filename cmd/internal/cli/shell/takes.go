package shell

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// shownTakes bounds the references that are named for one document.
const shownTakes = 3

// PrintTakes says who has the transfers that wait for the bank, in a line for each document, and which are held back.
// That goes to standard error, since a result in a pipe keeps its bytes.
func PrintTakes(c *cli.Context, list ...api.Withdrawal) {
	if c.Bool("json") {
		return
	}
	list = slices.DeleteFunc(slices.Clone(list), func(w api.Withdrawal) bool { return w.TakeClause() == "" })
	slices.SortFunc(list, func(a, b api.Withdrawal) int { return strings.Compare(a.Reference, b.Reference) })
	for _, group := range words.GroupBy(list, api.Withdrawal.TakeClause) {
		names := words.Each(group[:min(len(group), shownTakes)], func(w api.Withdrawal) string { return w.Reference })
		if more := len(group) - len(names); more > 0 {
			names = append(names, phrase.Count(uint64(more), "more transfer"))
		}
		PrintVerbatim(c, phrase.List(names, "and")+": "+group[0].TakeClause()+".\n")
	}
	for _, w := range list {
		if w.HeldBack {
			PrintMessage(c, "%s is held back, since an undecided debit of the bank may have paid it: tallyvault treasury record-statement --post\n", w.Reference)
		}
	}
}

// PrintTakesOf is [PrintTakes] for some withdrawals of an account, which it reads.
func PrintTakesOf(ctx context.Context, c *cli.Context, node *client.Client, account string, ids ...string) {
	if len(ids) == 0 || c.Bool("json") {
		return
	}
	list, err := client.ReadAll(ctx, node, api.GetWithdrawals, url.Values{"state": {treasury.Sent.String()}, "account": {account}})
	if err != nil && !IsNotForKey(err) {
		PrintMessage(c, "NOT KNOWN who has taken the transfer: %s.\n", words.Reason(err))
	}
	PrintTakes(c, slices.DeleteFunc(list, func(w api.Withdrawal) bool { return !slices.Contains(ids, w.ID) })...)
}

// PrintTakeOfPayment is [PrintTakes] for the transfer of a disbursement to a payee.
func PrintTakeOfPayment(ctx context.Context, c *cli.Context, node *client.Client, d api.Disbursement) {
	if d.Transfer != nil && d.Transfer.State == treasury.Sent.String() {
		PrintTakesOf(ctx, c, node, d.Destination, d.ID)
	}
}
