package query

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/decimal"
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
	open    []waiting.ClaimReading
	later   *big.Int // unpaid money of its provider's later claims
}

// gatherClaims reads the claims of some agreements, in one month unless that is 0.
func gatherClaims(ctx context.Context, s State, pairs map[string]oracle.Agreement, month claim.Month) (all map[claim.Name]*gathered, facts api.Facts, err error) {
	selects := func(n claim.Name) bool { return pairs[n.Pair()].Version > 0 && cmp.Or(month, n.Month) == n.Month }
	open, related, released := openRows(s, selects), pairsOfProviders(s, pairs), map[claim.Name][]string{}
	sums := func(n claim.Name, market string) *claim.Sums {
		all[n] = cmp.Or(all[n], &gathered{markets: map[string]*claim.Sums{}, later: new(big.Int)})
		all[n].markets[market] = cmp.Or(all[n].markets[market], &claim.Sums{})
		return all[n].markets[market]
	}
	facts, err = readStatements(ctx, s, func(index *statements.Reader) (err error) {
		all = map[claim.Name]*gathered{}
		clear(released)
		for _, pair := range related {
			err = errors.Join(err, index.Claims(pair.Pair(), func(month claim.Month, market string, closed *claim.Sums) {
				n := claim.Name{Payer: pair.Payer, Provider: pair.Provider, Month: month}
				if released[n] = append(released[n], claimview.Part(closed.Part(claim.Released)).Amount); selects(n) {
					*sums(n, market) = *closed
				}
			}))
		}
		for n, meters := range open {
			for meter, readings := range meters {
				row, readings, failed := sumsOfRow(index, n, meter, readings)
				if err = cmp.Or(err, failed); len(readings) > 0 {
					total := sums(n, readings[0].Market)
					total.Part(claim.Open).Add(row.Part(claim.Open))
					total.Rows, total.Returned, all[n].open = total.Rows+1-row.Rows, total.Returned-row.Returned, append(all[n].open, readings...)
				}
			}
		}
		return err
	})
	s.OweRows(len(released) + RowsPerText*len(all))
	addLater(s, all, released)
	return all, facts, err
}

// pairsOfProviders returns all agreements of the providers in some, as names without a month.
func pairsOfProviders(s State, some map[string]oracle.Agreement) (all []claim.Name) {
	providers := map[string]bool{}
	for _, a := range some {
		providers[a.Provider] = true
	}
	s.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
		if providers[a.Provider] {
			all = append(all, claim.Name{Payer: a.Payer, Provider: a.Provider})
		}
		return true
	})
	return all
}

// newestFirst orders claims by month, and then by name.
func newestFirst(a, b claim.Name) int {
	return cmp.Or(cmp.Compare(b.Month, a.Month), strings.Compare(a.Pair(), b.Pair()))
}

// addLater tells each claim how much of its provider's balance belongs to later ones, given the amounts that all have released.
func addLater(s State, all map[claim.Name]*gathered, released map[claim.Name][]string) {
	unpaid, left := map[string]string{}, len(all)
	for _, n := range slices.SortedFunc(maps.Keys(released), newestFirst) {
		if g := all[n]; g != nil {
			g.later, left = decimal.MustSum(unpaid[n.Provider]), left-1
		}
		if left == 0 {
			return
		}
		if due := claimview.Unpaid(decimal.MustSum(released[n]...), waiting.ClaimPayments(s.View, n)); due.Sign() > 0 {
			unpaid[n.Provider] = decimal.MustSum(unpaid[n.Provider], due.String()).String()
		}
	}
}

func (g *gathered) describe(s State, n claim.Name) api.Claim {
	out := claimview.Claim(n, g.markets, waiting.ClaimPayments(s.View, n), func(market string) string { return UnitOf(s, market) })
	out.PayerDisplayName, out.ProviderDisplayName = s.DisplayName(n.Payer), s.DisplayName(n.Provider)
	waiting.ClaimStage(s.View, &out, g.markets, g.open, g.later)
	return out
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

func Claims(ctx context.Context, s State, r rights.Reader, in *claimsInput) (out api.ClaimList, err error) {
	var month claim.Month
	var after claim.Name
	if in.Month != "" {
		if month, err = claim.ParseMonth(in.Month); err != nil {
			return out, Malformed("month", err)
		}
	}
	if after, err = claim.ParseName(in.After); err != nil && in.After != "" {
		return out, Malformed("after", err)
	}
	pairs := map[string]oracle.Agreement{}
	s.Oracle().Agreements("", "", func(a oracle.Agreement) bool {
		if cmp.Or(in.Payer, a.Payer) == a.Payer && cmp.Or(in.Provider, a.Provider) == a.Provider && r.ReadsAgreement(s.View, a) {
			pairs[a.Payer+"/"+a.Provider] = a
		}
		return true
	})
	p := listOf(s, &out.Page, &out.Claims, in.Limit)
	if out.Months = []api.ClaimMonth{}; len(pairs) == 0 {
		return out, nil
	}
	all, facts, err := gatherClaims(ctx, s, pairs, month)
	out.Facts = facts
	for _, n := range slices.SortedFunc(maps.Keys(all), newestFirst) {
		c := all[n].describe(s, n)
		if last := len(out.Months) - 1; last < 0 || out.Months[last].Month != c.Month {
			out.Months = append(out.Months, api.ClaimMonth{Month: c.Month})
		}
		claimview.AddAmounts(&out.Months[len(out.Months)-1].Amounts, c.Amounts)
		if err == nil && (in.After == "" || newestFirst(after, n) < 0) && p.take(n.String()) {
			c.SubmittedAt, err = all[n].submittedAt(s)
			out.Claims = append(out.Claims, c)
		}
	}
	return out, err
}

func Claim(ctx context.Context, s State, r rights.Reader, in *ClaimInput) (api.OneClaim, error) {
	n, err := in.name(s, r)
	if err != nil {
		return api.OneClaim{}, err
	}
	list, err := Claims(ctx, s, r, &claimsInput{ListInput{PageInput: PageInput{Limit: 1}}, n.Payer, n.Provider, in.Month})
	if err != nil || len(list.Claims) == 0 {
		return api.OneClaim{}, cmp.Or[error](err, Missing(api.KindClaim, n.String()))
	}
	return api.OneClaim{Facts: list.Facts, Claim: list.Claims[0]}, nil
}
