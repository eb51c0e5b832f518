package market

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

var (
	november = time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	december = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC).UnixMilli()

	testUnits = map[string]string{"energy": "kWh", "mwh": "MWh", "water": "m3", "wh": "Wh"}
)

// testMeters returns a state with roofs of 5 kW: fresh has a start, used has credited a reading, and so on.
func testMeters() meterState {
	s := meterState{meters: map[string]api.Meter{}, calendar: &entered.Calendar{Now: time.UnixMilli(december).Add(48 * time.Hour)}}
	s.market = func(id string) (m api.Market, err error) {
		if m.MarketRow = (api.MarketRow{Market: id, Unit: testUnits[id]}); m.Unit == "" {
			err = fmt.Errorf("no market %s", id)
		}
		return m, err
	}
	start, base := &api.Base{Register: 1_200_500, MeasuredAt: november}, &api.Base{Register: 1_500_250, MeasuredAt: december}
	for id, m := range map[string]api.Meter{
		"unread": {}, "fresh": {Fresh: true, Base: start, Highest: 9_000_000}, "busy": {Fresh: true, Base: start, Pending: 2, Newest: base},
		"used": {Base: base}, "waits": {Base: base, Waiting: 750, WaitingGross: "19"}, "moved": {Base: base, Until: december + 1}, "retired": {Base: base, Until: december},
	} {
		m.Meter, m.Market, m.Unit, m.Provider, m.Payer, m.Capacity, m.Decimals, m.IntervalMs, m.CountsFrom = id, "energy", "kWh", "p", "q", 5000, 3, 900_000, november
		s.meters[id] = m
	}
	return s
}

// stated writes the members of a change as they are signed.
func stated(ch fsm.MeterChange) string {
	payload := string(command.Unsigned("set_meters", &fsm.SetMeters{Meters: []fsm.MeterChange{ch}}).Payload)
	_, row, _ := strings.Cut(payload, `"meters":[{`)
	return strings.ReplaceAll(strings.TrimSuffix(row, "}]}"), `"`, "") + ";"
}

func TestMeterSheet(t *testing.T) {
	for _, test := range [][2]string{
		{
			"meter;market;provider;payer;Capacity kW;interval;decimals;start (kWh);counts from;until;highest\nnew;mwh;p;q;0,35;1h;6;12,5;01.11.2026;30.11.2026;2 MWh",
			"meter:new,market:mwh,provider:p,payer:q,decimals:6,counts_from:1793491200000,start:12500,capacity:350,interval_ms:3600000,until:1796083200000,highest:2000000;",
		},
		{"meter,provider,payer,capacity\nnew,p,q,5", "meter:new,market:energy,provider:p,payer:q,decimals:3,capacity:5000,interval_ms:1800000;"},
		{"meter,market,provider,payer,capacity,interval\nnew,mwh,p,q,5kW,1h", "line 2: the decimals are missing, and market mwh counts MWh: a meter that counts Wh has 6 there"},
		{"meter,market,provider,payer,capacity,interval\nnew,water,p,q,5,1h", "line 2: the decimals are missing"},
		{"meter,capacity\nusde,5", `line 2: meter "usde" is not registered, and the provider is missing`},
		{"meter,capacity\n,5", "line 2: the meter is missing"},
		{"meter\nused\nfresh\n", "meter:used;meter:fresh;"},
		{"Meter ID;Notes\nused;south\n", "meter:used;"},
		{"meter,Start value\nfresh,5", `the column "Start value" is not read: call it "start"`},
		{"meter,strat\nfresh,5", `the column "strat" is not read: call it "start"`},
		{"meter,Hihgest (kWh)\nfresh,5", `call it "highest"`},
		{"meter,capcaity kW\nfresh,5", `call it "capacity"`},
		{"meter,pyaer\nfresh,r", `call it "payer"`},
		{"meter,counts_form\nfresh,2026-01-01", `call it "counts from"`},
		{"meter,Last day\nfresh,2036-01-01", `call it "until"`},
		{"meter,to payer\nfresh,r", `this subcommand does not take the column "to payer"`},
		{"meter,name,site,status,owner,address,installed,ID,serial\nused,a,b,c,d,e,2020-01-01,f,g", "meter:used;"},
		{"meter,market,provider,payer,capacity\nnew,water,p,q,5", "the interval is missing: pass --interval"},
		{"meter,capacity,capacity factor\nused,6,0.2", "meter:used,capacity:6000;"},
		{"meter,market\nused,gas", "line 2: no market gas"},
		{"meter,provider,capacity,interval,start,counts from\nfresh,p,5000 W,00:15,1.2005 MWh,2026-11-01", "meter:fresh;"},
		{"meter,capacity,start\nused,6,1200.5", "meter:used,capacity:6000;"},
		{"meter,highest,until\nfresh,none,None\nretired,,none", "meter:fresh,highest:0;meter:retired,until:0;"},
		{"meter,payer\nfresh,r", "meter:fresh,payer:r,start:1200500;"},
		{"meter,market\nfresh,mwh", "meter:fresh,market:mwh,decimals:6,start:1200500;"},
		{"meter,decimals\nfresh,1", "meter:fresh,decimals:1,start:12005,capacity:50,highest:90000;"},
		{"meter,decimals\nfresh,0", `meter fresh cannot keep its start "1200.5" has more than the 0 decimals`},
		{"meter,market\nfresh,water", "specify its decimals"},
		{"meter,market,decimals\nfresh,water,3", "cannot keep its capacity"},
		{"meter,start,unit\nfresh,500,Wh", "meter:fresh,start:500;"},
		{"meter,payer\nused,r", "its market, parties, decimals, start and counts from are fixed"},
		{"meter,payer\nbusy,r", "meter busy still has 2 open readings"},
		{"meter,until\nused,2026-11-29", "counts up to 2026-12-01 00:00:00 UTC already"},
		{"meter,until\nmoved,2036-12-31", "meter moved was moved"},
		{"meter,until\nused,01/02/2027", "this can be 2027-02-01 or 2027-01-02"},
		{"meter,until\nused,01/02/2027\nwaits,31/01/2027", "meter:used,until:1801526400000;meter:waits,until:1801440000000;"},
		{"meter,highest\nused,0", `"none" removes the limit`},
		{"meter,highest\nused,1500", "above the highest one"},
		{"meter,counts from\nunread,2027-01-01", "want a time in the past"},
	} {
		s := testMeters()
		l, err := readMeters([]byte(test[0]), meterColumns(1, "kWh", setTitles...), table.ListOptions{})
		l.path, s.calendar = "f", l.calendar(*s.calendar)
		rows, _, failed := s.differences(l, "energy")
		var got string
		for _, ch := range rows {
			got += stated(ch)
		}
		if err = cmp.Or(err, failed); err != nil && !strings.Contains(err.Error(), test[1]) || err == nil && got != test[1] {
			t.Errorf("%q: %s %v, want %s", test[0], got, err, test[1])
		}
	}
}

func TestSheetToEnd(t *testing.T) {
	retire := []string{"meter", "until"}
	for _, test := range []struct {
		titles      []string
		sheet, want string
	}{
		{moveTitles, "meter,until\nused,2036-12-31", `this subcommand does not take the column "until"`},
		{moveTitles, "meter,Start kWh\nused,5", `this subcommand does not take the column "Start kWh"`},
		{moveTitles, "meter,to pyaer\nused,r", `call it "to payer"`},
		{moveTitles, "meter,payer\nused,r", "line 2: meter used does not have the payer r"},
		{moveTitles, "meter;when\nused;31.12.2036\nfresh;", `the columns ["when"] have dates`},
		{moveTitles, "meter,provider,payer,capacity (W),interval,decimals,notes\nused,p,q,5000,15m,3,south", "<nil>"},
		{retire, "meter,end\nused,2036-12-31", `the column "end" is not read: call it "until"`},
		{retire, "meter,last day\nused,2036-12-31", `call it "until"`},
		{retire, "meter,untli\nused,2036-12-31", `call it "until"`},
		{retire, "meter,bis\nused,2036-12", `the columns ["bis"] have dates`},
		{retire, "meter,capacity\nused,6", "does not have the capacity 6"},
		{retire, "meter,until,installed\nused,2036-12-31,2020-01-01", "<nil>"},
	} {
		l, err := readMeters([]byte(test.sheet), meterColumns(1, "kWh", slices.Concat(test.titles, registeredTitles)...), table.ListOptions{})
		if err == nil {
			err = testMeters().checkEnding(l)
		}
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%q: %v, want %s", test.sheet, err, test.want)
		}
	}
}

func TestUsualDecimals(t *testing.T) {
	for market, want := range map[[2]string]string{
		{"energy", "kWh"}: "3", {"solar", "kWh"}: "3", {"storage", "PBh"}: "9", {"water", "m3"}: "other",
		{"energy", "MWh"}: "", {"mwh", "MWh"}: "", {"wh", "Wh"}: "", {"storage", "TBh"}: "", {"unknown", ""}: "",
	} {
		if got, err := usualDecimals(market[0], market[1], "other"); got != want || (err != nil) != (want == "") {
			t.Errorf("%v: %q, %v", market, got, err)
		}
	}
}

func TestSuccessor(t *testing.T) {
	const rest = ",capacity:5000,interval_ms:900000;"
	for _, test := range []struct {
		cells       map[string]string
		there, want string
	}{
		{
			map[string]string{"meter": "used", "to market": "mwh"},
			"",
			"meter:used,until:1796083200001;meter:next,market:mwh,provider:p,payer:q,decimals:6,counts_from:1796083200000,start:1500250" + rest,
		},
		{
			map[string]string{"meter": "waits", "to payer": "r"},
			"",
			"meter:waits,until:1796083200001;meter:next,market:energy,provider:p,payer:r,decimals:3,counts_from:1796083200000,start:1501000" + rest,
		},
		{map[string]string{"meter": "retired", "to market": "wh"}, "", "decimals:0,counts_from:1796083200000,start:1500250" + rest},
		{map[string]string{"meter": "used", "to market": "mwh", "decimals": "5"}, "", "decimals:5,counts_from:1796083200000,start:150025,capacity:500,"},
		{map[string]string{"meter": "used", "to market": "mwh", "decimals": "3"}, "", `start "1500.25 kWh" has more than the 3 decimals`},
		{map[string]string{"meter": "used", "to market": "water"}, "", "no decimals give these in m3"},
		{map[string]string{"meter": "used", "to payer": "q"}, "", "the same terms"},
		{map[string]string{"meter": "used", "to payer": "r"}, "fresh", "meter fresh exists already"},
		{map[string]string{"meter": "used", "to payer": "r", "until": "2026-11-15"}, "", "cannot end at 2026-11-16"},
		{map[string]string{"meter": "moved", "to payer": "r"}, "", "was moved already"},
		{map[string]string{"meter": "unread", "to payer": "r"}, "", "needs no successor"},
	} {
		s := testMeters()
		test.cells["successor"] = "next"
		m, err := s.move(listedMeter{cells: test.cells}, s.meters[test.there], 0)
		got := fmt.Sprint(err)
		if err == nil {
			got = stated(m.succession()[0]) + stated(m.succession()[1])
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%v: %s, want %s", test.cells, got, test.want)
		}
	}
}

// A meter and its successor must be in one command, or the end of the first would not guard the start of the second.
func TestPairsStayTogether(t *testing.T) {
	for length := 1; length <= 64; length += 7 {
		id, big := strings.Repeat("a", length), new(uint64(1<<63))
		rows := make([]fsm.MeterChange, 1002)
		for i := range rows {
			rows[i] = fsm.MeterChange{Meter: id, Market: &id, Provider: &id, Payer: &id, Start: big, Capacity: big, Highest: big, Until: &december, CountsFrom: &november}
		}
		for _, part := range splitChanges(rows, fsm.MaxMetersPerCommand) {
			e := command.Unsigned("set_meters", part)
			e.Signatures = make([]envelope.Signature, envelope.MaxSignatures)
			if _, refusal := fsm.FromEnvelope(e); refusal != nil || len(part.Meters)%2 != 0 || len(part.Meters) > fsm.MaxMetersPerCommand {
				t.Errorf("ids of %d letters: %d rows, %v", length, len(part.Meters), refusal)
			}
		}
	}
}

func FuzzMeterSheet(f *testing.F) {
	f.Add([]byte("meter;market;capacity kW;start;until;decimals\nfresh;mwh;0,35;12,5 kWh;30.11.2036;6"))
	f.Fuzz(func(_ *testing.T, file []byte) {
		if l, err := readMeters(file, meterColumns(1, "kWh", setTitles...), table.ListOptions{}); err == nil {
			_, _, _ = testMeters().differences(l, "energy")
		}
	})
}
