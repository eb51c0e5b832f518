package explorer

import (
	"cmp"
	"html/template"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// seriesView is the price series of a market, on its page.
type seriesView struct {
	api.Prices
	Chart   template.HTML
	Ahead   []stepRow
	Voters  []voterRow
	Changes []api.ListedReceipt // the newest first
}

// stepRow is a step in a table.
type stepRow struct {
	From, Until int64
	Price       string
}

// voterRow says what an oracle states about the time after a series.
type voterRow struct {
	Name        string
	Until       int64    // end of its vote; 0 without one
	DiffersFrom []string // the oracles that state another price
	DiffersAt   int64    // the first of these differences begins after this time
}

// priceDays is the number of whole days that a market's chart shows before and after today.
const priceDays = 2

// series reads the prices around today. It returns nil for a market without a series.
func (v *visit) series(f frame, m api.Market) *seriesView {
	if m.Series == nil {
		return nil
	}
	now := f.now.UnixMilli()
	today := now - now%dayMs
	from, until := today-priceDays*dayMs, today+(priceDays+1)*dayMs
	out := seriesView{Prices: v.prices(m.Market, from, until)}
	if out.Series == nil {
		return nil
	}
	from, until = max(from, min(out.Series.Start, now)), min(until, max(out.Series.PricedUntil, today+dayMs))
	series := out.AsSeries()
	out.Chart = f.priceChart(series, m.Unit, timeline{from: from, until: until, now: now})
	begin, ahead := series.Between(now, until)
	out.Ahead, out.Voters = f.stepRows(begin, ahead[:min(len(ahead), oracle.MaxStepsPerCommand)], m.Unit), votersOf(out.Prices)
	out.Changes = v.notices(fsm.NoticePrices, m.Market, 3)
	return &out
}

// prices reads the steps of a period. Its ends must be the same in each run of a page.
func (v *visit) prices(market string, from, until int64) api.Prices {
	return newer(v, api.GetMarketPrices.Of(market), stale("from", strconv.FormatInt(max(from, 0), 10), "until", strconv.FormatInt(max(until, 0), 10)))
}

// notices reads the newest notices about a subject.
func (v *visit) notices(subject, name string, limit int) []api.ListedReceipt {
	return newer(v, api.GetReceiptList, stale("kind", fsm.KindNotice, "about", subject+" "+name, "limit", decimalText(limit))).Notices
}

func (f frame) stepRows(from int64, steps []oracle.Step, of string) (rows []stepRow) {
	for _, s := range steps {
		rows, from = append(rows, stepRow{from, s.Until, f.StepPrice(api.Uint64(s.UnitPrice), of)}), s.Until
	}
	return rows
}

// votersOf compares the vote of each oracle with those of the others.
func votersOf(p api.Prices) (rows []voterRow) {
	series := p.AsSeries()
	for _, voter := range p.Votes {
		row, own := voterRow{Name: cmp.Or(voter.DisplayName, voter.Oracle)}, series.VoteOf(voter.Oracle)
		if len(own) > 0 {
			row.Until = own[len(own)-1].Until
		}
		for _, other := range p.Votes {
			if at, differ := oracle.SameUntil(own, series.VoteOf(other.Oracle), p.Series.PricedUntil); differ {
				row.DiffersFrom, row.DiffersAt = append(row.DiffersFrom, cmp.Or(other.DisplayName, other.Oracle)), min(cmp.Or(row.DiffersAt, at), at)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// Others names the oracles whose votes differ from this one.
func (r voterRow) Others() string { return phrase.List(r.DiffersFrom, "and") }

// priceChart draws the steps of a series between the ends of a timeline.
func (f frame) priceChart(series oracle.Series, of string, chart timeline) template.HTML {
	from, steps := series.Between(chart.from, chart.until)
	if len(steps) == 0 {
		return ""
	}
	for _, s := range steps {
		chart.periods, from = append(chart.periods, period{from, s.Until, float64(s.UnitPrice)}), s.Until
	}
	byPrice := func(a, b oracle.Step) int { return cmp.Compare(a.UnitPrice, b.UnitPrice) }
	turn := func(s oracle.Step) string {
		return f.StepPrice(api.Uint64(s.UnitPrice), of) + " until " + waiting.Date(s.Until)
	}
	chart.label = "Prices from " + waiting.Date(chart.from) + " to " + waiting.Date(chart.until) +
		". Lowest: " + turn(slices.MinFunc(steps, byPrice)) + ". Highest: " + turn(slices.MaxFunc(steps, byPrice))
	chart.bands = append(slices.Clip(chart.bands), band{series.PricedUntil(), chart.until, "no price"})
	chart.class, chart.value = "s1", func(minor float64) string {
		return axisNumber(minor, -int(f.money.Decimals)-shownPower(of), int(f.money.Decimals)) + " " + f.money.Symbol
	}
	return chart.draw()
}

// shownPower returns n if a market's unit is 10^n times the one in which people think: 3 for MWh.
func shownPower(of string) int {
	n, _ := unit.Power(unit.KWh, of)
	return max(-n, 0)
}

// ShownUnit returns the unit in which people think of a market's quantities and prices.
func (f frame) ShownUnit(of string) string {
	if shownPower(of) > 0 {
		return unit.KWh
	}
	return phrase.UnitName(of)
}

// axisNumber writes a round number times a power of ten, with at least so many decimals.
func axisNumber(n float64, power, decimals int) string {
	whole, part, _ := strings.Cut(unit.Shift(strconv.FormatFloat(n, 'f', -1, 32), power), ".")
	return strings.TrimSuffix(whole+"."+part+strings.Repeat("0", max(decimals-len(part), 0)), ".")
}

// StepPrice writes a price of a series, for a kWh where people think in those.
func (f frame) StepPrice(minor api.Uint64, of string) string {
	return cmp.Or(unit.PerKWh(f.money, uint64(minor), of), f.Price(minor, of))
}

// Awaits reports whether a market has no price for the present, so that its readings wait.
func (f frame) Awaits(m api.Market) bool { return m.Series.Awaits(f.now.UnixMilli()) }

// HasBegun reports whether a series has replaced the price of a market.
func (f frame) HasBegun(m api.Market) bool {
	return m.Series.Governs(f.now.UnixMilli()) || (m.Series != nil && m.Series.Current != nil)
}
