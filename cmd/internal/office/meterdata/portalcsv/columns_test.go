package portalcsv

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// hours writes a file with three hours of the given values.
func hours(header string, values ...string) string {
	text := header + "\n"
	for i, one := range values {
		text += "14.09.2026 0" + string(rune('0'+i)) + ":00;" + one + "\n"
	}
	return text
}

// columnFiles have columns that must not count beside the energy from and into the grid.
func columnFiles() []portalCase {
	list := []portalCase{
		{name: "charge and discharge", text: hours("Time;PV Yield (kWh);Inverter Yield (kWh);Export (kWh);Import (kWh);Charge (kWh);Discharge (kWh)", "6;5,9;3;1;0,5;0,4", "5;4,9;2;1;0,5;0,4"), want: "Export export 5; Import import 2; PV Yield  11"},
		{name: "consumption beside the energy from the grid", text: hours("Time;Import from grid (kWh);Total consumption (kWh)", "0,5;0,7", "0,5;0,9"), want: "Import from grid import 1"},
		{name: "a total of phases in W", text: hours("Zeit;Leistung L1 (W);Leistung L2 (W);Leistung gesamt (W)", "100;200;300", "150;250;400"), want: "Leistung L1  0.25; Leistung L2  0.45"},
		{name: "names of rooms", text: hours("Zeit;Küche (kWh);Bad (kWh);Wärmepumpe (kWh)", "0,5;0,25;2", "0,5;0,25;2"), want: "Bad  0.5; Küche  1; Wärmepumpe  4"},
	}
	list = append(list, []portalCase{
		{name: "opening and closing readings", text: hours("Time;Opening reading (kWh);Closing reading (kWh)", "4500,0;4500,5", "4500,5;4500,9", "4500,9;4501,4"), want: "Closing reading  1.4"},
		{name: "the number of a product", text: hours("Alkuaika;Tuote;Määrä", "8716867000030;0,5", "8716867000030;0,4"), want: "Määrä  0.9"},
		{name: "a table for each direction", text: "Bezug\n" + hours("Zeit;kWh", "0,5", "0,4") + "\nEinspeisung\n" + hours("Zeit;kWh", "0,2", "0,3"), want: "Bezug import 0.9; Einspeisung export 0.5"},
		{name: "a table for each meter", text: "Zähler: 1EMH0011111111\n" + hours("Zeit;kWh", "0,5", "0,4") + "\nZähler: 1EMH0022222222\n" + hours("Zeit;kWh", "0,2", "0,3"), want: "1EMH0011111111  0.9; 1EMH0022222222  0.5"},
		{name: "a table of gas before electricity", text: "Gas\n" + hours("Zeit;kWh", "9", "9") + "\nStrom\n" + hours("Zeit;kWh", "0,2", "0,3"), want: "kWh import 0.5"},
	}...)
	for _, other := range []string{
		"Batterieladung (kWh)", "From Powerwall (kWh)", "Akkuentnahme (kWh)", "Fernwärme (kWh)", "Forecast kWh", "Prognose (kWh)", "Target (kWh)", "Neighbours average (kWh)", "7-day average (kWh)",
		"Last year (kWh)", "davon Wallbox (kWh)", "Restnetzbezug (kWh)", "Eigendeckung (kWh)", "Line losses (kWh)", "Abregelungsgrenze (W)", "Término de energía",
	} {
		list = append(list, portalCase{name: "usage beside " + other, text: hours("Zeit;Verbrauch (kWh);"+other, "0,5;0,2", "0,4;0,3", "0,5;0,2"), want: "Verbrauch import 1.4"})
	}
	for _, names := range []string{
		"Bezug (kWh);Lieferung (kWh);Differenz (kWh)", "Consumo da rede (kWh);Injeção na rede (kWh);Balanço", "Forbrug (kWh);Levering til nettet (kWh);Saldo (kWh)", "AE_kWh;AS_kWh;AE_AUTOCONS_kWh",
		"1-1:1.29.0 (kWh);1-1:2.29.0 (kWh);Net (kWh)", "Soutirage (kWh);Énergie refoulée (kWh);Écart (kWh)", "Energia pobrana (kWh);Energia oddana (kWh);Energia zbilansowana (kWh)",
	} {
		imported, exported, _ := strings.Cut(names, ";")
		exported, _, _ = strings.Cut(exported, ";")
		list = append(list, portalCase{name: names, text: hours("Zeit;"+names, "0,5;0,2;0,3", "0,4;0,3;0,1", "0,5;0,2;0,3"), want: sortedByID(withoutUnit(imported)+" import 1.4", withoutUnit(exported)+" export 0.7")})
	}
	list = append(list, signFiles()...)
	list = append(list, rowFiles()...)
	for i := range list {
		list[i].zone = "Europe/Berlin"
	}
	return list
}

// signFiles have values below zero in columns with a known direction, or signs in their names.
func signFiles() []portalCase {
	return []portalCase{
		{name: "positive means export", text: hours("Time;Grid export(+)/import(-) kWh", "1,5", "2,5", "-0,5"), want: "Grid export(+)/import(-) kWh export 4; Grid export(+)/import(-) kWh-import import 0.5"},
		{name: "positive means import", text: hours("Time;Grid import(+)/export(-) (kWh)", "1,5", "2,5", "-0,5"), want: "Grid import(+)/export(-) import 4; Grid import(+)/export(-)-export export 0.5"},
		{name: "feed-in below zero", text: hours("Time;Feed-in power(W)", "1500", "2500", "-500"), want: "Feed-in power export 4; Feed-in power-import import 0.5"},
		{name: "A+ and A-", text: hours("Zeit;A+ (kWh);A- (kWh)", "0,5;0,2", "0,4;0,3"), want: "A minus export 0.5; A plus import 0.9"},
		{
			name: "long names", text: hours("Data;Wolumen energii elektrycznej pobranej z sieci przed bilansowaniem godzinowym;Wolumen energii elektrycznej pobranej z sieci po bilansowaniu godzinowym;Wolumen energii elektrycznej oddanej do sieci przed bilansowaniem godzinowym", "0,5;0,3;0,2", "0,4;0,1;0,3"),
			want: "Wolumen energii elektrycznej oddanej do sieci przed bi 4 export 0.5; Wolumen energii elektrycznej pobranej z sieci przed bi 2 import 0.9",
		},
	}
}

// rowFiles have several rows for each time, of which some must not count.
func rowFiles() []portalCase {
	twoHours := func(header string, rows ...string) string {
		return header + "\n14.09.2026 00:00;" + strings.Join(rows, "\n14.09.2026 00:00;") + "\n14.09.2026 01:00;" + strings.Join(rows, "\n14.09.2026 01:00;") + "\n"
	}
	return []portalCase{
		{name: "rows of the difference", text: twoHours("Time;Type;kWh", "Import;0,5", "Export;0,2", "Net;0,3"), want: "Export export 0.4; Import import 1"},
		{name: "rows of a total", text: twoHours("Zeit;Tarif;kWh", "HT;0,5", "NT;0,2", "Total;0,7"), want: "HT  1; NT  0.4"},
		{name: "rows of registers with their sum", text: twoHours("Zeit;Register;kWh", "1.8.1;0,5", "1.8.2;0,2", "1.8.0;0,7"), want: "1.8.1 import 1; 1.8.2 import 0.4"},
		{name: "rows of money", text: twoHours("Time;Metric;Value", "Energy (kWh);0,5", "Cost (EUR);0,12"), want: "Value  1"},
		{name: "rows of heat and water", text: twoHours("Zeit;Sparte;Verbrauch (kWh)", "Strom;0,5", "Fernwärme;0,9", "Wasser;0,1"), want: "Verbrauch import 1"},
		{name: "rows of A+ and A-", text: twoHours("Zeit;Messgröße;kWh", "A+;0,5", "A-;0,2"), want: "A minus export 0.4; A plus import 1"},
		{name: "rows of rooms", text: twoHours("Zeit;Wohnung;kWh", "WE 01;0,5", "WE 02;0,2"), want: "WE 01  1; WE 02  0.4"},
	}
}

// sortedByID joins the results of two meters in the order of the summary.
func sortedByID(a, b string) string {
	first, _ := intervals.MeterID(a)
	if second, _ := intervals.MeterID(b); second < first {
		a, b = b, a
	}
	return a + "; " + b
}

// TestUnclearColumns reads files whose columns may count the same energy. The answers must lead to
// the right sum.
func TestUnclearColumns(t *testing.T) {
	for name, other := range map[string]string{
		"a device": "Wallbox (kWh)", "another year": "Verbrauch 2025 (kWh)", "a total of the day": "Daily total (kWh)", "a total that is no sum": "Gesamtverbrauch (kWh)",
	} {
		text := hours("Zeit;Verbrauch 2026 (kWh);"+other, "0,5;0,7", "0,4;0,6", "0,5;0,9")
		_, err := readFile(text, intervals.Options{TZ: time.UTC})
		question, is := errors.AsType[*doubt.Question](err)
		if !is || !strings.Contains(question.Error(), "--value-column 'Verbrauch 2026 (kWh)'") {
			t.Errorf("%s: %v, want a question", name, err)
		}
		file, err := readFile(text, intervals.Options{TZ: time.UTC, ValueColumn: "Verbrauch 2026 (kWh)"})
		if err != nil || len(file.Summary.Meters) != 1 || file.Summary.Meters[0].KWh != "1.4" {
			t.Errorf("%s: %v, %+v with the answer", name, err, file.Summary.Meters)
		}
	}
}

// TestUnknownMeters reads values of several meters that the reader cannot tell apart. It must not
// import those of one only.
func TestUnknownMeters(t *testing.T) {
	rows := "\n14.09.2026 00:00;Nord;0,5\n14.09.2026 00:00;West;0,3\n14.09.2026 01:00;Nord;0,5\n14.09.2026 01:00;West;0,4\n"
	_, err := readFile("Zeit;Trakt;kWh"+rows, intervals.Options{TZ: time.UTC})
	if err == nil || !strings.Contains(err.Error(), "--meter-column Trakt") {
		t.Errorf("a column with an unknown name: %v, want a question", err)
	}
	b, err := intervals.NewBuilder(intervals.Options{TZ: time.UTC})
	if err != nil {
		t.Fatal(err)
	}
	parts := append(partOf(hours("Zeit;kWh", "0,5", "0,4")), partOf(hours("Zeit;kWh", "0,2", "0,3"))...)
	parts[0].Name, parts[1].Name = "east.csv", "west.csv"
	if err := Read(b, parts); err == nil || !strings.Contains(err.Error(), "--meter kWh=ID") && !strings.Contains(err.Error(), "--meter 'kWh=ID'") {
		t.Errorf("two files of an archive: %v, want a refusal", err)
	}
}
