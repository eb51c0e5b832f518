package cell

import (
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// TotalWords name a sum.
const TotalWords = "total totals totale totaal sum summe somme suma somma soma gesamt jumla razem"

// total matches the label of a row of totals. It takes no digits outside brackets, since "total-1" may be a meter.
var total = lazyregexp.New(`(?i)^(grand |sub[- ]?|sous-|zwischen|gesamt)?(` + strings.ReplaceAll(TotalWords, " ", "|") + `)( ?\(.*\))? ?:?$`)

// IsTotal reports whether a cell is the label of a row of totals.
func IsTotal(text string) bool { return total.MatchString(text) }

// totalWord matches a part of a longer label, such as "Total fees".
var totalWord = lazyregexp.New(`(?i)total|summe`)

// MentionsTotal reports whether a cell may be the label of any total, also of one that is not the sum of the rows.
func MentionsTotal(text string) bool { return IsTotal(text) || totalWord.MatchString(text) }
