package claim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const maxSheet = 64 << 20 // bytes

func sheetCommand() *cli.Command {
	return &cli.Command{
		Name: "sheet", Usage: "write the rows of claims as a sheet, to verify, contest or decide them", ArgsUsage: "[CLAIM...]",
		Description: `Writes one row for each meter, as xlsx or CSV. Sort and filter it, and add any columns: they are
never sent. Leave Claim, Meter, Unit and Claimed as they are, and fill in your own columns:

   the verifier   Eligible and Reason, for "claim sign"
   the company    Contest, for "claim contest"
   the admins     Upheld, for "claim decide"

   tallyvault claim sheet --month 2026-11 --out check.xlsx
   tallyvault claim sheet grant/sola/2026-11 --sample sola-sample.json --out check.csv`,
		Flags:  append([]cli.Flag{monthFlag(), sampleFlag("its meters are marked"), shell.OutFlag("the sheet"), shell.ReaderKeyFlag()}, shell.ClusterFlags()...),
		Before: shell.NeedsAnd(needsClaims, "out"),
		Action: connected(writeSheet),
	}
}

// shownUnit returns the unit in which people count a market's units.
func shownUnit(market string) string {
	if unit.InKWh("0", market) != "" {
		return unit.KWh
	}
	return market
}

// cellOf writes units of a market in the shown unit. Three decimals get a fourth, or they could be thousands.
func cellOf(units, market string) string {
	digits, negative := strings.CutPrefix(cmp.Or(units, "0"), "-")
	power, _ := unit.Power(shownUnit(market), market)
	digits = unit.Shift(digits, -power)
	if _, decimals, _ := strings.Cut(digits, "."); len(decimals) == 3 {
		digits += "0"
	}
	return map[bool]string{true: "-"}[negative] + digits
}

// A row is a meter of a claim, with its quantities in register units.
type row struct {
	api.ClaimRow
	claim claim.Name
	line  int               // in the sheet
	cells map[string]string // of the sheet, by title
}

// units returns a part in register units, or 0 if it is below zero.
func (w row) units(p api.ClaimPart) uint64 {
	n, _ := words.ParseQuantity(cmp.Or(p.Units, "0"), w.Unit, w.Decimals)
	return n
}

func (w row) cell(n uint64) string { return cellOf(unit.Plain(n, w.Decimals), w.Unit) }

func (w row) quantity(n uint64) string { return unit.ForPeople(unit.Plain(n, w.Decimals), w.Unit) }

// struck returns the units that the verdicts so far strike out, and a reason.
func (w row) struck() (units uint64, reason string) {
	for _, r := range w.Reasons {
		reason = r.Reason
	}
	return min(w.units(w.Struck)+w.units(w.Proposed.ClaimPart), w.units(w.Claimed)), cmp.Or(w.Proposed.Reason, reason)
}

func writeSheet(r *run) error {
	claims, err := r.claims()
	if err != nil {
		return err
	}
	_, drawn, err := r.samples(words.Each(claims, api.Claim.Name))
	if err != nil {
		return err
	}
	s := table.Sheet{
		Rows:    [][]string{{"Claim", "Meter", "Sample", "Unit", "Claimed", "Eligible", "Reason", "Contest", "Upheld", "Beyond", "Accepted", "Amount", "Stage"}},
		Numbers: []string{"Claimed", "Eligible", "Contest", "Beyond", "Accepted", "Amount"},
	}
	for _, c := range claims {
		rows, err := r.rows(nameOf(c))
		if err != nil {
			return err
		}
		for _, one := range rows {
			w := row{ClaimRow: one}
			struck, reason := w.struck()
			cells := []string{
				c.Name(), w.Meter, map[bool]string{true: "yes"}[drawn[c.Name()+"/"+w.Meter]], shownUnit(w.Unit), w.cell(w.units(w.Claimed)), w.cell(w.units(w.Claimed) - struck), reason,
				"", "", cellOf(w.Beyond.Units, w.Unit), cellOf(w.Accepted.Units, w.Unit), r.money.Plain(cmp.Or(w.Accepted.Amount, "0")), w.Stage + unit.Beside(strings.Replace(w.Why, string(oracle.Outvoted), api.Resubmit, 1)),
			}
			if contested := w.contested(); contested > 0 {
				cells[slices.Index(s.Rows[0], "Contest")] = w.cell(contested)
			}
			s.Rows = append(s.Rows, cells)
		}
	}
	r.say("%s of %s.\n", count(len(s.Rows)-1, "row"), count(len(claims), "claim"))
	return r.write(s)
}

func (w row) contested() (units uint64) {
	for _, d := range w.Disputes {
		units += uint64(d.Units)
	}
	return units
}

func (r *run) write(s table.Sheet) error {
	var file bytes.Buffer
	if err := s.Write(&file, r.c.String("out")); err != nil {
		return err
	}
	if old, err := limited.ReadFile(r.c.String("out"), file.Len()); err == nil && bytes.Equal(old, file.Bytes()) {
		r.say("%s has this content already.\n", r.c.String("out"))
		return nil
	}
	return shell.WriteOutputFrom(r.c, &file)
}

// readList reads the file that the command line names. Numbers in the columns with units become such as "1234.5 kWh".
func (r *run) readList(columns []table.Column) (table.List, error) {
	path := r.c.Args().First()
	file, err := limited.ReadFile(path, maxSheet)
	if err != nil {
		return table.List{}, err
	}
	list, err := table.ReadList(file, columns)
	for i, column := range columns {
		if err == nil && column.Units != nil {
			// A title that is a unit itself, such as kWh, gives it to the cells.
			if title, _, _ := strings.Cut(list.Titles[i], " "); list.Remarks[i] == "" && slices.ContainsFunc(column.Units, func(u string) bool { return strings.EqualFold(u, title) }) {
				list.Remarks[i] = title
			}
			err = words.SettleQuantities(list, i)
		}
	}
	switch {
	case err != nil:
		return list, fmt.Errorf("%s: %w", path, err)
	case len(list.Rows) == 0:
		return list, fmt.Errorf("%s has no rows below its titles", path)
	case list.Short > 0:
		return list, fmt.Errorf("%s: line %d has fewer cells than the others, so the file may be cut off: save it again", path, list.Short)
	}
	if len(list.Unread) > 0 {
		r.say("Not read: the sheets %.40q, which lack the titles.\n", list.Unread)
	}
	return list, nil
}

// readSheet reads some columns of a sheet that "claim sheet" wrote, and checks its rows against the cluster. It returns
// all rows of its claims, by claim. Those that the sheet lacks have no line.
func (r *run) readSheet(own ...string) ([][]row, error) {
	var columns []table.Column
	for _, title := range append([]string{"claim", "meter", "unit", "claimed"}, own...) {
		columns = append(columns, table.Column{Title: title})
		if !slices.Contains([]string{"claim", "meter", "unit", "reason"}, title) {
			columns[len(columns)-1].Units = []string{}
		}
	}
	list, err := r.readList(columns)
	if err != nil {
		return nil, err
	}
	var all [][]row
	for _, lines := range words.GroupBy(list.Rows, func(l table.Row) string { return l.Cells[0] }) {
		r.quote(lines, columns)
		n, err := claim.ParseName(lines[0].Cells[0])
		if err != nil {
			r.problem(lines[0].Line, "%v", err)
			continue
		}
		rows, err := r.rowsOf(n)
		if err != nil {
			return nil, err
		}
		for _, l := range lines {
			r.match(rows, l, columns)
		}
		all = append(all, rows)
	}
	slices.SortFunc(all, func(a, b []row) int { return strings.Compare(a[0].claim.String(), b[0].claim.String()) })
	return all, nil
}

// quote adds the filled-in rows of one claim to the confirmation page, because the commands name no meter.
func (r *run) quote(lines []table.Row, columns []table.Column) {
	if !shell.InPage(r.c) {
		return
	}
	text, filled := "", 0
	for _, l := range lines {
		if l.Cells[len(columns)-1] == "" {
			continue
		}
		text += "  " + l.Cells[1]
		for i := slices.IndexFunc(columns, func(c table.Column) bool { return c.Title == "claimed" }); i < len(columns); i++ {
			text += ", " + columns[i].Title + " " + l.Cells[i]
			if _, err := strconv.ParseFloat(l.Cells[i], 64); err == nil {
				text += " " + l.Cells[2]
			}
		}
		text, filled = text+"\n", filled+1
	}
	shell.Describe(r.c, fmt.Sprintf("Your sheet has %s of claim %s, %d of them with an entry in the column %s.\n%s",
		count(len(lines), "row"), lines[0].Cells[0], filled, sentence.Capital(columns[len(columns)-1].Title), text))
}

// rowsOf returns the rows of a claim that exists.
func (r *run) rowsOf(n claim.Name) ([]row, error) {
	if _, err := r.claim(n); err != nil {
		return nil, err
	}
	rows, err := r.rows(n)
	if err == nil && len(rows) == 0 {
		err = fmt.Errorf("the node shows no row of claim %s", n)
	}
	return words.Each(rows, func(one api.ClaimRow) row { return row{ClaimRow: one, claim: n} }), err
}

// match gives a line of the sheet to its row.
func (r *run) match(rows []row, l table.Row, columns []table.Column) {
	i, found := slices.BinarySearchFunc(rows, l.Cells[1], func(w row, meter string) int { return strings.Compare(w.Meter, meter) })
	if !found {
		r.problem(l.Line, "claim %s has no meter %.70q", rows[0].claim, l.Cells[1])
		return
	}
	w := &rows[i]
	if w.line > 0 {
		r.problem(l.Line, "meter %s is in line %d too: delete one of them", w.Meter, w.line)
		return
	}
	w.line, w.cells = l.Line, map[string]string{}
	for i, column := range columns {
		w.cells[column.Title] = l.Cells[i]
	}
	if claimed, ok := r.quantity(*w, "claimed"); ok && claimed != w.units(w.Claimed) && w.Stage != api.ClaimReturned {
		r.problem(l.Line, "meter %s has %s in the column Claimed, but its signed readings claim %s: change only your own columns, or write the sheet again",
			w.Meter, w.quantity(claimed), w.quantity(w.units(w.Claimed)))
	}
}

// quantity reads a cell as register units, or records a problem.
func (r *run) quantity(w row, title string) (uint64, bool) {
	text := w.cells[title]
	if _, typed := words.SplitQuantity(text); typed == "" {
		text += " " + cmp.Or(w.cells["unit"], shownUnit(w.Unit))
	}
	n, err := words.ParseQuantity(text, w.Unit, w.Decimals)
	if w.cells[title] == "" {
		r.problem(w.line, "meter %s has no value in the column %s", w.Meter, title)
	} else if err != nil {
		r.problem(w.line, "meter %s, column %s: %v", w.Meter, title, err)
	}
	return n, err == nil
}

// share reads a cell that names all of some units with a mark, none of them, or a part.
func (r *run) share(w row, title string, all uint64) uint64 {
	switch strings.ToLower(w.cells[title]) {
	case "x", "yes", "all":
		return all
	case "", "no", "none":
		return 0
	}
	n, _ := r.quantity(w, title)
	if n > all {
		r.problem(w.line, "meter %s, column %s: %s is more than the %s in question", w.Meter, title, w.quantity(n), w.quantity(all))
	}
	return n
}
