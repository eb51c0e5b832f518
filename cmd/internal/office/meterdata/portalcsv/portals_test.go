package portalcsv

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// rows calls row for each of n intervals, and joins the lines.
func rows(n int, start string, step time.Duration, row func(i int, at time.Time) string) string {
	at, err := time.Parse("2006-01-02 15:04", start)
	if err != nil {
		panic(err)
	}
	var text strings.Builder
	for i := range n {
		text.WriteString(row(i, at.Add(time.Duration(i)*step)) + "\n")
	}
	return text.String()
}

// portalCase is a file with the traits of real exports and the right sum for each meter,
// computed by hand.
type portalCase struct {
	name, zone string
	text       string
	want       string // "meter direction kWh", separated by semicolons
	options    intervals.Options
}

func allPortals() []portalCase {
	return slices.Concat(registerFiles(), hardFiles(), unitFiles(), otherQuantities(), dateFiles(), preambleFiles(), netFiles(), europeanFiles(), hourFiles(), numberFiles(), columnFiles())
}

func TestPortals(t *testing.T) {
	for _, c := range allPortals() {
		t.Run(c.name, func(t *testing.T) {
			if c.zone != "" {
				c.options.TZ = mustZone(t, c.zone)
			}
			file, err := readFlat(c.text, c.options)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, m := range file.Summary.Meters {
				got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s", m.Name, m.Direction, m.KWh)))
			}
			if text := strings.Join(got, "; "); text != c.want {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
			if file.Summary.Skipped > 0 {
				t.Errorf("not used: %v", file.Summary.Errors)
			}
			for _, m := range file.Summary.Meters {
				if m.GapCount > 0 {
					t.Errorf("%s has gaps: %v", m.Name, m.Gaps)
				}
			}
		})
	}
}

// TestLostRows reads files with a row whose energy is unknown. None may be taken for a note.
func TestLostRows(t *testing.T) {
	for name, text := range map[string]string{
		"a download that broke off":    "time,kWh\n2026-09-01 00:00,0.5\n2026-09-01 01:00,0.5\n2026-09-01 0",
		"a meter with the name max":    "meter,time,kWh\nmax,2026-09-01 00:00,0.5\nmax,2026-09-01 01:00,0.5\nmax,yesterday,0.5\n",
		"a last row without a time":    "time,kWh\n2026-09-01 00:00,0.5\n2026-09-01 01:00,0.5\n,0.75\n",
		"a value in another form":      "time;kWh\n2026-09-01 00:00;0,5\n2026-09-01 01:00;0.5.1\n2026-09-01 02:00;0,5\n",
		"a value that no home can use": "time,kWh\n2026-09-01 00:00,0.5\n2026-09-01 01:00,0.4\n2026-09-01 02:00,4294967.295\n2026-09-01 03:00,0.5\n",
		"two values for one time":      "time,kWh\n2026-09-01 00:00,0.5\n2026-09-01 01:00,0.5\n2026-09-01 01:00,0.7\n",
	} {
		file, err := readFlat(text, intervals.Options{TZ: time.UTC})
		if err != nil || file.Summary.Skipped != 1 {
			t.Errorf("%s: %v, %d rows not used, want 1", name, err, file.Summary.Skipped)
		}
	}
}

// registerFiles hold readings of running totals instead of the energy of intervals.
func registerFiles() []portalCase {
	hour := time.Hour
	return []portalCase{
		{
			name: "register, Dutch names, semicolons", zone: "Europe/Amsterdam",
			text: "Tijdstip;Meterstand levering (kWh);Meterstand teruglevering (kWh)\n" + rows(5, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
				return fmt.Sprintf("%s;%d,25;%d,5", at.Format("02-01-2006 15:04"), 12043+i, 377+2*i)
			}),
			want: "Meterstand levering import 4; Meterstand teruglevering export 8",
		},
		{
			name: "register without any word", zone: "Europe/Berlin",
			text: "time,A\n" + rows(10, "2026-09-01 00:00", 15*time.Minute, func(i int, at time.Time) string {
				return fmt.Sprintf("%s,%d.%d", at.Format("2006-01-02 15:04"), 4711, i)
			}),
			want: "A  0.9",
		},
		{
			name: "register, newest row first", zone: "Europe/Berlin",
			text: "Datum;Zählerstand\n" + rows(6, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
				return fmt.Sprintf("%s;%d,1", at.Add(-2*time.Duration(i)*hour).Format("02.01.2006 15:04"), 900-i)
			}),
			want: "Zählerstand  5",
		},
		{
			name: "register of a new inverter that starts at zero",
			text: "timestamp,Lifetime energy (Wh)\n" + rows(12, "2026-09-01 06:00", hour, func(i int, at time.Time) string {
				return fmt.Sprintf("%s,%d", at.Format(time.RFC3339), 100*i*i)
			}),
			want: "Lifetime energy  12.1",
		},
		{
			name: "register of every day that starts at zero each night", zone: "Europe/Berlin",
			text: "Time,Daily yield (kWh)\n" + rows(48, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
				return fmt.Sprintf("%s,%.1f", at.Format("2006-01-02 15:04:05"), 0.5*float64(max(0, min(at.Hour()-6, 12))))
			}),
			want: "Daily yield  12",
		},
		{
			name: "history of Home Assistant",
			text: "entity_id,state,last_changed\n" + rows(6, "2026-09-01 00:00", 7*time.Minute, func(i int, at time.Time) string {
				return fmt.Sprintf("sensor.energy_import,%d.%d,%s", 8350, i, at.Format("2006-01-02T15:04:05.000Z"))
			}),
			want: "sensor.energy_import  0.5",
		},
		{
			name: "two registers of a meter by OBIS code", zone: "Europe/Vienna",
			text: "Zählpunkt;Zeit;OBIS;Stand kWh\n" + rows(8, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
				return fmt.Sprintf("AT001;%s;1-1:%d.8.0;%d,5", at.Add(-time.Duration((i+1)/2)*hour).Format("02.01.2006 15:04"), 1+i%2, 1000*(1+i%2)+i/2)
			}),
			want: "AT001/1-1:1.8.0 import 3; AT001/1-1:2.8.0 export 3",
		},
		{
			name: "a reading beside the usage", zone: "Europe/Brussels",
			text: "Date,Meter reading (kWh),Usage (kWh)\n" + rows(5, "2026-09-01 00:00", 24*hour, func(i int, at time.Time) string {
				return fmt.Sprintf("%s,%d,%d", at.Format("2006-01-02"), 5000+7*i, 7)
			}),
			want: "Usage import 35",
		},
	}
}

// hardFiles combine traits that contradict a simple reading.
func hardFiles() []portalCase {
	hour := time.Hour
	return []portalCase{
		{name: "usage that rises all day is no register", zone: "Europe/London", text: "Time,Usage kWh\n" + rows(24, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
			return fmt.Sprintf("%s,%.3f", at.Format("2006-01-02 15:04"), 0.1+0.002*float64(i))
		}), want: "Usage kWh import 2.952"},
		{name: "production that rises all day is no register of the day", zone: "Europe/London", text: "Date/Time,Energy Produced (Wh)\n" + rows(48, "2026-09-12 00:00", hour, func(i int, at time.Time) string {
			return fmt.Sprintf("%s,\"1,%03d\"", at.Format("01/02/2006 15:04"), 10*at.Hour())
		}), want: "Energy Produced  53.52"},
		{name: "thousands of Wh only", zone: "Europe/London", text: "Date/Time,Energy (Wh)\n" + rows(48, "2026-09-12 00:00", hour, func(i int, at time.Time) string {
			return at.Format("01/02/2006 15:04") + fmt.Sprintf(",\"1,%d50\"", i%2)
		}), want: "Energy  52.8"},
		{name: "every column of a reader on the port of a smart meter", text: "id,read_at,delivered_1,returned_1,delivered_2,returned_2,merged_delivered,merged_returned,electricity_currently_delivered,extra_device_delivered\n" +
			rows(9, "2026-09-01 00:00", 15*time.Minute, func(i int, at time.Time) string {
				return fmt.Sprintf("%d,%s,8350.%d,3095.%d,5000.5,2000.25,13350.%d,5095.%d,0.%d44,1234.0%d", 100+i, at.Format(time.RFC3339), 100+i, 100+2*i, 600+i, 350+2*i, i, i)
			}), want: "delivered_1 import 0.008; delivered_2 import 0; returned_1 export 0.016; returned_2 export 0"},
		{name: "a register of a new meter", zone: "Europe/London", text: "Time,Import kWh\n" + rows(24, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
			return fmt.Sprintf("%s,%d.%d", at.Format("2006-01-02 15:04"), 12+i/10, i%10)
		}), want: "Import kWh import 2.3"},
		{name: "a register of the day in one morning", zone: "Europe/London", text: "Time,Daily Generation(kWh)\n" + rows(40, "2026-09-01 08:00", 5*time.Minute, func(i int, at time.Time) string {
			return fmt.Sprintf("%s,%d.%d", at.Format("2006-01-02 15:04"), i/10, i%10)
		}), want: "Daily Generation  3.9"},
		{name: "a register in Wh", zone: "Europe/London", text: "Time,Export Wh\n" + rows(24, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
			return fmt.Sprintf("%s,%d", at.Format("2006-01-02 15:04"), 8350274+150*i)
		}), want: "Export Wh export 3.45"},
		{name: "a register of many meters in rows", zone: "Europe/London", text: "meter,time,kwh\n" + rows(40, "2026-09-01 00:00", 30*time.Minute, func(i int, at time.Time) string {
			return fmt.Sprintf("M%d,%s,%d.%02d", i%2, at.Add(-time.Duration((i+1)/2)*30*time.Minute).Format("2006-01-02 15:04"), 500*(1+i%2), i/2)
		}), want: "M0  0.19; M1  0.19"},
		{name: "one absurd value in a register of Home Assistant", zone: "Europe/London", text: "time,Grid import (kWh)\n" + rows(6, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
			return at.Format("2006-01-02 15:04,") + []string{"8350.5", "unavailable", "8351.5", "8352.5", "unknown", "8353.5"}[i]
		}), want: "Grid import import 3"},
		{name: "five-minute power of an inverter with a daily total", zone: "Europe/Berlin", text: "Zeit;Wirkleistung (W);Tagesertrag (kWh);Gesamtertrag (kWh)\n" + rows(24, "2026-09-01 08:00", 5*time.Minute, func(i int, at time.Time) string {
			return fmt.Sprintf("%s;1200;%d,%d;%d,%d", at.Format("02.01.2006 15:04:05"), i/10, i%10, 900+i/10, i%10)
		}), want: "Gesamtertrag  2.3"},
		{name: "peak and off-peak in columns with a total", zone: "Europe/Brussels", text: "Date;Consommation heures pleines (kWh);Consommation heures creuses (kWh);Consommation totale (kWh)\n" + rows(20, "2026-09-01 00:00", 24*hour, func(i int, at time.Time) string {
			return at.Format("02/01/2006") + fmt.Sprintf(";%d,5;2,25;%d,75", 3+i%3, 5+i%3)
		}), want: "Consommation heures creuses import 45; Consommation heures pleines import 89"},
		{name: "tariff of each row", zone: "Europe/Madrid", text: "Fecha,Hora,Periodo,Consumo kWh\n" + rows(48, "2026-09-01 00:00", hour, func(i int, at time.Time) string {
			return fmt.Sprintf("%s,%02d:00,%s,0.5", at.Format("2006-01-02"), at.Hour(), []string{"P1", "P2", "P3"}[at.Hour()/8])
		}), want: "Consumo kWh import 24"},
		{name: "three phases", zone: "UTC", text: "timestamp,a_total_act_energy,a_total_act_ret_energy,b_total_act_energy,b_total_act_ret_energy\n1788300000,1.5,0,2,0.25\n1788300060,1.5,0,2,0.25\n1788300120,1.5,0,2,0.25\n", options: intervals.Options{Unit: intervals.Wh}, want: "a_total_act_energy  0.0045; a_total_act_ret_energy export 0; b_total_act_energy  0.006; b_total_act_ret_energy export 0.00075"},
		{name: "solar portal with every flow", zone: "Europe/Berlin", text: "Date and time,Direct self-consumption | Energy,Energy from grid | Consumption,Energy to grid,PV production\n[dd.MM.yyyy HH:mm],[Wh],[Wh],[Wh],[Wh]\n" + rows(4, "2026-09-01 10:00", 15*time.Minute, func(i int, at time.Time) string {
			return at.Format("02.01.2006 15:04") + ",100,50,200,300"
		}), want: "Energy from grid | Consumption import 0.2; Energy to grid export 0.8; PV production  1.2"},
	}
}

// unitFiles name the unit of their values in different places.
func unitFiles() []portalCase {
	quarter := 15 * time.Minute
	body := func(format string) string {
		return rows(8, "2026-09-01 10:00", quarter, func(i int, at time.Time) string {
			return fmt.Sprintf(format, at.Format("2006-01-02 15:04"), 500)
		})
	}
	return []portalCase{
		{name: "Wh in brackets", zone: "UTC", text: "Time,System Production [Wh]\n" + body("%s,%d"), want: "System Production  4"},
		{name: "Wh as the last word", zone: "UTC", text: "time,production_wh\n" + body("%s,%d"), want: "production_wh  4"},
		{name: "Wh beside each number", zone: "UTC", text: "time,production\n" + body("%s,%d Wh"), want: "production  4"},
		{name: "Wh in a row below the header", zone: "UTC", text: "Datum,Energie | Symo\n[dd.MM.yyyy],[Wh]\n" + body("%s,%d"), want: "Energie | Symo  4"},
		{name: "Wh in a column", zone: "UTC", text: "time,value,unit\n" + body("%s,%d,Wh"), want: "value  4"},
		{name: "Wh above the header", zone: "UTC", text: "Unit:,Wh\n\ntime,value\n" + body("%s,%d"), want: "value  4"},
		{name: "W", zone: "UTC", text: "Time,System Production (W)\n" + body("%s,%d"), want: "System Production  1"},
		{name: "kW with a decimal comma", zone: "Europe/Paris", text: "Début;Fin;Valeur (en kW)\n" + rows(4, "2026-03-02 00:00", 2*quarter, func(i int, at time.Time) string {
			return at.Format("02/01/2006 15:04:05") + ";" + at.Add(2*quarter).Format("02/01/2006 15:04:05") + ";4,030"
		}), want: "Valeur  8.06", options: intervals.Options{Dates: intervals.DayFirst}},
		{name: "MWh", zone: "UTC", text: "time,Einspeisung MWh\n" + rows(4, "2026-09-01 10:00", quarter, func(i int, at time.Time) string {
			return at.Format("2006-01-02 15:04") + ",0.0005"
		}), want: "Einspeisung MWh export 2"},
		{name: "spelled out", zone: "America/Los_Angeles", text: "Energy consumption time period,Usage(Real energy in kilowatt-hours),Reading quality\n" + rows(4, "2026-09-01 00:00", time.Hour, func(i int, at time.Time) string {
			return fmt.Sprintf("%s to %s,0.25,Actual", at.Format("2006-01-02 15:04:05"), at.Add(time.Hour).Format("2006-01-02 15:04:05"))
		}), want: "Usage(Real energy in kilowatt-hours) import 1"},
		{name: "energy and power", zone: "UTC", text: "time,Solar Power (W),Solar Energy (Wh)\n" + body("%s,2000,%d"), want: "Solar Energy  4"},
	}
}

// otherQuantities have columns that are not energy.
func otherQuantities() []portalCase {
	row := func(format string) string {
		return rows(4, "2026-09-01 00:00", 30*time.Minute, func(i int, at time.Time) string { return at.Format("2006-01-02 15:04") + format })
	}
	want := "kWh  2"
	return []portalCase{
		{name: "money", zone: "Europe/London", text: "time,kWh,Cost (£),Unit rate (p/kWh)\n" + row(",0.5,0.12,24.5"), want: want},
		{name: "money without a unit", zone: "Europe/Berlin", text: "Zeit,kWh,Kosten,Arbeitspreis\n" + row(",0.5,0.12,24.5"), want: want},
		{name: "money in the cells", zone: "America/New_York", text: "time,kWh,Estimate\n" + row(",0.5,$0.12"), want: want},
		{name: "gas", zone: "Europe/Amsterdam", text: "time,Gas (m3),kWh\n" + row(",1.25,0.5"), want: want},
		{name: "gas in kWh", zone: "Europe/London", text: "time,Gas (kWh),Electricity (kWh)\n" + row(",1.25,0.5"), want: "Electricity  2"},
		{name: "temperature", zone: "Europe/Madrid", text: "time,Temperatura,kWh,T (°C)\n" + row(",21.5,0.5,3"), want: want},
		{name: "state of charge", zone: "Europe/Rome", text: "time,SOC [%],kWh,Autarky\n" + row(",99,0.5,50.5"), want: want},
		{name: "reactive energy", zone: "Europe/Rome", text: "time,kVArh,kWh\n" + row(",99,0.5"), want: want},
		{name: "voltage and current", zone: "Europe/Rome", text: "time,U L1 (V),I L1 (A),kWh,Frequency\n" + row(",231.1,4.2,0.5,50.01"), want: want},
		{name: "gas and electricity in rows", zone: "Europe/London", text: "Fuel type,time,kWh\n" + strings.ReplaceAll(row(",0.5"), "2026", "Electricity,2026") + strings.ReplaceAll(row(",3.5"), "2026", "Gas,2026"), want: want},
	}
}

// dateFiles have dates and numbers in many forms.
func dateFiles() []portalCase {
	form := func(layout string, n int, step time.Duration) string {
		return "When,Energy kWh\n" + rows(n, "2026-09-12 00:00", step, func(i int, at time.Time) string { return `"` + at.Format(layout) + `",0.5` })
	}
	const sum = "Energy kWh  36" // 72 hours
	var list []portalCase
	for _, layout := range []string{
		"01/02/2006 15:04", "1/2/2006 3:04 PM", "1/2/2006 3:04:05 PM", "02/01/2006 15:04", "2/1/06 15:04", "02-01-2006 15:04", "02.01.2006 15:04", "2006/01/02 15:04",
		"2 Jan 2006 15:04", "Jan 2, 2006 3:04 PM", "January 2, 2006 15:04", "02-Jan-06 15:04", "Mon 02/01/2006 15:04", "Mon, 2 Jan 2006 15:04:05", "200601021504", "2006-01-02T15:04",
		"2006-01-02 15:04:05.000", "02/01/2006 15h04",
	} {
		list = append(list, portalCase{name: "dates as " + layout, zone: "UTC", text: strings.ReplaceAll(form(layout, 72, time.Hour), "When", "Date"), want: sum})
	}
	thousands := func(format string) string {
		return "Date/Time;Energy (Wh)\n" + rows(24, "2026-09-14 00:00", time.Hour, func(i int, at time.Time) string {
			return at.Format("2006-01-02 15:04;") + fmt.Sprintf(format, i%2)
		})
	}
	return append(list,
		portalCase{name: "days above twelve only in the last rows", zone: "America/Denver", text: form("01/02/2006 15:04", 26, time.Hour), want: "Energy kWh  13"},
		portalCase{name: "two days below twelve", zone: "America/Denver", text: strings.ReplaceAll(form("01/02/2006 15:04", 48, time.Hour), "09/1", "09/0"), want: "Energy kWh  24"},
		portalCase{name: "thousands with spaces", zone: "Europe/Paris", text: thousands("%d 250,5"), want: "Energy  18.012"},
		portalCase{name: "thousands with no-break spaces", zone: "Europe/Paris", text: thousands("%d\u202f250,5"), want: "Energy  18.012"},
		portalCase{name: "thousands with apostrophes", zone: "Europe/Zurich", text: thousands("%d'250.5"), want: "Energy  18.012"},
		portalCase{name: "thousands with points", zone: "Europe/Berlin", text: thousands("%d.250,5"), want: "Energy  18.012"},
		portalCase{name: "Unix seconds", text: "ts,kwh\n1788300000,0.5\n1788303600,0.5\n1788307200,0.5\n", want: "kwh  1.5"},
		portalCase{name: "Unix milliseconds", text: "\"Time\",\"Power Imported (Wh)\"\n1788300000000,500\n1788303600000,500\n1788307200000,500\n", want: "Power Imported import 1.5"},
		portalCase{name: "serial numbers of spreadsheets", zone: "UTC", text: "Date,kwh\n46266.0416666667,0.5\n46266.0833333333,0.5\n46266.125,0.5\n", want: "kwh  1.5"},
		portalCase{name: "days", zone: "Europe/Berlin", text: form("02.01.2006", 60, 24*time.Hour), want: "Energy kWh  30"},
		portalCase{name: "months", zone: "Europe/Berlin", text: "Month,Energy kWh\n2026-01,310\n2026-02,280\n2026-03,310\n2026-04,300\n", want: "Energy kWh  1200"},
	)
}

// preambleFiles have lines around the table.
func preambleFiles() []portalCase {
	table := "Date,Start Time,End Time,Usage (kWh)\n" + rows(24, "2026-09-14 00:00", time.Hour, func(i int, at time.Time) string {
		return at.Format("01/02/2006,15:04,") + at.Add(59*time.Minute).Format("15:04") + ",0.25"
	})
	want := "Usage import 6"
	return []portalCase{
		{name: "facts of a customer", zone: "America/New_York", text: "Name,W PENN\nAddress,\"1 Broad St, Town\"\nAccount Number,1776\nPeriod,09/14/2026,09/15/2026,24\n\n" + table, want: want},
		{name: "a total below", zone: "America/New_York", text: table + "\nTotal,,,6.00\n", want: want},
		{name: "a total below the values only", zone: "America/New_York", text: table + ",,,6.00\n", want: want},
		{name: "notes below", zone: "America/New_York", text: table + "* estimated\n\"Source: portal, 2026\"\n", want: want},
		{name: "the header again", zone: "America/New_York", text: table + strings.ReplaceAll(table, "09/14", "09/15"), want: "Usage import 12"},
		{name: "a column for the kind of energy", zone: "America/New_York", text: "TYPE,DATE,START TIME,END TIME,USAGE (kWh),NOTES\n" + rows(24, "2026-09-14 00:00", time.Hour, func(i int, at time.Time) string {
			return at.Format("Electric usage,2006-01-02,15:04,") + at.Add(59*time.Minute).Format("15:04") + ",0.29"
		}), want: "USAGE import 6.96"},
		{name: "the date of a revision, and a row for each direction", zone: "America/Chicago", text: "ESIID,USAGE_DATE,REVISION_DATE,USAGE_START_TIME,USAGE_END_TIME,USAGE_KWH,ESTIMATED_ACTUAL,KIND\n" +
			rows(192, "2026-09-13 00:00", 15*time.Minute, func(i int, at time.Time) string {
				value := ".125,A,Consumption"
				if i >= 96 {
					at, value = at.AddDate(0, 0, -1), ".5,A,Surplus Generation"
				}
				return "10443720001234567," + at.Format("01/02/2006,") + "09/15/2026 06:00:00," + at.Format("15:04,") + at.Add(15*time.Minute).Format("15:04,") + value
			}), want: "10443720001234567/Consumption import 12; 10443720001234567/Surplus Generation export 48"},
		{
			name: "bills with the last day of each month", zone: "America/Chicago", text: "Bill period start,Bill period end,Usage (kWh),Cost ($)\n01/01/2026,01/31/2026,310,42.5\n02/01/2026,02/28/2026,280,40.1\n03/01/2026,03/31/2026,310,41\n",
			want: "Usage import 900",
		},
		{
			name: "no header at all", zone: "America/Anchorage", text: rows(4, "2026-09-14 00:00", 15*time.Minute, func(i int, at time.Time) string { return "123456," + at.Format("2006-01-02 15:04:05") + ",0.5" }),
			want: "column 3  2",
		},
		{name: "accents of a Mac", zone: "Europe/Berlin", text: "Za\u0308hler;Zeit;Verbrauch in kWh\nKu\u0308che;01.09.2026 00:00;0,5\nKüche;01.09.2026 01:00;0,5\n", want: "Küche import 1"},
		{name: "Latin-1", zone: "Europe/Berlin", text: "Z\xe4hler;Zeit;Verbrauch in kWh\nK\xfcche;01.09.2026 00:00;0,5\nK\xfcche;01.09.2026 01:00;0,5\n", want: "Küche import 1"},
		{name: "a separator line of Excel", zone: "Europe/Berlin", text: "sep=;\nZeit;kWh\n01.09.2026 00:00;0,5\n01.09.2026 01:00;0,5\n", want: "kWh  1"},
	}
}

// netFiles have values below zero.
func netFiles() []portalCase {
	half := 30 * time.Minute
	signed := func(layout string) string {
		return rows(8, "2026-09-14 08:00", half, func(i int, at time.Time) string { return at.Format(layout) + []string{"0.5", "-1.25"}[i%2] })
	}
	solar := rows(96, "2026-09-13 00:00", half, func(i int, at time.Time) string {
		value := "-4"
		if at.Hour() >= 7 && at.Hour() < 19 {
			value = "1500"
		}
		return at.Format("2006-01-02 15:04,") + value
	})
	return []portalCase{
		{name: "a net column", zone: "UTC", text: "time,Net usage (kWh)\n" + signed("2006-01-02 15:04,"), want: "Net usage import 2; Net usage-export export 5"},
		{name: "a net column of a meter", zone: "UTC", text: "Meter No,time,kWh\n" + signed("MX,2006-01-02 15:04,"), want: "MX import 2; MX-export export 5"},
		{name: "net beside both directions", zone: "UTC", text: "time,Import kWh,Export kWh,Net kWh\n2026-09-01 00:00,1,0.25,0.75\n2026-09-01 01:00,0,2,-2\n", want: "Export kWh export 2.25; Import kWh import 1"},
		{name: "export with a minus sign", zone: "UTC", text: "time,Import kWh,Export kWh\n2026-09-01 00:00,1,-0.25\n2026-09-01 01:00,0,-2\n", want: "Export kWh export 2.25; Import kWh import 1"},
		{name: "noise below zero beside a column of exported energy", zone: "UTC", text: "time,Import kWh,Export kWh\n2026-09-01 00:00,1,0.25\n2026-09-01 01:00,-0.001,2\n", want: "Export kWh export 2.25; Import kWh import 1"},
		{name: "own use of an inverter, energy", zone: "UTC", text: "time,Energy produced (Wh)\n" + solar, want: "Energy produced  72"},
		{name: "own use of an inverter, power", zone: "UTC", text: "time,AC power (W)\n" + solar, want: "AC power  36"},
		{name: "brackets for negative numbers", zone: "UTC", text: "time,Net kWh\n2026-09-01 00:00,1\n2026-09-01 01:00,(2.5)\n", want: "Net kWh import 1; Net kWh-export export 2.5"},
		{name: "direction in rows", zone: "Europe/Brussels", text: "Van (datum);Van (tijdstip);Tot (datum);Tot (tijdstip);EAN-code;Meter;Metertype;Register;Volume;Eenheid;Validatiestatus\n" +
			rows(8, "2026-09-01 00:00", 0, func(i int, at time.Time) string {
				from := at.Add(time.Duration(i/2) * 15 * time.Minute)
				return from.Format("02-01-2006;15:04:05;") + from.Add(15*time.Minute).Format("02-01-2006;15:04:05;") + "=\"5414\";1SAG;Digitale meter;" + []string{"Afname Dag;0,250", "Injectie Dag;1,500"}[i%2] + ";kWh;Gevalideerd"
			}), want: "1SAG/Afname Dag import 1; 1SAG/Injectie Dag export 6"},
	}
}

// europeanFiles cover days on which clocks change.
func europeanFiles() []portalCase {
	vienna := mustLoad("Europe/Vienna")
	day := func(start time.Time, n int, step time.Duration, row func(from, to time.Time) string) string {
		var text strings.Builder
		for i := range n {
			from := start.Add(time.Duration(i) * step)
			text.WriteString(row(from, from.Add(step)) + "\n")
		}
		return text.String()
	}
	both := func(from, to time.Time) string {
		return from.Format("02.01.2006 15:04;") + to.Format("02.01.2006 15:04") + ";0,125"
	}
	end := func(from, to time.Time) string { return to.Format("02.01.2006 15:04") + ";0,125" }
	start := func(from, to time.Time) string { return from.Format("02.01.2006;15:04") + ";0,125" }
	autumn, spring := time.Date(2026, 10, 25, 0, 0, 0, 0, vienna), time.Date(2026, 3, 29, 0, 0, 0, 0, vienna)
	quarter := 15 * time.Minute
	return []portalCase{
		{name: "start and end in autumn", zone: "Europe/Vienna", text: "von;bis;kWh\n" + day(autumn, 100, quarter, both), want: "kWh  12.5"},
		{name: "start and end in spring", zone: "Europe/Vienna", text: "von;bis;kWh\n" + day(spring, 92, quarter, both), want: "kWh  11.5"},
		{name: "end in autumn", zone: "Europe/Vienna", text: "bis;kWh\n" + day(autumn, 100, quarter, end), want: "kWh  12.5"},
		{name: "end in spring", zone: "Europe/Vienna", text: "bis;kWh\n" + day(spring, 92, quarter, end), want: "kWh  11.5"},
		{name: "start in two columns in autumn", zone: "Europe/Vienna", text: "Datum;Uhrzeit;Verbrauch [kWh]\n" + day(autumn, 100, quarter, start), want: "Verbrauch import 12.5"},
		{name: "abbreviations of the zone", text: "Time,kWh\n" + day(autumn, 25, time.Hour, func(from, _ time.Time) string { return from.Format("2006-01-02 15:04 MST") + ",0.5" }), want: "kWh  12.5"},
		{name: "days over both changes", zone: "Europe/Vienna", text: "Tag;kWh\n" + rows(300, "2026-02-01 00:00", 24*time.Hour, func(i int, at time.Time) string { return at.Format("02.01.2006") + ";2,5" }), want: "kWh  750"},
	}
}

func mustLoad(name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		panic(err)
	}
	return zone
}

// hourFiles number the hours of a day from 1, or write midnight as 24:00.
func hourFiles() []portalCase {
	days := func(format string, lengths ...int) string {
		var text strings.Builder
		for i, hours := range lengths {
			for hour := 1; hour <= hours; hour++ {
				fmt.Fprintf(&text, format+"\n", 24+i, hour)
			}
		}
		return text.String()
	}
	matrix := func(names []string, separator string) string {
		return "Date," + strings.Join(names, ",") + "\n2026-09-01" + strings.Repeat(",0.5", len(names)) + "\n2026-09-02" + strings.Repeat(",0.25", len(names)) + "\n"
	}
	var hours, times, numbers []string
	for i := range 24 {
		hours = append(hours, fmt.Sprintf("H%02d", i+1))
		times = append(times, fmt.Sprintf("%02d:00", i))
	}
	for i := range 48 {
		numbers = append(numbers, fmt.Sprint(i+1))
	}
	return []portalCase{
		{name: "24:00:00 in a column of times", zone: "Europe/Madrid", text: "CUPS;Fecha;Hora;Consumo_kWh;Metodo_obtencion\n" + days("ES01;%d/10/2026;%02d:00:00;0,5;Real", 24, 25, 24), want: "ES01 import 36.5"},
		{name: "hours from 1 to 25", zone: "Europe/Madrid", text: "CUPS;Fecha;Hora;AE_kWh\n" + days("ES01;%d/10/2026;%d;0,5", 24, 25, 24), want: "ES01 import 36.5"},
		{name: "hours from 0", zone: "Europe/Madrid", text: "Fecha,Hora,kWh\n" + rows(48, "2026-09-01 00:00", time.Hour, func(i int, at time.Time) string { return fmt.Sprintf("%s,%d,0.5", at.Format("2006-01-02"), at.Hour()) }), want: "kWh  24"},
		{name: "settlement periods", zone: "Europe/London", text: "Settlement date,Settlement period,kWh\n" + days("%d/10/2026,%d,0.5", 48, 50, 48), want: "kWh  73"},
		{name: "midnight belongs to the day before", zone: "Europe/Madrid", text: "time,kWh\n" + rows(48, "2026-09-01 01:00", time.Hour, func(i int, at time.Time) string {
			return at.Add(-time.Minute).Format("2006-01-02 ") + at.Format("15:04") + ",0.5"
		}), want: "kWh  24"},
		{name: "a row for each day, hours", zone: "Europe/Madrid", text: matrix(hours, ","), want: "meter  18"},
		{name: "a row for each day, times", zone: "Australia/Sydney", text: matrix(times, ","), want: "meter  18"},
		{name: "a row for each day, half hours", zone: "Australia/Sydney", text: matrix(numbers, ","), want: "meter  36"},
	}
}
