package oracle

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/crosscheck"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The results of a meter.
const (
	resultOK          = "ok"
	resultSurplus     = "surplus"
	resultDisputed    = "disputed" // by an earlier run, or by somebody else
	resultClosed      = "closed"   // its surplus cannot be disputed
	resultPartial     = "partial"  // ok, but for gaps or estimates
	resultNotCompared = "not_compared"
)

// listedNotes is the number of lines of one kind below the table. The JSON has all.
const listedNotes = 10

// checkReport is the result of oracle check, and its JSON.
type checkReport struct {
	Market string         `json:"market"`
	Meters []checkedMeter `json:"meters"`
	// NotRegistered are the meters of the file that the market lacks.
	NotRegistered []string `json:"not_registered"`
	// NotInFile is the number of meters with held settlements that the file lacks.
	NotInFile   int `json:"not_in_file"`
	RowsRefused int `json:"rows_refused"`

	money        phrase.Money
	openByReader int
}

type checkedMeter struct {
	Meter       string `json:"meter"`
	Result      string `json:"result"`
	Settlements int    `json:"settlements"` // held and compared
	SettledKWh  string `json:"settled_kwh"`
	MeasuredKWh string `json:"measured_kwh"`
	DisputedKWh string `json:"disputed_kwh"`
	ClosedKWh   string `json:"closed_kwh"`
	AtStake     string `json:"at_stake"` // minor units
	Deadline    int64  `json:"deadline,omitempty"`

	Surpluses   []*checkedSurplus `json:"surpluses,omitempty"`
	NotCompared []notCompared     `json:"not_compared,omitempty"`
}

type checkedSurplus struct {
	Settlement api.Uint64 `json:"settlement"`
	OwedKWh    string     `json:"owed_kwh"`
	SurplusKWh string     `json:"surplus_kwh"`
	AtStake    string     `json:"at_stake"`
	Deadline   int64      `json:"deadline,omitempty"`
	Opened     bool       `json:"opened"` // by this run

	owed  uint64
	gross *big.Int
}

func (s *checkedSurplus) objection() fsm.DisputedSettlement {
	return fsm.DisputedSettlement{Settlement: uint64(s.Settlement), Owed: s.owed}
}

type notCompared struct {
	Settlement api.Uint64        `json:"settlement"`
	Reason     crosscheck.Reason `json:"reason"`
	At         int64             `json:"at,omitempty"`
	Status     string            `json:"status,omitempty"`
}

// isFaultOfFile reports whether the file covers the settlement's time, but without a measurement.
func (n notCompared) isFaultOfFile() bool {
	return n.Reason == crosscheck.Gap || n.Reason == crosscheck.Estimate
}

func newCheckReport(request crosscheck.Request, found crosscheck.Report, money phrase.Money) *checkReport {
	r := &checkReport{
		Market: request.Market, Meters: []checkedMeter{}, NotRegistered: []string{}, NotInFile: found.Unchecked,
		money: money, openByReader: found.OpenByReader,
	}
	for _, id := range slices.Sorted(maps.Keys(request.Series)) {
		if result, registered := found.Meters[id]; registered {
			r.Meters = append(r.Meters, newCheckedMeter(result))
		} else {
			r.NotRegistered = append(r.NotRegistered, id)
		}
	}
	return r
}

func newCheckedMeter(r crosscheck.Result) checkedMeter {
	decimals, _ := intake.Decimals(r.Terms.Unit, r.Terms.Decimals) // the check has accepted the unit
	kWh := func(units uint64) string { return unit.Shift(unit.Plain(units, 0), -decimals) }
	m := checkedMeter{
		Meter: r.Terms.Meter, Settlements: r.Compared, Deadline: r.Deadline,
		SettledKWh: kWh(r.Settled), MeasuredKWh: kWh(r.Measured), DisputedKWh: kWh(r.Disputed), ClosedKWh: kWh(r.Closed),
	}
	atStake := new(big.Int)
	for _, s := range r.Surpluses {
		atStake.Add(atStake, s.Gross)
		m.Surpluses = append(m.Surpluses, &checkedSurplus{
			Settlement: api.Uint64(s.Settlement), OwedKWh: kWh(s.Owed), SurplusKWh: kWh(s.Units), AtStake: s.Gross.String(), Deadline: s.Deadline,
			owed: s.Owed, gross: s.Gross,
		})
	}
	m.AtStake = atStake.String()
	for _, o := range r.Omitted {
		m.NotCompared = append(m.NotCompared, notCompared{Settlement: api.Uint64(o.Settlement), Reason: o.Reason, At: o.At, Status: o.Status})
	}
	switch {
	case len(r.Surpluses) > 0:
		m.Result = resultSurplus
	case r.Closed > 0:
		m.Result = resultClosed
	case r.Compared == 0:
		m.Result = resultNotCompared
	case slices.ContainsFunc(m.NotCompared, notCompared.isFaultOfFile):
		m.Result = resultPartial
	case r.Disputed > 0:
		m.Result = resultDisputed
	default:
		m.Result = resultOK
	}
	return m
}

func (r *checkReport) surpluses() (list []*checkedSurplus) {
	for _, m := range r.Meters {
		list = append(list, m.Surpluses...)
	}
	return list
}

// print writes a table in which the meters with a surplus come last, above the notes.
func (r *checkReport) print(c *cli.Context) error {
	meters := slices.Clone(r.Meters)
	slices.SortStableFunc(meters, func(a, b checkedMeter) int { return cmp.Compare(min(len(a.Surpluses), 1), min(len(b.Surpluses), 1)) })
	rows := [][]string{{"meter", "settled kWh", "measured kWh", "at stake", "deadline UTC", "result"}}
	for _, m := range meters {
		row := []string{m.Meter, "-", "-", "-", "-", strings.ReplaceAll(m.Result, "_", " ")}
		if m.Settlements > 0 {
			row[1], row[2], row[3] = m.SettledKWh, m.MeasuredKWh, r.money.Amount(m.AtStake)
		}
		if m.Deadline != 0 {
			row[4] = time.UnixMilli(m.Deadline).UTC().Format("2006-01-02 15:04")
		}
		rows = append(rows, row)
	}
	if len(meters) > 0 {
		if err := shell.Printf(c, "%s", words.Columns(rows, 1, 2, 3)); err != nil {
			return err
		}
	}
	return shell.Prosef(c, "%s", strings.Join(r.notes(), ""))
}

// notes describes what the table does not show. Each ends with a line break.
func (r *checkReport) notes() []string {
	var faults, closed []string
	others := map[crosscheck.Reason]uint64{}
	for _, m := range r.Meters {
		if m.ClosedKWh != "0" {
			closed = append(closed, fmt.Sprintf("Meter %s has a surplus of %s kWh that cannot be disputed: the window is over, the admins have decided, "+
				"or an unpaid settlement has a dispute already.", m.Meter, m.ClosedKWh))
		}
		for _, n := range m.NotCompared {
			if n.isFaultOfFile() {
				faults = append(faults, fmt.Sprintf("Not compared: settlement %s/%d of meter %s: %s", r.Market, n.Settlement, m.Meter, n.fault()))
			} else {
				others[n.Reason]++
			}
		}
	}
	notes := slices.Concat(words.FirstOf(faults, listedNotes), words.FirstOf(closed, listedNotes))
	if n := others[crosscheck.OutsideFile]; n > 0 {
		notes = append(notes, fmt.Sprintf("Not compared: %s partly or wholly outside the time of the file.", phrase.Count(n, "held settlement")))
	}
	if n := others[crosscheck.EarlierUnits]; n > 0 {
		notes = append(notes, fmt.Sprintf("Not compared: %s with units of an earlier time.", phrase.Count(n, "held settlement")))
	}
	if r.NotInFile > 0 {
		notes = append(notes, fmt.Sprintf("Not in the file: %s with held settlements.", phrase.Count(uint64(r.NotInFile), "meter")))
	}
	if len(r.NotRegistered) > 0 {
		notes = append(notes, fmt.Sprintf("Not in market %s: %s.", r.Market, strings.Join(words.FirstOf(r.NotRegistered, listedNotes), ", ")))
	}
	return words.Each(notes, func(note string) string { return note + "\n" })
}

func (n notCompared) fault() string {
	if n.Reason == crosscheck.Gap {
		return fmt.Sprintf("the file has a gap at %s.", words.Time(n.At))
	}
	return fmt.Sprintf("the value at %s has the status %s. If that means measured, pass --count-status %[2]s.", words.Time(n.At), n.Status)
}

// status returns the error that ends the command after the report and the disputes.
func (r *checkReport) status(c *cli.Context) error {
	if len(r.Meters) == 0 {
		return shell.WithAdvice(fmt.Errorf("market %s has no meter of the file that your key may read", r.Market),
			"Pass --meter NAME=ID for a meter with another ID in the cluster. An oracle reads only the markets in which it has weight.")
	}
	compared, incomplete := 0, r.RowsRefused > 0
	for _, m := range r.Meters {
		compared += m.Settlements
		incomplete = incomplete || m.ClosedKWh != "0" || slices.ContainsFunc(m.NotCompared, notCompared.isFaultOfFile)
	}
	if compared == 0 {
		return shell.WithAdvice(errors.New("the file has measured values for no whole held settlement"),
			"Check the file's dates. Data that arrives after the release needs a longer dispute window: see docs/planning.md.")
	}
	left, atStake := uint64(0), new(big.Int)
	for _, s := range r.surpluses() {
		if !s.Opened {
			left++
			atStake.Add(atStake, s.gross)
		}
	}
	if left > 0 {
		shell.PrintMessage(c, "Not disputed: the surplus in %s.%s Pass --dispute to dispute it before the deadline.\n",
			phrase.Count(left, "settlement"), words.AtStake(r.money, atStake))
	}
	if left > 0 || incomplete {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}
