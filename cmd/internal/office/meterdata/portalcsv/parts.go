package portalcsv

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// joinParts joins the streams that each file of an archive begins. It returns an error if files
// without a name for the meter have other values for the same times: they are of several meters.
func (c *collector) joinParts() error {
	if len(c.parts) < 2 {
		return nil
	}
	together := groupBy(c.streams, func(s *stream) streamKey {
		return streamKey{id: s.id, category: s.category, column: s.column, power: s.unit.kind == powerUnit}
	})
	c.streams = nil
	for _, list := range together {
		if list[0].id == "" && contradict(list) {
			return fmt.Errorf("%s and %s in the archive have other values for the same times: import each file or --worksheet alone, and give its meter an id with %s",
				c.parts[list[0].part].Name, c.parts[list[1].part].Name, doubt.With("meter", c.nameOf(list[0])+"=ID"))
		}
		c.streams = append(c.streams, joined(list))
	}
	return nil
}

// groupBy returns the items with the same key together, in the order of the list.
func groupBy[T any, K comparable](list []T, key func(T) K) (groups [][]T) {
	places := map[K]int{}
	for _, item := range list {
		k := key(item)
		if _, known := places[k]; !known {
			places[k], groups = len(groups), append(groups, nil)
		}
		groups[places[k]] = append(groups[places[k]], item)
	}
	return groups
}

// contradict reports whether most values of streams for the same times differ.
func contradict(list []*stream) bool {
	if len(list) < 2 {
		return false
	}
	seen := map[int64]int64{}
	same, different := 0, 0
	for _, s := range list {
		for _, e := range s.entries {
			number := e.number.Micros()
			switch other, known := seen[e.label()]; {
			case !known:
				seen[e.label()] = number
			case number == 0 && other == 0:
			case number == other:
				same++
			default:
				different++
			}
		}
	}
	return different > same
}

// joined returns the first stream with the entries of all, in the order of the file.
func joined(list []*stream) *stream {
	first := list[0]
	if len(list) == 1 {
		return first
	}
	for _, s := range list[1:] {
		first.entries = append(first.entries, s.entries...)
	}
	slices.SortStableFunc(first.entries, func(a, b entry) int { return cmp.Or(cmp.Compare(a.part, b.part), cmp.Compare(a.line, b.line)) })
	return first
}

// checkKeys returns a question if many rows have the same time and differ, and the reader does not
// know the column that distinguishes them.
func (c *collector) checkKeys() error {
	answers := c.layout.keyAnswers(c.b.Options())
	if len(answers) == 0 {
		return nil
	}
	for _, s := range c.streams {
		rows, repeated := map[int64]uint32{}, 0
		for _, e := range s.entries {
			if row, known := rows[e.label()]; known && row != e.row {
				repeated++
			}
			rows[e.label()] = e.row
		}
		if repeated*10 > len(s.entries) {
			return doubt.Ask(fmt.Sprintf("%d rows have the time of another row: does a column name the meter, or the type of each row?", repeated), answers...)
		}
	}
	return nil
}

// keyAnswers returns an answer for each role in which an unused column may distinguish rows.
func (l *layout) keyAnswers(o intervals.Options) (answers []doubt.Answer) {
	var meters, types []*column
	for i, c := range l.columns {
		if l.isUsed(i) || !c.mayNameMeters() {
			continue
		}
		isFiner := len(l.ids) == 0 || c.variety() > l.columns[l.ids[0]].variety()
		switch {
		case c.namesQuantities():
			types = append(types, c)
		case isFiner && o.MeterColumn == "":
			meters = append(meters, c)
			if len(l.ids) > 0 && !c.many {
				types = append(types, c)
			}
		}
	}
	if len(meters) > 0 {
		answers = eachColumn("meter-column", meters)
	}
	if len(types) > 0 && o.TypeColumn == "" {
		answers = append(answers, eachColumn("type-column", types)...)
	}
	return answers
}

// namesQuantities reports whether a column has a few texts, and one of them names something else than energy.
func (c *column) namesQuantities() bool {
	if len(c.values) > fewColumns || c.label.is(topicMeter) {
		return false
	}
	for text := range c.values {
		if categoryOf(text).reason != "" || newLabel(text).isBalance() {
			return true
		}
	}
	return false
}

// mayNameMeters reports whether a column has several texts, or several whole numbers below the title of a meter.
func (c *column) mayNameMeters() bool {
	return !c.hasMoments() && c.variety() > 1 && (c.texts > c.numbers || c.label.is(topicMeter) && c.canName())
}

// variety returns the number of different texts and whole numbers in a column, as far as they are counted.
func (c *column) variety() int {
	if c.many {
		return maxDistinct + 1
	}
	return len(c.values)
}
