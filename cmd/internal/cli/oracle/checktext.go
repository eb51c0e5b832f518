package oracle

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/crosscheck"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// listedNotes is the number of lines or names of one kind below the table. The JSON has all.
const listedNotes = 10

// print writes a table in which the meters with a surplus or a claim come last, above the notes.
func (r *checkReport) print(c *cli.Context) error {
	meters := slices.Clone(r.Meters)
	rank := func(m checkedMeter) int { return min(len(m.Surpluses)+len(m.Claims), 1) }
	slices.SortStableFunc(meters, func(a, b checkedMeter) int { return cmp.Compare(rank(a), rank(b)) })
	table := words.Table{
		Header: []string{"meter", "settled kWh", "measured kWh", "at stake", "deadline UTC", "result"},
		Right:  []int{1, 2, 3}, Optional: []string{"settled kWh", "measured kWh"},
	}
	for _, m := range meters {
		row := []string{m.Meter, "-", "-", "-", "-", strings.ReplaceAll(m.Result, "_", " ")}
		if m.Settlements > 0 {
			row[1], row[2], row[3] = m.SettledKWh, m.MeasuredKWh, r.money.Amount(m.AtStake)
		}
		if m.Deadline != 0 {
			row[4] = time.UnixMilli(m.Deadline).UTC().Format("2006-01-02 15:04")
		}
		table.Rows = append(table.Rows, row)
	}
	if len(meters) > 0 {
		if err := shell.PrintTable(c, table); err != nil {
			return err
		}
	}
	for _, note := range r.notes() {
		if err := shell.Prosef(c, "%s\n", note); err != nil {
			return err
		}
	}
	return nil
}

// notes describes what the table does not show.
func (r *checkReport) notes() []string {
	var notes []string
	var earlier, others uint64
	for _, m := range r.Meters {
		notes = append(notes, m.findings()...)
		notes = append(notes, m.valueFindings(r.money)...)
		if m.Settlements == 0 && len(m.NotCompared) == 0 {
			notes = append(notes, m.withoutSettlements())
		}
		for i, n := range m.NotCompared {
			switch {
			case n.lacksPrices():
			case n.isFaultOfFile() || m.Settlements == 0 && i == 0:
				notes = append(notes, fmt.Sprintf("Not compared: settlement %s/%d of meter %s: %s", r.Market, n.Settlement, m.Meter, n.cause()))
			case n.Reason == crosscheck.EarlierUnits:
				earlier++
			default:
				others++
			}
		}
	}
	notes = append(words.FirstOf(notes, listedNotes), r.coarseNote()...)
	if earlier > 0 {
		notes = append(notes, fmt.Sprintf("Not compared: %s with units that have waited for a ceiling, or return after a dispute.", phrase.Count(earlier, "held settlement")))
	}
	if others > 0 {
		notes = append(notes, fmt.Sprintf("Not compared: %s with units from outside the time of the file.", phrase.Count(others, "other held settlement")))
	}
	if len(r.NotInFile) > 0 {
		notes = append(notes, fmt.Sprintf("The file has no values for these meters with held settlements: %s.", listed(r.NotInFile)))
	}
	if len(r.NotRegistered) > 0 {
		notes = append(notes, fmt.Sprintf("Not in market %s, as far as your key may read it: %s. Pass --meter NAME=ID for each meter to check.", r.Market, listed(r.NotRegistered)))
	}
	return notes
}

// findings describes the energy of a meter that is paid wrongly, as far as the table does not show it.
func (m checkedMeter) findings() (notes []string) {
	if m.ClosedKWh != "0" {
		notes = append(notes, fmt.Sprintf("Meter %s has a surplus of %s kWh that cannot be disputed: the window is over, the admins have decided, "+
			"or an unpaid settlement has a dispute already.", m.Meter, m.ClosedKWh))
	}
	if len(m.Claims) > 0 {
		notes = append(notes, fmt.Sprintf("Oracles excluded %s kWh of meter %s. The file confirms %s kWh that nobody has claimed.", m.ExcludedKWh, m.Meter, m.ConfirmedKWh))
	}
	if m.UnclaimableKWh != "0" {
		notes = append(notes, fmt.Sprintf("The file confirms %s excluded kWh of meter %s that are not claimed any more: the window is over, or the admins have decided.",
			m.UnclaimableKWh, m.Meter))
	}
	return notes
}

func listed(ids []string) string { return strings.Join(words.FirstOf(ids, listedNotes), ", ") }

func (m checkedMeter) withoutSettlements() string {
	if m.terms.Span != nil {
		return fmt.Sprintf("Meter %s has no held settlement yet. Wait for its batch, or run: tallyvault settle %s", m.Meter, phrase.Quote(m.Meter))
	}
	return fmt.Sprintf("Meter %s has no held settlement. If its money is released, the market needs a longer dispute window: see docs/planning.md.", m.Meter)
}

func (n notCompared) cause() string {
	span := words.Time(n.From) + " to " + words.Time(n.To)
	switch n.Reason {
	case crosscheck.Gap:
		return "the file has a gap from " + span + "."
	case crosscheck.Estimate:
		return fmt.Sprintf("the value from %s has the status %s. If that means measured, pass --count-status %[2]s.", span, n.Status)
	case crosscheck.LateUnits:
		return "its provider has added units late, so the file must also have measured values from " + span + "."
	case crosscheck.OutsideFile:
		return "the file must cover all of " + span + "."
	default:
		return "its units are of an earlier time."
	}
}

// status returns the error that ends the command after the report and the disputes.
func (r *checkReport) status(c *cli.Context) error {
	var surpluses, claims []*checkedDifference
	claimAdvice := "Pass --dispute to claim it before the deadline. A provider may need a bond for that; an oracle needs none."
	for _, m := range r.Meters {
		surpluses, claims = append(surpluses, m.Surpluses...), append(claims, m.Claims...)
		if len(m.Claims) > 0 && m.terms.Payer == r.reader {
			claimAdvice = "Your own claim would make you pay at once, so ask an oracle to run the check with --dispute."
		}
	}
	surplus, claim := r.unopened(surpluses), r.unopened(claims)
	if own := r.ownDisputes(); len(own) > 0 {
		shell.PrintMessage(c, "Not disputed: the surplus in %s. To return your own before the deadline, run:\n  %s\n"+
			"After a false_reading, the next reading is paid at the old mean, so check its file too.\n", surplus, strings.Join(own, "\n  "))
	} else if surplus != "" {
		shell.PrintMessage(c, "Not disputed: the surplus in %s. Pass --dispute to dispute it before the deadline.\n", surplus)
	}
	if claim != "" {
		shell.PrintMessage(c, "Not claimed: the confirmed energy in %s. %s\n", claim, claimAdvice)
	}
	if surplus != "" || claim != "" || !r.isComplete() {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}

// unopened describes the differences that this run has not disputed, or returns "" if there are none.
func (r *checkReport) unopened(list []*checkedDifference) string {
	left, atStake := map[api.Uint64]bool{}, new(big.Int)
	for _, d := range list {
		if !d.Opened {
			left[d.Settlement] = true
			atStake.Add(atStake, d.gross)
		}
	}
	if len(left) == 0 {
		return ""
	}
	return phrase.Count(uint64(len(left)), "settlement") + ", about " + r.money.Amount(atStake.String())
}
