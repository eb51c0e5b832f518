package query

import (
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/governor"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

// ProviderService answers [api.GetProviderService].
func ProviderService(ctx context.Context, s State, r rights.Reader, in *ListInput) (api.ProviderServices, error) {
	economy, err := s.Node.Economy(ctx, s.View)
	if err != nil {
		return api.ProviderServices{}, err
	}
	page, last, skipped := s.page(in.Limit), "", 0
	out := api.ProviderServices{From: economy.ServedFrom, Until: economy.ServedUntil, Providers: []api.ProviderService{}}
	s.Oracle().Providers(in.After, func(p oracle.Provider) bool {
		if !r.Is(p.ID) {
			skipped++
			return true
		}
		if !page.take(last) {
			return false
		}
		last = p.ID
		out.Providers = append(out.Providers, serviceOf(s, p, economy.Services[p.ID]))
		return true
	})
	out.Page = page.Page
	s.OweRows(skipped)
	return out, nil
}

func serviceOf(s State, p oracle.Provider, service cluster.Service) api.ProviderService {
	if !p.Active { // its readings are refused
		service.Expected, service.Delivered = 0, 0
	}
	out := api.ProviderService{
		Provider: p.ID, DisplayName: s.DisplayName(p.ID),
		Expected: api.Uint64(service.Expected), Delivered: api.Uint64(service.Delivered),
	}
	if service.Expected > 0 {
		share := uint32(service.Delivered * governor.Million / service.Expected)
		out.AvailabilityPpm = &share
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

// Reputation answers [api.GetReputation].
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
	leaves, err := s.Node.Refs(fsm.RefProvider, provider)
	if err != nil {
		return nil, err
	}
	for _, leaf := range slices.Backward(leaves) {
		if leaf >= s.TreeSize() {
			continue
		}
		f, err := receiptAt(s, leaf)
		b, ok := f.Body.(*fsm.ThresholdReceipt)
		if err != nil || !ok {
			return nil, err
		}
		facts := fieldsOf(&fsm.Refusal{Fields: b.Facts})
		return &api.ProviderChange{
			Active: facts["state"] == fsm.ProviderActive, At: b.At, Signers: b.Signers, Reason: facts["reason"], Receipt: api.Uint64(leaf),
		}, nil
	}
	return nil, nil
}

type oracleRecordInput struct {
	Input
	Oracle string `path:"oracle" maxLength:"64"`
}

// OracleRecord answers [api.GetOracleRecord].
func OracleRecord(s State, _ rights.Reader, in *oracleRecordInput) (api.OracleRecord, error) {
	out := api.OracleRecord{Facts: s.Facts(), Oracle: in.Oracle}
	s.Oracle().Markets(func(m oracle.Market) bool {
		if o, known := s.Oracle().OracleRecord(m.ID, in.Oracle); known {
			out.Markets = append(out.Markets, api.MarketRecord{
				Market: m.ID, InTime: api.Uint64(o.InTime), Late: api.Uint64(o.Late), Outvoted: api.Uint64(o.Outvoted),
				Silent: api.Uint64(o.Silent), Equivocations: api.Uint64(o.Equivocations),
			})
		}
		return true
	})
	if out.Markets == nil {
		return out, Missing(api.KindOracle, in.Oracle)
	}
	return out, nil
}

// Providers answers [api.GetProviders].
func Providers(s State, r rights.Reader, in *ListInput) (api.Providers, error) {
	p, last := s.page(in.Limit), ""
	out := api.Providers{Providers: []api.Provider{}}
	skipped := 0
	s.Oracle().Providers(in.After, func(row oracle.Provider) bool {
		if !r.Is(row.ID) {
			skipped++
			return true
		}
		if !p.take(last) {
			return false
		}
		last = row.ID
		out.Providers = append(out.Providers, ProviderOf(s, row))
		return true
	})
	out.Page = p.Page
	s.OweRows(skipped)
	return out, nil
}

func ProviderOf(s State, p oracle.Provider) api.Provider {
	r := p.Reputation.At(s.Epoch())
	held, _ := s.Ledger().Account(treasury.ProviderHeld(p.ID))
	own, _ := s.Ledger().Account(treasury.Provider(p.ID))
	return api.Provider{
		Held: AccountOf(s, held).Balance, Available: AccountOf(s, own).Balance, PaidOut: own.Debits.String(),
		Provider: p.ID, DisplayName: s.DisplayName(p.ID), Active: p.Active, ScorePpm: uint32(r.Score()), ConfidencePpm: uint32(r.Confidence()),
	}
}
