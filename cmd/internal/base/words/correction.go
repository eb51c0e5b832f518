package words

import (
	"fmt"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// correct describes a correction with each of its rows, since the cluster compares none with its settlement.
func (d Describer) correct(b *fsm.Correct) []string {
	provider, payer := name(b.Provider), name(b.Payer)
	lines := []string{fmt.Sprintf("Corrects %s: %s must return %s to %s. It is correction %s of their agreement.",
		phrase.Count(uint64(len(b.Rows)), "released settlement"), provider, d.Amount(b.Total()), payer, phrase.Number(b.Number))}
	for _, row := range b.Rows {
		lines = append(lines, fmt.Sprintf("  %s, settlement %d: takes back %s, for %s",
			name(row.Meter), row.Settlement, phrase.Count(row.Units, "register unit"), d.Amount(row.Amount)))
	}
	lines = append(lines,
		fmt.Sprintf("The amounts include the fee, which %s bears. Each moves as soon as its balance covers it, and that cannot be undone.", provider),
		fmt.Sprintf("While a row is owed, %s can neither withdraw money nor be paid.", provider),
		"The amounts no longer count against the ceiling. The cluster does not compare the rows with their settlements.")
	return withNote(lines, b.Note, strconv.QuoteToASCII)
}
