package claim

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func routeOf[T any](route api.Route[T], n claim.Name) api.Route[T] {
	return route.Of(n.Payer, n.Provider, n.Month)
}

// pairOf returns the query for the two parties of a claim.
func pairOf(n claim.Name) url.Values {
	return url.Values{"payer": {n.Payer}, "provider": {n.Provider}}
}

func (r *run) claim(n claim.Name) (api.Claim, error) {
	one, err := read(r, routeOf(api.GetClaim, n), nil)
	if client.IsCode(err, string(fsm.NotFound)) {
		err = noClaim(n)
	}
	return one.Claim, err
}

// whereClaimsAre is the advice if a key finds no claim.
const whereClaimsAre = "A verifier sees a claim only with a weight in all markets of the agreement. This lists yours: tallyvault claim list"

func noClaim(n claim.Name) error {
	err := fmt.Errorf("there is no claim %s that your key may read", n)
	return shell.WithAdvice(err, "It begins when its company submits. "+whereClaimsAre)
}

// typedNames returns the claims that the command line names, each once.
func (r *run) typedNames() (names []claim.Name) {
	for _, text := range r.c.Args().Slice() {
		n, _ := claim.ParseName(text) // checkNames has accepted it
		if !slices.Contains(names, n) {
			names = append(names, n)
		}
	}
	return names
}

// claims returns the claims that the command line names, or those of --month.
func (r *run) claims() ([]api.Claim, error) {
	if r.c.Args().Present() {
		return readEach(r, r.typedNames(), r.claim)
	}
	list, err := readAll(r, api.GetClaims, url.Values{"month": {r.c.String("month")}})
	if err == nil && len(list) == 0 {
		err = shell.WithAdvice(fmt.Errorf("there is no claim for %s that your key may read", r.c.String("month")), whereClaimsAre)
	}
	return list, err
}

// rows returns the rows of some claims, which must exist.
func (r *run) rows(names []claim.Name) (map[claim.Name][]api.ClaimRow, error) {
	lists, err := readEach(r, names, func(n claim.Name) ([]api.ClaimRow, error) {
		rows, err := readAll(r, routeOf(api.GetClaimRows, n), nil)
		if client.IsCode(err, string(fsm.NotFound)) || err == nil && len(rows) == 0 {
			err = noClaim(n)
		}
		return rows, err
	})
	if err != nil {
		return nil, err
	}
	all := map[claim.Name][]api.ClaimRow{}
	for i, n := range names {
		all[n] = lists[i]
	}
	return all, nil
}

// namedRows returns the claims that the command line selects, with their rows.
func (r *run) namedRows() (names []claim.Name, a fund.Answers, err error) {
	if names = r.typedNames(); len(names) == 0 {
		claims, err := r.claims()
		if err != nil {
			return nil, a, err
		}
		names = words.Each(claims, nameOf)
	}
	a.Rows, err = r.rows(names)
	return names, a, err
}

// A meterSet has ids of meters by a key, such as their market.
type meterSet map[string][]string

func (s meterSet) add(key, meter string) { s[key] = append(s[key], meter) }

func (s meterSet) keys() []string { return slices.Sorted(maps.Keys(s)) }

func byID(meters []api.Meter) map[string]api.Meter {
	all := map[string]api.Meter{}
	for _, m := range meters {
		all[m.Meter] = m
	}
	return all
}

// meters returns the meters of the rows that a function selects.
func (r *run) meters(rows map[claim.Name][]api.ClaimRow, selects func(api.ClaimRow) bool) (map[string]api.Meter, error) {
	ids := meterSet{}
	parties := map[string]url.Values{}
	for n, list := range rows {
		parties[n.Pair()] = pairOf(n)
		for _, w := range list {
			if selects(w) {
				ids.add(n.Pair(), w.Meter)
			}
		}
	}
	lists, err := readEach(r, ids.keys(), func(pair string) ([]api.Meter, error) {
		return readSome(r, api.GetMeters, parties[pair], narrow.ByMeters(ids[pair], nil)...)
	})
	return byID(slices.Concat(lists...)), err
}

func isVerified(w api.ClaimRow) bool { return w.Stage == api.ClaimVerifying }

// selectedMeters returns the meters of the rows that a function selects, by market, and the last month of these rows.
func selectedMeters(rows map[claim.Name][]api.ClaimRow, selects func(api.ClaimRow) bool) (byMarket meterSet, last claim.Month) {
	byMarket = meterSet{}
	for n, list := range rows {
		for _, w := range list {
			if selects(w) {
				byMarket.add(w.Market, w.Meter)
				last = max(last, n.Month)
			}
		}
	}
	return byMarket, last
}

// through returns the filter that leaves out the readings of later months, unless they have a vote.
func through(last claim.Month) url.Values { return url.Values{"through": {last.String()}} }

// addVerified reads the meters and the open readings of the rows that wait for a verdict. It leaves out later months as
// [through] does.
func (r *run) addVerified(a *fund.Answers) error {
	byMarket, last := selectedMeters(a.Rows, isVerified)
	return together(
		func() (err error) { a.Meters, err = r.meters(a.Rows, isVerified); return err },
		func() (err error) { a.Open, err = r.openReadings(byMarket, through(last)); return err },
	)
}

// addTerms reads the agreements and the markets.
func (r *run) addTerms(a *fund.Answers) error {
	return together(
		func() (err error) { a.Agreements, err = readAll(r, api.GetAgreements, nil); return err },
		func() (err error) { a.Markets, err = readAll(r, api.GetMarkets, nil); return err },
	)
}

// openReadings returns the open readings of some meters, as far as a filter selects them; it may be nil. The values are
// those that the providers signed, and two nodes agree on them.
func (r *run) openReadings(byMarket meterSet, filter url.Values) ([]api.Reading, error) {
	lists, err := readEach(r, byMarket.keys(), func(market string) ([]api.Reading, error) {
		readPages := func(ctx context.Context, query url.Values) ([]api.Reading, error) {
			return r.agreedReadings(ctx, market, query)
		}
		return fetch(r, func(ctx context.Context) ([]api.Reading, error) {
			return narrow.Read(ctx, url.Values{"limit": {"1000"}}, narrow.ByMeters(byMarket[market], filter), readPages)
		})
	})
	open := slices.Concat(lists...)
	slices.SortFunc(open, func(a, b api.Reading) int { return cmp.Compare(a.Number, b.Number) })
	return open, err
}

func (r *run) agreedReadings(ctx context.Context, market string, query url.Values) (open []api.Reading, err error) {
	for after := uint64(0); ; {
		page, err := r.node.OpenReadings(ctx, market, after, query)
		if err != nil {
			return nil, fmt.Errorf("requesting the open readings of market %s: %w", market, err)
		}
		open = append(open, page.Readings.Readings...)
		if page.Next == "" || len(page.Readings.Readings) == 0 {
			return open, nil
		}
		after = uint64(open[len(open)-1].Number)
	}
}

// claimFilters returns, by market, a filter for each claim that has a selected row there.
func claimFilters(rows map[claim.Name][]api.ClaimRow, selects func(api.ClaimRow) bool) map[string][]url.Values {
	filters := map[string][]url.Values{}
	for n, list := range rows {
		markets := map[string]bool{}
		for _, w := range list {
			if selects(w) && !markets[w.Market] {
				markets[w.Market] = true
				filters[w.Market] = append(filters[w.Market], url.Values{"claim": {n.String()}})
			}
		}
	}
	return filters
}

// readOfClaims returns the settlements or the disputes that [claimFilters] select. more has further parameters, or is nil.
func readOfClaims[P api.Paged[T], T any](r *run, route api.Route[P], filters map[string][]url.Values, more url.Values) ([]T, error) {
	lists, err := readEach(r, slices.Sorted(maps.Keys(filters)), func(market string) ([]T, error) {
		query := url.Values{"market": {market}}
		maps.Copy(query, more)
		return readSome(r, route, query, filters[market]...)
	})
	return slices.Concat(lists...), err
}
