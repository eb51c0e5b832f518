package query

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

func TreasuryBalance(s State, _ rights.Reader, _ *Input) (api.TreasuryBalance, error) {
	return api.TreasuryBalance{Facts: s.Facts(), TreasuryMoney: moneyOf(s)}, nil
}

func moneyOf(s State) api.TreasuryMoney {
	b := s.Book().Balance()
	return api.TreasuryMoney{
		Asset: treasury.Asset, Initial: b.Initial.String(), Accrued: b.Accrued.String(), Executed: b.Executed.String(),
		Compensated: b.Compensated.String(), Current: b.Current.String(), Reserved: b.Reserved.String(), Free: b.Free.String(),
		Held: b.Held.String(), Leaving: b.Leaving.String(), Disputes: disputedMoney(s), Debited: unlessZero(b.Debited), SetAside: unlessZero(b.SetAside),
	}
}

type historyInput struct {
	Input
	Before uint64 `query:"before" doc:"next from the previous page; absent for the first page"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

func TreasuryHistory(s State, _ rights.Reader, in *historyInput) (api.TreasuryHistory, error) {
	var out api.TreasuryHistory
	p := listOf(s, &out.Page, &out.Epochs, in.Limit)
	s.Book().History(in.Before, func(f treasury.Flow) bool {
		return p.add(Decimal(f.Epoch), flowOf(f))
	})
	return out, nil
}

func flowOf(f treasury.Flow) api.TreasuryFlow {
	return api.TreasuryFlow{
		Epoch: api.Uint64(f.Epoch), Accrued: f.Accrued.String(), Executed: f.Executed.String(), Compensated: f.Compensated.String(),
		Executions: api.Uint64(f.Executions), Current: f.Current.String(), At: f.At, Debited: unlessZero(f.Debited),
	}
}

func TreasurySummary(s State, r rights.Reader, _ *Input) (api.TreasurySummary, error) {
	book, balance := s.Book(), s.Book().Balance()
	out := api.TreasurySummary{
		Facts: s.Facts(), TreasuryHeight: api.Uint64(book.Height()), Paused: append([]string{}, book.PausedScopes()...), Pauses: Pauses(s, r),
		Current: balance.Current.String(), Free: balance.Free.String(), SetAside: unlessZero(balance.SetAside), Debited: unlessZero(balance.Debited),
		Disputes: disputedMoney(s), Executor: executorOf(s),
	}
	for _, status := range treasury.Statuses() {
		n, amount := book.Count(status)
		out.Counts = append(out.Counts, api.StatusCount{Status: status.String(), Count: api.Uint64(n), Amount: amount.String()})
	}
	out.Waiting = countWaiting(s)
	book.History(0, func(f treasury.Flow) bool {
		out.LastChange = new(flowOf(f))
		return false
	})
	return out, nil
}

// countWaiting counts the unfinished disbursements by what they wait for.
func countWaiting(s State) []api.WaitCount {
	count, amount, examined := map[string]uint64{}, map[string]treasury.Amount{}, 0
	for d := range s.Book().Unfinished {
		reason := s.Book().Waits(d).For
		count[reason]++
		amount[reason] = amount[reason].Add(d.Body.Amount)
		examined++
	}
	s.OweRows(examined)
	out := []api.WaitCount{}
	for _, reason := range slices.Sorted(maps.Keys(count)) {
		out = append(out, api.WaitCount{For: reason, Count: api.Uint64(count[reason]), Amount: amount[reason].String()})
	}
	return out
}

func executorOf(s State) api.Executor {
	h := s.Book().Health()
	out := api.Executor{
		Overdue: api.Uint64(h.Overdue), Warning: h.Warning, Stalled: h.Stalled, LastTick: momentOf(h.LastTick), LastSuccess: momentOf(h.LastSuccess),
		Matured: api.Uint64(h.Matured), Executed: api.Uint64(h.Executed), LagMax: api.Uint64(h.LagMax), LagAverage: api.Uint64(h.LagTotal / max(h.Executed, 1)),
	}
	if h.LastError.Code != "" {
		out.LastError, out.LastFailed = fmt.Sprintf("%s %s", h.LastError.Code, h.LastError.Detail), h.LastFailed.String()
	}
	if oldest, any := s.Book().OldestOverdue(); any {
		out.OldestAge = api.Uint64(max(s.Now()-oldest.Queued.At, 0))
	}
	return out
}

func TreasuryRules(s State, _ rights.Reader, _ *Input) (api.TreasuryRules, error) {
	p := s.Book().Params()
	out := api.TreasuryRules{
		Facts: s.Facts(), EpochBlocks: api.Uint64(p.EpochBlocks), GraceEpochs: api.Uint64(p.GraceEpochs), EpochCap: unlessZero(p.EpochCap),
		DestinationCap: unlessZero(p.DestinationCap), FourEyesAbove: unlessZero(p.FourEyesAbove), Brackets: []api.TreasuryBracket{}, Houses: []api.House{},
	}
	for _, b := range p.Brackets {
		out.Brackets = append(out.Brackets, api.TreasuryBracket{FromAmount: b.From.String(), Terms: termsOf(b.Terms)})
	}
	for _, h := range s.Book().Houses() {
		house := api.House{House: h.Name, Members: []api.HouseMember{}}
		for _, m := range h.Members {
			house.Members = append(house.Members, api.HouseMember{Principal: m.Principal, DisplayName: s.DisplayName(m.Principal), Weight: api.Uint64(m.Weight)})
		}
		out.Houses = append(out.Houses, house)
	}
	for g := range s.Book().Budgets {
		spent, remaining := g.Spent(s.Epoch()), treasury.Amount{}
		if spent.Cmp(g.Amount) < 0 { // the admins may have lowered it
			remaining = g.Amount.Sub(spent)
		}
		out.Budgets = append(out.Budgets, api.Budget{
			Destination: string(g.Destination), Amount: g.Amount.String(), Epochs: api.Uint64(g.Epochs), PeriodMs: waiting.BlocksMs(s.View, g.Epochs*p.EpochBlocks),
			Spent: spent.String(), Remaining: remaining.String(),
		})
	}
	return out, nil
}
