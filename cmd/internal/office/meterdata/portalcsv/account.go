package portalcsv

import (
	"cmp"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// identifier matches the number of a meter, connection or account: at least eight digits.
var identifier = lazyregexp.New(`^[A-Z-]*([0-9][A-Z-]*){8,}$`)

// meterAbove returns the number of the meter that the lines above the header name, else that of
// the account, or "". Without it, the files of all customers of a portal would have the same
// meter, such as "usage".
func meterAbove(before []record) (number string) {
	account := ""
	for row, r := range before {
		for i, text := range r.cells {
			name, value, _ := strings.Cut(text, ":")
			found := []string{value, cellAt(r.cells, i+1)}
			if row+1 < len(before) {
				found = append(found, cellAt(before[row+1].cells, i))
			}
			for _, text := range found {
				text = strings.TrimSpace(text)
				switch l := newLabel(name); {
				case !identifier.MatchString(text) || kindOf(text) == momentCell || !l.is(topicMeter):
				case l.has("account"):
					account = text
				case number == "":
					number = text
				}
			}
		}
	}
	return strings.Clone(cmp.Or(number, account))
}
