// Package evidence finds out what the numbers of a table prove about their meaning. It knows no file format.
//
// All values are in millionths of a kWh, and all times in unix ms.
//
// # One column
//
// [Figures.Judge] returns the [Shape] of a column. It makes one test for each reading, from titles and numbers. If one
// reading is possible, it is the result. Otherwise the reader must ask, at any number of rows.
//
//	reading    possible                                        impossible
//	intervals  unless a reason on the right holds              below the title of a register, unless they fall again
//	                                                           and again; too large and steady; a counter of each day
//	register   they never or rarely fall, hardly move, or      a plausible use below a title that names intervals
//	           climb in small steps; dips, wrong readings
//	           and an exchange of the meter may be among them
//	balance    they mostly fall, or sink in small steps        a few such steps below a title that names intervals
//
// Scripts for earlier releases need one exception, the [FlatRate]: one or two different round values of up to 2.5 kWh,
// or a 1 without a unit in each row.
//
// # Two columns
//
// [Relate] tests whether one column follows from the energy in another, for each meter: as a counter, a balance, the
// sum of a period, a copy or a multiple. The column may be rounded, and may be filled only once in a while. Each
// comparison that fits is a check. A check weighs more if the energy is large against the rounding, because
// chance rarely gives such a fit.
package evidence
