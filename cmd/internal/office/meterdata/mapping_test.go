package meterdata

import (
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// readMapped reads a text with flags such as "unit=wh", on top of a mapping.
func readMapped(t *testing.T, text string, mapping []doubt.Flag, flags ...string) (intervals.File, error) {
	t.Helper()
	store := userfiles.NewMemory(1 << 24)
	if err := store.Give("in", strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	o := intervals.Options{TZ: time.UTC, Find: func([]string) ([]doubt.Flag, error) { return mapping, nil }}
	for _, flag := range flags {
		name, value, _ := strings.Cut(flag, "=")
		if err := o.Set(name, value); err != nil {
			t.Fatal(err)
		}
		o.Flags = append(o.Flags, name)
	}
	return ReadFrom(store, "in", Auto, o)
}

func confirm(t *testing.T, text string, flags ...string) []doubt.Flag {
	t.Helper()
	file, err := readMapped(t, text, nil, flags...)
	if err != nil {
		t.Fatalf("%v\n%.300s", err, text)
	}
	return file.Summary.Layouts[0].Mapping
}

// described returns the meters with their kWh, or the question.
func described(file intervals.File, err error) string {
	if _, asks := errors.AsType[*doubt.Question](err); asks {
		return "asks: " + err.Error()
	}
	if err != nil || file.Summary.Skipped > 0 {
		return fmt.Sprint("refused: ", err, file.Summary.Errors)
	}
	var meters []string
	for _, m := range file.Summary.Meters {
		meters = append(meters, m.ID+"="+m.KWh)
	}
	return strings.Join(meters, " ")
}

// A filling is one way to write the energy of a meter below the same title.
type filling struct {
	kind string // interval, register, daily or balance
	inWh bool
}

// export returns a file with random use, and its true Wh.
func (c filling) export(random *rand.Rand, title string, step time.Duration, usual int) (text string, truth int64) {
	text = "Device,Time," + title + ",Voltage\n"
	at := time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)
	level := int64(usual) * int64(300+random.IntN(5000))
	season := usual/2 + random.IntN(usual*3/2)
	rows := 12 + random.IntN(90)
	if step == 24*time.Hour && random.IntN(2) == 0 {
		rows = 8
	}
	if step == 24*time.Hour && c.kind == "register" && random.IntN(2) == 0 {
		level = 0 // a new meter
	}
	if c.kind == "daily" {
		rows, level = int(72*time.Hour/step), 0
	}
	for row := range rows {
		use := int64(season/4 + random.IntN(season*3/2))
		switch {
		case c.kind == "interval":
			level = use
		case c.kind == "balance":
			level -= use
		case c.kind == "daily" && at.Hour()+at.Minute() == 0:
			level = use
		default:
			level += use
		}
		if row > 0 || c.kind == "interval" {
			truth += use
		}
		value := fmt.Sprintf("%d.%03d", level/1000, level%1000)
		if c.inWh {
			value = fmt.Sprint(level)
		}
		text += fmt.Sprintf("d7,%s,%s,%d.5\n", at.Format(time.DateTime), value, 225+random.IntN(9))
		at = at.Add(step)
	}
	return text, truth
}

func TestAMappingGivesTheTruthOrAQuestion(t *testing.T) {
	random := rand.New(rand.NewPCG(89, 1))
	titles := []string{"Value", "Usage", "Reading", "Thamani", "Energy (kWh)", "Consumption (kWh)", "Zählerstand (Wh)"}
	steps := []time.Duration{15 * time.Minute, time.Hour, 24 * time.Hour}
	for range 100 {
		title, step := titles[random.IntN(len(titles))], steps[random.IntN(len(steps))]
		usual := int((200 + random.Int64N(2000)) * int64(step) / int64(time.Hour))
		units := []bool{strings.HasSuffix(title, "(Wh)")}
		if !strings.HasSuffix(title, ")") {
			units = []bool{false, true}
		}
		first := filling{[]string{"interval", "register"}[random.IntN(2)], units[random.IntN(len(units))]}
		flags := []string{"values=" + first.kind, "value-column=" + title, "unit=kwh"}
		if first.inWh {
			flags[2] = "unit=wh"
		}
		text, _ := first.export(random, title, step, usual)
		mapping := confirm(t, text, flags...)
		for _, kind := range []string{"interval", "register", "daily", "balance"} {
			for _, inWh := range units {
				next := filling{kind, inWh}
				if kind == "daily" && step > time.Hour {
					continue
				}
				text, truth := next.export(random, title, step, usual)
				got := described(readMapped(t, text, mapping))
				isTrue := got == "d7="+intervals.FormatExact(big.NewRat(truth, 1000))
				if !isTrue && (next == first || !strings.HasPrefix(got, "asks")) {
					t.Errorf("%v after %v: %.200s, want %d Wh\n%s\n%.200s", next, first, got, truth, doubt.Typed(mapping), text)
				}
			}
		}
	}
}

// quarters returns a header and a row for each quarter of an hour of one day.
func quarters(header string, cells func(q int) string) string {
	for q := range 96 {
		header += fmt.Sprintf("\n2026-06-15 %02d:%02d,%s", q/4, q%4*15, cells(q))
	}
	return header + "\n"
}

// use adds up to 24 kWh in a day.
func use(q int) string { return []string{"0.1", "0.4", "0.2", "0.3"}[q%4] }

func TestAMappingKeepsItsRoles(t *testing.T) {
	const header = "Time,Meter,Import (kWh),Export (kWh),Pump (kWh)"
	first := quarters(header, func(q int) string { return "a," + use(q) + ",," + use(q+1) })
	mapping := confirm(t, first, "value-column=Import (kWh)", "meter=a=roof")
	for name, c := range map[string]struct {
		cells func(int) string
		flag  string
		want  string
	}{
		"the same":            {func(q int) string { return "a," + use(q) + ",,0.5" }, "", "a=24"},
		"a steady load":       {func(int) string { return "a,0.25,," }, "", "a=24"},
		"a column awakes":     {func(q int) string { return "a," + use(q) + ",0.5," }, "", `asks: the column "Export (kWh)" has values`},
		"and is added":        {func(q int) string { return "a," + use(q) + "," + use(q) + "," }, "energy-column=Export (kWh)", "a=24 a-export=24"},
		"a flag wins":         {func(q int) string { return "a,0.5,," + use(q) }, "value-column=Pump (kWh)", "a=24"},
		"the other direction": {func(q int) string { return "a,-" + use(q) + ",," }, "", "asks: the column \"Import (kWh)\" has more energy below zero"},
	} {
		flags := slices.DeleteFunc([]string{c.flag}, func(flag string) bool { return flag == "" })
		if got := described(readMapped(t, quarters(header, c.cells), mapping, flags...)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	if !slices.Contains(mapping, doubt.Flag{Name: "id", Value: "a=roof"}) {
		t.Errorf("the mapping lacks the id: %v", mapping)
	}
}

func TestAMappingYieldsToWhatTheFileStates(t *testing.T) {
	days := func(form string) string {
		text := "Day,Usage (kWh)\n"
		for day := 1; day <= 10; day++ {
			text += fmt.Sprintf(form+",%s\n", day, use(day))
		}
		return text
	}
	daily := func(values string) string {
		text := "Time,Yield (kWh)\n"
		for i, value := range strings.Fields(values) {
			text += fmt.Sprintf("2026-06-%02d,%s\n", 1+i, value)
		}
		return text
	}
	typed := func(direction string) string {
		return quarters("Time,Meter,Type,Value (kWh)", func(q int) string { return "a," + direction + "," + use(q) })
	}
	parts := func(part string) string {
		return quarters("Time,Verbrauch (kWh),davon Pumpe (kWh)", func(q int) string { return use(q) + "," + part })
	}
	for name, c := range map[string]struct{ first, flag, next, want string }{
		"a unit above":             {quarters("Time,Value", use), "unit=kwh", "Unit: kW\n" + quarters("Time,Value", use), "asks: the mapping has kwh"},
		"no unit above":            {"Unit: kW\n" + quarters("Time,Value", use), "labels=start", quarters("Time,Value", use), "asks: the confirmed file stated kw"},
		"the same rows":            {typed("Import"), "labels=start", typed("Import"), "a=24"},
		"other rows":               {typed("Import"), "labels=start", typed("Export"), "asks: the mapping is for rows of import"},
		"a small part":             {parts("0.05"), "labels=start", parts("0.07"), "verbrauch=24"},
		"a large part":             {parts("0.05"), "labels=start", parts("0.7"), `asks: the title "davon Pumpe (kWh)" names a part`},
		"a week that rises":        {daily("9.1 4.2 12.3 8.4"), "labels=start", daily("5.4 13.8 27.2 34.4 37.1 54.4 63.2"), "asks: the mapping has the energy"},
		"days that add up":         {daily("9.1 4.2 12.3 8.4"), "labels=start", daily("8.4 17.8 27.2"), "asks: the mapping has the energy"},
		"days that rise by chance": {daily("9.1 4.2 12.3 8.4"), "labels=start", daily("7.4 8.8 11.2"), "yield=27.4"},
		"other steps":              {quarters("Time,Load (kW)", use), "interval=15m", "Time,Load (kW)\n2026-06-15 10:00,2\n2026-06-15 11:00,1\n", "load=3"},
		"other dates":              {days("%02d/11/2026"), "dates=day-first", days("12/%02d/2026"), "asks: the mapping has dates day-first"},
	} {
		if got := described(readMapped(t, c.next, confirm(t, c.first, c.flag))); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestAMappingSuppliesNoIDThatTheFileLacks(t *testing.T) {
	if mapping := doubt.Typed(confirm(t, quarters("Time,Usage (kWh)", use), "meter=Usage=roof")); strings.Contains(mapping, "roof") {
		t.Error(mapping)
	}
}

func TestTitlesThatProveNothing(t *testing.T) {
	const unknownUnit, power = "asks: the title", "asks: the column"
	for title, want := range map[string]string{
		"Mains (kWatts)": unknownUnit, "Mains kWatts": unknownUnit, "Usage (pulses)": unknownUnit, "Energy (0.1 kWh)": unknownUnit, "Usage [x10]": unknownUnit,
		"Usage in hWh": unknownUnit, "shed_kwatts": unknownUnit, "Energy MJ": unknownUnit,
		"Demand": power, "Active power": power,
		"Mains (kW)": "mains=6", "Usage (actual)": "usage--actual-=24", "Usage (kWh/15 min)": "usage--kwh-15-min-=24",
	} {
		if got := described(readMapped(t, quarters("Time,"+title, use), nil)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", title, got, want)
		}
	}
}

func TestAWordForPowerNeedsAUnit(t *testing.T) {
	for _, title := range []string{
		"export_power", "grid_import_power", "Power export", "PowerImport", "powerimport", "ACPower", "Power consumption", "import_pwr", "power1",
		"Leistung", "Bezugsleistung", "Wirkleistungsbezug", "Puissance soutirée", "Potencia exportada", "Terugleververmogen", "Medeleffekt", "Moc pobrana",
	} {
		text := quarters("Time,"+title, use)
		if got := described(readMapped(t, text, nil)); !strings.Contains(got, "has power, but no unit: answer with --unit kw") {
			t.Errorf("%s: %s", title, got)
		}
		for flag, want := range map[string]string{"unit=kw": "=6", "unit=kwh": "=24"} {
			if got := described(readMapped(t, text, nil, flag)); !strings.HasSuffix(got, want) {
				t.Errorf("%s with %s: %s, want %s", title, flag, got, want)
			}
		}
	}
}

func TestPowerWithoutAUnitBesideEnergy(t *testing.T) {
	text := quarters("Time,Meter,Import (kWh),export_power", func(q int) string { return "a," + use(q) + "," + use(q/3) })
	if got := described(readMapped(t, text, nil)); !strings.Contains(got, "--unit kw or") || !strings.Contains(got, "--ignore-column export_power") {
		t.Error(got)
	}
	for flags, want := range map[string]string{
		"unit=kw": "a=24 a-export=6", "unit=kwh": "a=24 a-export=24", "ignore-column=export_power": "a=24",
		"unit=kw;value-column=Import (kWh);export-column=export_power": "a=24 a-export=6",
	} {
		if got := described(readMapped(t, text, nil, strings.Split(flags, ";")...)); got != want {
			t.Errorf("%s: %s, want %s", flags, got, want)
		}
	}
	if got := described(readMapped(t, text, confirm(t, text, "unit=kw"))); got != "a=24 a-export=6" {
		t.Errorf("with its mapping: %s", got)
	}
}

func TestAConfirmedUnitSettlesAWordForPower(t *testing.T) {
	mapping := []doubt.Flag{
		{Name: "energy-column", Value: "Power usage"},
		{Name: "form", Value: "column=2 values=interval unit=kwh direction=import naming=only usual=1200"},
	}
	if got := described(readMapped(t, quarters("Time,Power usage", use), mapping)); got != "power-usage=24" {
		t.Error(got)
	}
}

func TestAHeadingSettlesNoUnknownUnit(t *testing.T) {
	text := "Energy report (kWh)\n" + quarters("Time,Usage (pulses)", use)
	if got := described(readMapped(t, text, nil)); !strings.HasPrefix(got, "asks: the title") {
		t.Error(got)
	}
}

func TestAPartCannotExceedItsWhole(t *testing.T) {
	for whole, want := range map[string]string{"0": "asks: the title \"Restnetzbezug (kWh)\" names a part", "0.1": "asks", "0.5": "verbrauch=48"} {
		text := quarters("Time,Restnetzbezug (kWh),Verbrauch (kWh)", func(q int) string { return use(q) + "," + whole })
		if got := described(readMapped(t, text, nil)); !strings.HasPrefix(got, want) {
			t.Errorf("beside %s: %s, want %s", whole, got, want)
		}
	}
}

func TestFilesOfEarlierReleasesNeedNoAnswer(t *testing.T) {
	phases := quarters("Time,Serial,Diverter (L1) (kWh),Diverter (L2) (kWh)", func(q int) string { return "c4," + use(q) + "," + use(q/2) })
	if got := described(readMapped(t, phases, nil)); got != "c4=24 c4-diverter--l2-=24" {
		t.Errorf("two phases: %s", got)
	}
	for _, title := range []string{"Consumption (Smith)", "Solar Power"} {
		if got := described(readMapped(t, "Unit: kWh\n"+quarters("Time,"+title, use), nil)); !strings.HasSuffix(got, "=24") {
			t.Errorf("%s below its unit: %s", title, got)
		}
	}
	steady := quarters("Start,Energy (kWh)", func(q int) string { return "6" + use(q) })
	if got := described(readMapped(t, steady, nil)); got != "energy=5784" {
		t.Errorf("a steady plant: %s", got)
	}
}

func TestAMeterHasItsFormerID(t *testing.T) {
	register := 15000.0
	text := quarters("Time,Meter,Reading,Usage", func(q int) string {
		register += []float64{0.1, 0.4, 0.2, 0.3}[q%4]
		return fmt.Sprintf("e1,%.1f,%s", register, use(q))
	})
	for _, mapping := range [][]doubt.Flag{nil, confirm(t, text)} {
		file, err := readMapped(t, text, mapping)
		if err != nil || len(file.Series) != 1 || file.Series[0].ID != "e1" || file.Series[0].FormerID != "e1-usage" {
			t.Errorf("%+v: %v", file.Summary.Meters, err)
		}
	}
}

func TestAWorkbookIsParsedOnce(t *testing.T) {
	file := File{Store: userfiles.Disk{}, Name: writeFile(t, workbookOf(t, "Hours", "Days"))}
	defer file.Close()
	if _, err := file.Read(Auto, intervals.Options{TZ: time.UTC}); !errors.As(err, new(*doubt.Question)) {
		t.Fatal(err)
	}
	parsed := file.unpacker.copied
	got := described(file.Read(Auto, intervals.Options{TZ: time.UTC, Sheets: []string{"Days"}}))
	if got != "kwh=2.25" || file.unpacker.copied != parsed {
		t.Errorf("%s, after parsing %d more bytes", got, file.unpacker.copied-parsed)
	}
}

func TestOneNewRegisterAmongIntervalsIsAQuestion(t *testing.T) {
	export := func(third func(hour int) string) string {
		text := "Meter,Time,Usage (kWh)\n"
		for hour := range 72 {
			at := fmt.Sprintf("2026-06-%02d %02d:00", 1+hour/24, hour%24)
			text += fmt.Sprintf("a,%[1]s,%[2]s\nb,%[1]s,%[3]s\nc,%[1]s,%[4]s\n", at, use(hour), use(hour+1), third(hour))
		}
		return text
	}
	next := export(func(hour int) string { return fmt.Sprintf("%.2f", 0.27*float64(hour)) })
	for _, mapping := range [][]doubt.Flag{nil, confirm(t, export(func(hour int) string { return use(hour / 2) }))} {
		if got := described(readMapped(t, next, mapping)); !strings.HasPrefix(got, `asks: the values of meter "c" never fall`) {
			t.Error(got)
		}
	}
}

func TestAFlagReadsAColumnThatTheMappingIgnores(t *testing.T) {
	text := quarters("Time,Roof (kWh),Barn (kWh)", func(q int) string { return use(q) + "," + use(q/2) })
	if got := described(readMapped(t, text, confirm(t, text, "ignore-column=Barn (kWh)"), "energy-column=3")); got != "barn=24 roof=24" {
		t.Error(got)
	}
}

func TestTheScreenChangesADirectionBothWays(t *testing.T) {
	for _, title := range []string{"Usage (kWh)", "Export (kWh)"} {
		text := quarters("Time,"+title, use)
		var mapping []doubt.Flag
		want := ""
		for range 3 {
			file, err := readMapped(t, text, mapping)
			if err != nil {
				t.Fatal(err)
			}
			screen := doubt.Screen{Layout: file.Summary.Layouts[0]}
			columns, _ := screen.Lines()
			if want != "" && columns[1].Value != want {
				t.Fatalf("%s is %s, want %s", title, columns[1].Value, want)
			}
			want = columns[1].Choices[0] // the other direction
			mapping, _ = screen.Changed(doubt.Reply{Changes: map[int]int{1: 0}}, nil)
		}
	}
}
