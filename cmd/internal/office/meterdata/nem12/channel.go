package nem12

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

const minutesPerDay = 24 * 60

// channel is the data stream that a 200 record describes.
type channel struct {
	name      string
	serial    string // of the device
	line      int
	err       error  // why the channel and all its records are skipped
	notEnergy string // why its values are ignored
	exponent  int    // a value in kWh is the number x 10^exponent
	minutes   int    // per interval
	meter     *intervals.MeterBuilder
}

// readChannel reads a 200 record: RecordIndicator, NMI, NMIConfiguration, RegisterID,
// NMISuffix, MDMDataStreamIdentifier, MeterSerialNumber, UOM, IntervalLength,
// NextScheduledReadDate.
func (f *file) readChannel(fields []string) error {
	c := &channel{line: f.line}
	f.channel = c
	if c.err = c.parse(fields); c.err != nil {
		return f.Skip(f.line, "", c.err)
	}
	if c.notEnergy != "" {
		return nil
	}
	var err error
	c.meter, err = f.Meter(c.name, direction(fields[4]))
	return err
}

func (c *channel) parse(fields []string) error {
	switch {
	case len(fields) < 9:
		return fmt.Errorf("a 200 record with %d fields: want 9 or 10", len(fields))
	case fields[1] == "" || fields[4] == "":
		return errors.New("a 200 record without NMI or suffix")
	}
	c.name, c.serial = fields[1]+"/"+fields[4], fields[6]
	if _, err := intervals.MeterID(c.name); err != nil {
		return err
	}
	minutes, err := strconv.Atoi(fields[8])
	if err != nil || minutes < 1 || minutesPerDay%minutes != 0 {
		return fmt.Errorf("intervals of %.20q minutes: want a length that divides a day, such as 5, 15 or 30", fields[8])
	}
	c.minutes = minutes
	c.exponent, c.notEnergy = parseUnit(fields[7])
	return nil
}

// parseUnit returns the power of ten that converts a unit to kWh, or the reason why it is not
// a unit of energy.
func parseUnit(unit string) (exponent int, notEnergy string) {
	switch strings.ToLower(unit) {
	case "wh":
		return -3, ""
	case "kwh":
		return 0, ""
	case "mwh":
		return 3, ""
	case "":
		return 0, "the channel has no unit"
	}
	return 0, fmt.Sprintf("%.10s is not a unit of energy", unit)
}

// direction derives the direction from the first letter of a suffix, seen from the customer.
// It returns "" if the suffix is not one of active energy.
func direction(suffix string) intervals.Direction {
	switch suffix[0] {
	case 'A', 'B', 'C':
		return intervals.Export
	case 'D', 'E', 'F':
		return intervals.Import
	}
	return ""
}
