package oracle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/agent"
)

// readReferenceTable is the [agent.TableReader] of the agent, the dry run and the policy check, so all three read alike.
func readReferenceTable(file []byte, source agent.Source) ([]agent.SeriesRow, error) {
	const meter, measuredAt, register = 0, 1, 2
	list, err := table.ListOptions{}.ReadList(file, []table.Column{
		meter: {Title: "meter"}, measuredAt: {Title: "measured at"}, register: {Title: "register", Units: []string{"Wh", "kWh", "MWh"}},
	})
	if err != nil {
		return nil, fmt.Errorf("%w; a reference has the columns meter, measured_at and register", err)
	}
	if list.Short > 0 {
		return nil, fmt.Errorf("line %d has fewer cells than the header, so the file may be cut off; save it again", list.Short)
	}
	if stated := list.Remarks[register]; stated != "" && !isSameUnit(stated, source.Unit) {
		return nil, fmt.Errorf("the header states registers in %.32q; set that as the unit of the reference in the policy", stated)
	}
	err = list.SettleNumbers(register)
	if question, isQuestion := errors.AsType[*doubt.Question](err); isQuestion { // an agent has nobody to ask
		return nil, fmt.Errorf("%s; save the file with commas between the cells, a decimal point and no thousands separator", question.Problem)
	}
	if err != nil {
		return nil, err
	}
	return words.Each(list.Rows, func(r table.Row) agent.SeriesRow {
		return agent.SeriesRow{Line: r.Line, Meter: r.Cells[meter], MeasuredAt: r.Cells[measuredAt], Register: r.Cells[register]}
	}), nil
}

func isSameUnit(a, b string) bool {
	if b == "" {
		return false
	}
	size, fits := unit.Power(a, b)
	return fits && size == 0
}

// referenceSummary is the content of a reference with a file or URL.
type referenceSummary struct {
	Name   string           `json:"name"`
	Unit   string           `json:"unit,omitempty"`
	Meters []referenceMeter `json:"meters"`
	Error  string           `json:"error,omitempty"` // why it cannot be read
}

type referenceMeter struct {
	Meter string `json:"meter"`
	From  int64  `json:"from"` // unix ms
	To    int64  `json:"to"`
}

// summarizeReferences reads the files and URLs of a policy as an agent does. An unreadable one is no error, because
// the agent may run on another machine.
func summarizeReferences(ctx context.Context, p agent.Policy) (list []referenceSummary) {
	for _, name := range slices.Sorted(maps.Keys(p.References)) {
		if source := p.References[name]; source.Meters == "" {
			list = append(list, summarizeReference(ctx, name, source))
		}
	}
	return list
}

func summarizeReference(ctx context.Context, name string, source agent.Source) referenceSummary {
	summary := referenceSummary{Name: name, Unit: source.Unit, Meters: []referenceMeter{}}
	series, err := source.Read(ctx, readReferenceTable)
	if err != nil {
		summary.Error = err.Error()
		return summary
	}
	for _, meter := range series.Meters() {
		from, to := series.Period(meter)
		summary.Meters = append(summary.Meters, referenceMeter{Meter: meter, From: from, To: to})
	}
	return summary
}

func (s referenceSummary) words() string {
	name := phrase.Escape(s.Name)
	if s.Error != "" {
		return fmt.Sprintf("Warning: reference %s cannot be read here: %s.\n", name, phrase.Escape(s.Error))
	}
	if len(s.Meters) == 0 {
		return fmt.Sprintf("Warning: reference %s has no registers.\n", name)
	}
	from, to := s.Meters[0].From, s.Meters[0].To
	for _, m := range s.Meters {
		from, to = min(from, m.From), max(to, m.To)
	}
	names := words.Each(s.Meters, func(m referenceMeter) string { return phrase.Escape(m.Meter) })
	text := fmt.Sprintf("Reference %s has %s from %s to %s: %s.\n",
		name, phrase.Count(uint64(len(names)), "meter"), words.Time(from), words.Time(to), listed(names))
	if s.Unit == "" {
		return text + "It states no unit, so it must count the steps of each meter's register.\n"
	}
	return text + fmt.Sprintf("It counts %s.\n", unit.Name(s.Unit))
}
