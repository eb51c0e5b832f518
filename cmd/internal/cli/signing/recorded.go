package signing

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// ReportRecorded prints that the first command is needless. record describes the cluster's record.
func (m Multisig) ReportRecorded(c *cli.Context, record string) error {
	j, err := m.job(c)
	if err != nil {
		return err
	}
	return j.reportRecorded(record)
}

// reportRecorded prints JSON with the members of a posted command, and writes the file of --out too, because scripts read both.
func (j *job) reportRecorded(record string) error {
	if !j.mode.Check {
		if err := checkAdmins(j.c, j.g); err != nil {
			return err
		}
	}
	shell.PrintMessage(j.c, "Recorded already, in the same form: %s.\n", record)
	if j.mode.Check {
		return nil
	}
	if err := j.write(); err != nil {
		return err
	}
	result := waiting{ID: j.list[0].Identity().String(), Command: CommandName(j.list[0]), Recorded: true}
	return shell.PrintProse(j.c, result, result.Command+" is already recorded: nothing was posted, and nobody has to approve it\n")
}

// PostAgain gives waiting commands to the nodes once more, with the output of their first posting.
func PostAgain(c *cli.Context, list []envelope.Envelope) error {
	j, err := newJob(c, list...)
	if err != nil || j.mode.Check {
		return err
	}
	results, err := j.deliver()
	if err != nil {
		return err
	}
	return results.Err(c)
}

// warnIfRecorded is for a command that is signed already. It is posted in any case: if it made the record itself,
// the cluster answers with its outcome.
func (j *job) warnIfRecorded() {
	if record, _ := j.findRecord(); record != "" { // the posting reports a failure
		shell.PrintMessage(j.c, "warning: recorded already, in the same form: %s. Nobody has to approve it again\n", record)
	}
}

// findRecord describes the cluster's record of a deposit or of meters, if it has the form of the only command.
// Otherwise, and if no node answers, it returns "", and the usual checks decide.
func (j *job) findRecord() (string, error) {
	c, g := j.c, j.g
	if name := CommandName(j.list[0]); len(j.list) > 1 || !j.mode.MayRepeat() || name != "deposit" && name != "register_meters" {
		return "", nil
	}
	r, err := reviewOf(c, g, j.list)
	if err != nil {
		return "", err
	}
	ctx, done, err := r.connect()
	if err != nil {
		return "", err
	}
	defer done()
	body := r.list[0].Body()
	if r.node == nil || fsm.CheckForm(body, g) != nil {
		return "", nil
	}
	switch b := body.(type) {
	case *fsm.Deposit:
		return r.recordOfDeposit(ctx, b), nil
	case *fsm.RegisterMeters:
		return r.recordOfMeters(ctx, b), nil
	}
	return "", nil
}

func (r *review) recordOfDeposit(ctx context.Context, b *fsm.Deposit) string {
	found, err := client.Read(ctx, r.node, api.GetDeposits, url.Values{"reference": {b.Reference}, "consistency": {"linearizable"}})
	if err != nil || len(found.Deposits) == 0 {
		return ""
	}
	d := found.Deposits[0]
	record := fmt.Sprintf("the deposit %q for %s, in receipt %d of %s", b.Reference, d.Account, d.Leaf, words.Time(d.At))
	switch {
	case d.Account != b.Account:
		shell.PrintMessage(r.c, "warning: another account is recorded: %s\n", record)
	case d.Amount != b.Amount.String():
		shell.PrintMessage(r.c, "warning: another amount is recorded: %s\n", record)
	case r.mayBeReversed(ctx, d):
		shell.PrintMessage(r.c, "warning: a reversal may have taken back %s\n", record)
	default:
		return record
	}
	return ""
}

// mayBeReversed reports whether a debit may have taken a deposit back. A success would then misstate the balance.
func (r *review) mayBeReversed(ctx context.Context, d api.Deposit) bool {
	if r.admins.Threshold == 0 { // A node with only rules 1 has no debits.
		return false
	}
	back := payouts.Normal(payouts.Encode(payouts.ReturnOf + d.Reference))
	debits, err := client.Read(ctx, r.node, api.GetPayouts, url.Values{"reference": {back}, "limit": {"1"}})
	return err != nil || len(debits.Payouts) > 0 && debits.Payouts[0].Reference == back
}

func (r *review) recordOfMeters(ctx context.Context, b *fsm.RegisterMeters) string {
	known := RegisteredMeters(ctx, r.c, r.node, b.Market, b.Meters)
	differs := func(m fsm.MeterRow) bool {
		if m.CountsFrom == 0 { // the time of the registration
			m.CountsFrom = known[m.Meter].CountsFrom
		}
		return m != known[m.Meter]
	}
	if slices.ContainsFunc(b.Meters, differs) {
		return ""
	}
	return phrase.Count(uint64(len(b.Meters)), "meter")
}

// RegisteredMeters returns the terms that a market has for the meters of a list, by id. It warns about retired ones,
// because a registration does not bring them back.
func RegisteredMeters(ctx context.Context, c *cli.Context, node *client.Client, market string, meters []fsm.MeterRow) map[string]fsm.MeterRow {
	ids, rows := words.Each(meters, func(m fsm.MeterRow) string { return m.Meter }), map[string]fsm.MeterRow{}
	there, _ := intake.Meters(ctx, node, ids) // the cluster refuses a meter that it has
	for id, m := range there {
		if m.Market == market {
			rows[id] = fsm.MeterRow{
				Meter: id, Provider: m.Provider, Payer: m.Payer,
				Capacity: uint64(m.Capacity), IntervalMs: m.IntervalMs, Decimals: m.Decimals, CountsFrom: m.CountsFrom,
			}
		}
	}
	if retired := slices.DeleteFunc(ids, func(id string) bool { return there[id].Until == 0 }); len(retired) > 0 {
		first := there[retired[0]]
		shell.PrintMessage(c, "warning: this does not undo the retirement of %s; the first is %q, whose readings after %s are refused\n",
			phrase.Count(uint64(len(retired)), "meter"), first.Meter, words.Time(first.Until))
	}
	return rows
}
