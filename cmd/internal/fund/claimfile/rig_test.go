package claimfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	november = claim.Month(2026*12 + 10)
	kWh      = 1000 // steps of the meters
)

// company returns a request for November. Its meters of 2 kW count from that month on, with the start 0.
func company(ids ...string) Request {
	r := Request{Month: november, Meters: map[string]Meter{}}
	for _, id := range append(ids, "m-1", "m-2", "m-3", "m-47001", "m-47002", "h-1", "h-2") {
		m := Meter{Meter: api.Meter{Meter: id, Unit: "MWh", Decimals: 6, Capacity: 2 * kWh, CountsFrom: r.begins()}, StartAt: r.begins()}
		if strings.HasPrefix(id, "h-") {
			m.Unit, m.Decimals = "connection", 0
		}
		r.Meters[id] = m
	}
	return r
}

// counted returns the request after October's claim has brought a meter to a register.
func (r Request) counted(id string, register uint64) Request {
	m := r.Meters[id]
	m.Start = register
	m.CountsFrom = (november - 2).End()
	r.Meters[id] = m
	return r
}

// save writes lines, which | separates, as a file. A name that ends with xlsx makes it a workbook.
func save(t testing.TB, name, lines string) string {
	t.Helper()
	content := []byte(strings.ReplaceAll(lines, "|", "\n") + "\n")
	if strings.HasSuffix(name, ".xlsx") {
		var sheet table.Sheet
		for line := range strings.SplitSeq(lines, "|") {
			sheet.Rows = append(sheet.Rows, strings.Split(line, ","))
		}
		sheet.Numbers = sheet.Rows[0][1:]
		var book bytes.Buffer
		if err := sheet.Write(&book, name); err != nil {
			t.Fatal(err)
		}
		content = book.Bytes()
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// readWith reads a file with flags and further answers.
func readWith(path string, r Request, answers []doubt.Flag) (File, error) {
	for _, f := range answers {
		if err := r.Options.Set(f.Name, f.Value); err != nil {
			return File{}, err
		}
		r.Options.Flags = append(slices.Clip(r.Options.Flags), f.Name)
	}
	return readPath(path, r)
}

func readerOf(path string, r Request) doubt.Reader[File] {
	return doubt.Reader[File]{Read: func(answers []doubt.Flag) (File, error) { return readWith(path, r, answers) }, Sum: r.Sum}
}

// sumsAfter returns the sums to which some answers lead, through a few further questions.
func sumsAfter(path string, r Request, answers []doubt.Flag, depth int) (sums []string) {
	file, err := readWith(path, r, answers)
	if err == nil {
		return []string{r.Sum(file)}
	}
	if q, asks := errors.AsType[*doubt.Question](err); asks && depth > 0 {
		for _, a := range q.Choices() {
			sums = append(sums, sumsAfter(path, r, slices.Concat(answers, a.Flags), depth-1)...)
		}
	}
	return slices.Compact(sums)
}

// outcome describes how a file is read: its sum and its notes, "asks" with the results of the answers, or "refused".
// The flags are written as "name=value;name=value".
func outcome(t testing.TB, path string, r Request, flags string) string {
	t.Helper()
	for flag := range strings.SplitSeq(flags, ";") {
		if name, value, given := strings.Cut(flag, "="); given {
			if err := r.Options.Set(name, value); err != nil {
				t.Fatal(err)
			}
			r.Options.Flags = append(slices.Clip(r.Options.Flags), name)
		}
	}
	file, err := readPath(path, r)
	if q, asks := errors.AsType[*doubt.Question](err); asks {
		var results string
		for _, a := range q.Choices() {
			sums := strings.Join(sumsAfter(path, r, a.Flags, 2), " / ")
			results += fmt.Sprintf("\n  with %s: %s", doubt.Typed(a.Flags), cmp.Or(sums, "the file is refused"))
		}
		return "asks: " + err.Error() + results
	}
	switch {
	case err != nil:
		return "refused: " + err.Error()
	case len(file.Problems) > 0:
		return fmt.Sprint("refused: ", file.Problems)
	}
	return r.Sum(file) + ". " + strings.Join(file.Notes, " ")
}

// An example is a file with the pattern of its outcome, which must match from the beginning.
type example struct{ lines, flags, want string }

func check(t *testing.T, r Request, examples []example) {
	t.Helper()
	for _, e := range examples {
		if got := outcome(t, save(t, "in.csv", e.lines), r, e.flags); !regexp.MustCompile("(?s)^" + e.want).MatchString(got) {
			t.Errorf("%.200s with %q:\n got %s\nwant %s", e.lines, e.flags, got, e.want)
		}
	}
}

// rows returns a line for each number from first to last.
func rows(first, last int, line func(i int) string) (lines string) {
	for i := first; i <= last; i++ {
		lines += "|" + line(i)
	}
	return lines
}

func readPath(path string, r Request) (File, error) {
	source := meterdata.File{Store: userfiles.Disk{}, Name: path}
	defer source.Close()
	return Read(&source, r)
}
