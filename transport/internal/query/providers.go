package query

import (
	"context"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

func ProviderService(ctx context.Context, s State, r rights.Reader, in *ListInput) (api.ProviderServices, error) {
	economy, err := s.Node.Economy(ctx, s.View)
	if err != nil {
		return api.ProviderServices{}, err
	}
	out := api.ProviderServices{From: economy.ServedFrom, Until: economy.ServedUntil}
	p := listOf(s, &out.Page, &out.Providers, in.Limit)
	s.Oracle().Providers(in.After, func(row oracle.Provider) bool {
		if !r.Is(row.ID) {
			return p.skip()
		}
		return p.add(row.ID, serviceOf(s, row, economy.Services[row.ID]))
	})
	s.OweRows(p.skipped)
	return out, nil
}

func serviceOf(s State, p oracle.Provider, service cluster.Service) api.ProviderService {
	if !p.Active { // its readings are refused
		service.Expected, service.Delivered, service.Meters, service.Late = 0, 0, 0, 0
	}
	out := api.ProviderService{
		Provider: p.ID, DisplayName: s.DisplayName(p.ID),
		Expected: api.Uint64(service.Expected), Delivered: api.Uint64(service.Delivered), Meters: api.Uint64(service.Meters), LateMeters: api.Uint64(service.Late),
	}
	if service.Expected > 0 {
		out.AvailabilityPpm = new(uint32(service.Delivered * governor.Million / service.Expected))
	}
	if service.Reported {
		out.LatencyMs = &service.LatencyMs
	}
	return out
}

type reputationInput struct {
	Input
	Provider string `path:"provider" maxLength:"64"`
}

func Reputation(s State, r rights.Reader, in *reputationInput) (api.Reputation, error) {
	p, known := s.Oracle().Provider(in.Provider)
	if !known || !dealsWith(s, r, in.Provider) {
		return api.Reputation{}, Missing(oracle.KindProvider, in.Provider)
	}
	change, err := LastProviderChange(s, p.ID)
	now := p.Reputation.At(s.Epoch())
	out := api.Reputation{
		Facts: s.Facts(), Provider: p.ID, Active: p.Active, Change: change, Epoch: api.Uint64(s.Epoch()),
		ScorePpm: uint32(now.Score()), ConfidencePpm: uint32(now.Confidence()),
	}
	for _, c := range []struct {
		name   string
		weight uint32
		counts oracle.Counter
	}{
		{"delivery", oracle.WeightDelivery, now.Delivery},
		{"meter", oracle.WeightMeter, now.Meter},
		{"latency", oracle.WeightLatency, now.Latency},
		{"capacity", oracle.WeightCapacity, now.Capacity},
	} {
		out.Counters = append(out.Counters, api.ReputationCounter{
			Name: c.name, WeightPercent: c.weight, Successes: api.Uint64(c.counts.Successes), Failures: api.Uint64(c.counts.Failures),
			MeanPpm: uint32(c.counts.Mean()),
		})
	}
	return out, err
}

// dealsWith reports whether the reader is a provider, or may read one of its meters.
func dealsWith(s State, r rights.Reader, provider string) bool {
	if r.Is(provider) {
		return true
	}
	found, examined := false, 0
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		examined++
		found = m.Provider == provider && r.ReadsDeal(s.View, m.Market, m.Provider, m.Payer)
		return !found
	})
	s.OweRows(examined)
	return found
}

// LastProviderChange returns the newest suspension or readmission of a provider, or nil if there
// was none.
func LastProviderChange(s State, provider string) (*api.ProviderChange, error) {
	f, err := NewestReceipt(s, fsm.RefProvider, provider)
	b, ok := f.Body.(*fsm.ThresholdReceipt)
	if !ok {
		return nil, err
	}
	return &api.ProviderChange{
		Active: b.Fact("state") == fsm.ProviderActive, At: b.At, Signers: b.Signers, Reason: b.Fact("reason"), Receipt: f.Shown.Leaf,
	}, nil
}

type oracleRecordInput struct {
	Input
	Oracle string `path:"oracle" maxLength:"64"`
}

func OracleRecord(s State, _ rights.Reader, in *oracleRecordInput) (api.OracleRecord, error) {
	out := api.OracleRecord{Facts: s.Facts(), Oracle: in.Oracle}
	for m := range s.Oracle().Markets {
		if o, known := s.Oracle().OracleRecord(m.ID, in.Oracle); known {
			out.Markets = append(out.Markets, api.MarketRecord{
				Market: m.ID, InTime: api.Uint64(o.InTime), Late: api.Uint64(o.Late), Outvoted: api.Uint64(o.Outvoted),
				Silent: api.Uint64(o.Silent), Equivocations: api.Uint64(o.Equivocations),
			})
		}
	}
	if out.Markets == nil {
		return out, Missing(api.KindOracle, in.Oracle)
	}
	return out, nil
}

func Providers(s State, r rights.Reader, in *ListInput) (api.Providers, error) {
	var out api.Providers
	p := listOf(s, &out.Page, &out.Providers, in.Limit)
	s.Oracle().Providers(in.After, func(row oracle.Provider) bool {
		if !r.Is(row.ID) {
			return p.skip()
		}
		return p.add(row.ID, ProviderOf(s, row))
	})
	s.OweRows(p.skipped)
	return out, nil
}

// ProviderOf describes a provider.
func ProviderOf(s State, p oracle.Provider) api.Provider {
	r := p.Reputation.At(s.Epoch())
	own := s.account(treasury.Provider(p.ID))
	return api.Provider{
		Held: s.account(treasury.ProviderHeld(p.ID)).Balance, Available: own.Balance, PaidOut: own.Debits,
		Provider: p.ID, DisplayName: s.DisplayName(p.ID), Active: p.Active, ScorePpm: uint32(r.Score()), ConfidencePpm: uint32(r.Confidence()),
	}
}
