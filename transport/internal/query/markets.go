package query

import (
	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

func Markets(s State, _ rights.Reader, in *ListInput) (api.Markets, error) {
	var out api.Markets
	p := listOf(s, &out.Page, &out.Markets, in.Limit)
	s.Oracle().Markets(func(m oracle.Market) bool {
		return m.ID <= in.After || p.add(m.ID, marketOf(s, m))
	})
	return out, nil
}

func marketOf(s State, m oracle.Market) api.Market {
	state := s.Oracle()
	out := api.Market{
		MarketRow: rowOf(m), LastReading: api.Uint64(state.LastNumber(m.ID)), Uncredited: !state.HasCredited(m.ID),
		LiveSince: state.LiveSince(m.ID), Scheduled: []api.ScheduledMarket{}, Oracles: []api.OracleWeight{}, Series: seriesSummary(s, m.ID),
	}
	state.Scheduled(m.ID, func(epoch uint64, next oracle.Market) bool {
		out.Scheduled = append(out.Scheduled, api.ScheduledMarket{ActivationEpoch: api.Uint64(epoch), MarketRow: rowOf(next)})
		return true
	})
	if epoch, previous, changed := state.ChangedSince(m.ID); changed && s.Epoch() <= epoch+oracle.RollbackEpochs {
		out.Previous = &api.PreviousMarket{
			ChangedEpoch: api.Uint64(epoch), RollbackUntil: api.Uint64(epoch + oracle.RollbackEpochs), MarketRow: rowOf(previous),
		}
	}
	for _, w := range state.Weights(m.ID) {
		out.Oracles = append(out.Oracles, api.OracleWeight{Oracle: w.Oracle, DisplayName: s.DisplayName(w.Oracle), Weight: api.Uint64(w.Weight)})
	}
	return out
}

func rowOf(m oracle.Market) api.MarketRow {
	return api.MarketRow{
		Market: m.ID, Noun: m.Noun, Unit: m.Unit, Asset: m.Asset, UnitPrice: api.Uint64(m.UnitPrice), FeeBps: m.FeeBps,
		SkewMs: m.SkewMs, MaxReadingAgeMs: m.MaxReadingAgeMs, MaxGapMs: m.MaxGapMs, DeviationPpm: m.DeviationPpm,
		QuorumThresholdPpm: m.QuorumThresholdPpm, ExpiryBlocks: api.Uint64(m.ExpiryBlocks),
		DisputeWindowBlocks: api.Uint64(m.DisputeWindowBlocks), BatchIntervalBlocks: api.Uint64(m.BatchIntervalBlocks),
		DisputeBond: api.Uint64(m.DisputeBond), DisputeEpochs: m.DisputeEpochs, SlashingRateBps: m.SlashingRateBps, MaxPendingPerMeter: m.MaxPendingPerMeter,
		MaxLiveReadings: m.MaxLiveReadings, Mode: m.Mode, Stage: m.Stage,
	}
}

func EnergySummary(s State, r rights.Reader, _ *Input) (api.EnergySummary, error) {
	out := api.EnergySummary{Facts: s.Facts(), Markets: []api.MarketSummary{}}
	s.Oracle().Providers("", func(p oracle.Provider) bool {
		switch s.View.ProviderStatus(p) {
		case fsm.ProviderActive:
			out.ActiveProviders++
		case fsm.ProviderKeyless:
			out.InactiveProviders++
		default:
			out.SuspendedProviders++
		}
		return true
	})
	s.OweRows(int(out.ActiveProviders + out.InactiveProviders + out.SuspendedProviders))
	for m := range s.Oracle().Markets {
		if !r.ReadsMarket(s.View, m.ID) {
			continue // with few providers, the totals would show those of a competitor
		}
		f := cluster.FiguresOf(s.View, m.ID)
		out.Markets = append(out.Markets, api.MarketSummary{
			Market: m.ID, OpenReadings: api.Uint64(f.OpenReadings), PendingCredits: api.Uint64(f.PendingCredits),
			OpenDisputes: api.Uint64(f.OpenDisputes), ActiveOracles: api.Uint64(f.Oracles),
		})
	}
	return out, nil
}

// Uses decides whether the cluster is a fund, and which other parts that fund uses. The pages follow this rule alone. It
// needs no index, so the menu stays the same while a node reads its journal.
func Uses(s State, r rights.Reader) (uses api.Uses) {
	if r.IsNobody() {
		return uses
	}
	agreed := claim.Markets(s.View)
	for m := range s.Oracle().Markets {
		switch {
		case agreed[m.ID]:
			uses.Claims = true
		case s.Oracle().LastNumber(m.ID) > 0:
			uses.Gateways = true
		case claim.IsMonthly(s.View, m.ID): // a new fund has no agreement yet
			uses.Claims = true
		}
	}
	if !uses.Claims {
		return api.Uses{}
	}
	uses.Treasury = r.ReadsTreasury(s.View) && usesTreasury(s)
	return uses
}

// usesTreasury reports whether the treasury has a disbursement, money or a debt.
func usesTreasury(s State) bool {
	for range s.Book().Disbursements {
		return true
	}
	b := s.Book().Balance()
	return !b.Current.IsZero() || !b.SetAside.IsZero()
}
