package review

import (
	"cmp"
	"context"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// ofPayments are the checks of all who bring a payment closer to its approval: its proposer, and each voter.
var ofPayments = checks{
	(*reviewer).sameInvoices, (*reviewer).overlappingSeries, (*reviewer).returnedPayments, (*reviewer).starvedDependencies,
	(*reviewer).handPayments, (*reviewer).overBudget, (*reviewer).overFreeMoney, (*reviewer).unknownPayees,
}

// advanced returns the disbursements that the commands bring closer to their approval. It leaves out those that no
// node has yet, unless a command has their content.
func (r *reviewer) advanced(ctx context.Context) ([]api.OneDisbursement, error) {
	list, err := narrow.Each(ctx, r.list, r.advancedBy)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list, func(d api.OneDisbursement) bool { return d.ID == "" }), nil
}

func (r *reviewer) advancedBy(ctx context.Context, c *fsm.Command) (api.OneDisbursement, error) {
	switch b := c.Body().(type) {
	case *fsm.Propose:
		return draftOf(c.Identity(), b.DisbursementBody), nil
	case *fsm.Amend:
		return draftOf(b.Disbursement, b.DisbursementBody), nil
	case *fsm.Open:
		return r.disbursementIfProposed(ctx, treasury.ID(b.Disbursement).String())
	case *fsm.Vote:
		if b.Verdict == fsm.VerdictApprove {
			return r.disbursementIfProposed(ctx, treasury.ID(b.Disbursement).String())
		}
	}
	return api.OneDisbursement{}, nil
}

// draftOf returns what a node would state about a draft with some content.
func draftOf(id fsm.Identity, b fsm.DisbursementBody) api.OneDisbursement {
	return api.OneDisbursement{Disbursement: api.Disbursement{
		ID: id.String(), Status: treasury.Draft.String(), Title: b.Title, Summary: b.Summary,
		Destination: b.Destination, Payee: b.Payee, Amount: b.Amount.String(),
		Deps: words.Each(b.Deps, func(dependency [32]byte) string { return treasury.ID(dependency).String() }),
	}}
}

// disbursementIfProposed returns the zero value for an unknown id, which a dependency may have.
func (r *reviewer) disbursementIfProposed(ctx context.Context, id string) (api.OneDisbursement, error) {
	one, err := client.Read(ctx, r.Node, api.GetDisbursement.Of(id), nil)
	if client.IsCode(err, string(fsm.NotFound)) {
		return api.OneDisbursement{}, nil
	}
	if err != nil {
		return api.OneDisbursement{}, err
	}
	return one, decimal.Check(one.Amount)
}

// overBudget warns of each budget that is too small for one of the payments alone.
func (r *reviewer) overBudget(ctx context.Context) error {
	rules, err := client.Read(ctx, r.Node, api.GetTreasuryRules, nil)
	if err != nil {
		return err
	}
	payments, err := r.advanced(ctx)
	for _, budget := range rules.Budgets {
		if err := decimal.Check(budget.Amount); err != nil {
			return err
		}
		exceeds := func(d api.OneDisbursement) bool {
			return cmp.Or(budget.Destination, d.Destination) == d.Destination && decimal.MustSum(d.Amount).Cmp(decimal.MustSum(budget.Amount)) > 0
		}
		if slices.ContainsFunc(payments, exceeds) {
			r.add(Warning, "the payment exceeds the whole budget of %s for %s. It expires unless the admins raise that: tallyvault treasury budget set --help",
				r.money().Amount(budget.Amount), cmp.Or(budget.Destination, "all destinations"))
		}
	}
	return err
}

// freeMoney returns the money of the treasury that a payment can reserve.
func (r *reviewer) freeMoney(ctx context.Context) (*big.Int, error) {
	balance, err := client.Read(ctx, r.Node, api.GetTreasuryBalance, nil)
	if err != nil {
		return nil, err
	}
	if err := decimal.Check(balance.Free, balance.SetAside); err != nil {
		return nil, err
	}
	return new(big.Int).Sub(decimal.MustSum(balance.Free), decimal.MustSum(balance.SetAside)), nil
}

// overFreeMoney warns of payments that together need more than the treasury's free money.
func (r *reviewer) overFreeMoney(ctx context.Context) error {
	free, err := r.freeMoney(ctx)
	if err != nil {
		return err
	}
	payments, err := r.advanced(ctx)
	payments = slices.DeleteFunc(payments, func(d api.OneDisbursement) bool { return !awaitsReservation(d.Disbursement) })
	sum := decimal.MustSum(words.Each(payments, func(d api.OneDisbursement) string { return d.Amount })...)
	if len(payments) == 0 || sum.Cmp(free) <= 0 {
		return err
	}
	format := "the payments need %s, and only %s are free. Those that cannot reserve their money after the vote expire after the grace period."
	if len(payments) == 1 {
		format = "the payment needs %s, and only %s are free. After its vote it waits for money, until the grace period ends."
	}
	r.add(Warning, format, r.money().Amount(sum.String()), r.money().Amount(free.String()))
	return err
}

// unknownPayees warns of payments that wait until their recipient is registered.
func (r *reviewer) unknownPayees(ctx context.Context) error {
	payments, err := r.advanced(ctx)
	for _, group := range words.GroupBy(payments, func(d api.OneDisbursement) string { return d.Destination }) {
		name, isPayee := strings.CutPrefix(group[0].Destination, string(treasury.PayeeAccount("")))
		if !isPayee {
			continue
		}
		payees, err := client.ReadAll(ctx, r.Node, api.GetPayees, nil)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(payees, func(p api.Payee) bool { return p.Payee == name }) {
			r.add(Warning, "payee/%s is not registered yet. The payment waits after its vote until the admins register it: "+
				"tallyvault treasury set-payee %s --address TEXT --post", name, phrase.Quote(name))
		}
	}
	return err
}
