package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// imported is the JSON output: the contents of the file, compared with the cluster.
type imported struct {
	From          int64               `json:"from"`
	To            int64               `json:"to"`
	Seconds       float64             `json:"interval_seconds"`
	Values        int                 `json:"values"`
	Missing       int                 `json:"missing"`
	Refused       int                 `json:"rows_refused"`
	Rows          []refusedRow        `json:"rows,omitempty"`
	Ignored       []intervals.Ignored `json:"not_energy,omitempty"`
	Notes         []string            `json:"notes,omitempty"`
	Read          understood          `json:"understood"`
	Meters        []importedMeter     `json:"meters"`
	Unpriced      *priceWait          `json:"unpriced,omitempty"`
	asked         bool
	timeSetsPrice bool // a price series has begun
	sent          *importResult
}

type refusedRow struct {
	File   string `json:"file,omitempty"`
	Line   int    `json:"line"`
	Meter  string `json:"meter,omitempty"`
	Reason string `json:"reason"`
	Energy string `json:"energy,omitempty"`
}

// importedMeter is one meter of the file. Its plan is known after reading from the cluster.
type importedMeter struct {
	Meter     string          `json:"meter"`
	Name      string          `json:"name"`
	Direction string          `json:"direction,omitempty"`
	Values    int             `json:"values"`
	From      int64           `json:"from"`
	To        int64           `json:"to"`
	KWh       string          `json:"kwh"`
	DayKWh    string          `json:"day_kwh"`
	Unit      string          `json:"unit,omitempty"`
	Kind      string          `json:"kind,omitempty"`
	PeakW     uint64          `json:"peak_w"`
	Gaps      int             `json:"gaps"`
	Missing   float64         `json:"missing_seconds"`
	GapList   []intervals.Gap `json:"gap_list,omitempty"`
	Qualities map[string]int  `json:"qualities,omitempty"`

	// From the cluster: the reason why nothing can be sent, and the reasons why a part is not.
	Wrong    string   `json:"wrong,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	LeftOut  []string `json:"left_out,omitempty"`
	// Differences are in register units, for the time before the meter's newest reading.
	Differences []intake.Difference `json:"differences,omitempty"`
	planned

	meter      api.Meter
	resentFrom int64 // replaces From if an expired reading is sent again
	lateFrom   int64 // replaces From if later readings have energy of the file, whose own may have failed
	lastAdded  int64 // the time of the last reading, if energy is added
}

// planned is the output for an [intake.Plan].
type planned struct {
	Mark     *narrow.Mark   `json:"mark,omitempty"`
	ToSend   *int           `json:"to_send,omitempty"`
	There    int            `json:"there,omitempty"`
	TooOld   int            `json:"too_old,omitempty"`
	Future   int            `json:"future,omitempty"`
	Torn     *intervals.Gap `json:"torn,omitempty"`
	Unpriced int            `json:"unpriced,omitempty"`
}

// importResult counts the readings by their outcome.
type importResult struct {
	Accepted int              `json:"accepted"`
	There    int              `json:"there"`
	Refused  int              `json:"refused"`
	Refusals []intake.Refusal `json:"refusals,omitempty"`
	Unsent   []intake.Unsent  `json:"unsent,omitempty"`
	Final    bool             `json:"final"`
	Oracles  *intake.Verdict  `json:"oracles,omitempty"`
}

// newImported describes the selected meters, as far as the file does.
func newImported(file intervals.File, named []NamedSeries) imported {
	s := file.Summary
	out := imported{
		Seconds: s.Interval.Seconds(), Missing: s.Empty, Refused: s.Skipped, Ignored: s.Ignored, Notes: s.Notes,
		Read: understand(file, named), Meters: []importedMeter{},
	}
	for _, e := range s.Errors {
		out.Rows = append(out.Rows, refusedRow{File: e.File, Line: e.Line, Meter: e.Meter, Reason: e.Reason.Error(), Energy: e.Energy})
	}
	for _, n := range named {
		m := s.Meter(n.Series.ID)
		if len(out.Meters) == 0 || m.From < out.From {
			out.From = m.From
		}
		out.To = max(out.To, m.To)
		out.Values += m.Rows
		out.Meters = append(out.Meters, importedMeter{
			Meter: n.ID, Name: m.Name, Direction: string(m.Direction), Values: m.Rows, From: m.From, To: m.To, KWh: m.KWh, DayKWh: m.DayKWh, Unit: string(m.Unit), Kind: string(m.Kind),
			PeakW: m.PeakW, Gaps: m.GapCount, Missing: m.Missing.Seconds(), GapList: m.Gaps, Qualities: m.Qualities,
		})
	}
	return out
}

// toSend counts the readings of all plans.
func (i imported) toSend() int {
	n := 0
	for _, m := range i.Meters {
		if m.ToSend != nil {
			n += *m.ToSend
		}
	}
	return n
}

// wrong returns one sentence for each reason why readings cannot be sent.
func (i imported) wrong() []string {
	var list []string
	for _, m := range i.Meters {
		if m.Wrong != "" {
			list = append(list, m.Wrong)
		}
		list = append(list, m.LeftOut...)
		if m.Future > 0 {
			list = append(list, fmt.Sprintf("meter %s: %d intervals end in the future and are not sent; is the time zone right?", m.Meter, m.Future))
		}
		if m.TooOld > 0 && m.Mark == nil {
			list = append(list, fmt.Sprintf("meter %s: %d intervals are too old for the market and are not counted", m.Meter, m.TooOld))
		}
		if m.TooOld > 0 && m.Mark != nil && m.ToSend != nil && *m.ToSend+m.Unpriced == 0 {
			list = append(list, fmt.Sprintf("meter %s: %d intervals are too old for the market, and no newer one follows that could include them. %s",
				m.Meter, m.TooOld, i.ifAddable("Import a newer file, and then this one again with --add-missing")))
		}
		if m.Torn != nil {
			list = append(list, fmt.Sprintf("meter %s: the interval %s to %s began before the meter's newest reading in the cluster and is not sent",
				m.Meter, words.Time(m.Torn.From), words.Time(m.Torn.To)))
		}
	}
	if i.Unpriced != nil {
		list = append(list, i.Unpriced.String())
	}
	return list
}

// ifAddable returns advice on how to add energy later, unless the market rules that out.
func (i imported) ifAddable(advice string) string {
	if i.timeSetsPrice {
		return neverAdded
	}
	return advice
}

// showPlan prints the output of a dry run. Rows that were not used are lost energy, so the exit
// status is not 0.
func showPlan(c *cli.Context, i imported) error {
	if err := shell.PrintProse(c, i, i.text(shell.OutputWidth(c))); err != nil {
		return err
	}
	if i.Refused > 0 {
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}

// text describes the contents of the file.
func (i imported) table() words.Table {
	table := words.Table{
		Header: []string{"meter", "in the file", "flow", "values", "from", "to", "kWh", "gaps", "missing", "quality"},
		Prose:  "quality", Optional: []string{"from", "to", "in the file", "missing"},
	}
	if i.asked {
		table.Header = append(table.Header, "newest register", "already there", "to send")
		table.Optional = []string{"from", "to", "newest register", "in the file", "missing", "already there"}
	}
	for _, m := range i.Meters {
		row := []string{
			m.Meter, m.Name, cmp.Or(m.Direction, "-"), fmt.Sprint(m.Values), words.Time(m.From), words.Time(m.To), m.KWh,
			fmt.Sprint(m.Gaps), missingTime(m.Missing), qualityText(m.Qualities),
		}
		if i.asked {
			mark, toSend := "-", "-"
			if m.Mark != nil {
				mark = unit.Cell(m.Mark.Register, m.meter.Decimals, m.meter.Unit) + " at " + words.Time(m.Mark.MeasuredAt)
			}
			if m.ToSend != nil {
				toSend = fmt.Sprint(*m.ToSend)
			}
			row = append(row, mark, fmt.Sprint(m.There), toSend)
		}
		table.Rows = append(table.Rows, row)
	}
	return table
}

func (i imported) text(width terminal.Width) string {
	var text strings.Builder
	text.WriteString(i.Read.text(len(i.Meters), i.From, i.To) + "\n" + i.table().Fit(width) + i.totals())
	for _, m := range i.Meters {
		for _, g := range m.GapList {
			fmt.Fprintf(&text, "gap: %s has no values from %s to %s\n", m.Meter, words.Time(g.From), words.Time(g.To))
		}
	}
	text.WriteString(i.additions("would be added"))
	for _, w := range i.wrong() {
		text.WriteString(w + "\n")
	}
	return text.String()
}

func missingTime(seconds float64) string {
	if seconds == 0 {
		return "-"
	}
	return phrase.Duration(int64(seconds) * 1000)
}

// fewQualities is the number of qualities shown per meter. --json has all.
const fewQualities = 12

// qualityText lists quality words with their counts.
func qualityText(qualities map[string]int) string {
	if len(qualities) == 0 {
		return "-"
	}
	var said []string
	sorted := slices.Sorted(maps.Keys(qualities))
	for _, word := range sorted[:min(len(sorted), fewQualities)] {
		said = append(said, fmt.Sprintf("%s %d", word, qualities[word]))
	}
	if more := len(sorted) - fewQualities; more > 0 {
		said = append(said, fmt.Sprintf("%d more", more))
	}
	return strings.Join(said, ", ")
}

func (i imported) totals() string {
	text := fmt.Sprintf("%s, %d values", phrase.Count(uint64(len(i.Meters)), "meter"), i.Values)
	if i.Missing > 0 {
		text += fmt.Sprintf(", %d missing", i.Missing)
	}
	if i.Refused > 0 {
		text += fmt.Sprintf(", %d rows not used", i.Refused)
	}
	if i.asked {
		text += fmt.Sprintf("; %d readings to send", i.toSend())
	}
	return text + ".\n"
}

// report prints the outcome of the import.
func (i imported) report(c *cli.Context) error {
	if c.Bool("json") {
		return shell.PrintJSON(c, struct {
			imported
			Sent *importResult `json:"sent"`
		}{i, i.sent})
	}
	r := i.sent
	there := r.There
	for _, m := range i.Meters {
		there += m.There
	}
	text := i.Read.text(len(i.Meters), i.From, i.To)
	text += r.counts(there) + i.additions("are added")
	if r.Final {
		text += "All of them are final: covered by a cosigned checkpoint.\n"
	}
	text += verdictText(r.Oracles)
	if v := r.Oracles; i.timeSetsPrice && v != nil && v.Rejected > v.Early+v.Left {
		text += fmt.Sprintf("If rejections leave more than %s between two accepted readings, the energy between them gets the lowest price of that time.\n", phrase.Duration(oracle.MaxMeanMs))
	}
	for _, refusal := range r.Refusals {
		text += fmt.Sprintf("%d × %s  the first: meter %s, measured %s\n", refusal.Readings,
			words.Refusal(phrase.Money{}, refusal.Code, refusal.Cause, refusal.Recovery, refusal.Fields), refusal.Meter, words.Time(refusal.At))
	}
	for _, u := range r.Unsent {
		text += fmt.Sprintf("%d readings of meter %s were not sent: %s\n", u.Readings, u.Meter, u.Reason)
	}
	for _, w := range i.wrong() {
		text += w + "\n"
	}
	return shell.Prosef(c, "%s", text)
}

// counts says how many readings the cluster received, and how many the oracles accepted if that
// is certain: all readings of the file are new and decided, and the list of rejected ones is whole.
func (r importResult) counts(there int) string {
	text := fmt.Sprintf("%d readings received", r.Accepted)
	v := r.Oracles
	allNew := v != nil && !v.HasEarlier && there+r.Refused == 0
	if allNew && v.Open == 0 && v.Rejected > 0 && v.Rejected < min(r.Accepted+1, intake.MaxListed) {
		return fmt.Sprintf("%s: %d accepted by the oracles, %d rejected.\n", text, r.Accepted-v.Rejected, v.Rejected)
	}
	return fmt.Sprintf("%s, %d already in the cluster, %d refused.\n", text, there, r.Refused)
}

// verdictText describes the oracles' decisions about the readings of a file.
func verdictText(v *intake.Verdict) string {
	if v == nil {
		return ""
	}
	var text string
	switch {
	case v.AllRejected():
		text = fmt.Sprintf("The oracles rejected all readings of this file: nothing of it is credited. Show them with: tallyvault reading list --meter %s\n", phrase.Quote(v.Meter))
	case v.Rejected > 0:
		text = fmt.Sprintf("The oracles rejected %d readings of this file. Show the reasons with: tallyvault reading list\n", v.Rejected)
	case v.Open == 0 && v.Credited:
		text = "The oracles accepted the readings of this file.\n"
	}
	for _, fate := range []struct {
		readings int
		text     string
	}{
		{v.Rejected - v.Early - v.Left, "a later reading of the same import includes their energy, unless the oracles exclude it"},
		{v.Early, "no reading of the meter counts before them, so the energy up to its first accepted one is never paid"},
		{v.Left, "no reading follows them. Import this file again before a later one"},
	} {
		if fate.readings > 0 {
			text += fmt.Sprintf("%d × rejected: %s.\n", fate.readings, fate.text)
		}
	}
	if v.Rejected > 0 && v.Cause != "" {
		text += fmt.Sprintf("rejected, for example: meter %s, measured %s: %s\n", v.Meter, words.Time(v.At), v.Cause)
	}
	if v.Open > 0 {
		text += fmt.Sprintf("%d readings wait for the votes of oracles.\n", v.Open)
	}
	return text
}
