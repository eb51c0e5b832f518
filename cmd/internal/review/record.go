package review

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/readonce"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// MayBeRecorded reports whether [FindRecord] can find anything for a command.
func MayBeRecorded(e envelope.Envelope) bool {
	parsed, err := command.Parse(e)
	return err == nil && rows[parsed.Type].record != nil
}

// FindRecord looks for the cluster's record that has the form of the only command, which is then needless. Without one,
// or if no node answers, the report has no record, and [Check] decides.
func FindRecord(ctx context.Context, q Request) (Report, error) {
	r, err := newReviewer(q)
	if err != nil || fsm.CheckForm(r.list[0].Body(), r.Words.Genesis) != nil {
		return Report{}, err
	}
	ctx = readonce.Ensure(ctx)
	defer r.readAhead(ctx, func(r *reviewer, ctx context.Context) { r.row.record(r, ctx) })()
	if err := r.readAdmins(ctx); err != nil || r.Node == nil {
		return Report{}, err
	}
	record := r.row.record(r, ctx)
	return Report{Findings: r.findings, Record: record}, nil
}

func (r *reviewer) recordOfDeposit(ctx context.Context) string {
	b := bodies[fsm.Deposit](r)[0]
	found, err := client.Read(ctx, r.Node, api.GetDeposits, url.Values{"reference": {b.Reference}, "consistency": {"linearizable"}})
	if err != nil || len(found.Deposits) == 0 {
		return ""
	}
	d := found.Deposits[0]
	record := fmt.Sprintf("the deposit %q for %s, in receipt %d of %s", b.Reference, d.Account, d.Leaf, words.Time(d.At))
	switch {
	case d.Account != b.Account:
		r.add(Warning, "another account is recorded: %s", record)
	case d.Amount != b.Amount.String():
		r.add(Warning, "another amount is recorded: %s", record)
	case r.mayBeReversed(ctx, d):
		r.add(Warning, "a reversal may have undone %s", record)
	default:
		return record
	}
	return ""
}

// mayBeReversed reports whether a debit may have taken a deposit back. A success would then misstate the balance.
func (r *reviewer) mayBeReversed(ctx context.Context, d api.Deposit) bool {
	if r.admins.Threshold == 0 { // A node with only rules 1 has no debits.
		return false
	}
	_, found, err := r.payoutUnder(ctx, payouts.ReturnOf+d.Reference)
	return found || err != nil
}

func (r *reviewer) recordOfMeters(ctx context.Context) string {
	b := bodies[fsm.RegisterMeters](r)[0]
	known, retired := RegisteredMeters(ctx, r.Node, b.Market, b.Meters)
	r.findings = append(r.findings, retired...)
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
func RegisteredMeters(ctx context.Context, node *client.Client, market string, meters []fsm.MeterRow) (rows map[string]fsm.MeterRow, warnings []Finding) {
	ids, rows := words.Each(meters, func(m fsm.MeterRow) string { return m.Meter }), map[string]fsm.MeterRow{}
	there, _ := narrow.Meters(ctx, node, ids) // the cluster refuses a meter that it has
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
		text := fmt.Sprintf("this does not undo the retirement of %s; the first is %q, whose readings after %s are refused",
			phrase.Count(uint64(len(retired)), "meter"), first.Meter, words.Time(first.Until))
		warnings = []Finding{{Level: Warning, Text: text}}
	}
	return rows, warnings
}
