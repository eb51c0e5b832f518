package fund

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// withUnit returns a cell with a unit. A bare number has that of the column Unit.
func withUnit(text, unit string) string {
	if _, isBox := table.Tick(text); isBox {
		return text
	}
	if _, typed, isNumber := table.SplitUnit(text); isNumber && typed == "" {
		return text + " " + unit
	}
	return text
}

// exact returns a cell as steps of the meter. A percentage is a share of all, and a tick is all.
func (w row) exact(title string, all uint64) (*big.Rat, error) {
	text := w.cells[title]
	share, isShare := shareIn(text)
	switch {
	case !isShare && title != "claimed" && !strings.ContainsAny(text, "0123456789"):
		return nil, fmt.Errorf("%.40q is no quantity: write a number, a percentage, or x for all", text)
	case !isShare:
		return entered.ExactQuantity(withUnit(text, cmp.Or(w.cells["unit"], ShownUnit(w.Unit))), w.Unit, w.Decimals)
	case title == "claimed":
		return nil, errors.New("it is no quantity: change only your own columns, or write the sheet again")
	case share.Cmp(big.NewRat(1, 1)) > 0:
		return nil, errors.New(text + " is more than all: write at most 100%, or a number in a cell that is not formatted as a percentage")
	}
	return share.Mul(share, new(big.Rat).SetUint64(all)), nil
}

// shareIn reads a percentage or a box as a part of 1.
func shareIn(cell string) (*big.Rat, bool) {
	switch ticked, isBox := table.Tick(cell); {
	case ticked:
		return big.NewRat(1, 1), true
	case isBox:
		return new(big.Rat), true
	}
	return table.Share(cell)
}

// quantity reads a cell as register units, or records a problem. A share is one of all.
func (f *Findings) quantity(w row, title string, all uint64) (uint64, bool) {
	if w.cells[title] == "" {
		f.Problem(w.line, "meter %s has no value in the column %s", w.Meter, title)
		return 0, false
	}
	var units uint64
	steps, err := w.exact(title, all)
	if err == nil {
		units, err = f.rounded.Down(steps, w.Unit, w.Decimals)
	}
	if err != nil {
		f.Problem(w.line, "meter %s, column %s: %v", w.Meter, title, err)
	}
	return units, err == nil
}

// part reads a cell that names all of some units, none of them, or a part. An empty one names none.
func (f *Findings) part(w row, title string, all uint64) uint64 {
	if w.cells[title] == "" {
		return 0
	}
	n, _ := f.quantity(w, title, all)
	if n > all {
		f.Problem(w.line, "meter %s, column %s: %s is more than the %s in question", w.Meter, title, w.quantity(n), w.quantity(all))
	}
	return n
}

// noteRounding adds the one note on all cells that had more decimals than their meters.
func (f *Findings) noteRounding() {
	if note := f.rounded.Note("row"); note != "" {
		f.Note("%s", note)
	}
}

// isAll reports whether a cell has a tick or 100%.
func isAll(cell string) bool {
	share, isShare := shareIn(cell)
	return isShare && share.Cmp(big.NewRat(1, 1)) == 0
}

// isNone reports whether a cell is empty, an empty box, or a zero.
func isNone(cell string) bool {
	if share, isShare := shareIn(cell); isShare {
		return share.Sign() == 0
	}
	number, _ := entered.SplitQuantity(cell)
	return strings.Trim(number, "0.") == ""
}
