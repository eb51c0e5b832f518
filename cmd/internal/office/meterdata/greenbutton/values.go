package greenbutton

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// addResource keeps the resource of an entry until all entries are read.
func (f *feed) addResource(line int, links []link, content any) error {
	var self, up string
	var related []string
	for _, l := range links {
		switch l.Rel {
		case "self":
			self = l.path()
		case "up":
			up = l.path()
		case "related":
			related = append(related, l.path())
		}
	}
	switch resource := content.(type) {
	case *block:
		resource.self, resource.up, resource.above = self, up, f.above
		f.blocks = append(f.blocks, resource)
	case *meterReading:
		resource.self, resource.related = self, related
		f.readings = append(f.readings, resource)
	case *usagePoint:
		f.services[self] = strings.TrimSpace(resource.Service)
	case *readingType:
		if err := resource.decodeCodes(); err != nil {
			return f.Skip(resource.line, "", err)
		}
		f.above = resource
		if f.types[self] != nil && self != "" {
			return f.Skip(line, "", fmt.Errorf("duplicate ReadingType %.80q", self))
		}
		f.types[self] = resource
	}
	return nil
}

// addBlocks finds the MeterReading of each block and passes the values to the builder.
func (f *feed) addBlocks() error {
	if len(f.readings) == 0 && len(f.services) <= 1 {
		f.linkByOrder()
	}
	byLink := map[string]*meterReading{}
	for _, m := range f.readings {
		for _, path := range m.blockLinks() {
			if byLink[path] == nil && f.types[path] == nil {
				byLink[path] = m
			}
		}
		for _, related := range m.related {
			if f.types[related] != nil {
				m.typ = f.types[related]
			}
		}
	}
	delete(byLink, "") // A missing link refers to nothing.
	for _, b := range f.blocks {
		var err error
		switch m := cmp.Or(byLink[b.up], byLink[b.self], byLink[b.collection()]); {
		case m == nil:
			err = f.Skip(b.line, "", errors.New("no MeterReading in the feed refers to this IntervalBlock"))
		case m.typ == nil:
			err = f.Skip(b.line, "", fmt.Errorf("the MeterReading in line %d has no usable ReadingType in the feed", m.line))
		default:
			b.typ = m.typ
			m.blocks = append(m.blocks, b)
		}
		if err != nil {
			return err
		}
	}
	// From here on, each reading has a type.
	f.readings = slices.DeleteFunc(f.readings, func(m *meterReading) bool { return len(m.blocks) == 0 })
	for _, m := range f.readings {
		if m.typ.notEnergy == "" && f.energy[m.place()] == nil {
			f.energy[m.place()] = m
		}
	}
	if err := f.mergeSummaries(); err != nil {
		return err
	}
	for _, m := range f.readings {
		if len(m.blocks) > 0 {
			if err := f.addReading(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// linkByOrder creates MeterReadings for a feed that has none, and one usage point. In such a feed,
// the blocks follow their ReadingType.
func (f *feed) linkByOrder() {
	const self = "MeterReading/energy"
	byType := map[readingType]*meterReading{}
	for _, b := range f.blocks {
		t := b.above
		if t == nil {
			continue
		}
		kind := *t
		kind.line = 0 // Some feeds repeat the type before each block.
		if byType[kind] == nil {
			path := fmt.Sprintf("%s/%d", self, len(f.readings))
			byType[kind] = &meterReading{line: t.line, self: self, typ: t, related: []string{path}}
			f.readings = append(f.readings, byType[kind])
		}
		b.self, b.up = byType[kind].related[0], ""
	}
}

// addReading passes the values of one MeterReading to the builder.
func (f *feed) addReading(m *meterReading) error {
	name := m.name(m.typ.direction)
	if reason := f.notEnergy(m); reason != "" {
		values := 0
		for _, b := range m.blocks {
			values += len(b.values)
		}
		if m.typ.register && f.energy[m.place()] == nil {
			return f.Skip(m.blocks[0].line, name, errors.New("its values are registers, and the file has no energy per interval for them: download interval data"))
		}
		return f.Ignore(name, reason, values)
	}
	if _, err := intervals.MeterID(name); err != nil {
		return f.Skip(m.blocks[0].line, "", err)
	}
	flows, err := f.flowsOf(m)
	if err != nil {
		return err
	}
	for _, b := range m.blocks {
		for _, v := range b.values {
			start, length, err := v.period(b.typ)
			if err != nil {
				err = f.Skip(v.line, name, err)
			} else {
				err = f.addValue(flows, v, intervals.Value{Line: v.line, Start: start, Length: length, Exponent: b.typ.exponent, Quality: v.quality()})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// notEnergy returns the reason why the values of a reading are left out, or "".
func (f *feed) notEnergy(m *meterReading) string {
	service := f.services[m.point()]
	switch {
	case m.typ.notEnergy != "":
		return m.typ.notEnergy
	case service != "" && service != "0":
		return fmt.Sprintf("the usage point measures service %.10s%s, not electricity", service, inParentheses(services[service]))
	case m.typ.direction == intervals.Net && f.reverse(m) != nil:
		return fmt.Sprintf("these net values are the difference of other readings, such as %s", f.reverse(m).name(intervals.Export))
	}
	return ""
}

const (
	// lastSecond is the end of the year 2200.
	lastSecond = 7_289_654_400
	// maxLength is the maximum length of one interval.
	maxLength = 400 * 24 * time.Hour
)

// period returns the start and the length of a value's interval, in ms. A value without a
// duration has the interval length of its type.
func (v value) period(t *readingType) (start, length int64, err error) {
	seconds, err := strconv.ParseInt(strings.TrimSpace(v.Start), 10, 64)
	if err != nil || seconds < 0 || seconds > lastSecond {
		return 0, 0, fmt.Errorf("start %.30q: want Unix seconds", v.Start)
	}
	text := cmp.Or(strings.TrimSpace(v.Duration), strings.TrimSpace(t.Length))
	duration, err := strconv.ParseInt(text, 10, 64)
	if err != nil || duration <= 0 || duration > int64(maxLength/time.Second) {
		return 0, 0, fmt.Errorf("duration %.30q: want seconds, at most 400 days", text)
	}
	return seconds * 1000, duration * 1000, nil
}
