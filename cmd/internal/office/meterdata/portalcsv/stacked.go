package portalcsv

import "strings"

// stackHeader joins several rows that describe the columns into one header. Devices write the
// model, the serial number, the quantity and its type above each other, with the first column
// empty.
func stackHeader(above []record) []record {
	first := len(above)
	for first > 0 && len(above[first-1].cells) > 1 && strings.TrimSpace(above[first-1].cells[0]) == "" && !above[first-1].isBlank() {
		first--
	}
	rows := above[first:]
	if len(rows) < 2 {
		return above
	}
	best, most := rows[len(rows)-1], 0
	var serials record
	for _, r := range rows {
		different, score := map[string]bool{}, 0
		for _, text := range r.cells {
			if text = strings.TrimSpace(text); text != "" && !different[text] {
				different[text] = true
				score += 2
				if l := newLabel(text); l.is(topicEnergy) || l.is(topicOther) {
					score++
				}
			}
		}
		if score > most {
			best, most = r, score
		}
		if r.count(numberCell) == len(r.cells)-1 {
			serials = r
		}
	}
	names := record{line: best.line, cells: []string{"time"}}
	for i := 1; i < len(best.cells); i++ {
		names.cells = append(names.cells, strings.TrimSpace(cellAt(serials.cells, i)+" "+best.cells[i]))
	}
	return append(above[:first:first], names)
}
