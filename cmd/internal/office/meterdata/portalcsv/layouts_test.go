package portalcsv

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
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// blank stands for an empty cell among values in Wh.
const blank = -1

// usage is the energy of one meter in Wh, with the start of each interval.
type usage struct {
	times []time.Time
	wh    []int
}

// derivation computes a column from the use of a meter.
type derivation struct {
	known string // a title that names it
	of    func(u usage, r *rand.Rand) []int
}

func sameDay(a, b time.Time) bool   { return a.YearDay() == b.YearDay() }
func sameMonth(a, b time.Time) bool { return a.Month() == b.Month() }

// running adds up the use. It begins again wherever two times are not together.
func (u usage) running(first int, together func(a, b time.Time) bool) []int {
	values := make([]int, len(u.wh))
	for i, wh := range u.wh {
		if i > 0 && !together(u.times[i-1], u.times[i]) {
			first = 0
		}
		first += wh
		values[i] = first
	}
	return values
}

func (u usage) counter(r *rand.Rand) []int {
	return u.running([]int{40_000, 900_000, 20_000_000}[r.IntN(3)]+r.IntN(30_000), func(_, _ time.Time) bool { return true })
}

// perDay gives each row the value of its day's last row, and keeps it in the first row, in the last, or in all.
func (u usage) perDay(values []int, r *rand.Rand, places int) []int {
	place := r.IntN(places)
	out := slices.Clone(values)
	for i := len(out) - 2; i >= 0; i-- {
		if sameDay(u.times[i], u.times[i+1]) {
			out[i] = out[i+1]
		}
	}
	for i := range out {
		isFirst := i == 0 || !sameDay(u.times[i-1], u.times[i])
		isLast := i == len(out)-1 || !sameDay(u.times[i], u.times[i+1])
		if place == 0 && !isFirst || place == 1 && !isLast {
			out[i] = blank
		}
	}
	return out
}

var derivations = []derivation{
	{"Meter reading", usage.counter},
	{"Counter", func(u usage, r *rand.Rand) []int { return u.perDay(u.counter(r), r, 2) }},
	{"Register", func(u usage, r *rand.Rand) []int { // rounded
		values, step := u.counter(r), []int{10, 100, 1000}[r.IntN(3)]
		for i := range values {
			values[i] -= values[i] % step
		}
		return values
	}},
	{"Cumulative", func(u usage, _ *rand.Rand) []int { return u.running(0, func(_, _ time.Time) bool { return true }) }},
	{"Today", func(u usage, _ *rand.Rand) []int { return u.running(0, sameDay) }},
	{"This month", func(u usage, r *rand.Rand) []int { return u.running(r.IntN(30_000), sameMonth) }},
	{"Daily total", func(u usage, r *rand.Rand) []int { return u.perDay(u.running(0, sameDay), r, 3) }},
	{"Balance", func(u usage, r *rand.Rand) []int {
		values, credit := make([]int, len(u.wh)), 10_000+r.IntN(60_000)
		for i, wh := range u.wh {
			if credit < 2*wh || r.IntN(25) == 0 {
				credit += 20_000
			}
			credit -= wh
			values[i] = credit
		}
		return values
	}},
}

// sample is a file with known energy.
type sample struct {
	text   string
	wh     int
	rows   int
	base   []doubt.Flag // without which the file has no times
	full   []doubt.Flag
	proves bool // its numbers leave one reading
}

// generator writes one file.
type generator struct {
	*rand.Rand
	rows, meters int
	step         time.Duration
	comma, units bool
	unknown      []string
	titles       []string
	cells        [][]string // of each column
}

func newSample(r *rand.Rand) sample {
	g := generator{Rand: r, rows: 1 + r.IntN(100), meters: 1 + r.IntN(3), comma: r.IntN(2) == 0, units: r.IntN(2) == 0}
	if r.IntN(3) == 0 {
		g.rows = 1 + r.IntN(6)
	}
	g.step = []time.Duration{15 * time.Minute, time.Hour, time.Hour, 24 * time.Hour}[r.IntN(4)]
	g.unknown = strings.Fields("Matumizi Kiwango Salio Kipimo Akiba Hesabu Ziada Baki Kiasi")
	r.Shuffle(len(g.unknown), func(i, j int) { g.unknown[i], g.unknown[j] = g.unknown[j], g.unknown[i] })
	s := sample{rows: g.rows, base: []doubt.Flag{{Name: "tz", Value: "UTC"}, {Name: "interval", Value: g.step.String()}}}
	uses := g.uses()
	isRegister := g.rows > 1 && r.IntN(4) == 0
	fault := r.IntN(6)
	values := make([][]int, g.meters)
	for m, u := range uses {
		values[m] = u.wh
		for _, wh := range u.wh {
			s.wh += wh
		}
		if isRegister {
			values[m] = u.counter(r)
			s.wh -= u.wh[0] + g.spoil(values[m], fault)
		}
	}
	kind, title := "interval", "Consumption"
	if isRegister {
		kind, title = "register", "Meter reading"
	}
	wide := g.meters > 1 && r.IntN(2) == 0
	// Between start and end times, a few readings with a dip are the intervals of a steady load.
	mayHaveEnds := g.rows > 1 && (!isRegister || fault != dipFault || g.rows > 12)
	g.addTimes(uses[0].times, wide, mayHaveEnds)
	s.full = g.addEnergy(title, values, wide)
	s.full = append(s.full, doubt.Flag{Name: "values", Value: kind}, doubt.Flag{Name: "decimal", Value: "point"})
	if g.comma {
		s.full[len(s.full)-1].Value = "comma"
	}
	if !isRegister {
		g.addDerived(uses, wide)
	}
	s.text = g.text()
	s.proves = g.rows >= 60 && !isRegister && !wide
	return s
}

const dipFault = 1

// spoil may give a fault to the readings of a register: it stands still, dips, or has the mark of an error. It returns
// the energy that the register then lacks.
func (g *generator) spoil(readings []int, fault int) (wh int) {
	last := len(readings) - 1
	if fault == 0 {
		wh = readings[last] - readings[0]
		for i := range readings {
			readings[i] = readings[0]
		}
		return wh
	}
	if last < 2 {
		return 0
	}
	switch at := 1 + g.IntN(last-1); fault {
	case dipFault:
		readings[at] = readings[at-1] - 1 - g.IntN(100)
	case 2:
		readings[at] = 0
	case 3:
		readings[at] = -1000
	}
	return 0
}

func (g *generator) uses() []usage {
	start := time.Date(2026, 10, 29+g.IntN(3), 0, 0, 0, 0, time.UTC)
	if g.step < 24*time.Hour && g.IntN(2) == 0 {
		start = start.Add(time.Duration(g.IntN(24)) * time.Hour)
	}
	uses := make([]usage, g.meters)
	for m := range uses {
		size := []int{60, 400, 900}[g.IntN(3)]
		for i := range g.rows {
			uses[m].times = append(uses[m].times, start.Add(time.Duration(i)*g.step))
			uses[m].wh = append(uses[m].wh, 3+g.IntN(size))
		}
	}
	return uses
}

func (g *generator) add(title string, cells []string) {
	g.titles = append(g.titles, title)
	g.cells = append(g.cells, cells)
}

// title returns a known title or an unknown one.
func (g *generator) title(known string) string {
	if known != "" && g.IntN(2) == 0 {
		return known
	}
	title := g.unknown[0]
	g.unknown = g.unknown[1:]
	return title
}

func (g *generator) addTimes(times []time.Time, wide, mayHaveEnds bool) {
	var starts, ends, meters []string
	for m := range g.meters {
		if wide && m > 0 {
			break
		}
		for _, at := range times {
			starts = append(starts, at.Format(time.RFC3339))
			ends = append(ends, at.Add(g.step).Format(time.RFC3339))
			meters = append(meters, fmt.Sprintf("SM-%d", m))
		}
	}
	g.add(g.title("timestamp"), starts)
	if mayHaveEnds && g.IntN(5) == 0 {
		g.add(g.title("period_end"), ends)
	}
	if !wide && g.meters > 1 {
		g.add("meterId", meters)
	}
}

// addNumbers adds a column of values, and returns its title.
func (g *generator) addNumbers(title string, values []int, inWh bool) string {
	var cells []string
	for _, wh := range values {
		text := fmt.Sprintf("%d.%03d", wh/1000, wh%1000)
		switch {
		case wh == blank:
			text = ""
		case inWh:
			text = fmt.Sprint(wh)
		case g.comma:
			text = strings.Replace(text, ".", ",", 1)
		}
		cells = append(cells, text)
	}
	if inWh {
		title += " (Wh)"
	} else if g.units {
		title += " (kWh)"
	}
	g.add(title, cells)
	return title
}

// addEnergy adds the columns that count, and returns the flags that name them.
func (g *generator) addEnergy(known string, values [][]int, wide bool) []doubt.Flag {
	if !wide {
		return []doubt.Flag{{Name: "value-column", Value: g.addNumbers(g.title(known), slices.Concat(values...), false)}}
	}
	var titles []string
	for _, some := range values {
		titles = append(titles, g.addNumbers(g.title(""), some, false))
	}
	return []doubt.Flag{{Name: "meter-columns", Value: strings.Join(titles, ",")}}
}

func (g *generator) addDerived(uses []usage, wide bool) {
	for _, at := range g.Perm(len(derivations))[:g.IntN(3)] {
		d := derivations[at]
		if d.known == "This month" && g.rows <= 2 {
			continue // It begins low, so two rows cannot tell it from a further meter.
		}
		var values []int
		for _, u := range uses {
			values = append(values, d.of(u, g.Rand)...)
			if wide {
				break
			}
		}
		g.addNumbers(g.title(d.known), values, g.units && g.IntN(4) == 0)
	}
}

// text writes the columns in a random order, the rows forwards or backwards.
func (g *generator) text() string {
	separator := ","
	if g.comma {
		separator = ";"
	}
	order := g.Perm(len(g.titles))
	line := func(cell func(column int) string) string {
		var cells []string
		for _, column := range order {
			cells = append(cells, cell(column))
		}
		return strings.Join(cells, separator) + "\n"
	}
	var lines []string
	for row := range g.cells[0] {
		lines = append(lines, line(func(column int) string { return g.cells[column][row] }))
	}
	if g.IntN(4) == 0 {
		slices.Reverse(lines)
	}
	return line(func(column int) string { return g.titles[column] }) + strings.Join(lines, "")
}

// read returns whether some flags give the true energy, the sum that they give, or the error.
func (s sample) read(flags []doubt.Flag) (isTrue bool, sum string, err error) {
	var o intervals.Options
	for _, f := range slices.Concat(s.base, flags) {
		if err := o.Set(f.Name, f.Value); err != nil {
			return false, "", err
		}
	}
	file, err := readFile(s.text, o)
	total := new(big.Rat)
	for _, series := range file.Series {
		total.Add(total, series.KWh())
	}
	return err == nil && total.Cmp(big.NewRat(int64(s.wh), 1000)) == 0, total.FloatString(3), err
}

// leadsToTruth reports whether some answers to the questions give the true energy.
func (s sample) leadsToTruth(given []doubt.Flag, depth int) bool {
	isTrue, _, err := s.read(given)
	question, isQuestion := errors.AsType[*doubt.Question](err)
	if !isQuestion || depth == 0 {
		return isTrue
	}
	return slices.ContainsFunc(question.Answers, func(a doubt.Answer) bool {
		return len(a.Flags) > 0 && s.leadsToTruth(slices.Concat(given, a.Flags), depth-1)
	})
}

// TestRandomLayouts writes known energy in random layouts. The result is the truth or a question, never another sum.
func TestRandomLayouts(t *testing.T) {
	random := rand.New(rand.NewPCG(testrun.Seed(t), 0))
	proving, unasked := 0, 0
	for range testrun.Size(120, 5_000) {
		s := newSample(random)
		isTrue, sum, err := s.read(nil)
		_, isQuestion := errors.AsType[*doubt.Question](err)
		switch {
		case !isTrue && !isQuestion:
			t.Errorf("without flags: %s kWh, %v; want %d Wh or a question\n%.500s", sum, err, s.wh, s.text)
		case isQuestion && !s.leadsToTruth(nil, 5):
			t.Errorf("no answers lead to %d Wh: %v\n%.500s", s.wh, err, s.text)
		}
		if isTrue, sum, err := s.read(s.full); !isTrue {
			t.Errorf("with %s: %s kWh, %v; want %d Wh\n%.500s", doubt.Typed(s.full), sum, err, s.wh, s.text)
		}
		if s.proves {
			proving++
			if isTrue {
				unasked++
			}
		}
	}
	t.Logf("%d of %d long files were read without a question", unasked, proving)
	if unasked*10 < proving*8 {
		t.Errorf("only %d of %d long files were read without a question", unasked, proving)
	}
}
