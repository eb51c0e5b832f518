package explorer

import (
	"context"
	"encoding/json"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/zone"
)

// energyNow is 1 December in Berlin, and still 30 November in UTC.
var energyNow = time.Date(2026, 11, 30, 23, 30, 0, 0, time.UTC)

// energyPage draws a page from invented answers, except for the count. Without series, the node lacks its route.
func energyPage(t *testing.T, path, browserZone string, series ...api.DeliveredSeries) (text, markup string) {
	t.Helper()
	invented := newInventedAPI(t)
	read := func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		switch {
		case path == string(api.GetAsset):
			return json.Marshal(api.Asset{Symbol: "EUR", Decimals: 2})
		case path == string(api.GetReader):
			return json.Marshal(api.Reader{Everything: true})
		case path != string(api.GetDelivered):
			return invented.read(ctx, path, query)
		case series == nil:
			return nil, &api.Problem{Status: http.StatusNotFound}
		case query.Get("zone") == "America/Nuuk":
			return nil, &api.Problem{Status: http.StatusBadRequest, Code: string(fsm.MalformedPayload)}
		case query.Get("zone") == "":
			return json.Marshal(api.Delivered{Zone: "UTC", Series: series})
		}
		return json.Marshal(api.Delivered{Zone: query.Get("zone"), Series: series})
	}
	r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	r.AddCookie(&http.Cookie{Name: zone.Cookie, Value: browserZone})
	New(Config{Read: read, Clock: func() time.Time { return energyNow }}).ServeHTTP(w, r)
	markup = w.Body.String()
	return html.UnescapeString(strings.Join(strings.Fields(tags.ReplaceAllString(markup, " ")), " ")), markup
}

// oneDay has the units of 30 November, and those of October.
func oneDay(unit string) api.DeliveredSeries {
	return api.DeliveredSeries{
		Meter: "energy", Unit: unit, Markets: []string{"of-" + unit},
		Days:   []api.DeliveredPeriod{{Period: "2026-11-30", Units: "9.27", Gross: "111", Net: "110"}},
		Months: []api.DeliveredPeriod{{Period: "2026-10", Units: "314", Gross: "3768", Net: "3730"}, {Period: "2026-11", Units: "9.27", Gross: "111", Net: "110"}},
	}
}

func TestDaysAreThoseOfTheReader(t *testing.T) {
	for browserZone, wanted := range map[string][]string{
		"Europe/Berlin": {"Delivered yesterday 9.27 kWh", "measuring, in Europe/Berlin"},
		"":              {"Delivered today so far 9.27 kWh", "measuring, in UTC"},
		"../Berlin":     {"measuring, in UTC"},
		"America/Nuuk":  {"measuring, in UTC"}, // the node does not know it
	} {
		for path, money := range map[string]string{"/meters/energy": "Earned 1.10 EUR", "/markets/energy": "Worth 1.11 EUR", "/payers/energy": "Worth 1.11 EUR"} {
			text, markup := energyPage(t, path, browserZone, oneDay("kWh"))
			_, amount, _ := strings.Cut(money, " ")
			contains(t, markup, "<title>30 November: 9.27 kWh, "+amount+"</title>")
			contains(t, text, append(wanted, "In 30 days 9.27 kWh "+money, "spans midnight evenly by time")...)
		}
	}
}

func TestADayThatIsSettledInPartSaysSo(t *testing.T) {
	s := oneDay("kWh")
	for until, want := range map[time.Duration]string{-10*time.Hour - 30*time.Minute: "yesterday until 14:00 9.27", -30 * time.Minute: "yesterday 9.27"} {
		s.Until = energyNow.Add(until).UnixMilli()
		text, _ := energyPage(t, "/meters/energy", "Europe/Berlin", s)
		contains(t, text, want)
	}
}

func TestMonthsHaveEachUnitApart(t *testing.T) {
	text, _ := energyPage(t, "/providers/energy", "UTC", oneDay("kWh"), oneDay("GJ"))
	contains(t, text, "In 30 days 9.27 kWh Earned 1.10 EUR", "In of-GJ Delivered today so far 9.27 GJ",
		"November 2026 9.27 kWh of-kWh 9.27 GJ of-GJ 2.20 EUR 0.00 EUR", "October 2026 314 kWh of-kWh 314 GJ of-GJ",
		"in the month of booking, in UTC")
}

func TestListsOfMetersHaveTheSameCount(t *testing.T) {
	text, _ := energyPage(t, "/payers/energy", "UTC", oneDay("kWh"))
	contains(t, text[strings.Index(text, "what they cost this month"):], "9.27 kWh 1.11 EUR")
	for _, path := range []string{"/meters", "/providers/energy"} {
		_, markup := energyPage(t, path, "Europe/Berlin", oneDay("kWh"))
		contains(t, markup, "The last 7 days: nothing, nothing, nothing, nothing, nothing, 9.27 kWh, nothing", `data-zone="Europe/Berlin"`)
	}
}

func TestAnOlderNodeShowsNoOtherCount(t *testing.T) {
	for _, path := range []string{"/meters/energy", "/markets/energy", "/providers/energy", "/payers/energy"} {
		text, _ := energyPage(t, path, "UTC")
		contains(t, text, "This node runs an older release")
		lacks(t, text, "In 30 days", "7 days UTC", "cost this month", "could not read")
	}
}

func TestTheCountStaysText(t *testing.T) {
	s := oneDay(hostile)
	s.Months = append(s.Months, api.DeliveredPeriod{Period: "2026-09", Units: hostile, Gross: hostile, Net: hostile})
	for _, path := range []string{"/meters", "/meters/energy", "/providers/energy", "/payers/energy"} {
		_, markup := energyPage(t, path, "UTC", s)
		contains(t, markup, "9.27")
		lacks(t, markup, "<script>alert", "<img")
	}
}

func TestTheOwnProgramKnowsItsComputersZone(t *testing.T) {
	_ = time.Local.String() // Go reads the variable once, and other tests must not get one of these zones
	for variable, want := range map[string]string{
		"Asia/Kolkata": "Asia/Kolkata", ":/usr/share/zoneinfo/Europe/Berlin": "Europe/Berlin", "Etc/UTC": "UTC", "CET-1CEST,M3.5.0,M10.5.0/3": "UTC", "": "UTC",
	} {
		t.Setenv("TZ", variable)
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		own, node := New(Config{Own: true, Clock: time.Now}).visit(r).zone(), New(Config{Clock: time.Now}).visit(r).zone()
		if own != want || node != "UTC" {
			t.Errorf("TZ=%s: %s, and %s on a node", variable, own, node)
		}
	}
}

func TestAnAxisOmitsALongUnit(t *testing.T) {
	for unit, want := range map[string]string{"kWh": ">5 kWh</text>", "impressions": ">5</text>"} {
		_, markup := energyPage(t, "/markets/energy", "", oneDay(unit))
		contains(t, markup, want)
	}
}
