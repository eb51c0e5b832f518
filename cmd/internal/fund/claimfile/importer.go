package claimfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// importFile calls the importer. It answers those questions that do not concern a claim, or that its meters settle.
func (r *reader) importFile(g *grid) (intervals.File, error) {
	if c := r.Options.Claim; len(c.AddedColumns) > 0 || c.FactorColumn != "" {
		return intervals.File{}, errors.New("--add-column and --factor-column are for sheets, and this is an export: --channel adds its series")
	}
	o, err := g.withColumns(r.Options)
	if err != nil {
		return intervals.File{}, err
	}
	o.Find = nil // A grid has its mapping already.
	if g == nil {
		o.Find = r.takeMapping
	}
	for {
		file, err := r.source.Read(r.Format, o)
		question, asks := errors.AsType[*doubt.Question](err)
		switch {
		case errors.Is(err, intervals.ErrNoZone) && o.TZ == nil: // a claim needs only the days, which local times name
			o.TZ = time.UTC
		case errors.Is(err, intervals.ErrNoInterval) && o.Interval == 0: // the day of a single value is enough too
			o.Interval = time.Hour
		case asks && o.MeterColumns == nil && r.meterColumnsIn(question) != nil:
			o.MeterColumns = r.meterColumnsIn(question)
		case err == nil && o.MeterColumns == nil && r.Options.Forms == nil && r.droppedMeters(file.Summary) != nil:
			o.MeterColumns = slices.Concat(file.Summary.ValueColumns, r.droppedMeters(file.Summary))
		case err == nil && o.QualityColumn == "" && g.unreadMarks(file.Summary) != nil:
			o.QualityColumn = g.unreadMarks(file.Summary).flag
		case err != nil && !asks && g == nil:
			return file, fmt.Errorf("%w. A sheet of the month needs the header Meter, or --meter-column", err)
		default:
			if asks && g != nil {
				g.offerChain(question)
			}
			r.adaptLayouts(file.Summary.Layouts, g)
			if err == nil && !o.NamesEnergy() {
				err = r.checkOnlySeries(file.Summary, g)
			}
			return file, err
		}
	}
}

// adaptLayouts removes from the mappings of an export what [reader.importFile] decides for each file. That of a grid is
// found by its own titles.
func (r *reader) adaptLayouts(layouts []doubt.Layout, g *grid) {
	isOwn := map[string]bool{"tz": r.Options.TZ == nil, "quality-column": r.Options.QualityColumn == ""}
	for i := range layouts {
		l := &layouts[i]
		l.Mapping = slices.DeleteFunc(l.Mapping, func(f doubt.Flag) bool { return isOwn[f.Name] })
		if g != nil {
			l.Headers = r.headers
			g.byNumbers(l.Mapping)
		}
	}
}

// unreadMarks returns a column that may have statuses, and in which the importer has found no role, or nil.
func (g *grid) unreadMarks(s intervals.Summary) *column {
	if g == nil || s.Layout != intervals.Long {
		return nil
	}
	for _, read := range s.Columns {
		at := g.PlaceOf(read.Name)
		if read.Role == intervals.IgnoredRole && at >= 0 && !g.columns[at].taken && g.columns[at].marksRows() {
			return g.columns[at]
		}
	}
	return nil
}

// droppedMeters returns the columns of registered meters that the importer has taken for a copy or a sum of others.
func (r *reader) droppedMeters(s intervals.Summary) (titles []string) {
	if s.Layout != intervals.Wide || r.Options.ValueColumn != "" {
		return nil
	}
	for _, dropped := range s.Ignored {
		if r.namesMeter(dropped.Name) && !slices.Contains(r.Options.IgnoredColumns, dropped.Name) {
			titles = append(titles, dropped.Name)
		}
	}
	return titles
}

func (r *reader) namesMeter(title string) bool {
	return r.names.isMeter(bracketed.ReplaceAllString(title, ""))
}

// meterColumnsIn returns the columns of an answer that takes each of them as a meter, if all of them are registered.
func (r *reader) meterColumnsIn(q *doubt.Question) []string {
	isUnknown := func(title string) bool { return !r.namesMeter(title) }
	for _, a := range q.Answers {
		if len(a.Flags) != 1 || a.Flags[0].Name != "meter-columns" {
			continue
		}
		if titles := strings.Split(a.Flags[0].Value, ","); !slices.ContainsFunc(titles, isUnknown) {
			return titles
		}
	}
	return nil
}

// withColumns adds the columns that the company's meters and the cells have shown to the importer's options.
func (g *grid) withColumns(o intervals.Options) (intervals.Options, error) {
	if g == nil || o.Layout == intervals.Wide {
		return o, nil
	}
	o.MeterColumn = cmp.Or(o.MeterColumn, g.meter.flag)
	if c := g.unitColumn(); c != nil {
		o.UnitColumn = cmp.Or(o.UnitColumn, c.flag)
	}
	isOpen := o.ValueColumn+o.OpeningColumn == "" && len(o.EnergyColumns) == 0 && o.Values != intervals.IntervalEnergy
	if columns := g.valueColumns(); isOpen && len(columns) == 2 {
		if from, to := g.findChain(columns); from != nil {
			o.OpeningColumn, o.ValueColumn = from.flag, to.flag
		}
	}
	if c := g.openingFor(o); c != nil {
		o.OpeningColumn = cmp.Or(o.OpeningColumn, c.flag)
	}
	if o.QualityColumn != "" {
		return o, nil
	}
	doubtful := slices.DeleteFunc(g.statusColumns(), func(c *column) bool {
		return c.all(func(cell string) bool { return statusOf(c.title, cell) == "" })
	})
	if len(doubtful) > 1 {
		return o, doubt.Ask(fmt.Sprintf("the columns %v have statuses, and only one can decide", doubtful), eachColumn("quality-column", doubtful)...)
	}
	if len(doubtful) == 1 {
		o.QualityColumn = doubtful[0].flag
	}
	return o, nil
}

// openingFor returns the column whose title and numbers show the start readings for --value-column, or nil.
func (g *grid) openingFor(o intervals.Options) *column {
	at := g.PlaceOf(o.ValueColumn)
	if at < 0 || o.Values == intervals.IntervalEnergy || g.columns[at].kind == usedEnergy {
		return nil
	}
	openings := g.free(func(c *column) bool { return c.kind == opening && c.isBelow(g.columns[at]) })
	if len(openings) != 1 {
		return nil
	}
	return openings[0]
}

func (g *grid) valueColumns() []*column {
	return g.free(func(c *column) bool { return c.mayHaveEnergy() && !c.hasTimes() })
}

// findChain returns two of some columns, if each row of a meter begins in one where the row before has ended in the
// other. The title of one of them must name a counter.
func (g *grid) findChain(columns []*column) (from, to *column) {
	for _, from := range columns {
		for _, to := range columns {
			isTitled := from.kind == opening && to.kind == unknownKind || from.kind == unknownKind && to.kind == closing
			if isTitled && g.continues(from, to) {
				return from, to
			}
		}
	}
	return nil, nil
}

// offerChain adds the readings at both ends to a question about the column with the energy. Either of them alone
// would lose one row of each meter.
func (g *grid) offerChain(q *doubt.Question) {
	offers := func(name string) bool {
		isNamed := func(f doubt.Flag) bool { return f.Name == name }
		return slices.ContainsFunc(q.Answers, func(a doubt.Answer) bool { return slices.ContainsFunc(a.Flags, isNamed) })
	}
	if !offers("value-column") || offers("opening-column") {
		return
	}
	if from, to := g.findChain(g.valueColumns()); from != nil {
		both := doubt.With("value-column", to.flag).And("opening-column", from.flag)
		q.Answers = slices.Insert(q.Answers, 0, both.Means("their difference"))
	}
}

// continues reports whether one column has the number that another has in the meter's row before.
func (g *grid) continues(from, to *column) bool {
	last := map[string]string{}
	for _, row := range g.Rows {
		name := g.meter.of(row)
		if before, has := last[name]; has && before != from.of(row) {
			return false
		}
		last[name] = to.of(row)
	}
	return len(last) < len(g.Rows) && from.isBelow(to)
}
