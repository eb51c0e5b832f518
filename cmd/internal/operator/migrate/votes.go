package migrate

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// votes surveys the markets, weights and seats that the genesis could not have. It never undoes a decision
// that the admins have made in the new cluster.
func (s *survey) votes(ctx context.Context) error {
	markets, err := list(ctx, s.node, api.GetMarkets, nil)
	if err != nil {
		return err
	}
	for _, row := range s.dir.State.Markets {
		i := slices.IndexFunc(markets, func(m api.Market) bool { return m.Market == row.Market })
		if i < 0 {
			s.decide("set_market", row.Market, func(h fsm.ThresholdHeader) any { return fsm.SetMarket{ThresholdHeader: h, Market: row} })
		} else if err := s.market(ctx, row, markets[i]); err != nil {
			return err
		}
	}
	rules, err := get(ctx, s.node, api.GetTreasuryRules, nil)
	if err != nil {
		return err
	}
	for _, old := range s.dir.State.Houses {
		house := genesis.House{House: old.House}
		if i := slices.IndexFunc(rules.Houses, func(h api.House) bool { return h.House == old.House }); i >= 0 {
			house = rules.Houses[i].Parameters()
		}
		if err := s.house(ctx, old, house); err != nil {
			return err
		}
	}
	return nil
}

// isLate reports whether a principal was registered after the genesis.
func (s *survey) isLate(principal string) bool {
	return s.roles[principal] != "" && !hasPrincipal(s.genesis.Founding().Principals, principal)
}

func (s *survey) market(ctx context.Context, old genesis.Market, now api.Market) error {
	founded := s.genesis.Founding().Markets
	if slices.ContainsFunc(founded, func(m genesis.Market) bool {
		return m.Market == old.Market && m.MaxReadingAgeMs == now.MaxReadingAgeMs && m.MaxReadingAgeMs != old.MaxReadingAgeMs
	}) {
		s.Notes = append(s.Notes, fmt.Sprintf("Market %s accepts readings of up to %s, so that old registers keep their time. When all are carried, set it back: %s",
			old.Market, phrase.Duration(now.MaxReadingAgeMs), setAge(old.Market, old.MaxReadingAgeMs)))
	}
	for _, w := range s.dir.State.Weights {
		due := w.Market == old.Market && (s.isLate(w.Oracle) || s.roles[w.Oracle] != "" && !hasMarket(founded, w.Market))
		if !due || slices.ContainsFunc(now.Oracles, func(o api.OracleWeight) bool { return o.Oracle == w.Oracle }) {
			continue
		}
		decided, err := s.decidedSince(ctx, w.Oracle, func(r *fsm.ThresholdReceipt) bool {
			return r.Command == "set_oracle_weight" && r.Fact("market") == w.Market && r.Fact("oracle") == w.Oracle
		})
		if err != nil {
			return err
		}
		if !decided {
			s.decide("set_oracle_weight", fmt.Sprintf("%s in %s, weight %d", w.Oracle, w.Market, w.Weight), func(h fsm.ThresholdHeader) any {
				return fsm.SetOracleWeight{ThresholdHeader: h, OracleWeight: w}
			})
		}
	}
	return nil
}

func (s *survey) house(ctx context.Context, old, house genesis.House) error {
	var joining []string
	for _, m := range old.Members {
		if !s.isLate(m.Principal) || slices.ContainsFunc(house.Members, func(seat genesis.Member) bool { return seat.Principal == m.Principal }) {
			continue
		}
		decided, err := s.decidedSince(ctx, m.Principal, func(r *fsm.ThresholdReceipt) bool { return r.Command == "set_house" && r.Fact("house") == old.House })
		if err != nil {
			return err
		}
		if !decided {
			house.Members, joining = append(house.Members, m), append(joining, m.Principal)
		}
	}
	if len(joining) > 0 {
		slices.SortFunc(house.Members, func(a, b genesis.Member) int { return strings.Compare(a.Principal, b.Principal) })
		s.decide("set_house", phrase.List(joining, "and")+" in house "+house.House, func(h fsm.ThresholdHeader) any {
			return fsm.SetHouse{ThresholdHeader: h, House: house}
		})
	}
	return nil
}

// decidedSince reports whether the admins have made a matching decision since they registered a principal.
func (s *survey) decidedSince(ctx context.Context, principal string, matches func(*fsm.ThresholdReceipt) bool) (bool, error) {
	for query := (url.Values{"kind": {fsm.KindThreshold}}); ; {
		page, err := get(ctx, s.node, api.GetReceiptList, query)
		if err != nil {
			return false, err
		}
		for _, listed := range page.Receipts {
			one, err := get(ctx, s.node, api.GetReceipt.Of(uint64(listed.Leaf)), nil)
			if err != nil {
				return false, err
			}
			content, err := receipt.Parse(one.Body)
			r, ok := content.Body.(*fsm.ThresholdReceipt)
			switch {
			case err != nil || !ok:
				return false, fmt.Errorf("the node's receipt %d states no decision: try another node with --api", listed.Leaf)
			case matches(r):
				return true, nil
			case r.Command == "register_principal" && r.Fact("principal") == principal:
				return false, nil
			}
		}
		if page.Next == "" {
			return false, nil
		}
		query.Set("before", page.Next)
	}
}
