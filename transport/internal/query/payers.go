package query

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

type payerInput struct {
	Input
	Payer string `path:"payer" maxLength:"64"`
}

func PayerPosition(s State, r rights.Reader, in *payerInput) (api.PayerPosition, error) {
	p, known := s.Principal(in.Payer)
	if !known || p.Role != genesis.RolePayer || !r.Is(in.Payer) {
		return api.PayerPosition{}, Missing(api.KindPayer, in.Payer)
	}
	lasts, err := s.Watcher.MoneyLasts(s.View, func(payer string) bool { return payer == p.Name }, s.ChargeRows)
	if err != nil {
		return api.PayerPosition{}, err
	}
	debt := waiting.PayerDebt(s.View, p.Name)
	out := api.PayerPosition{
		Facts: s.Facts(), Payer: p.Name, Asset: treasury.Asset, Now: s.Now(), Balance: s.account(treasury.Payer(p.Name)).Balance,
		Unsettled: s.Oracle().Owed(p.Name).String(), Receivable: debt.Queued.String(), Settlements: api.Uint64(debt.InQueue), Disputed: DisputedFrom(s, p.Name).String(),
	}
	if debt.InQueue == 0 {
		out.LastsMs = s.lastingMs(lasts, p.Name)
	}
	return out, nil
}

type payersInput struct {
	ListInput
	Soonest bool `query:"soonest" doc:"list first those who owe money, then those whose money ends first, instead of by name"`
}

// Payers lists payers with their money.
func Payers(s State, r rights.Reader, in *payersInput) (api.Payers, error) {
	lasts, err := s.Watcher.MoneyLasts(s.View, r.Is, s.ChargeRows)
	if err != nil {
		return api.Payers{}, err
	}
	if in.Soonest {
		return soonestPayers(s, r, in, lasts)
	}
	var out api.Payers
	p := listOf(s, &out.Page, &out.Payers, in.Limit)
	s.Principals(in.After, func(row fsm.Principal) bool {
		return row.Role != genesis.RolePayer || !r.Is(row.Name) || p.add(row.Name, payerOf(s, row.Name, lasts))
	})
	return out, nil
}

func payerOf(s State, name string, lasts map[string]uint64) api.Payer {
	debt := waiting.PayerDebt(s.View, name)
	out := api.Payer{Payer: name, DisplayName: s.DisplayName(name), Balance: s.account(treasury.Payer(name)).Balance, Unsettled: s.Oracle().Owed(name).String(), Receivable: debt.Queued.String()}
	if debt.InQueue == 0 {
		out.LastsMs = s.lastingMs(lasts, name)
	}
	return out
}

// soonestPayers sorts all payers by when their money ends. So its pages begin behind a number of payers.
func soonestPayers(s State, r rights.Reader, in *payersInput, lasts map[string]uint64) (api.Payers, error) {
	out, first := api.Payers{Page: api.Page{Facts: s.Facts()}, Payers: []api.Payer{}}, 0
	if in.After != "" {
		n, err := strconv.ParseUint(in.After, 10, 31)
		if err != nil {
			return out, Malformed("after", errNoPosition)
		}
		first = int(n)
	}
	balance := new(big.Int)
	s.Principals("", func(row fsm.Principal) bool {
		if row.Role == genesis.RolePayer && r.Is(row.Name) {
			out.Payers = append(out.Payers, payerOf(s, row.Name, lasts))
			balance.Add(balance, waiting.Balance(s.View, treasury.Payer(row.Name)).Big())
		}
		return true
	})
	s.OweRows(len(out.Payers))
	out.Count, out.Balance = api.Uint64(len(out.Payers)), balance.String()
	slices.SortStableFunc(out.Payers, func(a, b api.Payer) int { return cmp.Compare(moneyEnds(a), moneyEnds(b)) })
	end := min(first+in.Limit, len(out.Payers))
	if end < len(out.Payers) {
		out.Next = strconv.Itoa(end)
	}
	out.Payers = out.Payers[min(first, end):end]
	return out, nil
}

// moneyEnds returns for how long the money of a payer lasts: -1 if it owes some, and the maximum if nobody knows.
func moneyEnds(p api.Payer) int64 {
	switch {
	case p.Receivable != "0":
		return -1
	case p.LastsMs == nil:
		return math.MaxInt64
	}
	return *p.LastsMs
}

// lastingMs returns for how long the money of a payer lasts, or nil if that is unknown.
func (s State) lastingMs(blocks map[string]uint64, payer string) *int64 {
	n, known := blocks[payer]
	if !known {
		return nil
	}
	return new(waiting.BlocksMs(s.View, min(n, maxLastingBlocks)))
}

// maxLastingBlocks keeps the time that money lasts within the range of times.
const maxLastingBlocks = 1 << 40

// DisputedFrom returns what a payer paid for units that open disputes concern.
func DisputedFrom(s State, payer string) *big.Int {
	return disputedSum(s, grossOf, func(d oracle.Dispute) bool { return d.Payer == payer })
}
