//go:build system

package transport_test

import (
	"bufio"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	monthPrice = 27  // minor units for a kWh
	monthFee   = 130 // in 1/10,000
)

// householdDays returns the consumption of one real household in Wh, for each half hour of each day.
func householdDays(t *testing.T) map[string][]uint64 {
	t.Helper()
	folder := os.Getenv("TALLYVAULT_TESTDATA")
	if folder == "" {
		t.Skip("SKIPPED: TALLYVAULT_TESTDATA does not name the folder of public meter data")
	}
	file, err := os.Open(filepath.Join(folder, "sgsc", "sgsc_30_households_2013-09-09_8weeks.csv"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	days, household := map[string][]uint64{}, ""
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		cells := strings.Split(lines.Text(), ",")
		if household == "" && cells[0] != "customer_id" {
			household = cells[0]
		}
		if cells[0] != household || len(days) > 0 && cells[0] == "customer_id" {
			continue
		}
		kwh, ok := new(big.Rat).SetString(cells[4])
		if !ok {
			t.Fatalf("%q", lines.Text())
		}
		wh := kwh.Mul(kwh, big.NewRat(1_000, 1))
		if !wh.IsInt() {
			t.Fatalf("%q is finer than 1 Wh", lines.Text())
		}
		date := cells[1][:len(time.DateOnly)]
		days[date] = append(days[date], wh.Num().Uint64())
	}
	return days
}

// A month of a real household goes through three nodes, whose clocks run as fast as its readings come. The
// statements equal a computation over the file to the last minor unit, also from a node that was
// restarted and from one that replaced another.
func TestSystemStatementOfARealMonth(t *testing.T) {
	days := householdDays(t)
	var clock atomic.Int64
	first := time.Date(2013, 9, 30, 0, 0, 0, 0, time.UTC)
	clock.Store(first.UnixMilli())
	began := time.Now()
	c := &threeNodes{clock: func() time.Time { return time.UnixMilli(clock.Load()).Add(time.Since(began)) }}
	// Nodes sign their pins by their own clocks. For a client of today, those of 2013 have expired.
	c.clientClock = func() time.Time { return first.Add(time.Since(began)) }
	c.found(t, func(g *genesis.Genesis) {
		g.PublicRecords = true
		g.Markets[0].UnitPrice, g.Markets[0].FeeBps = monthPrice, monthFee
	})
	s := &story{threeNodes: c, web: insecure(t)}
	c.Threshold(&fsm.RegisterMeters{Market: energy, Meters: []fsm.MeterRow{{
		Meter: meterA, Provider: "sunny", Payer: "city", Capacity: 1_000_000, IntervalMs: 1_000, Decimals: 3, CountsFrom: 1,
	}}})
	c.Threshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1_000_000}, Reference: "bank 1"})

	register, wh := uint64(0), map[string]uint64{} // consumption by month
	for day := first; day.Before(time.Date(2013, 11, 3, 0, 0, 0, 0, time.UTC)); day = day.AddDate(0, 0, 1) {
		values := days[day.Format(time.DateOnly)]
		if len(values) < 48 {
			t.Fatalf("the file has %d values of %s", len(values), day)
		}
		clock.Store(day.Add(23*time.Hour + 50*time.Minute).Add(-time.Since(began)).UnixMilli())
		rows := []fsm.ReadingRow{}
		for i, value := range values {
			register += value
			if !(day.Equal(first) && i == 0) { // the first reading is the baseline
				wh[day.Format("2006-01")] += value
			}
			rows = append(rows, fsm.ReadingRow{Meter: meterA, Register: register, MeasuredAt: day.Add(time.Duration(i) * 25 * time.Minute).UnixMilli()})
		}
		s.sendDay(t, day, rows)
	}
	s.checkMonth(t, 0, wh)
	c.Stop(0)
	c.Restart(0)
	c.Until("the restarted node", func() bool { return c.Nodes[0].Cluster.Ready() == nil })
	s.checkMonth(t, 0, wh)
	c.replace(2, "node-d")
	c.Until("the new node", func() bool { return c.Nodes[2].Cluster.Ready() == nil })
	s.checkMonth(t, 2, wh)
}

// sendDay submits the readings of a day, lets the oracles accept them, and waits for the money.
func (s *story) sendDay(t *testing.T, day time.Time, rows []fsm.ReadingRow) {
	t.Helper()
	view := s.Nodes[0].Cluster.View
	for _, node := range s.Nodes {
		node.Cluster.Tick() // an idle leader would notice the new day only after seconds
	}
	s.Until("the clock of "+day.Format(time.DateOnly), func() bool { return view().Now() > day.Add(23*time.Hour).UnixMilli() })
	last := view().Oracle().LastNumber(energy)
	submit := func(who, lane string, body any) {
		t.Helper()
		e, err := s.Signer(who).Build(body, lane, s.next(), s.now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Client("").Submit(s.Context(), e); err != nil {
			t.Fatalf("%s on %s: %v", who, day.Format(time.DateOnly), err)
		}
	}
	submit("sunny", "m/"+meterA, &fsm.SubmitReadings{Market: energy, Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}, Readings: rows})
	var ids []oracle.Identity
	s.Until("the readings", func() bool {
		ids = nil
		for n := last + 1; n <= last+uint64(len(rows)); n++ {
			if id, ok := view().Oracle().Identity(energy, n); ok {
				ids = append(ids, id)
			}
		}
		return len(ids) == len(rows)
	})
	verdict := []fsm.AttestedRange{{From: last + 1, To: last + uint64(len(rows)), Hash: oracle.RangeHash(ids)}}
	for _, who := range []string{"oracle-a", "oracle-b", "oracle-c"} {
		submit(who, "0", &fsm.Attest{Market: energy, Ranges: verdict})
	}
}

// price returns the part of a sum that is paid if remainders are carried over.
func price(units, rate, per uint64) uint64 { return units * rate / per }

// checkMonth compares the statements of October and November from one node with the file.
func (s *story) checkMonth(t *testing.T, node int, wh map[string]uint64) {
	t.Helper()
	september, october, november := wh["2013-09"], wh["2013-09"]+wh["2013-10"], wh["2013-09"]+wh["2013-10"]+wh["2013-11"]
	gross := func(units uint64) uint64 { return price(units, monthPrice, 1_000) }
	net := func(units uint64) uint64 { return gross(units) - price(gross(units), monthFee, 10_000) }
	for _, account := range []struct {
		name string
		at   func(units uint64) uint64
	}{
		{"sunny", net},
		{"city", func(units uint64) uint64 { return 1_000_000 - gross(units) }},
	} {
		first, second := s.month(t, node, account.name, "2013-10-01", "2013-11-01"), s.month(t, node, account.name, "2013-11-01", "2013-12-01")
		got := []string{first.Opening.Total, first.Closing.Total, second.Opening.Total, second.Closing.Total}
		want := []string{fmt.Sprint(account.at(september)), fmt.Sprint(account.at(october)), fmt.Sprint(account.at(october)), fmt.Sprint(account.at(november))}
		if !reflect.DeepEqual(got, want) || first.Closing != second.Opening {
			t.Errorf("%s at %s: %v, want %v", account.name, s.Nodes[node].Name, got, want)
		}
		if len(first.Days) != 31 || len(first.Months) != 1 || len(second.Days) != 2 {
			t.Errorf("%s has %d days in October and %d in November", account.name, len(first.Days), len(second.Days))
		}
	}
	response, body := s.do(t, http.MethodGet, s.Nodes[node].URL+"/v1/statements/sunny/meters?month=2013-10", "", nil)
	meters := decode[api.StatementMeters](t, body)
	if response.StatusCode != http.StatusOK || len(meters.Meters) != 1 || meters.Meters[0].Amount != strconv.FormatUint(net(october)-net(september), 10) {
		t.Errorf("%s", body)
	}
	units, _ := new(big.Rat).SetString(meters.Meters[0].Units)
	if units.Cmp(big.NewRat(int64(wh["2013-10"]), 1_000)) != 0 {
		t.Errorf("%s kWh, want %d Wh", meters.Meters[0].Units, wh["2013-10"])
	}
}

func (s *story) month(t *testing.T, node int, account, from, until string) api.Statement {
	t.Helper()
	url := fmt.Sprintf("%s/v1/statements/%s?from=%s&until=%s", s.Nodes[node].URL, account, from, until)
	var body []byte
	s.Until("a statement of "+account, func() bool {
		var response *http.Response
		response, body = s.do(t, http.MethodGet, url, "", nil)
		return response.StatusCode == http.StatusOK
	})
	return decode[api.Statement](t, body)
}
