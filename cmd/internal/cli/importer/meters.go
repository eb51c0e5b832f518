package importer

import (
	"bytes"
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// writeMeters writes a file for meter register, so that no one has to type the meters of a
// large file. The capacity is twice the highest power in the file, but no less than
// a small connection has; people should check it.
func writeMeters(c *cli.Context, named []NamedSeries, file intervals.File) error {
	counted, err := UnitOf(c, c.String("market"))
	if err != nil {
		return err
	}
	if counted == "" {
		if counted = unit.KWh; c.String("market") != "energy" {
			shell.WarnOfInput(c, "the unit of market %s is unknown, so the decimals are for kWh. For another unit, pass --genesis and --key.", c.String("market"))
		}
	}
	size, isEnergy := unit.Power(unit.KWh, counted)
	if !isEnergy {
		return shell.WithAdvice(fmt.Errorf("--meters-out: market %s counts %s, and the file has energy", c.String("market"), counted),
			"Import it into a market of energy; tallyvault market list shows the units.")
	}
	titles := slices.Clone(MeterColumns)
	if size != 0 || !c.IsSet("genesis") {
		titles[slices.Index(titles, "capacity")] = "capacity (kW)"
	}
	var rows [][]string
	from := file.Summary.To
	for _, n := range named {
		m := file.Summary.Meter(n.Series.ID)
		interval := cmp.Or(file.Summary.Interval, time.Duration(m.To-m.From)*time.Millisecond)
		decimals := min(decimalsOf(m.KWh)-size, intervals.MaxDecimals)
		rows = append(rows, []string{n.ID, c.String("provider"), c.String("payer"), capacityFor(m.PeakW), interval.String(), strconv.Itoa(decimals)})
		from = min(from, m.From)
	}
	path, part := c.String("meters-out"), 0
	for some := range slices.Chunk(rows, MaxListedMeters) {
		if part++; len(rows) > MaxListedMeters {
			ending := filepath.Ext(c.String("meters-out"))
			path = fmt.Sprintf("%s-%d%s", strings.TrimSuffix(c.String("meters-out"), ending), part, ending)
		}
		var text bytes.Buffer
		sheet := table.Sheet{Rows: slices.Concat([][]string{titles}, some), Numbers: []string{"capacity", "capacity (kW)", "decimals"}, Unmarked: true}
		if err := sheet.Write(&text, path); err != nil {
			return err
		}
		if err := shell.CreateFile(path, text.Bytes()); err != nil {
			return err
		}
		shell.PrintMessage(c, "Wrote %s. Check the capacities, then run: tallyvault meter register --file %s --market %s --counts-from %s --key FILE --post\n",
			path, phrase.Quote(path), phrase.Quote(c.String("market")), phrase.Quote(time.UnixMilli(from).UTC().Format(time.RFC3339)))
	}
	shell.PrintMessage(c, "Each capacity is twice the file's highest power, so a jump or a catch-up inflates it. "+
		"Oracles pay all that fits the capacity: enter the real one.\n")
	shell.PrintMessage(c, "With that --counts-from, all energy of this file is paid. Name a later time if the payer owes less: it is fixed with the first accepted reading, the baseline.\n")
	return nil
}

// MaxListedMeters limits a file for meter register. The nodes can keep all its commands for one admin.
const MaxListedMeters = 10_000

// leastCapacity is that of a small connection, in W. A file of a few hours or days shows less.
const leastCapacity = 4000

// capacityFor returns the proposed capacity in kW, with three decimals.
func capacityFor(peakW uint64) string {
	watts := ProposedCapacity(peakW)
	return fmt.Sprintf("%d.%03d", watts/1000, watts%1000)
}

// ProposedCapacity returns twice a power in W, or the least capacity.
func ProposedCapacity(peakW uint64) uint64 { return max(leastCapacity, 2*min(peakW, 1<<50)) }

// decimalsOf returns the decimals of a register for a sum: those for watt-hours, or for tenths of them if the sum ends
// there. Longer fractions come from floating point or from average power. They add up to whole steps, and finer
// steps would exceed the limits of the oracles' policies, which count steps.
func decimalsOf(kwh string) int {
	_, fraction, _ := strings.Cut(kwh, ".")
	if len(fraction) == intervals.DefaultDecimals+1 {
		return len(fraction)
	}
	return intervals.DefaultDecimals
}

// MeterColumns are the columns of a list of meters, and the flags for a single one.
var MeterColumns = []string{"meter", "provider", "payer", "capacity", "interval", "decimals"}
