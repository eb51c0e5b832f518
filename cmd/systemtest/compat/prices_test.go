//go:build system

package compat

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// lastOfRules3 is the newest release that knows only rules 3.
const lastOfRules3 = "ff9df6f8"

// suitsASeries are the flags of a market in MWh whose settlements stay open and held during a test.
const suitsASeries = " --from-start --unit MWh --unit-price 60.00 --mode batch --batch-interval 7d --expiry 1d --dispute-window 7d" +
	" --max-reading-age 800d --max-gap 1d --max-pending-per-meter 200"

// Three oracles attest a week of prices from their files, through a day of 25 hours, a wrong file, late prices, a frozen
// device, an exchange and a dispute. Each provider gets the cents of an independent calculator.
func TestWeekOfPrices(t *testing.T) {
	t.Parallel()
	s := newPriceSite(t, toolset{program: rig.Program(), gateway: build(t, root, "./deploy/examples/go")})
	s.startAgents()
	w := s.beginWeek()
	for day := range weekDays {
		w.live(day, nil)
	}
	w.checkMoney()
	w.findTheMover()
	w.audit()
}

// The same week runs on a committee of the last release that is upgraded with readings in flight. It has a rolling restart
// and a recovery, each with open readings and spans. Agents, gateways and verifiers stay those of the release.
func TestUpgradeToAWeekOfPrices(t *testing.T) {
	t.Parallel()
	s := newPriceSite(t, toolsOf(t, lastOfRules3))
	s.startAgents()
	finishOldMeter := s.upgradeWithReadingsInFlight()
	w := s.beginWeek()
	interruptions := map[int]func(){longDay: s.restartNodes, disputeDay: s.recover}
	for day := range weekDays {
		w.live(day, interruptions[day])
	}
	w.calculators["sunny"].cents += finishOldMeter()
	w.checkMoney()
	w.findTheMover()
	w.verifyWithTheRelease()
	w.audit()
}

// upgradeWithReadingsInFlight upgrades the nodes while a meter of the market compute has an open span and an open
// reading. That market then begins a series. The result sends a reading that spans the start, and returns the cents that
// the meter must earn.
func (s *priceSite) upgradeWithReadingsInFlight() (finish func() uint64) {
	const seriesPrice, skew = 9_000, 20 * time.Second
	first := time.Now().Truncate(time.Second).Add(-time.Hour)
	var start time.Time
	c := &calculator{tick: time.Second, base: first, price: func(at time.Time) uint64 {
		if start.IsZero() || at.Before(start) {
			return flatPrice
		}
		return seriesPrice
	}}
	send := func(at time.Time, register uint64) *rig.Process {
		c.read(at, register)
		return s.startGateway("compute", "sunny", []string{fmt.Sprintf("old-roof,%d,%s", register, at.Format(time.RFC3339))})
	}
	s.clients.Expect(0, "market set --market compute --skew "+skew.String()+suitsASeries+admins)
	s.write("old.csv", "meter,provider,payer,capacity,interval,decimals,start\nold-roof,sunny,city,10kW,15m,6,0\n")
	s.clients.Expect(0, "meter register --market compute --file old.csv --counts-from "+first.Format(time.RFC3339)+admins)
	gateway := send(first.Add(20*time.Minute), 3_000)
	s.awaitCredited("compute", c.base)
	gateway.Kill()
	rig.Stop(s, s.agents...)
	gateway = send(first.Add(40*time.Minute), 6_100)
	s.awaitPending("compute")

	s.restartNodes()
	s.raiseRules(s.Shell)
	start = time.Now().Truncate(time.Second).Add(2 * skew)
	s.write("flat.csv", fmt.Sprintf("start,end,price\n%s,%s,90.00\n", start.Format(time.RFC3339), start.Add(24*time.Hour).Format(time.RFC3339)))
	s.Expect(0, "market prices set flat.csv --market compute --highest 4000.00"+admins)
	s.startAgents()
	s.awaitCredited("compute", c.base)
	gateway.Kill()
	c.settle(0) // the first reading in the series ends this span

	return func() uint64 {
		<-time.After(time.Until(start.Add(time.Second)))
		defer send(time.Now().Truncate(time.Second), 9_500).Kill()
		s.awaitCredited("compute", c.base)
		s.Expect(0, "settle old-roof --yes")
		c.settle(0)
		return c.cents
	}
}

// livedWeek is the week on a site.
type livedWeek struct {
	*priceSite
	priceWeek
	calculators map[string]*calculator // by provider
	registers   map[string]uint64
}

func (s *priceSite) beginWeek() *livedWeek {
	w := &livedWeek{priceSite: s, priceWeek: newPriceWeek(), calculators: map[string]*calculator{}, registers: map[string]uint64{}}
	first, sheet := w.first.Format(time.RFC3339), "meter,provider,payer,capacity,interval,decimals,start\n"
	for _, provider := range priceProviders {
		sheet += fmt.Sprintf("%s,%s,city,10kW,15m,6,0\n", meterOf(provider), provider)
		w.calculators[provider] = weekCalculator(w.priceWeek)
	}
	s.write("meters.csv", sheet)
	s.Expect(0, "market set --market energy"+suitsASeries+admins)
	s.Expect(0, "market prices set --market energy --highest 4000.00 --from "+first+admins)
	s.Expect(0, "meter register --market energy --file meters.csv --counts-from "+first+admins)
	return w
}

// live runs one day. An interruption happens while its afternoon's readings are open.
func (w *livedWeek) live(day int, interrupt func()) {
	morning, noon, end := w.at(day, 0), w.at(day, 12), w.at(day+1, 0)
	switch day {
	case wrongFileDay:
		w.publishWithAWrongFile(day)
	case lateDay:
		w.deliverBeforeThePrices(day)
		w.settle()
		return
	default:
		w.publish(day)
	}
	if day == exchangeDay || interrupt != nil {
		w.finish(w.send(morning, noon), noon)
		morning = noon
	}
	if day == exchangeDay {
		w.exchange(noon)
	}
	if interrupt != nil {
		rig.Stop(w, w.agents...)
	}
	gateways := w.send(morning, end)
	if interrupt != nil {
		w.awaitMeters("energy", "having all readings", func(m api.Meter) bool { return m.Newest != nil && m.Newest.MeasuredAt == end.UnixMilli() })
		interrupt()
		w.startAgents()
	}
	w.finish(gateways, end)
	if day == disputeDay {
		w.dispute()
		return
	}
	w.settle()
}

// vote runs the cron line of an oracle. Each has another source: omar's is in UTC, and otto's begins a day earlier.
func (w *livedWeek) vote(oracle string, day int, wrong bool, status int, patterns ...string) {
	w.Helper()
	from, zone := w.at(day, 0), w.first.Location()
	if oracle == "omar" {
		zone = time.UTC
	}
	if oracle == "otto" && !wrong {
		from = w.at(day-1, 0)
	}
	w.write(oracle+".csv", priceFile(quarters(from, w.at(day+1, 0)), zone, wrong))
	w.Expect(status, fmt.Sprintf("oracle prices %s.csv --market energy --key keys/%[1]s.key", oracle), patterns...)
}

// publish lets two oracles extend the series. The week is over, so the third one learns that its source is behind.
func (w *livedWeek) publish(day int) {
	w.vote("olga", day, false, 0)
	w.vote("omar", day, false, 0)
	w.vote("otto", day, false, 1, "Sent nothing", "when the series ended")
}

func (w *livedWeek) publishWithAWrongFile(day int) {
	w.vote("otto", day, true, 0)
	w.vote("olga", day, false, 1, "otto")
	w.awaitText("status --json", "prices_differ")
	w.vote("omar", day, false, 1, "otto")
	w.vote("otto", day, true, 1, "series")
}

// deliverBeforeThePrices lets the gateways and the import wait for a day's prices.
func (w *livedWeek) deliverBeforeThePrices(day int) {
	morning, end := w.at(day, 0), w.at(day+1, 0)
	gateways := w.startGateways(morning, end)
	w.importFile(morning, end, 1, "price")
	for _, g := range gateways {
		_, err := g.Printed("price")
		must(w.t, err)
	}
	w.awaitText("status --json", "prices_end")
	w.awaitCredited("energy", morning)
	w.publish(day)
	w.importFile(morning, end, 0)
	w.finish(gateways, end)
}

// send gives the cluster the readings of all meters between two times. It returns the running gateways.
func (w *livedWeek) send(from, until time.Time) []*rig.Process {
	gateways := w.startGateways(from, until)
	w.importFile(from, until, 0)
	return gateways
}

func (w *livedWeek) startGateways(from, until time.Time) (gateways []*rig.Process) {
	for _, provider := range priceProviders {
		var measurements []string
		for _, start := range quarters(from, until) {
			at := start.Add(quarterHour)
			w.registers[provider] += w.reportedWh(provider, start)
			w.calculators[provider].read(at, w.registers[provider])
			measurements = append(measurements, fmt.Sprintf("%s,%d,%s", meterOf(provider), w.registers[provider], at.Format(time.RFC3339)))
		}
		if provider != "importer" {
			gateways = append(gateways, w.startGateway("energy", provider, measurements))
		}
	}
	return gateways
}

func (w *livedWeek) importFile(from, until time.Time, status int, patterns ...string) {
	w.Helper()
	w.write("portal.csv", intervalFile(quarters(from, until), "importer"))
	w.Expect(status, "energy import portal.csv --values interval --key keys/importer.key", patterns...)
}

// finish ends the gateways once their readings are credited. An outbox needs no orderly end.
func (w *livedWeek) finish(gateways []*rig.Process, until time.Time) {
	w.Helper()
	w.awaitCredited("energy", until)
	for _, g := range gateways {
		g.Kill()
	}
}

func (w *livedWeek) settle() {
	for _, provider := range priceProviders {
		w.Expect(0, "settle --yes "+meterOf(provider))
		w.calculators[provider].settle(0)
	}
}

// exchange gives swap a new device, which settles the readings of the old one.
func (w *livedWeek) exchange(at time.Time) {
	w.Expect(0, "meter exchange --meter swap-roof --register 0.2kWh --measured-at "+at.Format(time.RFC3339)+admins)
	c := w.calculators["swap"]
	c.settle(0)
	c.register, w.registers["swap"] = 200, 200
}

// dispute settles the day, and lets the payer win 5 kWh of sunny's settlement back.
func (w *livedWeek) dispute() {
	const disputedWh = 5_000
	c := w.calculators["sunny"]
	owed, after := c.wh-disputedWh, *c
	after.settle(disputedWh)
	w.settle()
	*c = after
	var newest api.Settlement
	for _, set := range w.settlements() {
		if set.Provider == "sunny" {
			newest = set
		}
	}
	w.Expect(0, fmt.Sprintf("dispute open energy/%d --reason not_owed --owed %skWh --yes --key keys/city.key", newest.Number, unit.Plain(owed, 3)))
	w.Expect(0, "dispute resolve --uphold energy/1"+admins)
}

func (w *livedWeek) settlements() (list []api.Settlement) {
	w.decode("settlements --market energy", &list)
	return list
}

// earned returns the cents in the accounts of each provider.
func (w *livedWeek) earned() map[string]uint64 {
	var providers []struct{ Standing api.Provider }
	w.decode("provider list", &providers)
	cents := map[string]uint64{}
	for _, p := range providers {
		cents[p.Standing.Provider] = uint64(number(w.t, p.Standing.Held) + number(w.t, p.Standing.Available))
	}
	return cents
}

func (w *livedWeek) checkMoney() {
	earned := w.earned()
	for provider, c := range w.calculators {
		w.Logf("%s earns %d cents, with %d gaps", provider, earned[provider], c.gaps)
		if earned[provider] != c.cents || c.cents == 0 {
			w.Errorf("%s earns %d cents, want %d", provider, earned[provider], c.cents)
		}
	}
}

// findTheMover checks the week against the true energy. All totals are right, so only the values show the mover. After
// the disputes it earns what an honest roof does, to within a cent for each settlement.
func (w *livedWeek) findTheMover() {
	w.write("grid.csv", intervalFile(quarters(w.first, w.at(weekDays, 0)), "sunny", "importer", "swap", "mover"))
	const check = "oracle check grid.csv --values interval --key keys/olga.key"
	var report struct {
		Meters []struct{ Meter, Result string }
	}
	status := w.decode(check, &report)
	for _, m := range report.Meters {
		if (m.Result == "surplus") != (m.Meter == meterOf("mover")) {
			w.Errorf("oracle check finds %+v", m)
		}
	}
	if status != 1 || len(report.Meters) < 4 {
		w.Fatalf("oracle check exits with status %d, and reports %+v", status, report)
	}
	w.Try(check + " --dispute --yes")
	var disputes []api.Dispute
	w.decode("dispute list --market energy", &disputes)
	resolve := "dispute resolve --uphold"
	for _, d := range disputes {
		resolve += " energy/" + strconv.FormatUint(uint64(d.Number), 10)
	}
	w.Expect(0, resolve+admins)
	earned := w.earned()
	w.Logf("after %d disputes the mover earns %d cents", len(disputes), earned["mover"])
	if got, want := earned["mover"], earned["importer"]; max(got, want)-min(got, want) > weekDays {
		w.Errorf("after the disputes the mover earns %d cents, and an honest roof %d", got, want)
	}
}

func (w *livedWeek) verifyWithTheRelease() {
	w.Expect(0, "deposit --account treasury --amount 1.00 --reference final --wait-final"+admins)
	for _, set := range w.settlements() {
		if set.Provider == "frost" || set.Refunded != "" {
			w.clients.Expect(0, fmt.Sprintf("receipt get --market energy --whole --walk --settlement %d --out %[1]d.json", set.Number))
			w.clients.Expect(0, fmt.Sprintf("receipt verify --genesis genesis.json --walk %d.json", set.Number))
		}
	}
}

// audit lets today's audit recompute the settlements from a stopped node's journal.
func (w *livedWeek) audit() {
	rig.Stop(w, w.agents...)
	rig.Stop(w, w.nodes...)
	w.Expect(0, "audit --genesis genesis.json --journal "+w.dirs[0]+"/journal", "clean")
}
