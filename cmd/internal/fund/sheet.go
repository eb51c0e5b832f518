package fund

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// The columns that the plans read of a sheet from [SheetOf].
var (
	VerdictColumns  = claimColumns(shareColumn("eligible"), table.Column{Title: "reason"})
	ContestColumns  = claimColumns(shareColumn("contest"))
	DecisionColumns = claimColumns(shareColumn("upheld"))
)

// The cells with which each of these rows begins. The person's own quantity follows them.
const (
	claimPlace = iota
	meterPlace
	unitPlace
	claimedPlace
	ownPlace
)

func claimColumns(own ...table.Column) []table.Column {
	claimed := table.Column{Title: "claimed", Units: []string{}}
	return append([]table.Column{{Title: "claim"}, {Title: "meter"}, {Title: "unit"}, claimed}, own...)
}

// percentTitles are the remarks of a title that make shares of the numbers below it.
var percentTitles = []string{"%", "percent", "per cent"}

func shareColumn(title string) table.Column { return table.Column{Title: title, Units: percentTitles} }

// SheetOf returns the rows of claims as a sheet to fill in. drawn has the meters of samples, as CLAIM/METER.
// It needs the answer Rows, and those that [NeedsReadings] demands.
func SheetOf(a Answers, claims []claim.Name, drawn map[string]bool, money phrase.Money) table.Sheet {
	s := table.Sheet{
		Rows: [][]string{{
			"Claim", "Meter", "Sample", "Unit", "Claimed", "Eligible", "Reason", "Contest", "Upheld", "Beyond", "Accepted", "Amount", "Stage", "Before",
			"Taken back", "Amount owed",
		}},
		Numbers: []string{"Claimed", "Eligible", "Contest", "Beyond", "Accepted", "Amount", "Taken back", "Amount owed"},
	}
	for _, n := range claims {
		for _, w := range a.rowsOf(n) {
			cell := func(units uint64) string { return Cell(unit.Plain(units, w.Decimals), w.Unit) }
			var sample, contest string
			if drawn[n.String()+"/"+w.Meter] {
				sample = "yes"
			}
			if w.contested > 0 {
				contest = cell(w.contested)
			}
			v := w.firstVerdict()
			s.Rows = append(s.Rows, []string{
				n.String(), w.Meter, sample, ShownUnit(w.Unit), cell(w.claimed), cell(w.claimed - v.struck), v.reason, contest, "",
				Cell(w.Beyond.Units, w.Unit), Cell(w.Accepted.Units, w.Unit), money.Plain(cmp.Or(w.Accepted.Amount, "0")), w.stage(), w.history(),
				cell(w.unitsOf(w.Refunded) + w.unitsOf(w.Corrected)), w.owed(money),
			})
		}
	}
	return s
}

// owed returns the cell Amount owed, which nodes of older releases do not state. It is empty if their answer is unreadable.
func (w row) owed(money phrase.Money) string {
	results := w.ClaimResults
	if claimview.CompleteResults(&results) != nil {
		return ""
	}
	return money.Plain(cmp.Or(results.Owed.Amount, "0"))
}

// stage returns the cell Stage.
func (w row) stage() string {
	switch disputed := w.unitsOf(w.Contested); {
	case w.Why == string(oracle.Outvoted):
		return w.Stage + unit.Beside(api.Resubmit)
	case w.Why == "" && disputed > w.contested:
		return w.Stage + unit.Beside("a dispute would take back "+w.quantity(disputed-w.contested))
	}
	return w.Stage + unit.Beside(cmp.Or(w.Cause, w.Why))
}

// ShownUnit returns the unit in which people count a market's units.
func ShownUnit(market string) string {
	if unit.InKWh("0", market) != "" {
		return unit.KWh
	}
	return market
}

// Cell writes units of a market in the shown unit. Three decimals get a fourth, or they could be thousands.
func Cell(units, market string) string {
	if digits, negative := strings.CutPrefix(units, "-"); negative {
		return "-" + Cell(digits, market)
	}
	power, _ := unit.Power(ShownUnit(market), market)
	digits := unit.Shift(cmp.Or(units, "0"), -power)
	if _, decimals, _ := strings.Cut(digits, "."); len(decimals) == 3 {
		digits += "0"
	}
	return digits
}

// Sheet is a file that a person has filled in. The quantities in its cells have a form such as "1234.5 kWh".
type Sheet struct {
	table.List
	Columns []table.Column
}

// ReadSheet reads some columns of an xlsx or CSV file. Errors begin with its name.
func ReadSheet(name string, file []byte, columns []table.Column, o table.ListOptions) (Sheet, error) {
	list, err := o.ReadList(file, columns)
	if err != nil {
		return Sheet{}, fmt.Errorf("%s: %w", name, err)
	}
	if err := settleFilled(&list); err != nil {
		return Sheet{}, fmt.Errorf("%s: %w", name, err)
	}
	switch {
	case len(list.Rows) == 0:
		return Sheet{}, fmt.Errorf("%s has no rows below its header", name)
	case list.Short > 0:
		return Sheet{}, fmt.Errorf("%s: line %d has fewer cells than the others, so the file may be cut off: save it again", name, list.Short)
	}
	return Sheet{list, columns}, nil
}

// settleFilled writes the names and numbers of a sheet from [SheetOf] as the cluster does, and checks its totals.
func settleFilled(list *table.List) error {
	list.MoveTotals(isTotal)
	for _, r := range list.Rows {
		r.Cells[claimPlace] = strings.ToLower(cell.Western(r.Cells[claimPlace]))
	}
	if err := markShares(*list); err != nil {
		return err
	}
	for _, place := range []int{claimedPlace, ownPlace} {
		if err := entered.SettleQuantities(*list, place); err != nil {
			return err
		}
		if err := list.CheckTotals(place); err != nil {
			return err
		}
	}
	return nil
}

// isTotal reports whether a row names no claim and no meter, but has a label or the sum of Claimed.
func isTotal(r table.Row) bool {
	names := table.Row{Cells: r.Cells[:unitPlace]}.Filled()
	if len(names) == 0 {
		_, _, isSum := table.SplitUnit(r.Cells[claimedPlace])
		return isSum
	}
	return len(names) == 1 && cell.IsTotal(names[0])
}

// markShares adds the sign to the numbers below a title such as "Eligible (%)". There, 0.8 could also be 80%.
func markShares(list table.List) error {
	if !slices.Contains(percentTitles, strings.TrimPrefix(strings.ToLower(list.Remarks[ownPlace]), "in ")) {
		return nil
	}
	list.Remarks[ownPlace] = ""
	for _, r := range list.Rows {
		cell := r.Cells[ownPlace]
		share, isNumber := table.Share(cell + "%")
		if !isNumber {
			continue
		}
		if share.Sign() > 0 && share.Cmp(big.NewRat(1, 100)) <= 0 {
			return fmt.Errorf("line %d: %q below %.40q may be a percentage or a part of 1: write it with its sign, as in 80%%", r.Line, cell, list.Titles[ownPlace])
		}
		r.Cells[ownPlace] += "%"
	}
	return nil
}

// Sum describes the quantities of a sheet from [SheetOf], for a question about its numbers.
func (s Sheet) Sum() string {
	var sums []string
	for _, place := range []int{claimedPlace, ownPlace} {
		cells := words.Each(s.Rows, func(r table.Row) string { return withUnit(r.Cells[place], r.Cells[unitPlace]) })
		sums = append(sums, s.Columns[place].Title+" "+entered.SumOfCells(cells))
	}
	return strings.Join(sums, "; ")
}

// ByClaim returns the lines of a sheet from [SheetOf] for each claim, in order of name.
func (s Sheet) ByClaim() [][]table.Row {
	groups := words.GroupBy(s.Rows, func(l table.Row) string { return l.Cells[claimPlace] })
	slices.SortFunc(groups, func(a, b []table.Row) int { return strings.Compare(a[0].Cells[claimPlace], b[0].Cells[claimPlace]) })
	return groups
}

// Claims returns the claims of a sheet from [SheetOf]. A wrong name is left out, and is a problem of the plan.
func (s Sheet) Claims() (names []claim.Name) {
	for _, lines := range s.ByClaim() {
		if n, err := claim.ParseName(lines[0].Cells[claimPlace]); err == nil {
			names = append(names, n)
		}
	}
	return names
}

// match compares a sheet with the cluster. It returns all rows of its claims, by claim, also those that the sheet lacks.
func (f *Findings) match(a Answers, s Sheet) (all [][]row) {
	for _, lines := range s.ByClaim() {
		n, err := claim.ParseName(lines[0].Cells[claimPlace])
		if err != nil {
			f.Problem(lines[0].Line, "%v", err)
			continue
		}
		rows := a.rowsOf(n)
		for _, l := range lines {
			id, _ := intervals.MeterID(l.Cells[meterPlace]) // no meter has the id of a wrong name
			i, found := slices.BinarySearchFunc(rows, id, func(w row, meter string) int { return strings.Compare(w.Meter, meter) })
			switch {
			case !found:
				f.Problem(l.Line, "claim %s has no meter %.70q", n, l.Cells[meterPlace])
			case rows[i].line > 0:
				f.Problem(l.Line, "meter %s is in line %d too: delete one of them", rows[i].Meter, rows[i].line)
			default:
				f.attach(&rows[i], l, s.Columns)
			}
		}
		if len(rows) > 0 {
			all = append(all, rows)
		}
	}
	return all
}

// attach gives a line of the sheet to its row.
func (f *Findings) attach(w *row, l table.Row, columns []table.Column) {
	w.line, w.cells = l.Line, map[string]string{}
	for i, column := range columns {
		w.cells[column.Title] = l.Cells[i]
	}
	claimed, ok := f.quantity(*w, "claimed", 0)
	w.written = claimed
	if ok && claimed != w.claimed && w.Stage != api.ClaimReturned && !w.hasFailedAgain() {
		f.Problem(l.Line, "meter %s has %s in the column Claimed, but its signed readings claim %s: change only your own columns, or write the sheet again",
			w.Meter, w.quantity(claimed), w.quantity(w.claimed))
	}
}

// hasFailedAgain reports whether a row can be a house that was claimed as repaired, and struck out again. Its settlement
// has no units, so only the sheet still has its claim.
func (w row) hasFailedAgain() bool {
	return w.Stage != api.ClaimVerifying && w.claimed < w.written && w.written <= uint64(w.Highest)
}
