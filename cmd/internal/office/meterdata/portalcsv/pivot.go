package portalcsv

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// leastTimes is the number of columns with dates as names that shows a table with one row per
// meter and one column per interval.
const leastTimes = 2

// isPivoted reports whether the names of columns are the times of the values.
func (t *table) isPivoted() bool {
	times := countFunc(t.header, isDated)
	return times >= leastTimes && times*2 >= len(t.header)
}

func isDated(name string) bool {
	at, _, _, ok := cell.Span(name)
	return ok && at.HasDate
}

// unpivot returns a part with one value per row: the other columns, the time, and the value.
func (t *table) unpivot() Part {
	return Part{Name: t.part.Name, firstLine: t.firstLine, several: countFunc(t.header, isDated), Open: func() (io.ReadCloser, error) {
		reader, writer := io.Pipe()
		go func() { writer.CloseWithError(t.writeRows(writer)) }()
		return reader, nil
	}}
}

// lineOf returns the line of the file for one that is read.
func (p Part) lineOf(line int) int {
	const header = 1
	switch {
	case p.several == 0:
		return line
	case line == header:
		return p.firstLine - 1
	}
	return p.firstLine + (line-header-1)/p.several
}

// writeRows writes the table with one value per row.
func (t *table) writeRows(to io.Writer) error {
	rows := csv.NewWriter(to)
	var times, others []int
	for i, name := range t.header {
		if isDated(name) {
			times = append(times, i)
		} else {
			others = append(others, i)
		}
	}
	names := func(cells []string) (list []string) {
		for _, i := range others {
			list = append(list, cellAt(cells, i))
		}
		return list
	}
	columns := names(t.header)
	if len(columns) > 0 && slices.Contains([]string{"", "id", "name"}, cell.Fold(columns[0])) {
		columns[0] = "meter"
	}
	_ = rows.Write(append(columns, "time", "value")) // Error returns it
	err := t.each(new(intervals.Builder), func(r record) error {
		for _, i := range times {
			if r.line >= t.firstLine {
				_ = rows.Write(append(names(r.cells), t.header[i], cellAt(r.cells, i)))
			}
		}
		return rows.Error()
	})
	rows.Flush()
	return cmp.Or(err, rows.Error())
}
