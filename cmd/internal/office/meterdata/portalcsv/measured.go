package portalcsv

import (
	"slices"
	"strings"

	tables "github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// MeasuredWords say that a value was measured. In a column of statuses, every other word needs a decision.
const MeasuredWords = `ok okay active on online connected actual a valid validated verified measured metered read real normal good working operational
	functional new in service revenue quality raw approved confirmed complete paid unpaid actif activo ativo aktiv reel w gemessen wahr`

// IsMeasured reports whether a quality word says that its value was measured. A code may follow, as in actual.79. A yes
// or no says nothing without the header of its column.
func IsMeasured(quality string) bool {
	if _, isBox := tables.Tick(quality); isBox {
		return false
	}
	status, _, _ := strings.Cut(quality, ".")
	words, known := WordsOf(status), strings.Fields(MeasuredWords)
	return len(words) > 0 && !slices.ContainsFunc(words, func(word string) bool { return !slices.Contains(known, word) })
}
