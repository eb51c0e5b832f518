package claimfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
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

// readerOf reads a file with flags and further answers.
func readerOf(path string, r Request) doubt.Reader[File] {
	read := func(answers []doubt.Flag) (File, error) {
		answered := r
		for _, f := range answers {
			if err := answered.Options.Set(f.Name, f.Value); err != nil {
				return File{}, err
			}
		}
		return Read(userfiles.Disk{}, path, answered)
	}
	return doubt.Reader[File]{Read: read, Sum: r.Sum}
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
		}
	}
	file, _, err := doubt.Resolve(readerOf(path, r), func(*doubt.Question) (doubt.Answer, bool) { return doubt.Answer{}, false })
	if _, asks := errors.AsType[*doubt.Question](err); asks {
		return "asks: " + err.Error()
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
