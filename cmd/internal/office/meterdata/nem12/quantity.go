package nem12

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Field indexes in a 250 record: RecordIndicator, NMI, NMIConfiguration, RegisterID,
// NMISuffix, MDMDataStreamIdentifier, MeterSerialNumber, DirectionIndicator,
// PreviousRegisterRead, PreviousRegisterReadDateTime, PreviousQualityMethod,
// PreviousReasonCode, PreviousReasonDescription, CurrentRegisterRead,
// CurrentRegisterReadDateTime, CurrentQualityMethod, CurrentReasonCode,
// CurrentReasonDescription, Quantity, UOM, NextScheduledReadDate, UpdateDateTime,
// MSATSLoadDateTime.
const (
	fieldNMI, fieldSuffix, fieldDirection = 1, 4, 7
	fieldPreviousRead, fieldPreviousTime  = 8, 9
	fieldCurrentRead, fieldCurrentTime    = 13, 14
	fieldMethod, fieldReason              = 15, 16
	fieldQuantity, fieldUnit              = 18, 19
)

// quantity is a 250 record: the energy between two reads of a register.
type quantity struct {
	name              string
	direction         intervals.Direction
	previous, current time.Time
	exponent          int    // the quantity in kWh is the number x 10^exponent
	notEnergy         string // why it is ignored
}

// readQuantity reads a 250 record and adds its value.
func (f *file) readQuantity(fields []string) error {
	q, err := parseQuantity(fields)
	if err != nil && len(fields) > fieldUnit {
		return f.SkipEnergy(f.line, "", fmt.Sprintf("%.20s %.10s", fields[fieldQuantity], fields[fieldUnit]), err)
	}
	if err != nil {
		return f.Skip(f.line, "", err)
	}
	if q.notEnergy != "" {
		return f.Ignore(q.name, q.notEnergy, 1)
	}
	quality := qualityOf(fields[fieldMethod : fieldReason+1])
	if quality == "" {
		f.CountEmpty(1)
		return nil
	}
	meter, err := f.Meter(q.name, q.direction)
	if err != nil {
		return err
	}
	continues := fields[fieldPreviousRead] != "" && f.lastReads[q.name] == fields[fieldPreviousRead]
	f.lastReads[q.name] = fields[fieldCurrentRead]
	return f.Add(meter, intervals.Value{
		Line: f.line, Start: q.previous.UnixMilli(), Length: q.current.Sub(q.previous).Milliseconds(), Continues: continues,
		Text: fields[fieldQuantity], Exponent: q.exponent, Quality: quality,
	})
}

func parseQuantity(fields []string) (q quantity, err error) {
	if len(fields) <= fieldUnit {
		return q, fmt.Errorf("a 250 record with %d fields: want at least 20", len(fields))
	}
	if fields[fieldNMI] == "" || fields[fieldSuffix] == "" {
		return q, errors.New("a 250 record without NMI or suffix")
	}
	q.name = fields[fieldNMI] + "/" + fields[fieldSuffix]
	if _, err := intervals.MeterID(q.name); err != nil {
		return q, err
	}
	q.direction = map[string]intervals.Direction{"E": intervals.Import, "I": intervals.Export}[strings.ToUpper(fields[fieldDirection])]
	if q.direction == "" {
		return q, fmt.Errorf("direction %.10q: want E or I", fields[fieldDirection])
	}
	if q.previous, err = parseReadTime(fields[fieldPreviousTime]); err != nil {
		return q, err
	}
	if q.current, err = parseReadTime(fields[fieldCurrentTime]); err != nil {
		return q, err
	}
	if !q.previous.Before(q.current) {
		return q, fmt.Errorf("the current read of %s is not after the previous one of %s", fields[fieldCurrentTime], fields[fieldPreviousTime])
	}
	if method := fields[fieldMethod]; method == "V" || !qualityMethod.MatchString(method) {
		return q, fmt.Errorf("invalid quality method %.10q", method)
	}
	q.exponent, q.notEnergy = parseUnit(fields[fieldUnit])
	return q, nil
}

// parseReadTime parses the time of a meter read, which can be a date alone.
func parseReadTime(text string) (time.Time, error) {
	for _, layout := range []string{"20060102150405", "200601021504", "20060102"} {
		if at, err := time.ParseInLocation(layout, text, marketTime); err == nil && intervals.PlausibleTime(at) {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("time %.20q: want one such as 20040201120025", text)
}
