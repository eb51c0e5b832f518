package table

import (
	"bufio"
	"errors"
	"io"
	"regexp"

	"github.com/xuri/excelize/v2"
)

// mergedDown matches the tag of cells that are merged, behind its first character.
var mergedDown = regexp.MustCompile(`^(?:\w+:)?mergeCell\s[^>]*ref=["']([A-Z]+[0-9]+):([A-Z]+[0-9]+)`)

// leastMerged rows share a day or a meter. Titles are often merged over two.
const leastMerged = 3

// merged repeats the text of a cell that is merged with those below it.
type merged struct {
	from map[int][]span // by the first row
	open map[int]span   // by column
}

type span struct {
	column, last int
	text         string
}

// findMerged reads the XML of a sheet. The library would keep all cells in memory for this.
func findMerged(sheet io.Reader) (merged, error) {
	m := merged{map[int][]span{}, map[int]span{}}
	for tags := bufio.NewReader(sheet); ; {
		tag, err := tags.ReadSlice('<')
		if errors.Is(err, io.EOF) {
			return m, nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return m, damaged(err)
		}
		if len(tag) < len("mergeCell ref='A1:A2'") || tag[1] == ' ' { // most are cells
			continue
		}
		if found := mergedDown.FindSubmatch(tag); found != nil {
			column, first, err := excelize.CellNameToCoordinates(string(found[1]))
			_, last, err2 := excelize.CellNameToCoordinates(string(found[2]))
			if err == nil && err2 == nil && last-first+1 >= leastMerged {
				m.from[first] = append(m.from[first], span{column: column - 1, last: last})
			}
		}
	}
}

// fill completes a row that has cells. An amount is never repeated.
func (m merged) fill(row int, cells []string, isAmount func(column int) bool) {
	for _, s := range m.from[row] {
		if s.column < len(cells) && !isAmount(s.column) {
			s.text = cells[s.column]
			m.open[s.column] = s
		}
	}
	for column := range cells {
		if s, is := m.open[column]; is && row <= s.last && cells[column] == "" {
			cells[column] = s.text
		}
	}
}
