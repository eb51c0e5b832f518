package greenbutton

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// link is a link of an entry to itself or to another one.
type link struct {
	Rel  string `xml:"rel,attr"`
	Href string `xml:"href,attr"`
}

// path returns the path of the link's URL, without host, query and outer slashes.
func (l link) path() string {
	if u, err := url.Parse(l.Href); err == nil {
		return strings.Trim(u.Path, "/")
	}
	return strings.Trim(l.Href, "/")
}

// readingType describes the values of a MeterReading.
type readingType struct {
	Uom       string `xml:"uom"`
	Power     string `xml:"powerOfTenMultiplier"`
	Flow      string `xml:"flowDirection"`
	Behaviour string `xml:"accumulationBehaviour"`
	Length    string `xml:"intervalLength"`
	Commodity string `xml:"commodity"`
	Kind      string `xml:"kind"`
	line      int
	register  bool // the values are registers, not energy per interval
	exponent  int  // a value in kWh is the number x 10^exponent
	direction intervals.Direction
	notEnergy string // why the values are not energy per interval; empty if they are
}

// Codes of ESPI.
const (
	uomWh          = "72"
	behaviourDelta = "4"
	flowForward    = "1"
	flowNet        = "4"
	flowReverse    = "19"
)

// maxPower bounds powerOfTenMultiplier: no meter counts more than petawatt-hours.
const maxPower = 15

// decodeCodes sets exponent, direction and notEnergy from the codes of the type. It returns
// an error if a code is malformed.
func (t *readingType) decodeCodes() error {
	power := 0
	if text := strings.TrimSpace(t.Power); text != "" {
		var err error
		if power, err = strconv.Atoi(text); err != nil || power < -maxPower || power > maxPower {
			return fmt.Errorf("powerOfTenMultiplier %.20q: want %d to %d", text, -maxPower, maxPower)
		}
	}
	t.exponent = power - 3 // from Wh to kWh
	switch flow := strings.TrimSpace(t.Flow); flow {
	case flowForward:
		t.direction = intervals.Import
	case flowReverse:
		t.direction = intervals.Export
	case flowNet:
		t.direction = intervals.Net
	case "", "0":
	default:
		t.notEnergy = fmt.Sprintf("flowDirection %.10s is neither 1 (forward), 19 (reverse) nor 4 (net)", flow)
	}
	if behaviour := strings.TrimSpace(t.Behaviour); behaviour != behaviourDelta && behaviour != "" && behaviour != "0" {
		t.notEnergy = fmt.Sprintf("accumulationBehaviour %.10s is not 4 (energy per interval)", behaviour)
		t.register = slices.Contains(registerBehaviours, behaviour)
	}
	if kind := strings.TrimSpace(t.Kind); otherKinds[kind] != "" {
		t.notEnergy, t.register = fmt.Sprintf("kind %s (%s) is not 12 (energy)", kind, otherKinds[kind]), false
	}
	if uom := strings.TrimSpace(t.Uom); uom != uomWh {
		t.register = false
		t.notEnergy = fmt.Sprintf("uom %.10s%s is not 72 (watt-hours)", uom, inParentheses(otherUnits[uom]))
		if uom == "" {
			t.notEnergy = "the ReadingType has no uom"
		}
	}
	if commodity := strings.TrimSpace(t.Commodity); !slices.Contains(electricity, commodity) {
		t.register = false
		t.notEnergy = fmt.Sprintf("commodity %.10s%s is not electricity", commodity, inParentheses(commodities[commodity]))
	}
	return nil
}

func inParentheses(word string) string {
	if word == "" {
		return ""
	}
	return " (" + word + ")"
}

// Codes of ESPI that are common in files with energy. Gas is often in watt-hours too.
var (
	registerBehaviours = []string{"1", "2", "3", "9"} // bulk quantity, continuous cumulative, cumulative, summation

	electricity = []string{"", "0", "1", "2"}
	commodities = map[string]string{"4": "air", "7": "natural gas", "8": "propane", "9": "water", "10": "steam", "11": "waste water"}
	otherKinds  = map[string]string{"3": "currency", "8": "demand", "37": "power"}
	otherUnits  = map[string]string{
		"5": "ampere", "29": "volt", "38": "watt", "42": "cubic metre", "61": "volt-ampere", "63": "var", "71": "volt-ampere-hours",
		"73": "var-hours", "119": "cubic feet", "128": "US gallon", "132": "Btu", "134": "litre", "169": "therm",
	}
	services = map[string]string{"1": "gas", "2": "water", "4": "heat", "6": "sewerage"}
)

// usagePoint is a place where a utility delivers one service.
type usagePoint struct {
	Service string `xml:"ServiceCategory>kind"`
}

// meterReading is a MeterReading entry. It links blocks to their type.
type meterReading struct {
	line    int
	self    string
	related []string
	typ     *readingType // nil if the feed has none for it
	blocks  []*block     // in the order of the feed
}

// point returns the path of the usage point, which begins the path of the reading.
func (m meterReading) point() string {
	path, _, _ := strings.Cut(m.self, "/MeterReading/")
	return path
}

// ids returns the ids of the usage point and the reading from the self link.
func (m meterReading) ids() (point, reading string) {
	parts := strings.Split(m.self, "/")
	reading = parts[len(parts)-1]
	for i, part := range parts[:len(parts)-1] {
		if part == "UsagePoint" {
			point = parts[i+1]
		}
	}
	return point, reading
}

// shorten replaces the end of a long id by a hash. Some utilities have ids that are too long
// for a meter id; the hash keeps them distinct.
func shorten(id string) string {
	const most, kept = 24, 8
	if len(id) <= most {
		return id
	}
	sum := sha256.Sum256([]byte(id))
	return id[:kept] + "-" + hex.EncodeToString(sum[:6])
}

// name returns the name of the meter: usage point, reading and, if known, direction.
func (m meterReading) name(d intervals.Direction) string {
	point, reading := m.ids()
	name := shorten(reading)
	if point != "" {
		name = shorten(point) + "/" + name
	}
	if d != "" {
		name += "/" + string(d)
	}
	return name
}

// blockLinks returns the links that lead from the reading to its blocks.
func (m meterReading) blockLinks() []string {
	if m.self == "" {
		return m.related
	}
	return append([]string{m.self + blockPath}, m.related...)
}

// blockPath is the path of all blocks below the path of their reading.
const blockPath = "/IntervalBlock"

// block is an IntervalBlock entry.
type block struct {
	line     int
	self, up string
	above    *readingType // the last one before the block in the file
	typ      *readingType // that of its MeterReading
	values   []value
}

// collection returns the path of all blocks of the reading, as the self link shows it, or "".
func (b block) collection() string {
	if at := strings.LastIndex(b.self, blockPath+"/"); at >= 0 {
		return b.self[:at] + blockPath
	}
	return ""
}

// value is an IntervalReading with its line in the file.
type value struct {
	line     int
	Value    string   `xml:"value"`
	Start    string   `xml:"timePeriod>start"`
	Duration string   `xml:"timePeriod>duration"`
	Quality  []string `xml:"ReadingQuality>quality"`
}

// qualityWords maps the codes of QualityOfReading to words.
var qualityWords = map[string]string{
	"0": "valid", "7": "manually-edited", "8": "estimated-reference-day", "9": "estimated-interpolation",
	"10": "questionable", "11": "derived", "12": "projected", "13": "mixed", "14": "raw", "15": "weather-normalized",
	"16": "other", "17": "validated", "18": "verified", "19": "revenue-quality",
}

// quality returns the word for the last quality code.
func (v value) quality() string {
	if len(v.Quality) == 0 {
		return ""
	}
	code := strings.TrimSpace(v.Quality[len(v.Quality)-1])
	if word := qualityWords[code]; word != "" {
		return word
	}
	return "code-" + code
}
