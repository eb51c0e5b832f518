// Package evidence finds out what the numbers of a table prove about their meaning. It knows no file format.
//
// All values are in millionths of a kWh, and all times in unix ms.
//
// # One column
//
// [Figures.Judge] returns the [Shape] of a column: energy of intervals, or the readings of a register.
//
// Values that fall again and again are intervals. Values that never fall are a register if the title says so, or if
// they are too large for intervals and creep upwards. They are intervals if the title says so and they do not
// resemble a register. All others are [Unclear], at any number of rows, and the reader must ask.
//
// One exception keeps files that people type by hand: a round value of up to 2.5 kWh that repeats, or rises once,
// is a [FlatRate].
//
// # Two columns
//
// [Relate] tests whether one column follows from the energy in another, for each meter: as a counter, a balance, the
// sum of a period, a copy or a multiple. The column may be rounded, and may be filled only once in a while. Each
// comparison that fits is a check. A check weighs more if the energy is large against the rounding, because
// chance rarely gives such a fit.
package evidence
