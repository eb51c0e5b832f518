package prices

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/pricefile"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// at returns the time of an hour in these tests. The present is hour 10.
func at(hour int) int64 { return 1_780_272_000_000 + int64(hour)*3_600_000 }

var euro = phrase.Money{Symbol: "EUR", Decimals: 2}

// hourly returns a file with one price for each hour from the first on.
func hourly(t *testing.T, first int, prices ...int) pricefile.File {
	t.Helper()
	var text strings.Builder
	for i, price := range prices {
		fmt.Fprintf(&text, "%s,%s,%d\n", flagTime(at(first+i)), flagTime(at(first+i+1)), price)
	}
	f, err := pricefile.Options{Money: euro, MarketUnit: "MWh"}.Read([]byte(text.String()))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestPlan(t *testing.T) {
	series := oracle.Series{Start: at(0), Steps: []oracle.Step{{Until: at(12), UnitPrice: 5000}, {Until: at(40), UnitPrice: 6000}}}
	short := oracle.Series{Start: at(0), Steps: series.Steps[:1]}
	flat := new(uint64(7000))
	for name, c := range map[string]struct {
		change
		want string // the hour of from, and each step's last hour and price
	}{
		"begin after the approvals": {change{}, "35"},
		"begin with a file":         {change{file: hourly(t, 34, 50, 60, 70)}, "35 36:6000 37:7000"},
		"file ends too early":       {change{file: hourly(t, 20, 50)}, "no prices for the period"},
		"only the highest price":    {change{series: series}, "end"},
		"a repeated beginning":      {change{series: series, from: at(20)}, "has a series already"},
		"cut":                       {change{series: series, cut: true}, "35"},
		"nothing to cut":            {change{series: short, cut: true}, "has no steps after"},
		"flat after the approvals":  {change{series: series, flat: flat}, "35 end:7000"},
		"flat from the end":         {change{series: short, flat: flat}, "12 end:7000"},
		"flat before the start":     {change{series: oracle.Series{Start: at(50)}, flat: flat, from: at(36), until: at(37)}, "before the series starts"},
		"supply":                    {change{series: short, file: hourly(t, 9, 50, 50, 50, 50, 70)}, "12 13:5000 14:7000"},
		"repair":                    {change{series: series, file: hourly(t, 19, 60, 65)}, "20 21:6500 40:6000"},
		"repair and cut":            {change{series: series, file: hourly(t, 19, 60, 65), cut: true}, "20 21:6500"},
		"known steps":               {change{series: series, file: hourly(t, 11, 50, 60)}, "end"},
		"known steps and cut":       {change{series: series, file: hourly(t, 11, 50, 60), cut: true}, "13"},
		"another past":              {change{series: short, file: hourly(t, 8, 50, 51, 50, 50, 70)}, "line 2 gives 51.00 EUR"},
		"hole":                      {change{series: short, file: hourly(t, 13, 50)}, "a series has no holes"},
		"too high":                  {change{series: short, file: hourly(t, 12, 50, 501)}, "line 2 gives 501.00 EUR"},
	} {
		ch := c.change
		ch.money, ch.Unit, ch.UnitPrice, ch.LastReading = euro, "MWh", 8000, 1
		ch.highest, ch.earliest, ch.approved = 50_000, at(10), at(35)
		if ch.until == 0 {
			ch.until = words.Forever
		}
		from, steps, err := ch.plan()
		got := hourOf(from)
		for _, s := range steps {
			got += fmt.Sprintf(" %s:%d", hourOf(s.Until), s.UnitPrice)
		}
		if (err == nil && got != c.want) || (err != nil && (len(c.want) < 5 || !strings.Contains(err.Error(), c.want))) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func hourOf(ms int64) string {
	if ms == words.Forever {
		return "end"
	}
	return fmt.Sprint((ms - at(0)) / (at(1) - at(0)))
}

func TestVoteStands(t *testing.T) {
	open := []api.PriceStep{{Until: at(14), UnitPrice: 5000}}
	b := ballot{result: voteResult{Oracle: "olga"}, prices: api.Prices{
		Series: &api.SeriesSummary{PricedUntil: at(12)}, Required: 2,
		Votes: []api.PriceVote{{Oracle: "olga", Weight: 1, Steps: open}, {Oracle: "omar", Weight: 1}},
	}}
	for step, want := range map[oracle.Step]bool{
		{Until: at(14), UnitPrice: 5000}: true, {Until: at(13), UnitPrice: 5000}: true,
		{Until: at(15), UnitPrice: 5000}: false, {Until: at(14), UnitPrice: 5001}: false,
	} {
		if got := b.stands([]oracle.Step{step}); got != want {
			t.Errorf("%v: got %v", step, got)
		}
	}
	if b.prices.Votes[0].Weight = 2; b.stands([]oracle.Step{{Until: at(14), UnitPrice: 5000}}) {
		t.Error("a vote that has become enough is not sent again")
	}
}

func TestWeightsThatWaitForTheirEpochAreNamed(t *testing.T) {
	m := market{Market: api.Market{Oracles: []api.OracleWeight{{Oracle: "olga", Weight: 1}, {Oracle: "omar", Weight: 1}}}}
	if got := m.votesText(api.Prices{}, 0); got != "From the next epoch on, olga and omar can vote.\n" {
		t.Error(got)
	}
	if got := m.newOracles(api.Prices{Votes: []api.PriceVote{{Oracle: "olga"}}}); len(got) != 1 || got[0] != "omar" {
		t.Error(got)
	}
}
