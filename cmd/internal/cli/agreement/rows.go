package agreement

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// Limits of a sheet.
const (
	maxSheetBytes = 16 << 20
	maxRows       = 10_000
)

// The cells of a row. Those before unitCell have flags with the titles of their columns.
const (
	payerCell = iota
	providerCell
	marketCell
	fromCell
	untilCell
	priceCell
	ceilingCell
	documentCell
	unitCell
	keyCell
	accountCell
	nameCell
	currencyCell
)

// titles has the title of each cell's column, and then other titles for it.
var titles = [][]string{
	payerCell:    {"payer", "payer id"},
	providerCell: {"provider", "provider id", "company", "principal"},
	marketCell:   {"market", "market id"},
	fromCell:     {"from", "start", "start date", "valid from", "from date", "first day"},
	untilCell:    {"until", "to", "end", "end date", "valid until", "valid to", "to date", "last day"},
	priceCell:    {"price", "unit price", "rate", "price per unit", "price per kwh", "price per mwh", "price/kwh", "price/mwh"},
	ceilingCell:  {"ceiling", "cap", "limit", "maximum"},
	documentCell: {"document", "contract file"},
	unitCell:     {"unit", "per", "price unit"},
	keyCell:      {"key file", "key", "public key", "public key file"},
	accountCell:  {"account", "bank account", "iban"},
	nameCell:     {"display name", "name", "company name", "provider name"},
	currencyCell: {"currency", "currency code", "ccy", "asset"},
}

// signs has the signs that spreadsheets write for assets.
var signs = map[string]string{"USD": "$", "EUR": "€", "GBP": "£"}

// perEnergy matches the unit in a title such as "Price per kWh".
var perEnergy = regexp.MustCompile(`(?i)^[^([]*(?:/|per[ _-])([km]wh)`)

// largeAmount matches a cell that may be a ceiling: at least three digits, perhaps with a currency.
var largeAmount = regexp.MustCompile(`^(?:[A-Z]{3}|\p{Sc})? ?(?:\d[., '\x{a0}]?){3,} ?(?:[A-Z]{3}|\p{Sc})?$`)

// A row is a line of a sheet, or the flags if its line is 0.
type row struct {
	line  int
	cells []string
}

func (r row) has(cell int) bool { return r.cells != nil && r.cells[cell] != "" }

func (r row) is(cell int, word string) bool { return strings.EqualFold(r.cells[cell], word) }

func (r row) origin() entered.Origin { return r.line > 0 }

// where returns the end of a clause that refers to a row of a sheet.
func (r row) where() string {
	if r.line == 0 {
		return ""
	}
	return fmt.Sprint(" in line ", r.line)
}

func flagRow(c *cli.Context) row {
	r := row{cells: make([]string, len(titles))}
	for cell := range unitCell {
		r.cells[cell] = strings.TrimSpace(c.String(titles[cell][0]))
	}
	return r
}

// readSheet reads the file in the first argument.
func (p *plan) readSheet(required ...int) ([]row, error) {
	p.sheet = p.c.Args().First()
	file, err := shell.ReadFileOrInput(p.c, p.sheet, maxSheetBytes)
	if err != nil {
		return nil, fmt.Errorf("reading the sheet: %w", err)
	}
	rows, err := p.parseSheet(file, required)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.sheet, err)
	}
	return rows, nil
}

// parseSheet returns the rows of a file, with the flags in their empty cells. It leaves out those that lack a required
// cell, and notes that as a problem. Only a price may be empty in a required column.
func (p *plan) parseSheet(file []byte, required []int) (rows []row, err error) {
	flags, columns := flagRow(p.c), []table.Column{}
	units := []string{p.money.Symbol, p.money.Symbol + "/kWh", p.money.Symbol + "/MWh"}
	for cell, names := range titles {
		columns = append(columns, table.Column{Title: names[0], Also: names[1:], Units: units, Optional: flags.has(cell) || !slices.Contains(required, cell)})
	}
	columns[ceilingCell].Coarse = p.money.Decimals < 3
	list, err := importer.ReadList(p.c, func(o table.ListOptions) (table.List, error) { return p.readList(file, columns, o) }, sumOf)
	if err != nil {
		return nil, err
	}
	if err := p.reportUnread(list); err != nil {
		return nil, err
	}
	if err := list.CheckTotals(ceilingCell); err != nil { // A ceiling may stand in several rows, and count once.
		p.warn("%s: %v.", p.sheet, err)
	}
	for _, listed := range list.Rows {
		r, before := row{listed.Line, listed.Cells}, len(p.problems)
		for cell := range r.cells {
			if r.cells[cell] = cmp.Or(r.cells[cell], flags.cells[cell]); !r.has(cell) && cell != priceCell && slices.Contains(required, cell) {
				p.problem(r, cell, "it is empty")
			}
		}
		if len(p.problems) == before {
			rows = append(rows, r)
		}
	}
	return rows, nil
}

// readList returns the rows of a file, with names and amounts as people type them into flags.
func (p *plan) readList(file []byte, columns []table.Column, o table.ListOptions) (table.List, error) {
	list, err := o.ReadList(file, columns)
	switch n := len(list.Rows); {
	case err != nil:
		return list, err
	case n == 0 || n > maxRows:
		return list, fmt.Errorf("it has %d rows below its headers, but needs 1 to %d", n, maxRows)
	case list.Short > 0:
		return list, fmt.Errorf("line %d has fewer cells than headers, so the file may be truncated: get it again, or add the separators of the empty cells", list.Short)
	}
	for _, r := range list.Rows {
		for _, text := range []int{payerCell, providerCell, marketCell} {
			r.Cells[text] = entered.NameIn(r.Cells[text])
		}
		r.Cells[accountCell] = cell.Western(r.Cells[accountCell])
	}
	return list, settleAmounts(list, p.money.Symbol)
}

// sumOf describes the amounts of a list, for a question about its numbers.
func sumOf(list table.List) string {
	var sums []string
	for _, cell := range []int{priceCell, ceilingCell} {
		if list.Titles[cell] != "" {
			cells := words.Each(list.Rows, func(r table.Row) string { return r.Cells[cell] })
			sums = append(sums, "the "+titles[cell][0]+"s add up to "+entered.SumOfCells(cells))
		}
	}
	return strings.Join(sums, "; ")
}

// mayMean reports whether an unknown title may be meant for the column of a cell. Swapped letters count for all columns.
// Other likenesses count where a missing column would cost money.
func mayMean(title string, cell int) bool {
	name, _, _ := strings.Cut(strings.NewReplacer("[", "(", "_", " ", "-", " ").Replace(strings.ToLower(title)), "(")
	name = strings.TrimSpace(name)
	letters := func(text string) string { return string(slices.Sorted(slices.Values([]byte(text)))) }
	costly := cell == untilCell || cell == ceilingCell || cell == currencyCell
	return slices.ContainsFunc(titles[cell], func(known string) bool { return letters(known) == letters(name) }) ||
		costly && (strings.Contains(strings.ToLower(title), titles[cell][0]) || words.Similar(name, titles[cell][:1]) != nil)
}

// reportUnread names the columns and sheets that are not read. It refuses a column that may be a missing one.
func (p *plan) reportUnread(list table.List) error {
	for _, title := range list.Ignored {
		for cell, names := range titles {
			if list.Titles[cell] == "" && mayMean(title, cell) {
				return fmt.Errorf("the column %.40q is not read: rename it to %q, or to a clearly different header", title, names[0])
			}
		}
	}
	for cell, kind := range []func(string) bool{untilCell: table.IsDate, ceilingCell: func(cell string) bool { return largeAmount.MatchString(cell) && !table.IsDate(cell) }} {
		if kind == nil || list.Titles[cell] != "" || flagRow(p.c).has(cell) {
			continue
		}
		if like := list.IgnoredWith(kind); like != nil {
			return fmt.Errorf("the column %.40q is not read, and none is called %q: rename it to that, or add an empty column %[2]q", like[0], titles[cell][0])
		}
	}
	if len(list.Ignored) > 0 {
		shell.PrintMessage(p.c, "not read: the columns %.40q\n", list.Ignored)
	}
	if list.Hidden != "" {
		shell.PrintMessage(p.c, "note: %s\n", list.Hidden)
	}
	if len(list.Unread) > 0 {
		shell.PrintMessage(p.c, "not read: the sheets %.40q, which lack the headers\n", list.Unread)
	}
	return nil
}

// settleAmounts rewrites prices and ceilings as people type them into flags. Spreadsheets add the asset's sign.
func settleAmounts(list table.List, asset string) error {
	sign := signs[asset]
	if m := perEnergy.FindStringSubmatch(list.Titles[priceCell]); m != nil && !strings.HasSuffix(list.Remarks[priceCell], m[1]) {
		list.Remarks[priceCell] += "/" + m[1]
	}
	for _, cell := range []int{priceCell, ceilingCell} {
		for _, r := range slices.Concat(list.Rows, list.Totals) {
			r.Cells[cell] = cmp.Or(strings.TrimSpace(strings.TrimPrefix(strings.Trim(r.Cells[cell], sign+table.AnyCurrency), asset)), r.Cells[cell])
		}
		list.Remarks[cell] = strings.Replace(list.Remarks[cell], sign, "", 1)
		if err := entered.SettleQuantities(list, cell); err != nil {
			return fmt.Errorf("column %s, %w", titles[cell][0], err)
		}
	}
	return nil
}

// groupRows groups the rows that are equal in some cells, in the order of the first of each group.
func groupRows(rows []row, cells ...int) (groups [][]row) {
	places := map[string]int{}
	for _, r := range rows {
		key := ""
		for _, cell := range cells {
			key += r.cells[cell] + "\x00"
		}
		if _, known := places[key]; !known {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], r)
	}
	return groups
}

// commonCell returns the first of the rows that has a cell. The others must repeat its value, or leave it empty.
func (p *plan) commonCell(rows []row, cell int) (first row, given bool) {
	for _, r := range rows {
		switch {
		case !r.has(cell):
		case !given:
			first, given = r, true
		case r.cells[cell] != first.cells[cell] && (cell != ceilingCell || !reflect.DeepEqual(p.ceiling(r), p.ceiling(first))):
			p.problem(r, cell, "it contradicts %.64q%s: all rows of %s share one value, so repeat it or leave the cell empty", first.cells[cell], first.where(), r.cells[providerCell])
		}
	}
	return first, given
}
