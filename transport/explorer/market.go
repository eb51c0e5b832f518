package explorer

import (
	"net/url"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/span"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

type marketView struct {
	Frame      frame
	Market     api.Market
	Series     *seriesView
	Delivered  delivery
	Steady     *steadiness
	Idle       meterList // meters that need attention, with the counts of all
	Oracles    []oracleRow
	Disputes   []api.Dispute
	Ended      []api.Dispute // the newest first
	Changes    []marketChange
	Conditions []api.Condition // without those of single meters
}

type oracleRow struct {
	api.OracleWeight
	Record *api.MarketRecord
	Silent *api.Condition
}

// marketChange is a decision about the rules of a market.
type marketChange struct {
	api.MarketChange
	Values [][]string // parameter, value before and after
}

func marketPage(v *visit) any {
	name := v.request.PathValue("market")
	out := marketView{Frame: v.frame("Markets", name)}
	market, known := marketIn(read(v, api.GetMarkets, stale()), name)
	if !known {
		v.fail(&api.Problem{Status: 404, Cause: "There is no market " + name + ".", Recovery: "The page Markets lists them."})
		return nil
	}
	out.Market = market
	out.Frame.blockMs = allowed(v, api.GetStatus, nil).BlockMs
	allowed(v, api.GetTreasuryRules, stale()) // for the names of the signers, which older nodes state only there
	out.Series = v.series(out.Frame, market)
	if out.Frame.ShowsGateways() {
		out.Delivered = delivered(v.energy(out.Frame, oracle.KindMarket, name), allowed(v, api.GetMarketDays.Of(name), stale()))
	}
	if s, known := v.steadiness(name)[name]; known {
		out.Steady = &s
	}
	out.readConditions(v)
	idle, err := v.tryMeters("market", name, "idle", "true")
	if out.Idle = out.Frame.meterList(idle); !lacksRight(err) {
		v.fail(err)
	}
	out.readOracles(v)
	out.Disputes, out.Ended = v.disputes("market", name, "limit", "20"), v.disputes("market", name, "ended", "true", "limit", "20")
	out.readChanges(v)
	return out
}

func marketIn(list api.Markets, name string) (m api.Market, known bool) {
	if i := slices.IndexFunc(list.Markets, func(m api.Market) bool { return m.Market == name }); i >= 0 {
		return list.Markets[i], true
	}
	return m, false
}

// readConditions reads what needs somebody. Idle meters and disputes have lists of their own.
func (m *marketView) readConditions(v *visit) {
	found := read(v, api.GetConditions, url.Values{"market": {m.Market.Market}})
	m.Conditions = slices.DeleteFunc(found.Conditions, func(c api.Condition) bool {
		return c.Condition == api.MeterSilent || c.Condition == api.MeterNotCounting || c.Condition == api.ProviderDisputed
	})
}

func (m *marketView) readOracles(v *visit) {
	for _, o := range m.Market.Oracles {
		row := oracleRow{OracleWeight: o}
		for _, r := range allowed(v, api.GetOracleRecord.Of(o.Oracle), stale()).Markets {
			if r.Market == m.Market.Market {
				row.Record = &r
			}
		}
		for i, c := range m.Conditions {
			if c.Object == o.Oracle {
				row.Silent = &m.Conditions[i]
			}
		}
		m.Oracles = append(m.Oracles, row)
	}
}

// disputes reads a page of disputes, if the reader may. Filters of the API follow as pairs.
func (v *visit) disputes(filters ...string) []api.Dispute {
	return allowed(v, api.GetDisputes, stale(filters...)).Disputes
}

// readChanges reads how the rules changed.
func (m *marketView) readChanges(v *visit) {
	history := allowed(v, api.GetMarketHistory.Of(m.Market.Market), stale())
	words := genesis.MarketWords{
		Price:  func(_ string, minor uint64) string { return m.Frame.Amount(decimalText(minor)) },
		Blocks: func(n uint64) string { return m.Frame.Blocks(api.Uint64(n)) },
		Time:   span.Exact,
		Name:   func(id string) string { return id },
	}
	for _, c := range slices.Backward(history.Changes) {
		row := marketChange{MarketChange: c}
		if c.Before != nil {
			row.Values = words.Changes(c.Before.Parameters(), c.After.Parameters())
		}
		m.Changes = append(m.Changes, row)
	}
}

// Lead is the first sentence of the page.
func (m marketView) Lead() string {
	var said []string
	if m.Market.Stage != "live" {
		said = append(said, "This is a rehearsal: no money moves.")
	}
	if m.Frame.Awaits(m.Market) {
		said = append(said, "New readings wait for prices.")
	}
	if lead := m.Idle.lead(); lead != "" {
		said = append(said, lead)
	}
	if n := len(m.Conditions); n > 0 {
		said = append(said, needSomebody(n)+".")
	}
	return strings.Join(said, " ")
}

// What describes a change of the rules in one sentence.
func (c marketChange) What() string {
	switch {
	case c.Before == nil:
		return "added the market"
	case c.UndoneEpoch != nil:
		return "rolled back an earlier change"
	}
	return "changed the rules"
}
