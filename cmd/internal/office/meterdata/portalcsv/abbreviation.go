package portalcsv

import (
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
)

// zones has the UTC offsets in hours of abbreviations that are clear without knowing the country.
var zones = map[string]int{
	"wet": 0, "west": 1, "bst": 1, "cet": 1, "cest": 2, "mez": 1, "mesz": 2, "eet": 2, "eest": 3,
	"mst": -7, "mdt": -6, "pst": -8, "pdt": -7, "akst": -9, "akdt": -8, "hst": -10,
	"awst": 8, "aest": 10, "aedt": 11, "nzst": 12, "nzdt": 13, "sast": 2,
}

// sharedZones are abbreviations that several countries use, with the option for two of them.
var sharedZones = map[string][]string{
	"est": {"America/New_York", "Australia/Sydney"},
	"edt": {"America/New_York", "Australia/Sydney"},
	"cst": {"America/Chicago", "Asia/Shanghai"},
	"cdt": {"America/Chicago", "America/Havana"},
}

func isZone(word string) bool {
	_, known := zones[word]
	return known || sharedZones[word] != nil
}

// offsetOf returns the UTC offset in seconds that an abbreviation stands for. The zone of the file
// decides, if its clocks use the abbreviation in that year.
func offsetOf(word string, year int, zone *time.Location) (seconds int, err error) {
	if zone != nil {
		for _, month := range []time.Month{time.January, time.July} {
			name, offset := time.Date(year, month, 1, 0, 0, 0, 0, zone).Zone()
			if name = strings.ToLower(name); name == word || name == "a"+word { // Australians drop the first letter.
				return offset, nil
			}
		}
	}
	if names := sharedZones[word]; names != nil {
		return 0, doubt.Ask(fmt.Sprintf("several countries call their time %s", strings.ToUpper(word)), oneOf("tz", names...)...)
	}
	return zones[word] * 3600, nil
}
