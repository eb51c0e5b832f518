package pricefile

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
)

var (
	inEuros = Options{Money: phrase.Money{Symbol: "EUR", Decimals: 2}, MarketUnit: "MWh"}
	noon    = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
)

// hours returns a file with one row for each price, from noon on.
func hours(separator string, prices ...string) (text string) {
	at := func(hour int) string { return noon.Add(time.Duration(hour) * time.Hour).Format(time.RFC3339) }
	for i, price := range prices {
		text += at(i) + separator + at(i+1) + separator + price + "\n"
	}
	return text
}

// withColumns returns a file with further columns after the price.
func withColumns(titles string, cells ...string) string {
	return "start,end,price," + titles + "\n" + hours(",", cells...)
}

func with(change func(*Options)) Options {
	o := inEuros
	change(&o)
	return o
}

func stated(unit string) Options { return with(func(o *Options) { o.PriceUnit = unit }) }

func TestPrices(t *testing.T) {
	contract := with(func(o *Options) { o.Factor, o.Markup = big.NewRat(95, 100), -150 })
	for name, c := range map[string]struct {
		options Options
		text    string
		want    []uint64
	}{
		"signs":               {inEuros, hours(",", "80.50", "-0.001", "0", "-0.00", "0.004", "−3", "+2"), []uint64{8050, 0, 1, 1, 1, 0, 200}},
		"no floats":           {inEuros, hours(",", "1.15", "80.49999999999999", "1e-05", "80.129"), []uint64{115, 8050, 1, 8012}},
		"rounded once":        {contract, hours(",", "100.019", "1", "-1"), []uint64{9351, 1, 0}},
		"fixed unless <0":     {with(func(o *Options) { o.Factor, o.Markup = new(big.Rat), 7860 }), hours(",", "12", "-1"), []uint64{7860, 0}},
		"commas":              {inEuros, hours(";", "-5,5", "1.080,25", "80,125"), []uint64{0, 108025, 8012}},
		"mark of negatives":   {inEuros, hours("\t", "-5,5", "80,125"), []uint64{0, 8012}},
		"header":              {inEuros, "Day-ahead prices\nStart,End,Price\n" + hours(",", "80"), []uint64{8000}},
		"unknown header":      {inEuros, "von;bis;Preis [€/MWh]\n" + hours(";", "80"), []uint64{8000}},
		"other order":         {inEuros, "price_eur_kwh,zone,end_utc,start_utc\n0.08,DE,2026-06-01 13:00 UTC,2026-06-01 12:00+00:00\n", []uint64{8000}},
		"unit in header":      {inEuros, "start,end,price (ct/kWh)\n" + hours(",", "8.05"), []uint64{8050}},
		"size in header":      {inEuros, "start,end,price per kWh\n" + hours(",", "0.08"), []uint64{8000}},
		"unit in title":       {inEuros, "All prices in ct/kWh\nstart,end,price\n" + hours(",", "8.05"), []uint64{8050}},
		"title in words":      {inEuros, "All prices in ct (per kWh).\n" + hours(",", "8.05"), []uint64{8050}},
		"title of volumes":    {inEuros, "ALL volumes in kWh and prices in EUR je MWh\n" + hours(",", "80"), []uint64{8000}},
		"title without money": {inEuros, "Top day-ahead prices per MWh\nstart,end,price_all_in\n" + hours(",", "80"), []uint64{8000}},
		"unit of a volume":    {inEuros, withColumns("volume,unit", "80.5,1200,kWh"), []uint64{8050}},
		"size and flag":       {stated("ct/kWh"), withColumns("unit", "8.05,kWh"), []uint64{8050}},
		"title with initials": {inEuros, "Day-ahead price / MWh (C) S&P, in top hours provisional\n" + hours(",", "80"), []uint64{8000}},
		"plural":              {inEuros, withColumns("unit", "80,Euros/MWh"), []uint64{8000}},
		"underscore":          {inEuros, withColumns("unit", "0.08,EUR_kWh"), []uint64{8000}},
		"title alone":         {inEuros, "Prices in ct/kWh\n" + hours(",", "8.05"), []uint64{8050}},
		"column unit":         {inEuros, withColumns("Unit", "8.05,ct/kWh", "7,"), []uint64{8050, 7000}},
		"column currency":     {inEuros, withColumns("unit,currency", "0.08,kWh,EUR"), []uint64{8000}},
		"converted":           {with(func(o *Options) { o.PriceUnit, o.Factor = "EUR/MWh", big.NewRat(1, 4) }), withColumns("currency", "320,PLN"), []uint64{8000}},
		"unit in flag":        {stated("ct/MWh"), hours(",", "8050"), []uint64{8050}},
		"whole last line":     {inEuros, strings.TrimSpace(hours(",", "80.5", "70.25")), []uint64{8050, 7025}},
		"doubled hour, descending": {
			inEuros, "2026-10-25T02:00+01:00,2026-10-25T03:00+01:00,2\n2026-10-25T02:00+02:00,2026-10-25T02:00+01:00,1\n", []uint64{100, 200},
		},
		"missing hour": {inEuros, "2026-03-29T01:00+01:00,2026-03-29T02:00+01:00,1\n2026-03-29T03:00+02:00,2026-03-29T04:00+02:00,2\n", []uint64{100, 200}},
	} {
		f, err := c.options.Read([]byte(c.text))
		var got []uint64
		for _, r := range f.Rows {
			got = append(got, r.UnitPrice)
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, c.want)
		}
	}
}

func TestRefusals(t *testing.T) {
	for text, want := range map[string]string{
		"":                        "the file is empty",
		"start,end,price\n":       "no line has a start",
		"<html>Too many requests": "a web page",

		"2026-06-01 12:00,2026-06-01 13:00,80\n":                     "line 1: the start \"2026-06-01 12:00\" has no offset",
		"2026-06-01 12:00 CET,2026-06-01 13:00 CET,80\n":             "has no offset",
		"01/06/2026 12:00+02:00,01/06/2026 13:00+02:00,80\n":         "several days",
		"2026-10-25T02:45+01:00,2026-10-25T02:00+01:00,80\n":         "is not after the start",
		"2026-13-01T12:00Z,2026-13-01T13:00Z,1\n" + hours(",", "80"): "line 1",

		hours(",", "1") + "2026-06-01T14:00Z,2026-06-01T15:00Z,1\n": "line 2: there is a hole from 2026-06-01 13:00:00 UTC",
		hours(",", "1") + hours(",", "1"):                           "line 2 overlaps line 1",
		hours(",", "1") + "2026-06-01T13:00Z,2026-06-0":             "line 2 may be cut off",
		strings.TrimSuffix(hours(",", "80.25", "70.25"), "5\n"):     "line 2 may be cut off",
		strings.TrimSuffix(hours(",", "80", "70"), "0\n"):           "line 2 may be cut off",
		hours(",", "80", "null", "70"):                              "line 2: the price \"null\" is not a number",
		hours(",", "", "70"):                                        "line 1: the price \"\" is not a number",
		hours(",", "80", "", "70"):                                  "line 2: the price \"\" is not a number",
		hours(",", "80", "5 EUR"):                                   "line 2: the price",
		hours(",", "80,50"):                                         "line 1 has more cells",
		hours(";", "80;50"):                                         "line 1 has more than three cells",
		hours("\t", "1,250"):                                        "may have decimals or thousands",
		hours(";", "80,5", "-70.5"):                                 "line 2: the column has decimal points and decimal commas",
		hours(",", "1e30"):                                          "too high",
		"start,end,price (SEK/MWh)\n" + hours(",", "800"):           "another currency",
		withColumns("unit", "35.00,c€/kWh"):                         "another currency",
		"Prices in zł/MWh\n" + hours(",", "400"):                    "another currency",
		"Day-ahead prices (SEK)\n" + hours(",", "800"):              "another currency",
		"Currency,PLN\n" + hours(",", "400"):                        "another currency",
		"Prices (£)\n" + hours(",", "70"):                           "another currency",
		"Prices in kr./MWh\n" + hours(",", "600"):                   "another currency",
		"Prices in sek\n" + hours(",", "800"):                       "another currency",
		"Preise in Cent\n" + hours(",", "8"):                        "another currency",
		"Prices in SEK\n" + hours(",", "800"):                       "line 1: the title",
		"start,end,price_usd\n" + hours(",", "80"):                  "another currency",
		"start,end,price (ct)\n" + hours(",", "8"):                  "another currency",
		withColumns("currency", "80,EUR", "320,PLN"):                "line 3: the unit \"PLN\" has another currency",
		withColumns("currency,unit", "320,DKK,MWh"):                 "another currency",
		withColumns("unit", "80,EUR/MWh", "8,ct/kWh"):               "line 3: the unit \"ct/kWh\" contradicts",
		"start,end,price net,price gross\n" + hours(",", "80,95"):   "must name each",
	} {
		if _, err := inEuros.Read([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	for unit, want := range map[string]string{"EUR/MWh": "contradicts", "USD/MWh": "want the cluster's currency", "EUR": "want the cluster's currency"} {
		if _, err := stated(unit).Read([]byte("start,end,ct/kWh\n" + hours(",", "8"))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--price-unit %s: got %v, want %q", unit, err, want)
		}
	}
}

func TestParseFactor(t *testing.T) {
	if factor, err := ParseFactor("0.95"); err != nil || factor.Cmp(big.NewRat(19, 20)) != 0 {
		t.Errorf("got %v, %v", factor, err)
	}
	for _, text := range []string{"", "95%", "0,95", "-1", "1/3", "1e9"} {
		if _, err := ParseFactor(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestCheckUnit(t *testing.T) {
	const hour = 3_600_000
	start := noon.UnixMilli()
	series := func(price uint64) oracle.Series {
		return oracle.Series{Start: start - 24*hour, Steps: []oracle.Step{{Until: start + hour, UnitPrice: price}}}
	}
	withMarkup := with(func(o *Options) { o.Markup = 3000 })
	for name, c := range map[string]struct {
		options Options
		series  oracle.Series
		prices  []string
		want    string
	}{
		"usual":              {inEuros, oracle.Series{}, []string{"60", "-5", "140"}, ""},
		"for a kWh":          {inEuros, oracle.Series{}, []string{"0.06", "0.14"}, "line 2: one of the higher prices"},
		"cents for a kWh":    {inEuros, series(9000), []string{"9", "14"}, "smaller unit"},
		"cents with a spike": {inEuros, series(9000), []string{"9", "8", "93", "14", "7"}, "smaller unit"},
		"a sunny day":        {inEuros, series(9000), []string{"70", "0", "-1", "0", "2", "0", "0", "90"}, ""},
		"behind a markup":    {withMarkup, series(9000), []string{"0.06", "0.14"}, "smaller unit"},
		"cents for a MWh":    {inEuros, series(9000), []string{"9000", "14000"}, "in cents"},
		"cheap after a past": {inEuros, series(900), []string{"3", "4"}, ""},
		"cheap and stated":   {stated("EUR/MWh"), series(9000), []string{"0.06", "0.14"}, ""},
		"dear and repeated":  {inEuros, series(9000), []string{"90", "3000", "3500"}, ""},
		"a repeated floor":   {inEuros, series(0), []string{"-0.01", "0.14"}, "smaller unit"},
	} {
		f, err := c.options.Read([]byte(hours(",", c.prices...)))
		if err != nil {
			t.Fatal(err)
		}
		if err = f.CheckUnit(c.series, 8000); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte("start,end,price (ct/kWh)\n" + hours(",", "8.05", "-1", "1e2")))
	f.Add([]byte(hours(";", "1.080,25", "(5)", "80,125", "80,125")))
	f.Fuzz(func(t *testing.T, content []byte) {
		file, err := inEuros.Read(content)
		if err != nil {
			return
		}
		_ = file.CheckUnit(oracle.Series{}, 8000)
		steps := file.Steps(0, file.Until())
		series := oracle.Series{Start: file.From(), Steps: steps}
		if ref := oracle.PricesOf("spot", file.From(), steps[:min(len(steps), oracle.MaxStepsPerCommand)]).Validate(); ref != nil {
			t.Fatal(ref)
		}
		for _, r := range file.Rows {
			first, _ := series.At(r.From + 1)
			if last, _ := series.At(r.Until); first != last || last.UnitPrice != r.UnitPrice {
				t.Fatalf("line %d has %d, but its steps are %v and %v", r.Line, r.UnitPrice, first, last)
			}
		}
	})
}
