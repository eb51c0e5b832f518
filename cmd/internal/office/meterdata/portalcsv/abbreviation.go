package portalcsv

import (
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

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
	seconds, shared := cell.Zone(word)
	if shared != nil {
		return 0, doubt.Ask(fmt.Sprintf("several countries call their time %s", strings.ToUpper(word)), oneOf("tz", shared...)...)
	}
	return seconds, nil
}
