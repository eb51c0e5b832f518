package table

import "slices"

// Has reports whether a title is one of the column.
func (c Column) Has(title string) bool { return c.has(title) }

// Below returns the list below one row of a table, with all its columns. It is for a reader that finds the titles itself.
func (t Table) Below(titles int, decimal string) (List, error) {
	l := List{Unread: t.Unread, Hidden: t.Hidden, Header: t.Rows[titles], separator: t.Separator, decimal: decimal}
	rows := t.Rows[titles+1:]
	used := make([]bool, len(l.Header.Cells))
	for _, r := range rows {
		for i, cell := range r.Cells[:min(len(used), len(r.Cells))] {
			used[i] = used[i] || cell != ""
		}
	}
	for place, title := range l.Header.Cells {
		if title != "" || used[place] {
			l.Places = append(l.Places, place)
			l.Titles = append(l.Titles, title)
			l.Remarks = append(l.Remarks, "")
		}
	}
	if len(l.Places)*len(rows) > maxTableCells {
		return l, ErrTooLarge
	}
	if err := l.addRows(rows); err != nil {
		return l, err
	}
	l.findShort(rows)
	return l, nil
}

// Column returns a copy of one column as a list. The other columns with quantities are evidence of its decimal mark.
func (l List) Column(column int, quantities []int) List {
	only := func(rows []Row) []Row {
		copies := make([]Row, len(rows))
		for i, r := range rows {
			copies[i] = Row{r.Line, []string{r.Cells[column]}}
		}
		return copies
	}
	one := List{
		Rows: only(l.Rows), Totals: only(l.Totals), Titles: []string{l.Titles[column]}, Remarks: []string{""},
		Header: l.Header, Whole: slices.Clone(l.Whole), Places: []int{l.Places[column]}, separator: l.separator, decimal: l.decimal,
	}
	for _, other := range quantities {
		one.numbers = append(one.numbers, l.Places[other])
	}
	return one
}

// PlaceOf returns the place of the column that a person has named, or counted from 1. It is -1 if the list has none.
func (l List) PlaceOf(name string) int { return slices.Index(l.Places, placeOf(name, l.Header)) }
