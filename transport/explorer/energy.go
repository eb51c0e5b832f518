package explorer

import (
	"math/big"
	"net/http"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/zone"
)

// energy is the one count of delivered units, by the time of measuring. All such figures of the pages come from it.
type energy struct {
	Series []energySeries // one for each unit or meter that has a figure in the last months
	Zone   string         // of the days and months; "" if the count could not be read
	Older  bool           // the node's release lacks the count
}

// energySeries has the days and months of one unit or meter.
type energySeries struct {
	api.DeliveredSeries
	Zone  string
	Name  string // its markets, if the count has several units
	frame frame
	in    *time.Location
	today time.Time // a [zone.Date]
	net   bool      // the money is without the fee
}

// A figure is the units of a time with their money, for people.
type figure struct {
	Units, Worth string
	Some         bool // whether there are units or money
}

const (
	chartDays = 30
	weekDays  = 7
)

// energy reads the count of a provider, payer or market. The money of a provider is without the fee.
func (v *visit) energy(f frame, kind, name string) energy {
	return v.readEnergy(f, kind == api.KindProvider, kind, name, "months", decimalText(shownMonths))
}

// energyOfMeters reads the count of some meters. As in their readings, only a payer sees the money with the fee.
// Further parameters follow as pairs.
func (v *visit) energyOfMeters(f frame, meters []string, parameters ...string) energy {
	return v.readEnergy(f, !f.Paying, append(parameters, "meters", strings.Join(meters, ","))...)
}

// readEnergy reads a count in the reader's zone. Parameters of the API follow as pairs.
func (v *visit) readEnergy(f frame, net bool, parameters ...string) (out energy) {
	place := v.zone()
	if !f.ShowsGateways() {
		place = time.UTC.String() // as the months of claims
	}
	query := stale(append(parameters, "zone", place)...)
	_, err := try(v, api.GetDelivered, query)
	if isRefusedFilter(err) { // the node does not know the zone
		query.Del("zone")
	}
	out.Older = refusedWith(err, http.StatusNotFound)
	found := newer(v, api.GetDelivered, query)
	in, err := zone.Load(found.Zone)
	if err != nil {
		return out
	}
	out.Zone = found.Zone
	for _, s := range found.Series {
		series := energySeries{DeliveredSeries: s, Zone: found.Zone, frame: f, in: in, today: zone.Date(f.now, in), net: net}
		if len(found.Series) > 1 {
			series.Name = strings.Join(s.Markets, ", ")
		}
		out.Series = append(out.Series, series)
	}
	return out
}

// Month is the figure of this month.
func (s energySeries) Month() figure { return s.month(s.today) }

// Week is the figure of the last seven days, with today.
func (s energySeries) Week() figure { return s.lastDays(weekDays) }

// Whole is the figure of the days in the chart.
func (s energySeries) Whole() figure { return s.lastDays(chartDays) }

func (s energySeries) month(date time.Time) figure {
	return s.figure(periodIn(s.Months, date.Format(monthLayout)))
}

func (s energySeries) lastDays(count int) figure {
	var list []api.DeliveredPeriod
	for ago := range count {
		list = append(list, s.day(ago))
	}
	return s.figure(list...)
}

// day returns the figures of some days ago.
func (s energySeries) day(ago int) api.DeliveredPeriod {
	return periodIn(s.Days, s.today.AddDate(0, 0, -ago).Format(time.DateOnly))
}

func periodIn(list []api.DeliveredPeriod, name string) api.DeliveredPeriod {
	for _, p := range list {
		if p.Period == name {
			return p
		}
	}
	return api.DeliveredPeriod{Period: name, Units: "0", Gross: "0", Net: "0"}
}

// MoneyName says whether the money has the fee in it.
func (s energySeries) MoneyName() string {
	if s.net {
		return "Earned"
	}
	return "Worth"
}

func (s energySeries) money(p api.DeliveredPeriod) string {
	if s.net {
		return p.Net
	}
	return p.Gross
}

// figure adds up periods before it rounds.
func (s energySeries) figure(periods ...api.DeliveredPeriod) figure {
	units, worth := new(big.Rat), "0"
	for _, p := range periods {
		n, isNumber := new(big.Rat).SetString(p.Units)
		if !isNumber {
			return figure{Units: noNumber, Worth: noNumber, Some: true}
		}
		units.Add(units, n)
		worth = total(worth, s.money(p))
	}
	text := strings.TrimSuffix(strings.TrimRight(units.FloatString(oracle.MaxDecimals), "0"), ".")
	return figure{Units: s.frame.Measured(text, s.Unit), Worth: s.frame.Amount(worth), Some: units.Sign() != 0 || worth != "0"}
}
