package treasury

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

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
	ctx = readonce.Ensure(ctx) // the dependencies need the same inboxes
	lookup := signing.Lookup(c, node)
	posted := lookup.On(ctx, review.ObjectsOfPayment(d.Disbursement)...)
	lines := []string{statusSentence(d.Disbursement, posted) + datesAhead(d)}
	lines = append(lines, fmt.Sprintf("  %s to %s: %s, proposed by %s", money.Amount(d.Amount), phrase.Called(d.DestinationName, d.Destination), quoted.Text(d.Title), d.Proposer))
	for _, i := range d.Invoices {
		lines = append(lines, fmt.Sprintf("  invoice %s: %s", quoted.Text(i.Number), money.Amount(i.Amount)))
	}
	if d.Returned() != nil {
		lines = append(lines, "  "+returnLine(d.Disbursement, money))
	}
	lines = append(lines, holdLines(ctx, node, d.Disbursement, money)...)
	for _, t := range d.Tallies {
		lines = append(lines, fmt.Sprintf("  house %s: %d for, %d against, of %d; %d are needed", t.House, uint64(t.Approve), uint64(t.Reject), uint64(t.Weight), uint64(t.Required)))
	}
	if f := d.Failure; f != nil {
		lines = append(lines, fmt.Sprintf("  %s (%s), %s since %s, the last one at %s; %s must act: %s", f.Code, f.Detail,
			phrase.Count(uint64(f.Attempts), "attempt"), words.Time(f.First), words.Time(f.Last), f.Who, f.Recovery))
	}
	for _, line := range append(posted.Lines, review.SameInvoices(d, money)...) {
		lines = append(lines, "  "+line)
	}
	chain, err := dependencyLines(ctx, lookup, d.Disbursement)
	if err != nil {
		return err
	}
	defer shell.PrintTakeOfPayment(ctx, c, node, d.Disbursement)
	return shell.Prosef(c, "%s\n", strings.Join(append(lines, chain...), "\n"))
}

// holdLines names the obstacle of a transfer that is still to be made.
func holdLines(ctx context.Context, node *client.Client, d api.Disbursement, money phrase.Money) (lines []string) {
	id, err := envelope.ParseIdentity(d.ID)
	if err != nil || d.Transfer == nil || d.Transfer.State != treasury.Requested.String() && d.Transfer.State != treasury.Failed.String() {
		return nil
	}
	books, err := review.ReadBooks(ctx, node, money, nil)
	if err != nil && !shell.IsNotForKey(err) {
		return []string{"  NOT COMPARED with the books: " + words.Reason(err) + "."}
	}
	for _, f := range books.Check([]fsm.PayoutRow{{Withdrawal: id}}) {
		if f.Holds {
			lines = append(lines, "  The transfer is held back: "+f.String())
		}
	}
	return lines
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

func statusSentence(d api.Disbursement, posted review.Found) string {
	if d.Transfer != nil {
		return d.Status + ": It " + payouts.TransferClause(*d.Transfer) + "."
	}
	if d.Waits == nil {
		return fmt.Sprintf("%s: %s. This is final.", d.Status, d.Result)
	}
	said := fmt.Sprintf("%s: %s ", d.Status, d.Waits.Sentence)
	switch {
	case d.Waits.Who != actorNobody:
		said += "Who can act: " + d.Waits.Who
	case posted.Waits:
		said += "A posted command waits for the admins"
	case posted.None:
		said += "Nobody needs to act"
	default:
		said += "It continues unless the admins stop it"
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
func dependencyLines(ctx context.Context, lookup review.Lookup, d api.Disbursement) (lines []string, err error) {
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
		dep, err := client.Read(ctx, lookup.Node, api.GetDisbursement.Of(id), nil)
		if client.IsCode(err, string(fsm.NotFound)) {
			lines = append(lines, "  waits for "+id+", which has not been proposed")
			continue
		} else if err != nil {
			return nil, err
		}
		posted := lookup.On(ctx, review.ObjectsOfPayment(dep.Disbursement)...)
		lines = append(lines, fmt.Sprintf("  waits for %s, %s, %s", id, quoted.Text(dep.Title), statusSentence(dep.Disbursement, posted)))
		if dep.Waits != nil {
			todo = append(todo, dep.Waits.On...)
		}
	}
	return lines, nil
}

// transferWaits are the entries of a list for the states of a bank transfer.
var transferWaits = map[string]string{
	treasury.Requested.String(): "bank transfer", treasury.Sent.String(): "the bank's answer", treasury.Unknown.String(): "the bank's answer",
	treasury.Failed.String(): "another bank transfer", treasury.Paid.String(): "-", treasury.Recalled.String(): "-",
}
