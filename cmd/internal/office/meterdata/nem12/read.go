package nem12

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// file is the state of reading one file.
type file struct {
	*Reader
	line    int
	version string   // from the 100 record; "" before it and after a 900 record
	bare    bool     // the file has no 100 record
	ended   int      // line of the last 900 record
	channel *channel // of the last 200 record; nil before the first
	day     *day     // of the last 300 record, until its 400 records are read
	// lastReads holds the newest register of each NEM13 meter, as written in the file.
	lastReads map[string]string
}

// Reader reads the files of a download. A day can be in several of them, so its values wait for [Reader.Finish].
type Reader struct {
	*intervals.Builder
	days     []*day // in the order of their first versions
	places   map[calendarDay]int
	replaced int // days with several versions
}

// NewReader returns a reader that passes values to a builder.
func NewReader(b *intervals.Builder) *Reader {
	return &Reader{Builder: b, places: map[calendarDay]int{}}
}

// Read reads one file in UTF-8.
func (r *Reader) Read(input io.Reader) error {
	f := &file{Reader: r, lastReads: map[string]string{}}
	r.Summary().Zone = marketTime
	lines := bufio.NewScanner(r.LimitLines(input))
	lines.Buffer(nil, intervals.MaxLineBytes+1)
	for lines.Scan() {
		f.line++
		text := lines.Text()
		fields, err := splitFields(text)
		switch {
		case err == nil && len(fields) == 0:
		case err == nil:
			err = f.readRecord(fields)
		case f.version == "":
			err = f.readRecord([]string{text}) // It rejects the file, because this is no 100 record.
		default:
			err = f.Skip(f.line, "", err)
		}
		if err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading the file: %w", err)
	}
	return f.checkEnd()
}

// checkEnd checks the 900 record at the end. Portals that leave out the 100 record often leave
// out this one too.
func (f *file) checkEnd() error {
	switch {
	case f.version == "" && f.ended == 0:
		return errors.New("the file is empty: want a 100 record first")
	case f.version != "" && f.bare:
		f.Note("The file has neither a 100 nor a 900 record, as from some distributors' portals. Check that its last day is the last one you expect.")
		return f.addDay()
	case f.version != "":
		f.Note("The file has no 900 record at its end. Check that its last day is the last one you expect; otherwise download it again.")
		return f.addDay()
	case f.bare:
		f.Note("The file has no 100 record, as from some distributors' portals.")
	}
	return nil
}

// splitFields splits a line into fields and removes spaces around them and empty fields at the
// end. Lines with quotes are parsed as CSV.
func splitFields(line string) ([]string, error) {
	var fields []string
	if strings.Contains(line, `"`) {
		var err error
		if fields, err = csv.NewReader(strings.NewReader(line)).Read(); err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("invalid CSV: %w", err)
		}
	} else {
		fields = strings.Split(line, ",")
	}
	for i := range fields {
		fields[i] = strings.TrimSpace(fields[i])
	}
	for len(fields) > 0 && fields[len(fields)-1] == "" {
		fields = fields[:len(fields)-1]
	}
	return fields, nil
}

// readRecord reads one record. It returns an error only if the whole file is unusable, or for
// any unusable record if the options are strict.
func (f *file) readRecord(fields []string) error {
	if f.version == "" && fields[0] != "100" {
		if f.ended > 0 && !f.bare {
			return fmt.Errorf("line %d: a record after the 900 record in line %d, which ends the file", f.line, f.ended)
		}
		if f.version = versionOf(fields[0]); f.version == "" {
			return fmt.Errorf("line %d: the file begins with %.20q: want a 100 record", f.line, fields[0])
		}
		f.bare = true
	}
	var read func([]string) error
	switch kind := fields[0]; {
	case kind == "400":
		return f.readQuality(fields)
	case kind == "500", kind == "550":
		return nil
	case kind == "100":
		read = f.readHeader
	case kind == "900":
		read = f.readEnd
	case kind == "200" && f.version == nem12:
		read = f.readChannel
	case kind == "300" && f.version == nem12:
		read = f.readDay
	case kind == "250" && f.version == nem13:
		read = f.readQuantity
	default:
		// An unknown record does not end the day: its 400 records may still follow.
		return f.Skip(f.line, "", fmt.Errorf("unknown %s record %.20q", f.version, fields[0]))
	}
	if err := f.addDay(); err != nil {
		return err
	}
	return read(fields)
}

func (f *file) readEnd([]string) error {
	f.version, f.ended, f.channel = "", f.line, nil
	return nil
}

// The versions of the format.
const (
	nem12 = "NEM12"
	nem13 = "NEM13"
)

// versionOf returns the version of a file that begins with a record of data, or "".
func versionOf(recordType string) string {
	return map[string]string{"200": nem12, "250": nem13}[recordType]
}

func (f *file) readHeader(fields []string) error {
	switch {
	case f.version != "":
		return fmt.Errorf("line %d: a second 100 record before the 900 record of the first", f.line)
	case len(fields) < 2 || fields[1] != nem12 && fields[1] != nem13:
		return fmt.Errorf("line %d: the 100 record names neither %s nor %s", f.line, nem12, nem13)
	}
	f.version = fields[1]
	return nil
}
