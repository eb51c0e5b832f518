package table

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/xuri/excelize/v2"
)

// styleReader follows the library through a sheet, for what that keeps to itself when it reads row by row: which
// cells are numbers, their styles, and whether the XML is broken, where it just stops.
type styleReader struct {
	tokens       *xml.Decoder
	row          int // whose numbers were read last
	numbers      []styled
	uncalculated bool // see formats
	ended        bool
	taken        bool // the library has come to that row
}

// styled is a cell with a number.
type styled struct{ column, style int }

// of returns the numbers of a row. Each call must ask for the next one.
func (r *styleReader) of(row int) ([]styled, error) {
	if r.taken {
		if err := r.next(); err != nil {
			return nil, err
		}
	}
	if r.taken = r.row == row; !r.taken {
		return nil, nil
	}
	return r.numbers, nil
}

// end returns an error unless the library has read all rows.
func (r *styleReader) end() error {
	if _, err := r.of(0); err != nil || r.ended {
		return err
	}
	return damaged(fmt.Errorf("row %d cannot be read", r.row))
}

// next reads one row.
func (r *styleReader) next() error {
	var cell xml.StartElement
	column, formula, result, inValue := 0, false, "", false
	for r.numbers = r.numbers[:0]; !r.ended; {
		token, err := r.tokens.Token()
		if r.ended = errors.Is(err, io.EOF); err != nil && !r.ended {
			return damaged(err)
		}
		switch t := token.(type) {
		case xml.StartElement:
			switch inValue = t.Name.Local == "v" || t.Name.Local == "t"; t.Name.Local {
			case "row":
				row, err := strconv.Atoi(attribute(t, "r"))
				if err == nil && row <= r.row {
					return damaged(fmt.Errorf("row %d follows row %d", row, r.row))
				}
				r.row = max(row, r.row+1)
			case "c":
				next, _, err := excelize.CellNameToCoordinates(attribute(t, "r"))
				if err == nil && next <= column {
					return damaged(fmt.Errorf("the cells of row %d are not in order", r.row))
				}
				cell, column, formula, result = t, max(next, column+1), false, ""
			case "f":
				formula = true
			}
		case xml.CharData:
			if inValue {
				result = string(t)
			}
		case xml.EndElement:
			kind := attribute(cell, "t")
			switch inValue = false; {
			case t.Name.Local == "row":
				return nil
			case t.Name.Local != "c":
			case formula && (result == "" && kind != "str" || result == "0" && r.uncalculated):
				return fmt.Errorf("the formula in row %d, column %d has no result: open the workbook in a spreadsheet, let it calculate, and save it again", r.row, column)
			case result != "" && (kind == "" || kind == "n"):
				style, _ := strconv.Atoi(attribute(cell, "s")) // without it, the cell has the first style
				r.numbers = append(r.numbers, styled{column - 1, style})
			}
		}
	}
	return nil
}

func attribute(element xml.StartElement, name string) string {
	for _, a := range element.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}
