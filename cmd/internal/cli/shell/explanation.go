package shell

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Explanation formats an answer as text: the main sentence, one line per open condition,
// and related objects.
func Explanation(money phrase.Money, e api.Explanation, width terminal.Width) string {
	var b strings.Builder
	b.WriteString(width.Paragraph(e.Sentence, 100, ""))
	if len(e.Waits) > 0 {
		b.WriteString("\n")
		waits := words.Table{
			Header: []string{"waits for", "have", "need", "ends at", "who can act"},
			Prose:  "who can act",
			Piped:  map[string]string{"ends at": "ends by itself"},
		}
		for _, w := range e.Waits {
			waits.Rows = append(waits.Rows, waitRow(money, w))
		}
		b.WriteString(waits.Fit(width))
	}
	if e.Tally != nil {
		b.WriteString("\n" + tallyTable(*e.Tally).Fit(width))
	}
	if e.Settlement != nil && len(e.Settlement.Covers) > 0 {
		b.WriteString("\n" + covered(*e.Settlement, width))
	}
	if len(e.Keys) > 0 {
		keys := words.Table{Header: []string{"key", "active", "scopes"}, IDs: []string{"key"}, Prose: "scopes"}
		for _, k := range e.Keys {
			keys.Rows = append(keys.Rows, []string{k.Key, YesNo(k.Live), strings.Join(k.Scopes, ", ")})
		}
		b.WriteString("\n" + keys.Fit(width))
	}
	if len(e.Alarms) > 0 {
		fmt.Fprintf(&b, "\nALARM: %s (runbooks/alarms.md)\n", strings.Join(e.Alarms, "; "))
	}
	if len(e.Related) > 0 {
		fmt.Fprintf(&b, "\nSee also: %s\n", strings.Join(e.Related, ", "))
	}
	if e.Runbook != "" {
		fmt.Fprintf(&b, "Runbook: %s\n", e.Runbook)
	}
	return b.String()
}

func waitRow(money phrase.Money, w api.Wait) []string {
	row := []string{strings.ReplaceAll(w.For, "_", " "), "-", "-", "-", "no one needs to"}
	have, need := phrase.Group, func(n string) string { return phrase.Group(n) + " " + w.Unit }
	if w.Unit == treasury.Asset {
		have, need = money.Amount, money.Amount
		if money.Symbol == w.Unit && !money.Unproven {
			have = money.Number
		}
	}
	if w.Have != "" {
		row[1] = have(w.Have)
	}
	if w.Need != "" {
		row[2] = need(w.Need)
	}
	if w.Until != nil {
		row[3] = fmt.Sprintf("height %d, %s", *w.Until, "in "+phrase.About(*w.AboutMs))
	}
	if w.For == api.WaitFinality {
		row[4] = "the nodes, automatically"
	} else if len(w.Who) > 0 {
		row[4] = strings.Join(w.Who, ", ")
	}
	return row
}

// tallyTable lists the votes on a reading.
func tallyTable(sheet api.TallySheet) words.Table {
	var rows [][]string
	for _, m := range sheet.Members {
		vote := m.Vote
		if m.Excluded != nil {
			vote += fmt.Sprintf(", but %s register units of the meter do not count in all (%s)", phrase.Group(Number(*m.Excluded)), m.ExcludedFor)
		}
		if m.Silent != "" {
			vote += ", " + m.Silent
		}
		if m.Twice {
			vote += ", contradicted later"
		}
		rows = append(rows, []string{m.Oracle, phrase.Group(Number(m.Weight)), vote})
	}
	return words.Table{Header: []string{"oracle", "weight", "vote"}, Rows: rows, Prose: "vote"}
}

// covered lists the readings of a settlement, those with the same oracles on one line.
func covered(set api.Settlement, width terminal.Width) string {
	var b strings.Builder
	for _, group := range set.Covers {
		numbers := words.Each(group.Numbers, Number)
		text := fmt.Sprintf("%s of %s, accepted by %s: %s", phrase.Count(uint64(len(numbers)), "reading"), set.Market, strings.Join(group.AcceptedBy, ", "), strings.Join(numbers, ", "))
		if group.ExcludedFor != "" {
			text += fmt.Sprintf(" (from here on, %s register units do not count: %s)", phrase.Number(uint64(group.Excluded)), group.ExcludedFor)
		}
		b.WriteString(width.Paragraph(text, 100, "  "))
	}
	return b.String()
}
