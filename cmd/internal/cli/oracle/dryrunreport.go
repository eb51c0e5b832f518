package oracle

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/agent"
)

// dryRunWords formats the counts as a table, followed by the first rejection of each meter.
func dryRunWords(counts []agent.MeterCount, width terminal.Width) string {
	table := words.Table{
		Header: []string{"market", "meter", "rule", "readings", "accept", "reject", "abstain", "excluded", "why"},
		Prose:  "why", Optional: []string{"market", "readings", "excluded"}, // the second table repeats the excluded units
	}
	var notes strings.Builder
	var readings, accept, reject, abstain, against, despite int
	excluded := uint64(0)
	for _, n := range counts {
		var why []string
		for _, r := range agent.Reasons() {
			if number := n.Reasons[r.Reason]; number > 0 && r.Reason != agent.Plausible {
				why = append(why, strings.TrimSpace(fmt.Sprintf("%s %d %s", r.Reason, number, r.Effect)))
			}
		}
		table.Rows = append(table.Rows, []string{n.Market, n.Meter, strconv.Itoa(n.Rule), strconv.Itoa(n.Readings), strconv.Itoa(n.Accept), strconv.Itoa(n.Reject), strconv.Itoa(n.Abstain), strconv.FormatUint(n.Excluded, 10), strings.Join(why, ", ")})
		if n.FirstExplanation != "" {
			fmt.Fprintf(&notes, "%s: first rejection, measured %s: %s\n", n.Meter, words.Time(n.FirstMeasuredAt), n.FirstExplanation)
		}
		if n.Reasons[agent.OffScale] > 0 {
			fmt.Fprintf(&notes, "%s: its reference is far from the meter's scale, so it excludes nothing. Set the unit of the reference.\n", n.Meter)
		}
		readings, accept, reject, abstain = readings+n.Readings, accept+n.Accept, reject+n.Reject, abstain+n.Abstain
		against, despite = against+n.WouldReject, despite+n.WouldAccept
		excluded = max(excluded, n.Excluded)
	}
	text := table.Fit(width) + notes.String() + "\n" + paidTable(counts).Fit(width) + "\n"
	text += fmt.Sprintf("%d readings of %d meters: %d accepted, %d rejected, %d abstentions. Nothing was sent.\n", readings, len(counts), accept, reject, abstain)
	if excluded > 0 {
		text += "Excluded units are part of the register and never count. If they are real, correct the limits that exclude (most often the hours, the place or the unit of a reference) before an agent uses the policy.\n"
	}
	if against+despite > 0 {
		text += fmt.Sprintf("The cluster accepted %d of the readings rejected here, and rejected %d of those accepted here.\n", against, despite)
	}
	return text
}

// paidTable shows what becomes of each meter's units since its first reading in the run.
func paidTable(counts []agent.MeterCount) words.Table {
	table := words.Table{Header: []string{"meter", "would be paid", "excluded", "still waiting"}}
	for _, n := range counts {
		quantity := func(steps uint64) string { return unit.Quantity(steps, n.Decimals, n.Unit) }
		table.Rows = append(table.Rows, []string{n.Meter, quantity(n.Paid), quantity(n.Excluded), quantity(n.Waiting)})
	}
	return table
}
