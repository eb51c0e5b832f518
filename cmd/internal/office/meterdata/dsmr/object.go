package dsmr

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// Indexes of the directions of energy.
const (
	drawn = 0 // from the grid
	fed   = 1 // into the grid
)

// totals holds the registers of one direction, in 10^-6 kWh.
type totals struct {
	all     int64 // 1.8.0 or 2.8.0
	tariffs int64 // the sum of the others
	count   int
}

// total returns the register over all tariffs. Some meters have a total that always stays 0.
func (t totals) total() int64 { return max(t.all, t.tariffs) }

// object matches a line with a value: a code and one or more values in parentheses. The medium
// 1 is electricity; the channels 1 to 4 of medium 0 are other meters.
var object = lazyregexp.New(`^([0-9])-([0-9]{1,2}):([0-9]{1,3}\.[0-9]{1,3}\.[0-9]{1,3})(?:\*[0-9]{1,3})?((?:\([^()]*\))+)$`)

// readObject reads one line of a telegram. It passes over everything but times, ids and
// registers.
func (t *telegram) readObject(text string) error {
	found := object.FindStringSubmatch(text)
	if found == nil {
		return nil
	}
	medium, channel, code := found[1], found[2], found[3]
	values := strings.Split(strings.Trim(found[4], "()"), ")(")
	switch {
	case medium == "0" && code == "1.0.0":
		return t.readTime(values[0])
	case medium == "0" && channel == "0" && (code == "96.1.1" || code == "96.1.0" || code == "42.0.0"):
		t.id = cmp.Or(t.id, decodeID(values[0]))
	case medium == "0" && channel != "0" && strings.HasPrefix(code, "24.") && len(values) > 1:
		t.readOther(channel, values[len(values)-1])
	case medium == "1" && strings.HasPrefix(code, "1.8."):
		return t.readRegister(drawn, code, values[0])
	case medium == "1" && strings.HasPrefix(code, "2.8."):
		return t.readRegister(fed, code, values[0])
	}
	return nil
}

// readTime reads a time such as 161113205757W. The last letter says whether it is the winter or the summer time of
// the zone. Nordic meters keep the winter time all year.
func (t *telegram) readTime(text string) error {
	at, err := time.Parse("060102150405", text[:max(0, len(text)-1)])
	if err != nil || !strings.HasSuffix(text, "S") && !strings.HasSuffix(text, "W") {
		return fmt.Errorf("time %.20q: want one such as 161113205757W", text)
	}
	if at.Year() < firstYear {
		return fmt.Errorf("time %.20q: the clock of the meter was not set", text)
	}
	_, january := time.Date(at.Year(), time.January, 1, 0, 0, 0, 0, t.zone).Zone()
	_, july := time.Date(at.Year(), time.July, 1, 0, 0, 0, 0, t.zone).Zone()
	t.at = at.Add(-time.Duration(min(january, july)) * time.Second)
	if strings.HasSuffix(text, "S") {
		t.at = t.at.Add(-time.Hour)
	}
	return nil
}

// centralEurope is the zone of the meters unless the options name one.
var centralEurope = time.FixedZone("UTC+1", 60*60)

// firstYear is before the first smart meters. A meter without a time begins with the year 2000.
const firstYear = 2006

// decodeID converts an id in hexadecimal ASCII to text. Some meters send other digits.
func decodeID(text string) string {
	if data, err := hex.DecodeString(text); err == nil && len(data) > 0 && plainID.Match(data) {
		return string(data)
	}
	return text
}

var plainID = lazyregexp.New(`^[0-9A-Za-z_-]+$`)

// readOther remembers the unit of another meter's value, such as 00981.443*m3 or m3.
func (t *telegram) readOther(channel, value string) {
	unit := value[strings.Index(value, "*")+1:]
	if name := otherMeters[strings.ToLower(unit)]; name != "" {
		t.others[name+" meter on channel "+channel] = unit
	}
}

var otherMeters = map[string]string{"m3": "gas or water", "gj": "heat", "kwh": "electricity", "wh": "electricity", "mwh": "electricity"}

// readRegister reads a register such as 001581.123*kWh.
func (t *telegram) readRegister(direction int, code, value string) error {
	number, unit, _ := strings.Cut(value, "*")
	exponent, known := map[string]int{"wh": -3, "kwh": 0, "mwh": 3}[strings.ToLower(strings.TrimSpace(unit))]
	whole, fraction, _ := strings.Cut(number, ".")
	zeros := 6 + exponent - len(fraction)
	energy, err := strconv.ParseUint(whole+fraction+strings.Repeat("0", max(0, zeros)), 10, 62)
	if !known || zeros < 0 || err != nil {
		return fmt.Errorf("register %s: %.30q is not a number of kWh", code, value)
	}
	sum := &t.sums[direction]
	sum.count++
	if strings.HasSuffix(code, ".8.0") {
		sum.all = int64(energy)
	} else {
		sum.tariffs += int64(energy)
	}
	return nil
}
