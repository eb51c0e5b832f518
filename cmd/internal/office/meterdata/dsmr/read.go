package dsmr

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Log collects the telegrams of one or more files. A meter often has a file for each day, and the
// energy between the last telegram of a day and the first one of the next belongs to neither.
type Log struct {
	*intervals.Builder
	part     string // name of the file, in an archive
	line     int
	telegram *telegram // nil between telegrams
	meters   map[string]*meter
	order    []string // ids of the meters
}

// telegram holds the parts of a telegram that were read so far.
type telegram struct {
	line   int
	model  string // from the first line
	id     string
	at     time.Time
	sums   [2]totals      // by direction
	zone   *time.Location // of the meter's clock
	others map[string]string
	crc    checksums
	err    error // of the first unusable line
}

// NewLog returns an empty log. [Log.Finish] passes its energy to the builder.
func NewLog(b *intervals.Builder) *Log { return &Log{Builder: b, meters: map[string]*meter{}} }

// Read adds the telegrams of a file. part is its name if there are several.
func (l *Log) Read(part string, input io.Reader) error {
	l.part, l.line, l.telegram = part, 0, nil
	lines := bufio.NewScanner(l.LimitLines(input))
	lines.Buffer(nil, intervals.MaxLineBytes+1)
	for lines.Scan() {
		l.line++
		if err := l.readLine(lines.Bytes()); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading the file: %w", err)
	}
	if l.telegram != nil {
		return l.Skip(l.telegram.line, "", errors.New("the telegram is incomplete: the file ends within it"))
	}
	return nil
}

func (l *Log) readLine(text []byte) error {
	if len(text) > 0 && text[0] == '/' {
		unfinished := l.telegram
		l.telegram = &telegram{line: l.line, model: string(text[1:]), zone: cmp.Or(l.Options().TZ, centralEurope), others: map[string]string{}, crc: checksums{x25: x25Mask}}
		l.telegram.crc.addLine(text)
		if unfinished != nil {
			return l.Skip(unfinished.line, "", fmt.Errorf("the telegram is incomplete: another one begins in line %d", l.line))
		}
		return nil
	}
	t := l.telegram
	switch {
	case t == nil:
		return nil // The log may begin within a telegram.
	case len(text) > 0 && text[0] == '!':
		l.telegram = nil
		if err := t.crc.check(strings.TrimSpace(string(text[1:]))); err != nil {
			return l.Skip(t.line, "", err)
		}
		return l.addTelegram(t)
	}
	t.crc.addLine(text)
	if t.err == nil {
		t.err = t.readObject(string(bytes.TrimSpace(text)))
	}
	return nil
}

// addTelegram adds a complete telegram to its meter.
func (l *Log) addTelegram(t *telegram) error {
	if err := l.CountRecord(t.line); err != nil {
		return err
	}
	registers := t.sums[drawn].count + t.sums[fed].count
	switch {
	case t.err != nil:
		return l.Skip(t.line, "", t.err)
	case registers == 0:
		return l.Skip(t.line, "", errors.New("the telegram has no register of energy (1.8 or 2.8)"))
	case t.at.IsZero():
		return l.Skip(t.line, "", errors.New("the telegram has no time (0-0:1.0.0): a log of this meter needs a time for each value, for example as CSV"))
	}
	for _, name := range slices.Sorted(maps.Keys(t.others)) {
		if err := l.Ignore(name, t.others[name]+" is not energy of this electricity meter", 1); err != nil {
			return err
		}
	}
	id := cmp.Or(t.id, strings.TrimSpace(t.model))
	m := l.meters[id]
	if m == nil {
		m = &meter{id: id}
		l.meters[id], l.order = m, append(l.order, id)
	}
	m.samples = append(m.samples, sample{part: l.part, line: l.line, at: t.at.UnixMilli(), registers: registers, sums: [2]int64{t.sums[drawn].total(), t.sums[fed].total()}})
	return nil
}
