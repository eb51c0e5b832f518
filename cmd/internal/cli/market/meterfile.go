package market

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const maxMetersFile = 16 << 20 // bytes

// listedMeter is a meter with its line in a file.
type listedMeter struct {
	fsm.MeterRow
	line int
}

// The columns of a list of meters. The first ones are those of importer.MeterColumns.
const (
	capacityColumn = iota + 3
	intervalColumn
	decimalsColumn
	marketColumn
	countsColumn
	unitColumn
)

// meterColumns returns the columns for a market that counts in a unit.
func meterColumns(unit string) (columns []table.Column) {
	for _, title := range importer.MeterColumns {
		columns = append(columns, table.Column{Title: title, Also: []string{title + " id"}})
	}
	for _, name := range capacityUnits(unit) {
		columns[capacityColumn].Also = append(columns[capacityColumn].Also, "capacity "+name, "capacity in "+name)
	}
	return append(columns, table.Column{Title: "market", Optional: true}, table.Column{Title: "counts from", Optional: true}, table.Column{Title: "unit", Optional: true})
}

// registerFile registers the meters of a file, with as many commands as they need.
func registerFile(c *cli.Context, from int64) error {
	path, market := c.String("file"), c.String("market")
	file, err := smallfile.Read(path, maxMetersFile)
	if err != nil {
		return fmt.Errorf("reading the meters: %w", err)
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	meters, unread, err := readMeters(file, g, market, from)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, name := range importer.MeterColumns {
		if c.IsSet(name) {
			unread = append(unread, "--"+name+", because the file has its own")
		}
	}
	for _, text := range unread {
		shell.PrintMessage(c, "not read: %s\n", text)
	}
	if meters, err = withoutKnown(c, meters, from); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	parts := splitMeters(meters)
	err = signing.RunSeveral(c, "register_meters", len(parts), func(i int, h fsm.ThresholdHeader) any { return registration(h, market, parts[i]) })
	if d, is := errors.AsType[*signing.Doomed](err); is {
		reasons := d.List(func(r signing.Reason) string { return fmt.Sprint("line ", parts[r.Command][r.Row-1].line) })
		return shell.WithAdvice(fmt.Errorf("%s: %s", path, reasons), "Nothing was signed.")
	}
	return err
}

func registration(h fsm.ThresholdHeader, market string, meters []listedMeter) *fsm.RegisterMeters {
	b := &fsm.RegisterMeters{ThresholdHeader: h, Market: market}
	for _, m := range meters {
		b.Meters = append(b.Meters, m.MeterRow)
	}
	return b
}

// readMeters reads a list of meters, and names the columns and sheets that it has not read. Its error names all
// rows that the cluster can never accept.
func readMeters(file []byte, g *genesis.Signed, market string, from int64) (meters []listedMeter, unread []string, err error) {
	list, err := table.ReadList(file, meterColumns(unitOf(g, market)))
	if err != nil {
		return nil, nil, err
	}
	switch n := len(list.Rows); {
	case n == 0:
		return nil, nil, errors.New("it names no meters")
	case n > importer.MaxListedMeters:
		return nil, nil, fmt.Errorf("it names %d meters, more than %d: split the file", n, importer.MaxListedMeters)
	}
	if err := settleCapacities(list, unitOf(g, market)); err != nil {
		return nil, nil, err
	}
	var problems []error
	lines := map[string]int{}
	for _, r := range list.Rows {
		row, err := listedRow(r.Cells, list.Remarks[intervalColumn], market, from)
		if first, twice := lines[row.Meter]; err == nil && twice {
			err = fmt.Errorf("meter %s is in line %d too", row.Meter, first)
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("line %d: %w", r.Line, err))
			continue
		}
		meters, lines[row.Meter] = append(meters, listedMeter{row, r.Line}), r.Line
	}
	if more := len(problems) - signing.ShownProblems; more > 0 {
		problems = append(problems[:signing.ShownProblems], fmt.Errorf("and %d more lines", more))
	}
	if len(list.Ignored) > 0 {
		unread = append(unread, fmt.Sprintf("the columns %.40q", list.Ignored))
	}
	if len(list.Unread) > 0 {
		unread = append(unread, fmt.Sprintf("the sheets %.40q, which lack the titles", list.Unread))
	}
	return meters, unread, errors.Join(problems...)
}

func unitOf(g *genesis.Signed, market string) string {
	if at := slices.IndexFunc(g.Markets, func(m genesis.Market) bool { return m.Market == market }); at >= 0 {
		return g.Markets[at].Unit
	}
	return ""
}

// capacityUnits returns the names for a market's unit in an hour, in lower case: kW or kWp for kWh.
func capacityUnits(unit string) []string {
	unit = strings.ToLower(unit)
	names := []string{unit + "/h", unit + " per hour", unit}
	if power, is := strings.CutSuffix(unit, "wh"); is {
		names = append(names, power+"wp", power+"w")
	}
	return names
}

// settleCapacities writes the capacities as plain numbers. They can never change, so a unit other than that of the
// market is refused. The unit is "" for a market that is younger than the genesis.
func settleCapacities(list table.List, unit string) error {
	names := capacityUnits(unit)
	for _, r := range list.Rows {
		for _, named := range []string{list.Remarks[capacityColumn], r.Cells[unitColumn]} {
			if named != "" && !slices.Contains(names, strings.TrimPrefix(strings.ToLower(named), "in ")) {
				return fmt.Errorf("line %d: the capacity is in %.20q, but must be in %s for each hour: convert it, and delete the other unit", r.Line, named, cmp.Or(unit, "the unit of the market"))
			}
		}
		for _, name := range names {
			if number, is := strings.CutSuffix(strings.ToLower(r.Cells[capacityColumn]), name); is && unit != "" {
				r.Cells[capacityColumn] = strings.TrimSpace(number)
			}
		}
	}
	return list.SettleNumbers(capacityColumn)
}

var (
	// clock matches a duration as spreadsheets write it, and minutesOrHours one with the unit in words.
	clock          = regexp.MustCompile(`^([0-9]{1,2}):([0-9]{2})(?::([0-9]{2}))?$`)
	minutesOrHours = regexp.MustCompile(`^([0-9]+) ?(m|h)(?:in|inutes?|ours?|r)?\.?$`)
)

// listedRow parses the cells of one meter. intervalUnit is for an interval without a unit of its own.
func listedRow(cells []string, intervalUnit, market string, from int64) (fsm.MeterRow, error) {
	if at := slices.Index(cells[:marketColumn], ""); at >= 0 {
		return fsm.MeterRow{}, fmt.Errorf("the %s is missing", importer.MeterColumns[at])
	}
	if other := cells[marketColumn]; other != "" && other != market {
		return fsm.MeterRow{}, fmt.Errorf("the market is %.64q, but --market is %s: a file has the meters of one market", other, market)
	}
	interval := strings.ToLower(cells[intervalColumn])
	if strings.Trim(interval, "0123456789") == "" {
		interval += strings.ToLower(intervalUnit)
	}
	cells[intervalColumn] = minutesOrHours.ReplaceAllString(clock.ReplaceAllString(interval, "${1}h${2}m0${3}s"), "$1$2")
	if whole, zeros, is := strings.Cut(strings.Replace(cells[decimalsColumn], ",", ".", 1), "."); is && strings.Trim(zeros, "0") == "" && len(zeros) != 3 {
		cells[decimalsColumn] = whole
	}
	row, err := meterRow(cells)
	if row.CountsFrom = from; err == nil && cells[countsColumn] != "" {
		var at time.Time
		if at, err = time.Parse(time.RFC3339, cells[countsColumn]); err != nil || at.After(time.Now()) {
			return row, fmt.Errorf("counts from %.40q: want a past time with its zone, as a text such as 2026-11-23T10:00:00Z", cells[countsColumn])
		}
		row.CountsFrom = at.UnixMilli()
	}
	if err != nil {
		return row, err
	}
	if flaw := fsm.CheckForm(&fsm.RegisterMeters{Market: "m", Meters: []fsm.MeterRow{row}}, nil); flaw != nil {
		return row, errors.New(words.Flaw(flaw))
	}
	return row, nil
}

// splitMeters divides meters into parts that fit one command, with the signatures of all admins.
func splitMeters(meters []listedMeter) (parts [][]listedMeter) {
	const room = fsm.MaxCommandBytes - envelope.MaxSignatures*(len(envelope.KeyID{})+signature.Size) - 1<<10 // for the header
	for len(meters) > 0 {
		n := min(len(meters), fsm.MaxMetersPerCommand)
		for len(command.Unsigned("register_meters", registration(fsm.ThresholdHeader{}, "", meters[:n])).Payload) > room {
			n -= n / 16
		}
		parts, meters = append(parts, meters[:n]), meters[n:]
	}
	return parts
}
