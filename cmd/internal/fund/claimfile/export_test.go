package claimfile

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// use is the energy of an hour or a day, in kWh. Four of them have 1.1 kWh.
func use(i int) float64 { return 0.2 + float64((i+400)*3%4)*0.05 }

// counter is that at the start of an hour or a day, if it showed 700 kWh at the start of the month.
func counter(i int) float64 {
	sum := 700.0
	for before := range max(i, -i) {
		if i > 0 {
			sum += use(before)
		} else {
			sum -= use(i + before)
		}
	}
	return sum
}

// hour returns the start of an hour of November, without a zone.
func hour(i int) string {
	return time.Date(2026, 11, 1, i, 0, 0, 0, time.UTC).Format("2006-01-02T15:04:05")
}

func hourly(first, last int, zone string) string {
	return "timestamp,meterId,energyConsumptionKwh" + rows(first, last, func(i int) string { return fmt.Sprintf("%s%s,47001,%.2f", hour(i), zone, use(i)) })
}

func counters(first, last int) string {
	return "Meter,Time,Register (kWh)" + rows(first, last, func(i int) string { return fmt.Sprintf("m-1,%s,%.2f", hour(i), counter(i)) })
}

func TestLayoutsOfPlatforms(t *testing.T) {
	twice := func(last int, line func(meter, i int) string) string {
		return rows(0, last, func(i int) string { return line(47001, i) + "|" + line(47002, i) })
	}
	days := func(format string) string {
		return strings.ReplaceAll(rows(1, 28, func(d int) string { return fmt.Sprintf(format, d) }), "|", ",")
	}
	uses := strings.ReplaceAll(rows(0, 27, func(i int) string { return fmt.Sprintf("%.2f", use(i)) }), "|", ",")
	check(t, company(), []example{
		{"site,meter_serial,heartbeat_start,heartbeat_end,kilowatt_hours,energy,cost,acct_credit,voltage_avg,state" + twice(47, func(m, i int) string {
			return fmt.Sprintf("Abu,%d,%s,%s,%.2f,%.2f,%.1f,%.1f,230.%d,on", m, hour(i), hour(i+1), use(i), counter(i+1), 150*use(i), 9e4-counter(i)*30, i%7)
		}), "", "26.4 kWh on 2 meters\\."},
		{"timestamp,meterId,energyConsumptionKwh,energyReadingKwh,energyBalanceKwh,customerAccountId" + twice(47, func(m, i int) string {
			return fmt.Sprintf("%sZ,%d,%.2f,%.2f,%.2f,A%d", hour(i), m, use(i), counter(i+1), 800-counter(i+1), m)
		}), "", "26.4 kWh on 2 meters\\."},
		{"Customer,Reference,Timestamp,Usage (kWh),Account balance" + twice(47, func(m, i int) string {
			return fmt.Sprintf("Jo %d,%d,%s+03:00,%.2f,%.1f", m%10, m, hour(i), use(i), 3000-3*counter(i))
		}), "", "26.4 kWh on 2 meters\\."},
		{"Meter,Date,Energy (kWh),Counter (kWh)" + twice(27, func(m, i int) string {
			return fmt.Sprintf("%d,%.10s,%.2f,%.2f", m, hour(24*i), use(i), counter(i+1))
		}), "", "15.4 kWh on 2 meters\\."},
		{"Date,47001,47002" + rows(0, 27, func(i int) string { return fmt.Sprintf("%.10s,%.2f,%.2f", hour(24*i), use(i), use(i+1)) }), "", "15.4 kWh on 2 meters\\."},
		{"Meter,Customer" + days("2026-11-%02d") + ",Total|47001,Jo" + uses + ",7.7|47002,Al" + uses + ",7.7", "", "15.4 kWh on 2 meters\\."},
		{"Meter" + days("%d") + "|47001" + uses, "", "7.7 kWh on 1 meter\\."},
		{"Meter no,From,To,Start reading (kWh),End reading (kWh),Units consumed,Amount,Status|47001,2026-11-01,2026-11-30,700,741.5,41.5,20.75,Active", "", "41.5 kWh"},
		{"Datum;Zähler;Verbrauch in kWh" + strings.ReplaceAll(twice(27, func(m, i int) string {
			return fmt.Sprintf("%d/11/2026;%d;%.2f", i+1, m, use(i))
		}), ".", ","), "", "15.4 kWh on 2 meters\\."},
		{"Date,47001,47002|2026-11-30,41.5,4", "values=interval", "45.5 kWh on 2 meters"},
		{"Time,m-1,m-2,m-3" + rows(0, 47, func(i int) string { return fmt.Sprintf("%s,%.2f,%.2[2]f,%.2f", hour(i), use(i), 2*use(i)) }), "", "52.8 kWh on 3 meters"},
		{hourly(5, 5, "Z"), "", "0.35 kWh on 1 meter"},
	})
}

func TestAnHourBelongsToTheFilesOwnDay(t *testing.T) {
	const whole = `198 kWh on 1 meter\. Read as an export[^.]*\.$`
	check(t, company(), []example{
		{hourly(0, 719, ""), "", whole},
		{hourly(0, 719, "+03:00"), "", whole},
		{hourly(0, 719, "-05:00"), "", whole},
		{hourly(-4, 715, "Z"), "", `asks: .*1.1 kWh of them are outside.*--other-months skip: 196.9 kWh.*--tz \+04:00: 198 kWh`},
		{hourly(-240, 959, ""), "other-months=skip", "198 kWh.*Skipped, as you chose: 132 kWh"},
		{hourly(-744, -1, ""), "other-months=skip", "refused: it has values from 2026-10-01"},
		{hourly(-744, 2, ""), "other-months=skip", "refused: it has values from 2026-10-01"},
		{hourly(0, 718, ""), "", "197.75 kWh.*warning: values are missing for 1 meter"},
		{hourly(0, 47, ""), "", "13.2 kWh.*warning: values are missing for 1 meter"},
	})
	file, err := readPath(save(t, "in.csv", hourly(0, 719, "+03:00")), company())
	if days := file.Deliveries["m-47001"]; err != nil || len(days) != 30 || days[0].Units != 6600 || days[29].Until != november.End() {
		t.Errorf("%v, %v", days, err)
	}
}

func TestCountersOfAnExport(t *testing.T) {
	check(t, company(), []example{
		{counters(0, 720), "", "198 kWh[^!]*Counted from the first reading[^.]*\\.$"},
		{counters(-1, 721), "", "198 kWh"},
		{counters(0, 719), "", "197.75 kWh.*warning: the readings end before the month does"},
	})
	// October's file has ended at 23:00, or has had the first hours of November.
	check(t, company().counted("m-1", 699_750), []example{{counters(0, 719), "", `198 kWh on 1 meter\. Read as an export[^.]*\.$`}})
	check(t, company().counted("m-1", 701_100), []example{{counters(0, 720), "", "asks: .*--count-from file: 198 kWh"}})
	check(t, company().counted("m-1", 680_000), []example{{counters(0, 720), "", "asks: .*--count-from file: 198 kWh.*--count-from cluster: 218 kWh"}})
}

func TestNoEnergyOfAnExportIsLeftOutUnasked(t *testing.T) {
	flows := "meter,time,import kWh,export kWh" + rows(0, 23, func(i int) string { return fmt.Sprintf("m-1,%s,%.2f,%.1f", hour(i), use(i), float64(i%3)) })
	marked := "meter,time,kWh,quality" + rows(0, 23, func(i int) string {
		return fmt.Sprintf("m-1,%s,%.2f,%s", hour(i), use(i), []string{"estimated", "actual", "actual", "actual"}[i%4])
	})
	check(t, company(), []example{
		{flows, "", "asks: .*--channel import: 6.6 kWh.*--channel export: 24 kWh"},
		{flows, "channel=export", "24 kWh.*Skipped.*import"},
		{marked, "", "asks: .*6 estimated.*--count-status estimated: 6.6 kWh.*--skip-status estimated: 5.4 kWh"},
		{hourly(0, 47, "Z") + "|" + hour(48) + "Z,47001,1.2.3", "", "asks: 1 value cannot be used.*line 50.*--unusable-rows skip: 13.2 kWh"},
		{strings.ReplaceAll(hourly(0, 47, "Z"), "47001", "47001-2"), "", "nothing on 0 meters, and 1 unknown meter"},
		{"meter,time,kWh" + rows(0, 99, func(i int) string { return "m-1," + hour(i) + []string{",0.0004", ",0.00091"}[i%2] }), "", "0.065 kWh.*Rounded down"},
	})
}

func TestAnArchiveOfNEM12IsAClaim(t *testing.T) {
	day := func(channel, value, quality string) string {
		return "200,NMI0000001,E1B1," + channel + "," + channel + ",N1,S1,kWh,30,\n300,20261103," + strings.Repeat(value+",", 48) + quality + ",,,20261104120000,\n"
	}
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	part, _ := archive.Create("days.csv")
	fmt.Fprint(part, "100,NEM12,202611041200,A,B\n", day("E1", "0.25", "A"), day("B1", "0.5", "A"), "900\n")
	path := save(t, "in.zip", "")
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, packed.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]string{"": "--channel e1: 12 kWh", "channel=B1": "24 kWh on 1 meter", "meter=NMI0000001/E1=m-1": "12 kWh on 1 meter"} {
		if got := outcome(t, path, company("nmi0000001"), flags); !strings.Contains(got, want) {
			t.Errorf("with %q: %s", flags, got)
		}
	}
}
