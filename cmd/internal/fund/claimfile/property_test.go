package claimfile

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// A layout is a random file with known energy.
type layout struct {
	*rand.Rand
	request Request
	meters  []string
	use     [][]int // in Wh, by meter and step
	start   []int   // the counters at the beginning
	step    time.Duration

	unit          string
	hasUnitColumn bool
	separator     string
	titles        []string
	cells         []func(meter, step int) string
	flags         []doubt.Flag // name each role
	truth         map[string]uint64
	total         func(column int) string // of the last row, or nil
	isPlain       bool                    // all titles are usual ones, and the values cannot be counters
}

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func newLayout(seed uint64) *layout {
	l := &layout{Rand: rand.New(rand.NewPCG(seed, 1)), truth: map[string]uint64{}, isPlain: true}
	l.unit = pick(l.Rand, "kWh", "kWh", "Wh")
	l.separator = pick(l.Rand, ",", ",", ";", "\t")
	l.step = pick(l.Rand, 0, 0, 24*time.Hour, time.Hour)
	size := pick(l.Rand, 1+l.IntN(5), 1+l.IntN(100))
	meters, steps, most := size, 1, 90_000
	if l.step != 0 {
		meters = 1 + l.IntN(min(size, 3))
		steps = min(size/meters, int(30*24*time.Hour/l.step))
		most = 400 * int(l.step.Hours())
	}
	sameStart := pick(l.Rand, 0, 0, 0, 100_000)
	for i := range meters {
		l.meters = append(l.meters, fmt.Sprint("SM-", 4100+7*i))
		l.start = append(l.start, 10*pick(l.Rand, 2_000+l.IntN(9_000), 50_000+l.IntN(900_000)))
		if sameStart > 0 {
			l.start[i] = sameStart
		}
		l.use = append(l.use, nil)
		for range steps {
			l.use[i] = append(l.use[i], 10*(3+l.IntN(most/10)))
		}
	}
	var ids []string
	for _, name := range l.meters {
		ids = append(ids, strings.ToLower(name))
	}
	l.request = company(ids...)
	l.addColumns()
	return l
}

// title returns a usual title, or now and then one that no list has.
func (l *layout) title(usual ...string) string {
	if l.IntN(4) > 0 {
		return pick(l.Rand, usual...)
	}
	l.isPlain = false
	return fmt.Sprintf("%s%c", pick(l.Rand, "Kipim", "Ulaz", "Qiy", "Нэр"), 'a'+len(l.titles))
}

func (l *layout) add(flag, title string, cell func(meter, step int) string) {
	l.titles = append(l.titles, title)
	l.cells = append(l.cells, cell)
	if flag != "" {
		l.flags = append(l.flags, doubt.Flag{Name: flag, Value: title})
	}
}

func (l *layout) addEnergy(flag, title string, wh func(meter, step int) int) {
	if !l.hasUnitColumn {
		title += " (" + l.unit + ")"
	}
	l.add(flag, title, func(meter, step int) string { return l.energy(wh(meter, step)) })
}

func (l *layout) energy(wh int) string {
	if l.unit == "Wh" {
		return fmt.Sprint(wh)
	}
	return l.decimal(wh / 10)
}

// addStatus marks some meters as estimated, in known or unknown words. Their energy does not count.
func (l *layout) addStatus() {
	words := pick(l.Rand, [2]string{"Actual", "Estimated"}, [2]string{"A", "E"}, [2]string{"sahihi", "kisio"}, [2]string{"", "*"})
	isMarked := map[int]bool{}
	for meter := 1; meter < len(l.meters); meter += 1 + l.IntN(5) {
		isMarked[meter] = true
		l.truth[strings.ToLower(l.meters[meter])] = 0
		l.isPlain = false
	}
	title := l.title("Reading basis", "Flag")
	if words[0] == "sahihi" {
		l.isPlain = false
	}
	if words[1] == "*" {
		title = "Alama"
	}
	l.add("", title, func(meter, _ int) string {
		if isMarked[meter] {
			return words[1]
		}
		return words[0]
	})
	l.flags = append(l.flags, doubt.Flag{Name: "count-status", Value: "sahihi"}, doubt.Flag{Name: "skip-status", Value: words[1]})
}

// addTotal adds a row with the sum of the last column, which has the energy.
func (l *layout) addTotal() {
	sum, summed := 0, len(l.titles)-1
	for meter := range l.meters {
		sum += l.before(meter, len(l.use[meter])) - l.start[meter]
	}
	l.total = func(column int) string { return map[int]string{0: "Total", summed: l.energy(sum)}[column] }
}

func (l *layout) decimal(hundredths int) string {
	if l.separator == ";" {
		return fmt.Sprintf("%d,%02d", hundredths/100, hundredths%100)
	}
	return fmt.Sprintf("%d.%02d", hundredths/100, hundredths%100)
}

func (l *layout) before(meter, step int) int {
	sum := l.start[meter]
	for _, wh := range l.use[meter][:step] {
		sum += wh
	}
	return sum
}

func (l *layout) after(meter, step int) int { return l.before(meter, step+1) }

func (l *layout) used(meter, step int) int { return l.use[meter][step] }

func (l *layout) addColumns() {
	l.add("meter-column", l.title("Meter", "Meter ID", "meter_serial"), func(meter, _ int) string { return l.meters[meter] })
	if l.step != 0 {
		title, form := pick(l.Rand, "Date", "Day", "Datum"), time.DateOnly
		if l.step == time.Hour {
			title, form = pick(l.Rand, "timestamp", "Date", "Time"), pick(l.Rand, time.DateTime, time.RFC3339)
		}
		l.add("time-column", title, func(_, step int) string {
			return time.UnixMilli(l.request.begins()).UTC().Add(time.Duration(step) * l.step).Format(form)
		})
	} else if l.IntN(3) == 0 {
		month := pick(l.Rand, "2026-11", "November", "202611")
		l.add("", l.title("Month", "Billing period"), func(int, int) string { return month })
	}
	l.hasUnitColumn = l.IntN(6) == 0
	if l.hasUnitColumn {
		l.add("unit-column", l.title("Unit", "UoM"), func(int, int) string { return l.unit })
	}
	l.addValues()
	if l.step == 0 && l.IntN(4) == 0 {
		l.addStatus()
	}
	if l.IntN(2) == 0 {
		l.add("ignore-column", l.title("Customer", "Village"), func(meter, _ int) string { return fmt.Sprintf("Ada %c", 'A'+meter%26) })
	}
	if l.IntN(2) == 0 {
		l.add("ignore-column", l.title("Amount (KES)", "Cost"), func(meter, step int) string { return l.decimal(l.used(meter, step) * 3) })
	}
}

// addValues adds the energy, the counters or both, and sets the truth.
func (l *layout) addValues() {
	used := func() string { return l.title("Delivered", "Consumption", "Usage") }
	closing := func() string { return l.title("End reading", "Current reading", "Register") }
	opening := func() string { return l.title("Start reading", "Opening reading", "Previous register") }
	values, firstStep := "interval", 0
	switch shape := l.IntN(6); {
	case shape == 5 && l.step == 0: // two tariffs
		night := func(meter, step int) int { return l.used(meter, step) / 30 * 10 }
		day := l.title("Consumption", "Usage") // Delivered is all energy, whatever an unknown column has.
		l.addEnergy("value-column", day, func(meter, step int) int { return l.used(meter, step) - night(meter, step) })
		if l.hasUnitColumn { // nothing else shows that the column has energy
			l.addEnergy("add-column", "Night usage", night)
		} else {
			l.addEnergy("add-column", l.title("Night", "Off-peak usage"), night)
		}
		l.isPlain = false
	case shape == 0, shape == 5:
		l.addEnergy("value-column", used(), l.used)
		if l.IntN(2) == 0 {
			l.addTotal()
		}
	case shape == 1:
		l.addEnergy("opening-column", opening(), l.before)
		l.addEnergy("value-column", closing(), l.after)
		values = "register"
	case shape == 2:
		l.addEnergy("ignore-column", opening(), l.before)
		l.addEnergy("ignore-column", closing(), l.after)
		l.addEnergy("value-column", used(), l.used)
	case shape == 3:
		l.addEnergy("value-column", used(), l.used)
		l.addEnergy("ignore-column", closing(), l.after)
	case len(l.use[0]) == 1: // the cluster has the counter before
		for i, name := range l.meters {
			l.request.counted(strings.ToLower(name), uint64(l.start[i]))
		}
		l.addEnergy("value-column", closing(), l.after)
		values = "register"
	default: // the first reading only opens the series
		for i := range l.start {
			l.start[i] += 100_000 // A lower counter can continue the cluster's register, which no flag overrules.
		}
		l.addEnergy("value-column", l.title("Energy", "Counter"), l.after)
		l.flags = append(l.flags, doubt.Flag{Name: "count-from", Value: "file"})
		values, firstStep, l.isPlain = "register", 1, false
	}
	l.flags = append(l.flags, doubt.Flag{Name: "values", Value: values})
	for i, name := range l.meters {
		l.truth[strings.ToLower(name)] = uint64(l.before(i, len(l.use[i])) - l.before(i, firstStep))
	}
}

// text writes the columns in a random order.
func (l *layout) text() string {
	order := l.Perm(len(l.titles))
	line := func(cell func(column int) string) string {
		var cells []string
		for _, column := range order {
			cells = append(cells, cell(column))
		}
		return strings.Join(cells, l.separator) + "\n"
	}
	text := pick(l.Rand, "", "", "Sola Ltd\n") + line(func(column int) string { return l.titles[column] })
	for _, meter := range l.Perm(len(l.meters)) {
		for step := range l.use[meter] {
			text += line(func(column int) string { return l.cells[column](meter, step) })
		}
	}
	if l.total != nil {
		text += line(l.total)
	}
	return text
}

func (l *layout) isTruth(f File) bool {
	for id, units := range l.truth {
		if l.request.Meters[id].unitsOf(f.Deliveries[id]) != units {
			return false
		}
	}
	return len(f.Problems)+len(f.Unknown) == 0
}

// reaches reports whether some path through the answers leads to the truth.
func (l *layout) reaches(r doubt.Reader[File], given []doubt.Flag) bool {
	file, err := r.Read(given)
	question, asks := errors.AsType[*doubt.Question](err)
	if !asks {
		return err == nil && l.isTruth(file)
	}
	return slices.ContainsFunc(question.Answers, func(a doubt.Answer) bool {
		isNew := slices.ContainsFunc(a.Flags, func(f doubt.Flag) bool { return !slices.Contains(given, f) })
		return isNew && l.reaches(r, slices.Concat(given, a.Flags))
	})
}

func TestRandomLayoutsGiveTheTruthOrAQuestion(t *testing.T) {
	first, files := testrun.Seed(t), testrun.Size(60, 4_000)
	path := filepath.Join(t.TempDir(), "in.csv")
	plain, unasked := 0, 0
	for i := range uint64(files) {
		l := newLayout(first + i)
		text := l.text()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		r := readerOf(path, l.request)
		file, err := r.Read(nil)
		if !l.reaches(r, nil) {
			t.Errorf("seed %d: no answer gives the truth: %s, %v\n%.400s", first+i, r.Sum(file), err, text)
		}
		if l.isPlain {
			plain++
		}
		if l.isPlain && err == nil {
			unasked++
		}
		if file, err := r.Read(l.flags); err != nil || !l.isTruth(file) {
			t.Errorf("seed %d: with %s: %s, %v\n%.400s", first+i, doubt.Typed(l.flags), r.Sum(file), err, text)
		}
	}
	if unasked < plain*95/100 {
		t.Errorf("only %d of %d files with usual titles are read without a question", unasked, plain)
	}
}
