package agreement

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A fund is the cluster of these tests, on 27 December 2026. It has no node.
type fund struct {
	testing.TB
	state
}

func newFund(t testing.TB) fund {
	f := fund{t, stateOf(&genesis.Signed{})}
	f.roles = map[string]string{"grant": "payer", "sola": "provider"}
	f.markets = map[string]api.Market{"energy": {MarketRow: api.MarketRow{Unit: "kWh", UnitPrice: 25}}, "mwh": {MarketRow: api.MarketRow{Unit: "MWh"}}}
	return f
}

// set plans "agreement set" with flags, and with a sheet unless that is empty. It returns the problems, or else the
// warnings and the terms of grant/sola.
func (f fund) set(flags, sheet string) string {
	set, command := flag.NewFlagSet("set", flag.ContinueOnError), setCommand()
	for _, one := range command.Flags {
		if err := one.Apply(set); err != nil {
			f.Fatal(err)
		}
	}
	if flags = "--payer grant " + flags; sheet == "" {
		flags += " --provider sola"
	} else {
		flags += " -"
	}
	if err := set.Parse(strings.Fields(flags)); err != nil {
		f.Fatal(err)
	}
	c := cli.NewContext(&cli.App{Reader: strings.NewReader(sheet), ErrWriter: io.Discard}, set, nil)
	c.Command = command
	p := &plan{state: f.state, c: c, money: phrase.Money{Symbol: "USD", Decimals: 2}, calendar: entered.Calendar{Now: time.Date(2026, 12, 27, 11, 0, 0, 0, time.UTC)}}
	if err := p.addAgreements(f.Context()); err != nil {
		return err.Error()
	}
	if err := p.refusal(); err != nil {
		return err.Error()
	}
	b := p.agreements["grant/sola"]
	if flaw := fsm.CheckForm(&b, nil); flaw != nil && b.Payer != "" && sheet == "" {
		f.Errorf("%s: %s", flags, words.Flaw(flaw))
	}
	var terms []string
	for _, l := range b.Lines {
		price := "market"
		if l.UnitPrice != nil {
			price = fmt.Sprint(*l.UnitPrice)
		}
		terms = append(terms, fmt.Sprintf("%s %s..%s %s", l.Market, dayOrTime(l.From, 0), lastDay(l.Until), price))
	}
	if b.Ceiling != nil {
		terms = append(terms, "ceiling "+b.Ceiling.String())
	}
	if p.unchanged[agreementStep] > 0 {
		terms = append(terms, "unchanged")
	}
	return strings.Join(append(p.warnings, strings.Join(terms, ", ")), "\n")
}

// matches compares a whole result, or only a part of it if want begins with "~".
func matches(got, want string) bool {
	part, is := strings.CutPrefix(want, "~")
	return got == want || is && strings.Contains(got, part)
}

func TestFlagsAmendOnlyWhatTheyName(t *testing.T) {
	const (
		one = "market,provider,from,until,price\nenergy,sola,2026-11-01,2027-10-31,0.12\n"
		two = one + "energy,sola,2027-11-01,,0.10\n"
	)
	for _, test := range []struct {
		before string
		inUse  bool
		flags  string
		want   string
	}{
		{"", false, "--market mwh --from 2026-11 --price 0.0812/kWh --ceiling 500", "mwh 2026-11-01..no end 8120, ceiling 50000"},
		{"", false, "--market energy --from now", "~pays that of market energy, now 0.25 USD per kWh.\nenergy 2026-12-27 11:00:00 UTC..no end market"},
		{"", false, "--market energy --price 0.12", "~--from: it is required"},
		{"", false, "--ceiling 5", "~--market: it is required"},
		{one, true, "--ceiling 0", "energy 2026-11-01..2027-10-31 12, ceiling 0"},
		{one, true, "--ceiling 1,500", "~--ceiling: "},
		{one, true, "--ceiling 5EUR", "~want an amount of USD"},
		{one, true, "--ceiling 99999999999999999999999999", "~more than an agreement can hold"},
		{one, true, "--price 999999999999", "~more than an agreement can hold"},
		{one, true, "--price 0.12 --ceiling none", "energy 2026-11-01..2027-10-31 12, unchanged"},
		{one, true, "--price 0.13", "energy 2026-11-01..2027-10-31 13"},
		{one, true, "--price market", "energy 2026-11-01..2027-10-31 market"},
		{one, false, "--price 0.11", "energy 2026-11-01..2027-10-31 11"},
		{one, true, "--price 0.11", `~--price: "0.11": this is backdated`},
		{one, true, "--until none", "energy 2026-11-01..no end 12"},
		{one, true, "--until 2026-12-26", `~--until: "2026-12-26": this is backdated: after 2026-12-27 00:00:00 UTC`},
		{one, true, "--until 2026-12-27", "energy 2026-11-01..2026-12-27 12"},
		{one, true, "--until now", "~\nenergy 2026-11-01..2026-12-27 12:00:01 UTC 12"},
		{one, true, "--until now --submit", "~\nenergy 2026-11-01..2026-12-27 11:10:01 UTC 12"},
		{one, false, "--until now", "energy 2026-11-01..2026-12-27 11:00:00 UTC 12"},
		{strings.Replace(one, "2027-10-31", "2026-11-30", 1), false, "--until now", "energy 2026-11-01..2026-11-30 12, unchanged"},
		{one, false, "--until 2026-10-31", "~the line would end at 2026-11-01 00:00:00 UTC, but it begins at"},
		{one, false, "--from 2026-11-15", "energy 2026-11-15..2027-10-31 12"},
		{one, true, "--from 2026-11-15", "energy 2026-11-15..2027-10-31 12"},
		{one, true, "--from 2026-10-15", `~--from: "2026-10-15": this is backdated: after 2026-10-15 00:00:00 UTC, market energy would pay 0.12 USD per kWh instead of 0.25`},
		{one, true, "--from 2027-03 --price 0.10", "energy 2026-11-01..2027-02-28 12, energy 2027-03-01..2027-10-31 10"},
		{one, true, "--from 2027-03 --until 2027-03 --price 0", "energy 2026-11-01..2027-02-28 12, energy 2027-03-01..2027-03-31 0, energy 2027-04-01..2027-10-31 12"},
		{one, true, "--from 2028-01", "energy 2026-11-01..2027-10-31 12, energy 2028-01-01..no end 12"},
		{one, false, "--from 2026-10 --price 0.05", "energy 2026-10-01..2026-10-31 5, energy 2026-11-01..2027-10-31 12"},
		{one, false, "--from 2026-10 --until 2026-11-01 --price 0.05", "~--until: \"2026-11-01\": the period from 2026-11-01 overlaps the one from 2026-10-01 until 2026-11-01"},
		{one, true, "--market mwh --from 2027-01 --price 80", "energy 2026-11-01..2027-10-31 12, mwh 2027-01-01..no end 8000"},
		{one, false, "--from 2026-11-01 --remove-line", "~the agreement would have 0 lines"},
		{one + "mwh,sola,2026-11-01,,80\n", true, "--until 2027-06", "energy 2026-11-01..2027-06-30 12, mwh 2026-11-01..2027-06-30 8000"},
		{one + "mwh,sola,2026-11-01,,80\n", true, "--price 90", "~--market: it is required"},
		{two, true, "--price 0.2", "~market energy has 2 lines"},
		{two, true, "--from 2027-11-01 --price 0.09", "energy 2026-11-01..2027-10-31 12, energy 2027-11-01..no end 9"},
		{two, true, "--until 2027-06", "energy 2026-11-01..2027-06-30 12"},
		{two, true, "--from 2027-11-01 --remove-line", "energy 2026-11-01..2027-10-31 12"},
		{two, true, "--from 2027-11-02 --remove-line", "~no line of market energy begins then"},
	} {
		f := newFund(t)
		if test.before != "" {
			f.set("", test.before)
		}
		if test.inUse {
			f.used["grant/sola"] = fsm.Amount{Lo: 4800}
		}
		if got := f.set(test.flags, ""); !matches(got, test.want) {
			t.Errorf("%s:\n got %s\nwant %s", test.flags, got, test.want)
		}
	}
}

func TestSheetsAsPeopleWriteThem(t *testing.T) {
	const want = "mwh 2026-11-01..2027-10-31 8120, ceiling 5000000"
	var workbook bytes.Buffer
	rows := [][]string{{"provider", "market", "from", "until", "price", "ceiling"}, {"sola", "mwh", "2026-11-01", "2027-10-31", "81.20", "50000"}}
	if err := (table.Sheet{Rows: rows, Numbers: []string{"price", "ceiling"}}).Write(&workbook, "a.xlsx"); err != nil {
		t.Fatal(err)
	}
	for _, sheet := range []string{
		workbook.String(),
		"Grants\r\n\r\nCompany;Market;Start;End;Price (USD/kWh);Ceiling USD\r\nsola;mwh;01.11.2026;31.10.2027;0,0812;50.000,00\r\n",
		"provider,market,from,until,Price per kWh,cap\nsola,mwh,11/1/2026,10/31/2027,0.0812,\"50,000.00 USD\"\n",
		"provider,market,from,until,price,unit,ceiling\nsola,mwh,1 Nov 2026,2027-10,0.0812,kWh,50000\n",
		"provider,market,from,until,price ($/kWh),ceiling ($)\nsola,mwh,2026-11,2027-10,$0.0812,\"USD 50,000.00\"\n",
		"provider,market,from,until,Price in USD/kWh,ceiling\nsola,mwh,2026-11,2027-10,0.0812,50000\n",
		"provider,market,from,until,Price per kWh (USD),ceiling\nsola,mwh,2026-11,2027-10,0.0812,50000\n",
		"provider,market,from,until,price,unit,ceiling\nsola,mwh,1 Nov 2026,2027-10,0.0812 USD,USD/kWh,50000\n",
	} {
		if got := newFund(t).set("", sheet); got != want {
			t.Errorf("%.200q: %s", sheet, got)
		}
	}
}

func TestSheetsWithMistakes(t *testing.T) {
	const head = "provider,market,from,until,price,ceiling,unit\n"
	for sheet, want := range map[string]string{
		head + "sola,energy,2026-11-01,2026-11-30,0.12,5,\nsola,energy,2026-12-01,,0.10,5.00,\n": "energy 2026-11-01..2026-11-30 12, energy 2026-12-01..no end 10, ceiling 500",
		head + "sola,energy,2026-12-01,,0.10,,\nsola,energy,2026-11-01,2026-12-01,0.12,,\n":      `~line 2, column from: "2026-12-01": the period from 2026-12-01 overlaps the one from 2026-11-01 until 2026-12-01 in line 3`,
		head + "sola,energy,2026-11-01,,0.12,5,\nsola,mwh,2026-11-01,,80,none,\n":                `~line 3, column ceiling: "none": it contradicts "5" in line 2`,
		head + "sola,energy,2026-11-01,,€0.12,,\n":                                               "~line 2, column price: ",
		head + "sola,energy,2026-11-01,,$,,\n":                                                   "~line 2, column price: ",
		head + "sola,energy,,,0.12,,\n":                                                          "~line 2, column from: it is empty",
		head + "sola,energy,2026-11-01,,,,\n":                                                    "~grant/sola has no price in line 2",
		head + "grant,energy,2026-11-01,,0.12,,\n":                                               `~line 2, column provider: "grant": it has the role payer`,
		head + "So la,energy,2026-11-01,,0.12,,\n":                                               "~did you mean sola?",
		head + "sola,mwh,2026-11-01,,0.12/kWh,,MWh\n":                                            `~line 2, column unit: "MWh": the price "0.12 /kWh" has another unit`,
		head + "sola,energy,2026-11-01,,0.12 EUR,,kWh\n":                                         "~line 2, column price: ",
		head + strings.Repeat("sola,energy,2026-11-01,,0.12,,\n", 65):                            "~the agreement would have 65 lines",
		head + strings.Repeat("sola,energy,2026-11-01,,0.12,,\n", 10_001):                        "~it has 10001 rows",
		head + "sola,mwh,2026-11-01,,80,5,\nsola,energy,2026-11-01,,0.1":                         "~line 3 has fewer cells than headers",
		head + "sola,mwh,2026-11-01,,80\nsola,energy,2026-11-01,,0.12\n":                         "energy 2026-11-01..no end 12, mwh 2026-11-01..no end 8000",
		head + "SOLA,Energy,2026-11-01,,0.12 ¤,5 ¤,\n":                                           "energy 2026-11-01..no end 12, ceiling 500",
		head + "sola,energy,2026-11-01,,0.120000000000005,4.99999999999998,\n":                   "energy 2026-11-01..no end 12, ceiling 500",
		head + "sola,energy,2026-11-01,,0.125,,\n":                                               "~line 2, column price: ",
		head + "sola,energy,2026-11-01,,0.12,50.000,\n":                                          `~"50.000" may have decimals or thousands`,
		head + "sola,energy,2026-11-01,,12%,,\n":                                                 "~line 2, column price: ",
		head + "sola,energy,2026-11-01,,0.12,TRUE,\n":                                            "~line 2, column ceiling: ",
		head + "sola,energy,2026-11-01,,1,\"50,000\",\n":                                         "~with --decimal point: the prices add up to 1; the ceilings add up to 50000\n",
		head + "sola,energy,2026-11-01,,0.12,5,\nTotal,,,,,7,\n":                                 `~-: line 3 has the total "7"`,
		head: "~it has 0 rows",
		"provider,market,from,price,expiry\nsola,energy,2026-11-01,0.12,31.10.2027\n":                      `~the column "expiry" is not read, and none is called "until"`,
		"provider,market,from,price,budget\nsola,energy,2026-11-01,0.12,\"$50,000\"\n":                     `~the column "budget" is not read, and none is called "ceiling"`,
		"provider,market,from,price,signed,until\nsola,energy,2026-11-01,0.12,31.10.2026,\n":               "energy 2026-11-01..no end 12",
		"provider,market,from,price,Currency\nsola,energy,2026-11-01,0.12,EUR\n":                           `~line 2, column currency: "EUR": this cluster pays in USD`,
		"provider,market,from,price,currency\nsola,energy,2026-11-01,0.12,usd\nsola,mwh,2026-11-01,80,$\n": "energy 2026-11-01..no end 12, mwh 2026-11-01..no end 8000",
		"provider,market,from,price,curency\nsola,energy,2026-11-01,0.12,EUR\n":                            `~rename it to "currency"`,
		"provider,market,from,price,Cieling (USD)\nsola,energy,2026-11-01,0.12,5\n":                        `~rename it to "ceiling"`,
		"provider,market,from,price,end_dtae\nsola,energy,2026-11-01,0.12,2027-01\n":                       `~rename it to "until"`,
		"provider,market,from,price,uint\nsola,mwh,2026-11-01,0.12,kWh\n":                                  `~rename it to "unit"`,
		"provider,market,from,price,IBNA\nsola,mwh,2026-11-01,80,DE89\n":                                   `~rename it to "account"`,
		"provider,market,from,price,No,community,notes\nsola,energy,2026-11-01,0.12,1,a,b\n":               "energy 2026-11-01..no end 12",
		"provider,market,from,price,total ceiling\nsola,energy,2026-11-01,0.12,5\n":                        `~the column "total ceiling" is not read`,
		"provider,market,from,tariff\nsola,energy,2026-11-01,0.12\n":                                       `~no column has the header "price"`,
	} {
		if got := newFund(t).set("", sheet); !matches(got, want) {
			t.Errorf("%.200q:\n got %s\nwant %s", sheet, got, want)
		}
	}
}

// The search for similar names compares all known ones, so its work must not grow with the rows.
func TestUnknownNamesTakeLinearWork(t *testing.T) {
	allocations := func(n int) float64 {
		f, sheet := newFund(t), "provider,market,from,price\n"
		for i := range n {
			f.roles[fmt.Sprint("known-", i)] = "provider"
			sheet += fmt.Sprintf("Unknown %d,energy,2026-11-01,0.12\n", i)
		}
		return testing.AllocsPerRun(1, func() { f.set("", sheet) })
	}
	if few, many := allocations(100), allocations(400); many > 6*few {
		t.Errorf("%.0f allocations for 100 rows, and %.0f for 400", few, many)
	}
}

func TestASheetReplacesLinesAndKeepsTheCeiling(t *testing.T) {
	f := newFund(t)
	f.set("--ceiling 5 --from 2026-11", "provider,market,price\nsola,energy,0.12\nsola,mwh,80\n")
	want := "energy 2026-11-01..no end 12, ceiling 500"
	if got := f.set("", "provider,market,from,price,ceiling\nsola,energy,2026-11,0.12,\n"); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestABarePriceFarFromTheMarket(t *testing.T) {
	for flags, want := range map[string]string{
		"--market mwh --price 0.12":     "~The price 0.12 is read as 0.12 USD per MWh",
		"--market energy --price 120":   "~is read as 120.00 USD per kWh, but market energy pays 0.25 USD per kWh",
		"--market mwh --price 0.12/MWh": "mwh 2026-11-01..no end 12",
		"--market mwh --price 20":       "mwh 2026-11-01..no end 2000",
		"--market mwh --price 0":        "mwh 2026-11-01..no end 0",
	} {
		f := newFund(t)
		f.markets["mwh"] = api.Market{MarketRow: api.MarketRow{Unit: "MWh", UnitPrice: 8120}}
		if got := f.set("--from 2026-11 "+flags, ""); !matches(got, want) {
			t.Errorf("%s:\n got %s\nwant %s", flags, got, want)
		}
	}
}

// The former price of a market with a series is neither shown, nor a measure.
func TestAMarketWithASeries(t *testing.T) {
	const own = "market,provider,from,price\nmwh,sola,2026-11-01,90\n"
	november, march := time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC), time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		start               time.Time
		before, flags, want string
	}{
		{november, "", "--from 2026-12", "~pays that of market mwh, varying by its series."},
		{march, "", "--from 2026-12", "~now 10.00 USD per MWh (0.01 USD per kWh) and varying after 2027-03-01 00:00:00 UTC."},
		{november, "", "--from 2026-12 --price 1200", "mwh 2026-12-01..no end 120000"},
		{november, own, "--price market", "mwh 2026-11-01..no end market"}, // the trial refuses it
		{november, own, "--price 80", "~this is backdated"},
	} {
		f := newFund(t)
		f.markets["mwh"] = api.Market{MarketRow: api.MarketRow{Unit: "MWh", UnitPrice: 1000}, Series: &api.SeriesSummary{Start: test.start.UnixMilli()}}
		if test.before != "" {
			f.set("", test.before)
			f.used["grant/sola"] = fsm.Amount{Lo: 4800}
		}
		if got := f.set("--market mwh "+test.flags, ""); !matches(got, test.want) {
			t.Errorf("%s:\n got %s\nwant %s", test.flags, got, test.want)
		}
	}

	spot := api.Market{MarketRow: api.MarketRow{Market: "spot", UnitPrice: 1000}, Series: &api.SeriesSummary{Start: november.UnixMilli()}}
	lines := []api.AgreementLine{{Market: "spot", Unit: "MWh", Until: march.UnixMilli()}, {Market: "spot", Unit: "MWh", From: march.UnixMilli(), UnitPrice: new(api.Uint64(7860))}}
	shown := linesTable(phrase.Money{Symbol: "USD", Decimals: 2}, lines, []api.Market{spot}, march, terminal.None)
	if !strings.Contains(shown, "the market's, varying by its series") || !strings.Contains(shown, "kWh), but nothing while") || strings.Contains(shown, "10.00") {
		t.Errorf("the lines are shown as\n%s", shown)
	}
}

func FuzzSheet(f *testing.F) {
	f.Add("provider,market,from,until,price,ceiling,unit\nsola,mwh,2026-11-01,2026-11-30,0.12,5,kWh\n")
	f.Fuzz(func(t *testing.T, sheet string) {
		if lower := strings.ToLower(sheet); strings.Contains(lower, "key") || strings.Contains(lower, "document") || strings.Contains(lower, "contract") {
			t.Skip("these columns open files")
		}
		newFund(t).set("", sheet)
	})
}
