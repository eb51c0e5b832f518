package explorer

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/transport/api"
)

// oClock returns a full hour of the day of pageTime.
func oClock(hour int64) int64 { return pageTime - pageTime%dayMs + hour*3_600_000 }

func noticeOf(event string, facts ...string) api.OneReceipt {
	notice := fsm.NoticeReceipt{ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindNotice, At: pageTime}, Event: event}
	for pair := range slices.Chunk(facts, 2) {
		notice.Facts = append(notice.Facts, fsm.Field{Name: pair[0], Value: pair[1]})
	}
	return api.OneReceipt{Receipt: api.Receipt{Kind: fsm.KindNotice, Body: strict.Encode(notice)}}
}

func closedReading(hour int64, register api.Uint64) api.ClosedReading {
	return api.ClosedReading{Reading: api.Reading{MeasuredAt: oClock(hour), Register: &register}, Paid: &api.ReadingMoney{Units: "0", Net: "0"}}
}

// pageOfSeries returns a page of a market whose own price of 77.77 EUR a series has replaced, and of its meter with a gap.
func pageOfSeries(path string, series *api.SeriesSummary) string {
	steps := []api.PriceStep{{Until: oClock(4), UnitPrice: 8_000}, {Until: oClock(6)}, {Until: oClock(12), UnitPrice: 4_050}}
	if series != nil {
		steps[2].Until = series.PricedUntil
	}
	vote := func(name string, second api.Uint64) api.PriceVote {
		return api.PriceVote{Oracle: name, Steps: []api.PriceStep{{Until: oClock(13), UnitPrice: 1}, {Until: oClock(14), UnitPrice: second}}}
	}
	first := closedReading(3, 2_000)
	first.From = &api.Base{MeasuredAt: oClock(2)}
	settlement := fsm.SettlementReceipt{
		ReceiptHead: fsm.ReceiptHead{Kind: fsm.KindSettlement}, Market: "spot", Meter: "roof", Status: "held", Delta: 8_000, Decimals: 6, UnitPrice: 5_063, ToMeasuredAt: oClock(7),
	}
	return pageFor(api.Reader{Principal: "ann", Everything: true}, answers{
		"/v1/conditions": api.Conditions{}, "/v1/readings": api.Readings{},
		"/v1/markets": api.Markets{Markets: []api.Market{{MarketRow: api.MarketRow{Market: "spot", Unit: "MWh", UnitPrice: 7_777, Stage: "live"}, Series: series}}},
		"/v1/markets/spot/prices": api.Prices{
			Unit: "MWh", Series: series, From: oClock(0), Steps: steps, Required: 2, Votes: []api.PriceVote{vote("ada", 2), vote("bo", 3), {Oracle: "cy"}},
		},
		"/v1/meters": api.Meters{Meters: []api.Meter{{
			Meter: "roof", Market: "spot", Unit: "MWh", Decimals: 6, Span: &api.Span{Readings: 2, Gross: "40", UnitPrice: 5_063, MeanPrice: series != nil},
		}}},
		"/v1/meters/roof/readings": api.MeterReadings{Readings: []api.ClosedReading{closedReading(7, 8_000), first}},
		"/v1/receipts":             api.Receipts{Notices: []api.ListedReceipt{{Leaf: 7}, {Leaf: 8}}},
		"/v1/receipts/7": noticeOf(fsm.NoticeGap, "market", "spot", "reading", "2", "meter", "roof", "from", decimalText(int(oClock(3))), "until", decimalText(int(oClock(7))),
			"units", "6000", "decimals", "6", "unit_price", "0", "mean", "3012"),
		"/v1/receipts/8": noticeOf(fsm.NoticePrices, "market", "spot", "from", decimalText(int(oClock(0))), "until", decimalText(int(oClock(4))), "unit_prices", "8000", "oracles", "ada bo"),
		"/v1/receipts/9": api.OneReceipt{Receipt: api.Receipt{Kind: fsm.KindSettlement, Body: strict.Encode(settlement)}},
	}, path)
}

func TestPagesOfASeries(t *testing.T) {
	series := &api.SeriesSummary{Start: oClock(0), PricedUntil: oClock(12), Highest: 50_000, Current: new(api.Uint64(4_050))}
	for path, wanted := range map[string][]string{
		"/markets": {"now 0.0405 EUR per kWh"},
		"/markets/spot": {
			"Now 0.0405 EUR per kWh Priced until 9 Oct 2025, 12:00 UTC", "At most 0.50 EUR per kWh", "0.00 EUR 0.05 EUR 0.10 EUR", "no price now The price of one kWh",
			"ada Differs from bo after 9 Oct 2025, 13:00 UTC", "cy No vote",
		},
		"/meters/roof": {
			"0 kWh 1 kWh 2 kWh", "gap now", "9 Oct 2025, 03:00 UTC until 9 Oct 2025, 07:00 UTC 6 kWh 0.00 EUR per kWh 0.03012 EUR per kWh on average",
			"0.40 EUR, at 0.05063 EUR per kWh on average",
		},
		"/journal/7": {"Counted 6 kWh", "On average 30.12 EUR per MWh"},
		"/journal/8": {"Attested by ada and bo", "9 Oct 2025, 04:00 UTC 0.08 EUR per kWh"},
		"/journal/9": {"8 kWh at 50.63 EUR per MWh (0.05063 EUR per kWh) on average"},
	} {
		text := wordsOf(pageOfSeries(path, series))
		if contains(t, text, wanted...); strings.Contains(text, "77.77") || strings.Contains(text, "for prices") {
			t.Errorf("%s shows the market's own price, or a wait:\n%s", path, text)
		}
	}
}

func TestPagesAroundTheEndsOfASeries(t *testing.T) {
	ended := &api.SeriesSummary{Start: oClock(0), PricedUntil: oClock(8)}
	contains(t, wordsOf(pageOfSeries("/markets", ended)), "no price now The prices ended 9 Oct 2025, 08:00 UTC")
	contains(t, wordsOf(pageOfSeries("/markets/spot", ended)), "New readings wait for prices.")
	contains(t, wordsOf(pageOfSeries("/meters/roof", ended)), "Waits for prices")
	later := &api.SeriesSummary{Start: oClock(10), PricedUntil: oClock(12)}
	contains(t, wordsOf(pageOfSeries("/markets", later)), "77.77 EUR per MWh", "It varies after 9 Oct 2025, 10:00 UTC")
	for _, path := range []string{"/markets/spot", "/meters/roof", "/journal/9"} {
		if page := pageOfSeries(path, nil); strings.Contains(page, `id="prices"`) || strings.Contains(page, "on average") || !strings.Contains(page, "per MWh") {
			t.Errorf("%s of a market without a series:\n%s", path, wordsOf(page))
		}
	}
}

func TestRatesLeaveOutWhatDidNotCount(t *testing.T) {
	first, rejected, jumped, credited := closedReading(1, 1_500), closedReading(2, 9_999), closedReading(3, 52_500), closedReading(4, 52_600)
	first.From, rejected.Paid, jumped.Excluded = &api.Base{Register: 1_000, MeasuredAt: oClock(0)}, nil, 50_000
	credited.Paid, credited.SettlesHeight = nil, new(api.Uint64(9))
	want := []period{{oClock(0), oClock(1), 500}, {oClock(1), oClock(3), 500}, {oClock(3), oClock(4), 100}}
	if got := ratesOf([]api.ClosedReading{credited, jumped, rejected, first}); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Equal widths are equal times, and a time without a value is not drawn as zero.
func TestTimelineLeavesHoles(t *testing.T) {
	line, _ := timeline{from: 100, until: 200, periods: []period{{50, 110, 10}, {110, 150, 0}, {190, 300, 20}}}.paths(1)
	if want := "M0.0 140.0V140.0H100.0V150.0H500.0M900.0 130.0V130.0H1000.0"; line != want {
		t.Errorf("%s, want %s", line, want)
	}
}
