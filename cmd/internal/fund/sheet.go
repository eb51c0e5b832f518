package fund

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/table"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// The columns that the plans read of a sheet from [SheetOf].
var (
	VerdictColumns  = claimColumns(quantityColumn("eligible"), table.Column{Title: "reason"})
	ContestColumns  = claimColumns(quantityColumn("contest"))
	DecisionColumns = claimColumns(quantityColumn("upheld"))
)

func claimColumns(own ...table.Column) []table.Column {
	return append([]table.Column{{Title: "claim"}, {Title: "meter"}, {Title: "unit"}, quantityColumn("claimed")}, own...)
}

func quantityColumn(title string) table.Column { return table.Column{Title: title, Units: []string{}} }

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
func ReadSheet(name string, file []byte, columns []table.Column) (Sheet, error) {
	return ReadSheetWith(name, file, columns, table.ListOptions{})
}

// ReadSheetWith is like [ReadSheet] with a person's answers.
func ReadSheetWith(name string, file []byte, columns []table.Column, o table.ListOptions) (Sheet, error) {
	list, err := o.ReadList(file, columns)
	if err != nil {
		return Sheet{}, fmt.Errorf("%s: %w", name, err)
	}
	for i, column := range columns {
		if column.Units == nil {
			continue
		}
		// A title that is a unit itself, such as kWh, gives it to the cells.
		title, _, _ := strings.Cut(list.Titles[i], " ")
		if list.Remarks[i] == "" && slices.ContainsFunc(column.Units, func(u string) bool { return strings.EqualFold(u, title) }) {
			list.Remarks[i] = title
		}
		if err := words.SettleQuantities(list, i); err != nil {
			return Sheet{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	switch {
	case len(list.Rows) == 0:
		return Sheet{}, fmt.Errorf("%s has no rows below its titles", name)
	case list.Short > 0:
		return Sheet{}, fmt.Errorf("%s: line %d has fewer cells than the others, so the file may be cut off: save it again", name, list.Short)
	}
	return Sheet{list, columns}, nil
}

// ByClaim returns the lines of a sheet from [SheetOf] for each claim, in order of name.
func (s Sheet) ByClaim() [][]table.Row {
	groups := words.GroupBy(s.Rows, func(l table.Row) string { return l.Cells[0] })
	slices.SortFunc(groups, func(a, b []table.Row) int { return strings.Compare(a[0].Cells[0], b[0].Cells[0]) })
	return groups
}

// Claims returns the claims of a sheet from [SheetOf]. A wrong name is left out, and is a problem of the plan.
func (s Sheet) Claims() (names []claim.Name) {
	for _, lines := range s.ByClaim() {
		if n, err := claim.ParseName(lines[0].Cells[0]); err == nil {
			names = append(names, n)
		}
	}
	return names
}

// match compares a sheet with the cluster. It returns all rows of its claims, by claim, also those that the sheet lacks.
func (f *Findings) match(a Answers, s Sheet) (all [][]row) {
	for _, lines := range s.ByClaim() {
		n, err := claim.ParseName(lines[0].Cells[0])
		if err != nil {
			f.Problem(lines[0].Line, "%v", err)
			continue
		}
		rows := a.rowsOf(n)
		for _, l := range lines {
			i, found := slices.BinarySearchFunc(rows, l.Cells[1], func(w row, meter string) int { return strings.Compare(w.Meter, meter) })
			switch {
			case !found:
				f.Problem(l.Line, "claim %s has no meter %.70q", n, l.Cells[1])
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
	claimed, ok := f.quantity(*w, "claimed")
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

// quantity reads a cell as register units, or records a problem.
func (f *Findings) quantity(w row, title string) (uint64, bool) {
	text := w.cells[title]
	if text == "" {
		f.Problem(w.line, "meter %s has no value in the column %s", w.Meter, title)
		return 0, false
	}
	if _, typed := words.SplitQuantity(text); typed == "" {
		text += " " + cmp.Or(w.cells["unit"], ShownUnit(w.Unit))
	}
	n, err := words.ParseQuantity(text, w.Unit, w.Decimals)
	if err != nil {
		f.Problem(w.line, "meter %s, column %s: %v", w.Meter, title, err)
	}
	return n, err == nil
}

// share reads a cell that names all of some units with a mark, none of them, or a part.
func (f *Findings) share(w row, title string, all uint64) uint64 {
	if isAll(w.cells[title]) {
		return all
	}
	if slices.Contains([]string{"", "no", "none"}, strings.ToLower(w.cells[title])) {
		return 0
	}
	n, _ := f.quantity(w, title)
	if n > all {
		f.Problem(w.line, "meter %s, column %s: %s is more than the %s in question", w.Meter, title, w.quantity(n), w.quantity(all))
	}
	return n
}

func isAll(cell string) bool {
	return slices.Contains([]string{"x", "yes", "all"}, strings.ToLower(cell))
}
