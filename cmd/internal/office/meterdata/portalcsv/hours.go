package portalcsv

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// compact matches times such as 20260914T013000+0200.
var compact = lazyregexp.New(`^((?:19|20)[0-9]{2})([0-9]{2})([0-9]{2})[t ]([0-9]{2}):?([0-9]{2})(?::?([0-9]{2}))?($|[^0-9].*)`)

// separated writes the parts of a compact time apart.
func separated(text string) string {
	const date = len("20260914")
	if len(text) <= date || text[date] != 't' && text[date] != ' ' {
		return text
	}
	parts := compact.FindStringSubmatch(text)
	if parts == nil {
		return text
	}
	parts[6] = cmp.Or(parts[6], "00")
	return strings.Join(parts[1:4], "-") + " " + strings.Join(parts[4:7], ":") + parts[7]
}

// halfDay matches hours such as 12-1 PM, where the half of the day belongs to the end.
var halfDay = lazyregexp.New(`^(.*[ ,])?([0-9]{1,2})(?::([0-9]{2}))? ?(?:-|to) ?([0-9]{1,2})(?::([0-9]{2}))? ?([ap])[.]? ?m[.]?$`)

// fullHours converts such hours to those of 24 hours.
func fullHours(text string) string {
	if last := len(text) - 1; last < 0 || text[last] != 'm' && text[last] != 'M' && text[last] != '.' {
		return text
	}
	parts := halfDay.FindStringSubmatch(fold(text))
	if parts == nil {
		return text
	}
	minutes := func(hour, minute string) int {
		h, _ := strconv.Atoi(hour) // they have digits only
		m, _ := strconv.Atoi(minute)
		return h%12*60 + m
	}
	const half = 12 * 60
	start, end := minutes(parts[2], parts[3]), minutes(parts[4], parts[5])
	length := (end - start + half) % half
	if parts[6] == "p" {
		end += half
	}
	start = (end - length + 2*half) % (2 * half)
	return fmt.Sprintf("%s%02d:%02d - %02d:%02d", parts[1], start/60, start%60, end/60, end%60)
}
