package intervals

import "cmp"

// Answer fills in those answers about a CSV file that the options leave open.
func (o *Options) Answer(with Options) {
	o.Unit, o.Dates, o.Decimal = cmp.Or(o.Unit, with.Unit), cmp.Or(o.Dates, with.Dates), cmp.Or(o.Decimal, with.Decimal)
	o.Labels, o.Values, o.Negative = cmp.Or(o.Labels, with.Labels), cmp.Or(o.Values, with.Values), cmp.Or(o.Negative, with.Negative)
	o.TZ, o.Interval = cmp.Or(o.TZ, with.TZ), cmp.Or(o.Interval, with.Interval)
	o.QualityColumn = cmp.Or(o.QualityColumn, with.QualityColumn)
	if len(o.Meters) == 0 {
		o.Meters = with.Meters
	}
	if len(o.Sheets) == 0 {
		o.Sheets = with.Sheets
	}
	if o.Start.IsZero() {
		o.TimeColumn = cmp.Or(o.TimeColumn, with.TimeColumn)
	}
	if o.ValueColumn == "" && o.ExportColumn == "" && len(o.MeterColumns) == 0 && o.MeterColumn == "" && o.Layout == Auto {
		o.Layout = with.Layout
		o.ValueColumn, o.ExportColumn, o.MeterColumns, o.MeterColumn = with.ValueColumn, with.ExportColumn, with.MeterColumns, with.MeterColumn
	}
}

// Answer fills in those answers that the options of the builder leave open.
func (b *Builder) Answer(with Options) { b.options.Answer(with) }

// WithOptions calls a function and restores the options that it has changed.
func (b *Builder) WithOptions(do func() error) error {
	given := b.options
	defer func() { b.options = given }()
	return do()
}
