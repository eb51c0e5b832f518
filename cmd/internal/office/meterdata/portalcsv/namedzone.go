package portalcsv

import (
	"cmp"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// unchanged are parts of texts that say that clocks do not change in summer.
var unchanged = []string{
	"ohne sommerzeit", "keine sommerzeit", "winterzeit", "normalzeit", "ganzjahrig", "no dst", "without dst", "no daylight", "without daylight",
	"not daylight", "excluding daylight", "no summer time", "without summer time", "winter time", "all year", "heure d'hiver", "sans heure d'ete",
	"horario de invierno", "hora de invierno", "ora solare", "wintertijd", "vintertid", "normaltid", "normaltijd", "czas zimowy",
}

// aboutTimes are parts of texts about the times of the file, unlike those about tariffs.
var aboutTimes = []string{"zeiten", "zeitangabe", "zeitstempel", "zeitzone", "times", "time zone", "timezone", "heures", "horas", "tijden"}

// utcOffset matches UTC or GMT with an offset. Places after it, as in "(UTC+01:00) Amsterdam, Berlin",
// show that it only names a zone whose clocks change.
var utcOffset = lazyregexp.New(`(?:^|[^a-z])(?:utc|gmt)[ ]*([+-][0-9:]+)?([^a-z/]*)([a-z/]*)`)

// fixedZone returns the zone that a text gives to all times of the file: UTC, or the winter time of
// the given zone.
func fixedZone(text string, zone *time.Location) *time.Location {
	text = cell.Fold(text)
	if zone != nil && hasPart(text, unchanged...) && (winterName(text) != "" || hasPart(text, aboutTimes...)) {
		winter, _ := offsetsOf(zone)
		return zoneWith(winter)
	}
	found := utcOffset.FindStringSubmatch(text)
	if found == nil {
		return nil
	}
	if found[1] == "" {
		if strings.HasPrefix(found[3], "/") {
			return nil // GMT/BST has both.
		}
		return time.UTC
	}
	offset, ok := cell.Offset(found[1])
	if !ok || found[3] != "" && unitOf(found[3]).kind == noUnit {
		return nil
	}
	return zoneWith(offset)
}

// offsetsOf returns the UTC offsets of a zone in seconds.
func offsetsOf(zone *time.Location) (winter, summer int) {
	_, january := time.Date(2026, time.January, 1, 0, 0, 0, 0, zone).Zone()
	_, july := time.Date(2026, time.July, 1, 0, 0, 0, 0, zone).Zone()
	return min(january, july), max(january, july)
}

// findZone finds the zone that the names of the time columns give, or a line above the header.
// Lines with a time of their own say when the file was written.
func (l *layout) findZone(before []record) {
	var texts []string
	columns := []int{l.start, l.startClock}
	if l.start == none {
		columns = []int{l.end, l.endClock}
	}
	for _, i := range present(columns...) {
		texts = append(texts, l.names[i])
	}
	for _, r := range before {
		if text := strings.Join(r.cells, " "); r.count(momentCell) == 0 && !clockTime.MatchString(text) {
			texts = append(texts, text)
		}
	}
	for _, text := range texts {
		if l.fixed = fixedZone(text, l.zone); l.fixed != nil {
			return
		}
		l.winterName = cmp.Or(l.winterName, winterName(text))
	}
}

// winterName returns the abbreviation of a winter time that a text names without that of summer.
// Many people call the time of their clocks so all year.
func winterName(text string) (name string) {
	for _, word := range splitWords(cell.Fold(text)) {
		switch word {
		case "mez", "cet", "wet", "eet", "est", "cst", "mst", "pst", "aest", "acst", "nzst":
			name = strings.ToUpper(word)
		case "mesz", "cest", "west", "eest", "edt", "cdt", "mdt", "pdt", "aedt", "acdt", "nzdt", "sommerzeit", "summer":
			return ""
		}
	}
	return name
}

// noteZone remarks that the clocks of a file may differ from those of its zone.
func (c *collector) noteZone() {
	l := c.layout
	if l.winterName == "" || l.fixed != nil || l.zone == nil {
		return
	}
	if winter, summer := offsetsOf(l.zone); winter != summer {
		c.b.Note("the file names the time %s: if its clocks do not change in summer, use --tz %s", l.winterName, zoneWith(winter))
	}
}

// clocks returns the zone of the times without a UTC offset, or nil.
func (l *layout) clocks() *time.Location { return cmp.Or(l.fixed, l.zone) }

// clockTime matches a time of day that is no UTC offset.
var clockTime = lazyregexp.New(`(?:^|[^+\-0-9])[0-9]{1,2}:[0-9]{2}`)
