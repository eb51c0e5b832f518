package migrate

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// metersPerCommand keeps a command within its size, even with the longest ids.
const metersPerCommand = 128

// meters compares the chosen old meters with those that the filter selects, and returns the unregistered ones.
func (s *survey) meters(ctx context.Context, filter url.Values, chosen func(Meter) bool) (missing []Meter, err error) {
	found, err := list(ctx, s.node, api.GetMeters, filter)
	if err != nil {
		return nil, err
	}
	registered := map[string]api.Meter{}
	for _, m := range found {
		registered[m.Meter] = m
	}
	for _, old := range s.dir.State.Meters {
		if !chosen(old) {
			continue
		}
		s.seen[old.Meter] = false
		m, known := registered[old.Meter]
		if !known {
			missing = append(missing, old)
		} else if err := s.meter(ctx, old, m); err != nil {
			return nil, err
		}
	}
	return missing, nil
}

func (s *survey) meter(ctx context.Context, old Meter, m api.Meter) error {
	row := rowOf(m)
	row.CountsFrom = old.CountsFrom
	switch {
	case row != old.MeterRow || m.Market != old.Market:
		s.Problems = append(s.Problems, fmt.Sprintf("meter %s was registered by hand, with another market, party, capacity, interval or number of decimals than in the old cluster", m.Meter))
	case !old.hasRegister() || s.begun[m.Meter]:
		s.seen[m.Meter] = true
	case m.Base == nil:
		next := "provider " + old.Provider + " runs migrate apply, again if its readings have expired"
		if m.Newest != nil && (uint64(m.Newest.Register) != old.Register || m.Newest.MeasuredAt != old.CountsFrom) {
			next = "another reading of it is open, which the oracles must reject or let expire; then " + next
		} else if m.Newest != nil {
			next = "the oracles run migrate apply, before the reading expires"
		}
		s.baselines = append(s.baselines, old)
		s.Waiting = append(s.Waiting, Item{"register", phrase.Decimal(old.Register, old.Decimals) + " of meter " + m.Meter, next})
	default:
		first, err := s.baseline(ctx, m.Meter)
		if err != nil {
			return err
		}
		if s.begun[m.Meter] = first == old.Register; s.begun[m.Meter] {
			s.seen[m.Meter] = true
		} else {
			s.Problems = append(s.Problems, s.wrongBaseline(old, first))
		}
	}
	return nil
}

// wrongBaseline describes a meter whose first reading was not its old register, and the money that this concerns.
func (s *survey) wrongBaseline(m Meter, first uint64) string {
	market := s.dir.State.Markets[slices.IndexFunc(s.dir.State.Markets, func(row genesis.Market) bool { return row.Market == m.Market })]
	units, fate := first-m.Register, "were never paid to provider "+m.Provider
	if first < m.Register {
		units, fate = m.Register-first, "are paid twice by payer "+m.Payer
	}
	gross := uint128.From64(units).Mul64(market.UnitPrice)
	for range m.Decimals {
		gross = gross.Div64(10)
	}
	return fmt.Sprintf("meter %s began with the register %s, and the old cluster paid up to %s. So %s %s for %s minor units %s: settle that by hand (docs/releases/migrate.md)",
		m.Meter, phrase.Decimal(first, m.Decimals), phrase.Decimal(m.Register, m.Decimals), phrase.Decimal(units, m.Decimals), market.Unit, gross, fate)
}

// baseline returns the first register of a meter.
func (s *survey) baseline(ctx context.Context, meter string) (uint64, error) {
	for query := (url.Values{"limit": {"200"}}); ; {
		page, err := get(ctx, s.node, api.GetMeterReadings.Of(meter), query)
		if err != nil {
			return 0, err
		}
		for _, r := range page.Readings {
			if r.Status == "baseline" && r.Register != nil {
				return uint64(*r.Register), nil
			}
		}
		if page.Next == "" {
			return 0, fmt.Errorf("the node shows no baseline of meter %s: try another one with --api", meter)
		}
		query.Set("before", page.Next)
	}
}

// register decides on the missing meters, in groups that depend only on the state and on the parties.
// So all admins sign the same commands.
func (s *survey) register(missing []Meter, ready bool) {
	type parties struct{ market, provider, payer string }
	partiesOf := func(m Meter) parties { return parties{m.Market, m.Provider, m.Payer} }
	for _, group := range words.GroupBy(missing, partiesOf) {
		p, all := partiesOf(group[0]), words.Each(group, func(m Meter) fsm.MeterRow { return m.MeterRow })
		for rows := range slices.Chunk(all, metersPerCommand) {
			subject := fmt.Sprintf("%s of %s for %s in %s, from %s on", phrase.Count(uint64(len(rows)), "meter"), p.provider, p.payer, p.market, rows[0].Meter)
			switch {
			case s.awaits(genesis.RoleProvider, p.provider, "register_meters", subject) || s.awaits(genesis.RolePayer, p.payer, "register_meters", subject):
			case !ready:
				s.Waiting = append(s.Waiting, Item{"register_meters", subject, afterPeople})
			default:
				s.decide("register_meters", subject, func(h fsm.ThresholdHeader) any {
					return fsm.RegisterMeters{ThresholdHeader: h, Market: p.market, Meters: rows}
				})
			}
		}
	}
}

// part surveys the meters of a provider, or those in the markets of an oracle.
func (s *survey) part(ctx context.Context, who api.Reader) error {
	for _, market := range s.dir.State.Markets {
		filter := url.Values{"market": {market.Market}}
		votes := slices.ContainsFunc(s.dir.State.Weights, func(w genesis.OracleWeight) bool { return w.Oracle == who.Principal && w.Market == market.Market })
		if who.Role == genesis.RoleProvider {
			filter.Set("provider", who.Principal)
		} else if !votes {
			continue
		}
		missing, err := s.meters(ctx, filter, func(m Meter) bool { return m.Market == market.Market && (votes || m.Provider == who.Principal) })
		if err != nil {
			return err
		}
		if len(missing) > 0 {
			s.Waiting = append(s.Waiting, Item{"register_meters", phrase.Count(uint64(len(missing)), "meter") + " in " + market.Market, "the admins run migrate apply"})
		}
	}
	return nil
}
