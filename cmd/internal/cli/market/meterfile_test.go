package market

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/inbox"
)

func TestReadMeters(t *testing.T) {
	const titles = "meter,provider,payer,capacity,interval,decimals\n"
	for text, want := range map[string]string{
		"\ufeffMeter;Provider;Payer;Capacity;Interval;Decimals;Notes\r\nroof-7;sunny;city;6,5;15m;3;south\r\nbarn;sunny;town;12,25;15m;3;\r\n;;;;;;\r\n": "[{roof-7 sunny city 6500 900000 3 7} {barn sunny town 12250 900000 3 7}] [the columns [\"Notes\"]]",
		"Meter ID,provider,payer,Capacity (kWp),Interval (min),decimals\na,p,q,6.5 kW,15,3.0\nb,p,q,1,00:30:00,0\nc,p,q,1,1 hour,0\n":                    "[{a p q 6500 900000 3 7} {b p q 1 1800000 0 7} {c p q 1 3600000 0 7}]",
		"counts_from,market," + titles + "1970-01-01T00:00:01Z,energy,a,p,q,1,1h,0\n,,b,p,q,1,1h,0\n":                                                    "[{a p q 1 3600000 0 1000} {b p q 1 3600000 0 7}]",
		"market," + titles + "storage,a,p,q,1,1h,0\n":                                                 `line 2: the market is "storage", but --market is energy`,
		"meter,provider,payer,capacity (W),interval,decimals\na,p,q,1,1h,0":                           `line 2: capacity "1 W" has more than the 0 decimals`,
		"meter,provider,payer,capacity in W,interval,decimals\na,p,q,350,1d,3\nb,p,q,0.5 MW,2 days,3": "[{a p q 350 86400000 3 7} {b p q 500000 172800000 3 7}]",
		"unit," + titles + "W,a,p,q,5 kW,1h,3\n":                                                      `line 2: capacity "5 kW": the column unit has "W"`,
		"meter,provider,payer,capacity (kWh/day),interval,decimals\na,p,q,1,1h,0":                     `line 2: capacity "1 kWh/day": the market counts kWh, not kWh/day`,
		"unit," + titles + "kW,a,p,q,1,1h,0\nWatt,b,p,q,1,1h,0\n":                                     `line 3: capacity "1 Watt": the market counts kWh, not Watt`,
		"meter,provider,payer,Capacity kW,interval,decimals\na,p,q,1,1h,0\nTotal,,,1,,\n":             "[{a p q 1 3600000 0 7}]",
		titles + "4700012,SUNNY,City,1,1h,0\nM-07,p,q,1,1h,0\n":                                       "[{m-4700012 sunny city 1 3600000 0 7} {m-07 p q 1 3600000 0 7}]",
		titles + "4700012,p,q,1,1h,0\nM-4700012,p,q,1,1h,0\n":                                         "line 3: meter m-4700012 is in line 2 too",
		titles + "4.7E+10,p,q,1,1h,0\n":                                                               `line 2: meter "4.7E+10": an id has`,
		titles + "TRUE,p,q,1,1h,0\n":                                                                  `line 2: meter "TRUE": an id has`,
		titles + "a,p,q,6.499999999999998,1h,3\n":                                                     "[{a p q 6500 3600000 3 7}]",
		titles + "a,p,q,80%,1h,3\n":                                                                   `line 2: capacity "80%": want digits`,
		titles + "a,p,q,5 ¤,1h,3\n":                                                                   `line 2: capacity "5 ¤": the market counts kWh`,
		titles + "a,p,q,1,1h,TRUE\n":                                                                  `line 2: decimals "TRUE"`,
		titles + "a,p,q,1,1h,0\nTotal,,,3,,\n":                                                        `line 3 has the total "3" in the column "capacity", but all rows add up to 1`,
		"until," + titles + "2036-12-31,a,p,q,1,1h,0\n":                                               `this subcommand does not take the column "until"`,
		titles + "a,p,q,-1,1h,0\n":                                                                    `line 2: capacity "-1": want digits`,
		titles + "a,p,q,1,1h,0\nBarn 2,p,q,1,1h,0\n":                                                  `line 3: meter "Barn 2": an id has up to 64 lower-case letters`,
		titles + "a,p,q,0,1h,0\nb,p,,1,1h,0\nc,p,q,1,400d,0\n":                                        "line 2: capacity: it must be above 0\nline 3: the payer is missing\nline 4: interval: the time between readings is 1 ms to 366 days",
		titles + "a,p,q,1,1h,0\na,p,q,2,1h,0\n":                                                       "line 3: meter a is in line 2 too",
		titles + "a,p,q,1,15,0\n":                                                                     `line 2: interval "15": want a duration`,
		titles:                                                                                        "it names no meters",
		titles + strings.Repeat("a,p,q,1,1h,0\n", importer.MaxListedMeters+1):                         "it names 10001 meters, more than 10000",
	} {
		var meters []fsm.MeterRow
		l, err := readMeters([]byte(text), registerColumns("kWh"), table.ListOptions{})
		if err == nil {
			meters, err = l.registrations("energy", "kWh", 7)
		}
		got := fmt.Sprint(meters, l.unread)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%.200q: got %s, want %s", text, got, want)
		}
	}
}

// The longest list fits its commands with any number of signatures, and they fit the inbox of a node.
func TestSplitMeters(t *testing.T) {
	long := strings.Repeat("a", 64)
	meters := make([]fsm.MeterRow, importer.MaxListedMeters)
	for i := range meters {
		meters[i] = fsm.MeterRow{Meter: long, Provider: long, Payer: long, Capacity: 1 << 63, IntervalMs: 1 << 34, CountsFrom: 1 << 41}
	}
	parts, size := splitMeters("register_meters", meters, fsm.MaxMetersPerCommand, func(part []fsm.MeterRow) any { return &fsm.RegisterMeters{Meters: part} }), 0
	for _, part := range parts {
		e := command.Unsigned("register_meters", &fsm.RegisterMeters{ThresholdHeader: fsm.ThresholdHeader{Era: long + long, IssuedAt: 1 << 41, ExpiresAt: 1 << 41}, Market: long, Meters: part})
		e.Signatures = make([]envelope.Signature, envelope.MaxSignatures)
		if _, refusal := fsm.FromEnvelope(e); refusal != nil {
			t.Fatal(refusal)
		}
		size += len(e.Payload) + 64*envelope.MaxSignatures
	}
	if !slices.Equal(slices.Concat(parts...), meters) || len(parts) > inbox.MaxCommands || size > inbox.RoomBytes {
		t.Errorf("%d commands with %d bytes", len(parts), size)
	}
}
