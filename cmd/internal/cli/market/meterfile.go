package market

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const maxMetersFile = 16 << 20 // bytes

// meterList is meters as a file or the flags describe them.
type meterList struct {
	path   string // empty for flags
	rows   []listedMeter
	unread []string // columns, sheets and flags
	hidden string   // the note on hidden rows
	dated  []string // unread columns that have dates
}

// listedMeter is the texts about one meter, by the titles of their columns. An empty one states nothing.
type listedMeter struct {
	cells map[string]string
	line  int
	name  string // of the meter as the file has it
}

// meterColumns returns the columns with these titles. The first ones are required. unit is that of the usual market.
func meterColumns(required int, unit string, titles ...string) (columns []table.Column) {
	for i, title := range titles {
		column := table.Column{Title: title, Also: []string{title + " id"}, Optional: i >= required}
		if title == "capacity" || title == "start" || title == "highest" {
			column.Also = []string{title + " register"}
			column.Units = []string{"W", "kW", "MW", "Wp", "kWp", "MWp", "Wh", "kWh", "MWh", "GWh", unit, unit + "/h", unit + " per hour"}
		}
		columns = append(columns, column)
	}
	return columns
}

// readMeterFile reads a list of meters, and names the columns and sheets that it has not read.
func readMeterFile(c *cli.Context, path string, columns []table.Column) (meterList, error) {
	file, err := shell.ReadFile(c, path, maxMetersFile)
	if err != nil {
		return meterList{}, fmt.Errorf("reading the meters: %w", err)
	}
	l, err := importer.ReadList(c, func(o table.ListOptions) (meterList, error) { return readMeters(file, columns, o) }, meterList.sum)
	if l.path = path; err != nil {
		return l, l.named(err)
	}
	if l.hidden != "" {
		shell.PrintMessage(c, "note: %s\n", l.hidden)
	}
	for _, text := range l.unread {
		shell.PrintMessage(c, "not read: %s\n", text)
	}
	return l, nil
}

func readMeters(file []byte, columns []table.Column, o table.ListOptions) (l meterList, err error) {
	list, err := o.ReadList(file, withOtherTerms(columns))
	if err != nil {
		return l, err
	}
	list.MoveTotals(func(r table.Row) bool { return cell.IsTotal(r.Cells[0]) && !oracle.ValidID(r.Cells[0]) })
	switch n := len(list.Rows); {
	case n == 0:
		return l, errors.New("it names no meters")
	case n > importer.MaxListedMeters:
		return l, fmt.Errorf("it names %d meters, more than %d: split the file", n, importer.MaxListedMeters)
	}
	if err := settleQuantities(list, columns); err != nil {
		return l, err
	}
	if err := checkUnread(list, columns); err != nil {
		return l, err
	}
	l.hidden = list.Hidden
	l.dated = list.IgnoredWith(table.IsDate)
	for _, r := range list.Rows {
		l.rows = append(l.rows, listedIn(r, columns))
	}
	if len(list.Ignored) > 0 {
		l.unread = append(l.unread, fmt.Sprintf("the columns %.40q", list.Ignored))
	}
	if len(list.Unread) > 0 {
		l.unread = append(l.unread, fmt.Sprintf("the sheets %.40q, which lack the headers", list.Unread))
	}
	return l, nil
}

// settleQuantities rewrites the numbers of a list, and checks their totals.
func settleQuantities(list table.List, columns []table.Column) error {
	for i, column := range columns {
		countsTime := column.Title == "interval" && list.Remarks[i] != ""
		if column.Units == nil && !countsTime {
			continue
		}
		if err := entered.SettleQuantities(list, i); err != nil {
			return err
		}
		if err := list.CheckTotals(i); err != nil && !countsTime {
			return err
		}
	}
	return nil
}

// listedIn returns a row of a file, with its names spelled as the cluster has them.
func listedIn(r table.Row, columns []table.Column) listedMeter {
	row := listedMeter{cells: map[string]string{}, line: r.Line, name: r.Cells[0]}
	for i, column := range columns {
		cell := r.Cells[i]
		switch column.Title {
		case "meter":
			if id, err := intervals.MeterID(cell); err == nil {
				cell = id
			}
		case "successor":
			cell = newID(cell)
		case "market", "provider", "payer", "to market", "to provider", "to payer":
			cell = entered.NameIn(cell)
		}
		row.cells[column.Title] = cell
	}
	return row
}

// typedName matches the cells of other types than text and whole numbers that could pass for an id.
var typedName = regexp.MustCompile(`^(-.*|[0-9]+\.[0-9]+|[0-9]{4}-[0-9]{2}-[0-9]{2}|TRUE|FALSE)$`)

// newID returns the id for the name of a new meter, if they differ only in capitals and in the prefix of a number.
// Any other name stays, so that its row is refused: it may be a remark, or a spreadsheet may have changed it.
func newID(name string) string {
	id, err := intervals.MeterID(name)
	if err != nil || !strings.HasSuffix(id, strings.ToLower(name)) || typedName.MatchString(name) {
		return name
	}
	return id
}

// markNew gives a row the id under which its meter is registered.
func (r listedMeter) markNew() {
	if r.name != "" {
		r.cells["meter"] = newID(r.name)
	}
}

// sum describes the quantities of a list, for a question about its numbers.
func (l meterList) sum() string {
	var sums []string
	for _, title := range []string{"capacity", "start", "highest", "interval"} {
		cells := words.Each(l.rows, func(r listedMeter) string { return r.cells[title] })
		if strings.Join(cells, "") != "" && (title != "interval" || sums == nil) {
			sums = append(sums, title+" "+entered.SumOfCells(cells))
		}
	}
	return strings.Join(sums, "; ")
}

// ids returns the ids of the meters.
func (l meterList) ids() []string {
	return words.Each(l.rows, func(r listedMeter) string { return r.cells["meter"] })
}

// each calls read for every meter. Its error names all that are wrong.
func (l meterList) each(read func(listedMeter) error) error {
	var problems []error
	var rows []words.Row
	lines := map[string]int{}
	for _, r := range l.rows {
		id, err := r.cells["meter"], read(r)
		if first, twice := lines[id]; err == nil && twice {
			if err = fmt.Errorf("meter %s is in line %d too", id, first); first == 0 {
				err = shell.Usage("meter %s is named twice", id)
			}
		}
		lines[id] = r.line
		if err == nil {
			continue
		}
		rows = append(rows, words.Row{Line: r.line, Text: err.Error()})
		if r.line > 0 {
			err = fmt.Errorf("line %d: %w", r.line, err)
		}
		problems = append(problems, err)
	}
	if more := len(problems) - words.ShownProblems; more > 0 {
		problems = append(problems[:words.ShownProblems], fmt.Errorf("and %d more lines", more))
	}
	return shell.WithRows(l.named(errors.Join(problems...)), l.path, rows)
}

// named adds the name of the file to an error.
func (l meterList) named(err error) error {
	if err == nil || l.path == "" {
		return err
	}
	return fmt.Errorf("%s: %w", l.path, err)
}

// send signs and sends commands. If the cluster would refuse rows, it names their lines. meterAt returns the id in a row.
func (l meterList) send(c *cli.Context, name string, n int, build func(i int, h fsm.ThresholdHeader) any, meterAt func(command, row int) string) error {
	err := signing.RunSeveral(c, name, n, build)
	d, is := errors.AsType[*review.Doomed](err)
	if !is || l.path == "" {
		return err
	}
	lines := map[string]int{}
	for _, r := range l.rows {
		lines[r.cells["meter"]] = r.line
	}
	return shell.WithAdvice(l.named(errors.New(d.List(func(r review.Finding) string {
		id := meterAt(r.Command, r.Row-1)
		if line, listed := lines[id]; listed {
			return fmt.Sprint("line ", line)
		}
		return "meter " + id
	}))), "Nothing was signed.")
}

// splitMeters divides rows into parts that fit one command, with the signatures of all admins. Pairs of rows stay together
// if most is even.
func splitMeters[Row any](name string, rows []Row, most int, body func([]Row) any) (parts [][]Row) {
	const room = fsm.MaxCommandBytes - envelope.MaxSignatures*(len(envelope.KeyID{})+signature.Size) - 1<<10 // for the header
	for len(rows) > 0 {
		n := min(len(rows), most)
		for len(command.Unsigned(name, body(rows[:n])).Payload) > room {
			n -= n / 32 * 2
		}
		parts, rows = append(parts, rows[:n]), rows[n:]
	}
	return parts
}
