package intervals

import (
	"cmp"
	"slices"
)

// ClaimOptions are the answers that only a claim needs. They are among the [Settings], so that one saved format has
// all answers for a company's files. The readers of meter data ignore them.
type ClaimOptions struct {
	CountedStatus []string // words of a status with which a row counts
	SkippedStatus []string // and those with which it is left out
	Channels      []string // the channels that count, if a meter has several
	AddedColumns  []string // of a sheet: their energy is added to that of the value column
	FactorColumn  string   // of a sheet: it multiplies the values
	OtherMonths   string   // [Skip], or empty
	UnusableRows  string   // likewise
	CountFrom     string   // [FromFile], [FromCluster], or empty
}

// The values of [ClaimOptions].
const (
	Skip        = "skip"
	FromFile    = "file"    // a counter counts from its first value in the file
	FromCluster = "cluster" // it counts from the register that the cluster has
)

// IsEmpty reports whether the options have no answer.
func (o ClaimOptions) IsEmpty() bool {
	lists := slices.Concat(o.CountedStatus, o.SkippedStatus, o.Channels, o.AddedColumns)
	return len(lists) == 0 && o.FactorColumn+o.OtherMonths+o.UnusableRows+o.CountFrom == ""
}

// answer fills in those answers that the options leave open.
func (o *ClaimOptions) answer(with ClaimOptions) {
	o.OtherMonths = cmp.Or(o.OtherMonths, with.OtherMonths)
	o.UnusableRows = cmp.Or(o.UnusableRows, with.UnusableRows)
	o.CountFrom = cmp.Or(o.CountFrom, with.CountFrom)
	o.FactorColumn = cmp.Or(o.FactorColumn, with.FactorColumn)
	if len(o.AddedColumns) == 0 {
		o.AddedColumns = with.AddedColumns
	}
	if len(o.Channels) == 0 {
		o.Channels = with.Channels
	}
	given := slices.Concat(o.CountedStatus, o.SkippedStatus)
	isGiven := func(word string) bool { return slices.Contains(given, word) }
	o.CountedStatus = slices.Concat(slices.DeleteFunc(slices.Clone(with.CountedStatus), isGiven), o.CountedStatus)
	o.SkippedStatus = slices.Concat(slices.DeleteFunc(slices.Clone(with.SkippedStatus), isGiven), o.SkippedStatus)
}
