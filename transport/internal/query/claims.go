package query

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

type claimsInput struct {
	ListInput
	Payer    string `query:"payer" maxLength:"64" doc:"only claims to this payer"`
	Provider string `query:"provider" maxLength:"64" doc:"only claims of this provider"`
	Month    string `query:"month" maxLength:"7" doc:"only claims of this month, such as 2026-11"`
	From     string `query:"from" maxLength:"7" doc:"only claims of this month and later ones"`
	Until    string `query:"until" maxLength:"7" doc:"only claims of this month and earlier ones"`
	Overview bool   `query:"overview" doc:"add the totals of the monthly claims, and list only those of them that are neither paid nor closed"`
}

// ClaimFilter selects the unreleased settlements of one claim, or their disputes.
type ClaimFilter struct {
	Claim string `query:"claim" maxLength:"137" doc:"only those of this claim, as far as their settlements are unreleased" example:"grant/sola/2026-11"`
}

// selector returns the function that reports whether the filter selects a settlement.
func (f ClaimFilter) selector() (func(oracle.Settlement) bool, error) {
	if f.Claim == "" {
		return func(oracle.Settlement) bool { return true }, nil
	}
	n, err := claim.ParseName(f.Claim)
	if err != nil {
		return nil, Malformed("claim", err)
	}
	return func(set oracle.Settlement) bool {
		return n == claim.Name{Payer: set.Payer, Provider: set.Provider, Month: claim.MonthOf(set.ToMeasuredAt)}
	}, nil
}

// optionalMonth parses a parameter, and returns 0 if it is absent.
func optionalMonth(parameter, text string) (claim.Month, error) {
	if text == "" {
		return 0, nil
	}
	month, err := claim.ParseMonth(text)
	if err != nil {
		return 0, Malformed(parameter, err)
	}
	return month, nil
}

// A monthFilter selects months. A member that is 0 selects all.
type monthFilter struct{ only, from, until claim.Month }

func (f monthFilter) selects(m claim.Month) bool {
	if f.only != 0 && m != f.only {
		return false
	}
	return m >= f.from && (f.until == 0 || m <= f.until)
}

// ClaimInput selects a claim.
type ClaimInput struct {
	Input
	Payer    string `path:"payer" maxLength:"64"`
	Provider string `path:"provider" maxLength:"64"`
	Month    string `path:"month" maxLength:"7" example:"2026-11"`
}

// name returns the name of a claim whose agreement the reader may read.
func (in *ClaimInput) name(s State, r rights.Reader) (claim.Name, error) {
	month, err := claim.ParseMonth(in.Month)
	if err != nil {
		return claim.Name{}, Malformed("month", err)
	}
	n := claim.Name{Payer: in.Payer, Provider: in.Provider, Month: month}
	if a, known := s.Oracle().Agreement(n.Payer, n.Provider); !known || !r.ReadsAgreement(s.View, a) {
		return n, Missing(api.KindClaim, n.String())
	}
	return n, nil
}

// gathered is a claim before it is described.
type gathered struct {
	markets map[string]*claim.Sums
	open    []waiting.ClaimReading // ascending by meter
	money   *claim.Money
}

// gathering reads the claims of some agreements from one state of the index.
type gathering struct {
	index *statements.Reader
	all   map[claim.Name]*gathered
	rows  int // read so far
}

func (g *gathering) sums(n claim.Name, market string) *claim.Sums {
	if g.all[n] == nil {
		g.all[n] = &gathered{markets: map[string]*claim.Sums{}}
	}
	if g.all[n].markets[market] == nil {
		g.all[n].markets[market] = &claim.Sums{}
	}
	return g.all[n].markets[market]
}

// addClosed adds the sums of the readings that have closed.
func (g *gathering) addClosed(a oracle.Agreement, selects func(claim.Name) bool) error {
	n := claim.Name{Payer: a.Payer, Provider: a.Provider}
	return g.index.Claims(n.Pair(), func(month claim.Month, market string, closed *claim.Sums) {
		g.rows++
		n.Month = month
		if selects(n) {
			*g.sums(n, market) = *closed
		}
	})
}

// addOpen adds the open readings of a claim's meters.
func (g *gathering) addOpen(n claim.Name, meters map[string][]waiting.ClaimReading) error {
	for _, meter := range slices.Sorted(maps.Keys(meters)) {
		row, readings, err := sumsOfRow(g.index, n, meter, meters[meter])
		if err != nil {
			return err
		}
		if len(readings) == 0 {
			continue
		}
		total := g.sums(n, readings[0].Market)
		total.Part(claim.Open).Add(row.Part(claim.Open))
		total.Part(claim.OpenStated).Add(row.Part(claim.OpenStated))
		total.Rows += 1 - row.Rows
		total.Returned -= row.Returned
		if readings[0].Returned != "" {
			total.Returned++
		}
		g.all[n].open = append(g.all[n].open, readings...)
	}
	return nil
}

// gatherClaims reads the selected claims of some agreements, with their open readings.
func gatherClaims(s State, index *statements.Reader, pairs map[string]oracle.Agreement, months monthFilter) (_ map[claim.Name]*gathered, err error) {
	selects := func(n claim.Name) bool { return pairs[n.Pair()].Version > 0 && months.selects(n.Month) }
	g := gathering{index: index, all: map[claim.Name]*gathered{}}
	for _, a := range pairs {
		if err := g.addClosed(a, selects); err != nil {
			return nil, err
		}
	}
	for n, meters := range openRows(s, selects) {
		if err := g.addOpen(n, meters); err != nil {
			return nil, err
		}
	}
	for n, one := range g.all {
		if one.money, err = index.ClaimMoney(n); err != nil {
			return nil, err
		}
	}
	s.OweRows(g.rows + RowsPerText*len(g.all))
	return g.all, nil
}

// newestFirst orders claims by month, and then by name.
func newestFirst(a, b claim.Name) int {
	return cmp.Or(cmp.Compare(b.Month, a.Month), strings.Compare(a.Pair(), b.Pair()))
}

// figures returns a claim without its stage.
func (g *gathered) figures(s State, n claim.Name) api.Claim {
	return claimview.Claim(n, g.markets, g.money, func(market string) string { return UnitOf(s, market) })
}

// describe adds the names, the stage and the time of submission to the figures.
func (g *gathered) describe(s State, c *api.Claim) (err error) {
	c.PayerDisplayName, c.ProviderDisplayName = s.DisplayName(c.Payer), s.DisplayName(c.Provider)
	*c = g.withStage(s, *c)
	c.SubmittedAt, err = g.submittedAt(s)
	return err
}

// withStage returns the figures with their stage. Unlike describe, it reads no command.
func (g *gathered) withStage(s State, c api.Claim) api.Claim {
	waiting.ClaimStage(s.View, &c, g.markets, g.open, g.money)
	return c
}

// submittedAt returns when the first reading of a claim arrived.
func (g *gathered) submittedAt(s State) (at int64, err error) {
	for _, r := range g.open {
		at = min(cmp.Or(at, r.AcceptedAt), r.AcceptedAt)
	}
	for market, sums := range g.markets {
		if sums.First == 0 {
			continue
		}
		command, outcome, err := s.Node.ReadingCommand(market, uint64(sums.First), nil)
		if err != nil && !errors.Is(err, cluster.ErrIncomplete) {
			return 0, err
		}
		if command != nil {
			s.OweParsed(len(command.Payload))
			at = min(cmp.Or(at, outcome.At), outcome.At)
		}
	}
	return at, nil
}

// pairs returns the agreements that the filter selects and the reader may read.
func (in *claimsInput) pairs(s State, r rights.Reader) map[string]oracle.Agreement {
	pairs := map[string]oracle.Agreement{}
	s.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
		if cmp.Or(in.Payer, a.Payer) == a.Payer && cmp.Or(in.Provider, a.Provider) == a.Provider && r.ReadsAgreement(s.View, a) {
			pairs[a.Payer+"/"+a.Provider] = a
		}
		return true
	})
	return pairs
}

// bounds returns the months of the filter and the last claim of the page before. Both can be zero.
func (in *claimsInput) bounds() (months monthFilter, after claim.Name, err error) {
	if months.only, err = optionalMonth("month", in.Month); err != nil {
		return months, after, err
	}
	if months.from, err = optionalMonth("from", in.From); err != nil {
		return months, after, err
	}
	if months.until, err = optionalMonth("until", in.Until); err != nil {
		return months, after, err
	}
	if in.After != "" {
		if after, err = claim.ParseName(in.After); err != nil {
			return months, after, Malformed("after", err)
		}
	}
	return months, after, nil
}

func Claims(ctx context.Context, s State, r rights.Reader, in *claimsInput) (out api.ClaimList, err error) {
	months, after, err := in.bounds()
	if err != nil {
		return out, err
	}
	pairs := in.pairs(s, r)
	p := listOf(s, &out.Page, &out.Claims, in.Limit)
	out.Months = []api.ClaimMonth{}
	var all map[claim.Name]*gathered
	if len(pairs) > 0 {
		out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) (err error) {
			all, err = gatherClaims(s, index, pairs, months)
			if err == nil && in.After == "" {
				out.Accounts, err = claimAccounts(s, r, index, pairs)
			}
			return err
		})
	}
	if err != nil {
		return out, err
	}
	var monthly []api.Claim
	for _, n := range slices.SortedFunc(maps.Keys(all), newestFirst) {
		c := all[n].figures(s, n)
		addToMonth(&out, c)
		if in.Overview {
			staged := all[n].withStage(s, c)
			if !staged.Monthly {
				continue
			}
			monthly = append(monthly, staged)
			if staged.Stage == api.ClaimPaid || staged.Stage == api.ClaimClosed {
				continue
			}
		}
		if (in.After == "" || newestFirst(after, n) < 0) && p.take(n.String()) {
			if err := all[n].describe(s, &c); err != nil {
				return out, err
			}
			out.Claims = append(out.Claims, c)
		}
	}
	if in.Overview {
		out.Overview, err = claimview.Overview(monthly)
	}
	return out, err
}

// addToMonth adds a claim to the sums of its month. The claims of a month must follow each other.
func addToMonth(list *api.ClaimList, c api.Claim) {
	if last := len(list.Months) - 1; last < 0 || list.Months[last].Month != c.Month {
		list.Months = append(list.Months, api.ClaimMonth{Month: c.Month})
	}
	claimview.AddAmounts(&list.Months[len(list.Months)-1].Amounts, c.Amounts)
}

func Claim(ctx context.Context, s State, r rights.Reader, in *ClaimInput) (api.OneClaim, error) {
	n, err := in.name(s, r)
	if err != nil {
		return api.OneClaim{}, err
	}
	filter := claimsInput{Payer: n.Payer, Provider: n.Provider, Month: in.Month}
	filter.Limit = 1
	list, err := Claims(ctx, s, r, &filter)
	if err != nil || len(list.Claims) == 0 {
		return api.OneClaim{}, cmp.Or[error](err, Missing(api.KindClaim, n.String()))
	}
	return api.OneClaim{Facts: list.Facts, Claim: list.Claims[0]}, nil
}

// claimAccounts divides the balances of the providers in some agreements, as far as the reader may know them.
func claimAccounts(s State, r rights.Reader, index *statements.Reader, pairs map[string]oracle.Agreement) (list []api.ClaimAccount, err error) {
	providers := map[string]bool{}
	for _, a := range pairs {
		if r.Is(a.Provider) {
			providers[a.Provider] = true
		}
	}
	for _, provider := range slices.Sorted(maps.Keys(providers)) {
		one, err := claimAccount(s, index, provider)
		if err != nil {
			return nil, err
		}
		list = append(list, one)
	}
	return list, nil
}

func claimAccount(s State, index *statements.Reader, provider string) (api.ClaimAccount, error) {
	a, err := index.ClaimAccount(provider)
	if err != nil {
		return api.ClaimAccount{}, err
	}
	s.OweRows(1 + len(a.Payable) + len(a.Open))
	var payable fsm.Amount
	for _, n := range a.Payable {
		m, err := index.ClaimMoney(n)
		if err != nil {
			return api.ClaimAccount{}, err
		}
		payable = payable.Add(m.Payable)
	}
	out := api.ClaimAccount{Provider: provider, Payable: payable.String(), Other: a.Other.String()}
	for _, t := range a.Open {
		for _, share := range t.Shares {
			if isMonthly(s, share.From) {
				taken := api.ClaimWithdrawal{Withdrawal: t.Withdrawal.String(), Claim: share.From.String(), Amount: share.Amount.String()}
				out.Withdrawals = append(out.Withdrawals, taken)
			}
		}
	}
	return out, nil
}

// isMonthly reports whether the agreement of a claim has a market in which the admins pay whole claims. In other
// markets, a withdrawal is the usual way to get paid.
func isMonthly(s State, n claim.Name) bool {
	a, _ := s.Oracle().Agreement(n.Payer, n.Provider)
	return slices.ContainsFunc(a.Lines, func(l oracle.Line) bool { return claim.IsMonthly(s.View, l.Market) })
}
