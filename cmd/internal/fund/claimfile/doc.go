// Package claimfile reads a company's file as the deliveries of one month: for each registered meter its exact units
// or counters, for the month or by day. Package fund plans the readings from them.
//
// # Two readers
//
// A sheet has a row for each meter, a row for each meter and day under the documented titles, or a column for each
// day. This package reads it. Every other file is an export, which the importer's reader reads: hours, a column for
// each meter, NEM12, Green Button and archives. Both take the same options, and one rule tells daily energy from counters.
//
// # Promises
//
//   - A reading is proven by titles, by the company's meters, by arithmetic or by the cluster's registers. Otherwise
//     the error is a question of package doubt. Texts and numbers that cannot change the units need none.
//   - A value belongs to one day of the file's own calendar, and so to one month. No value is claimed twice.
//   - Values of other months, with a doubtful status, of another channel or in unusable rows are left out only by a flag.
//   - Each meter is rounded down once, to its own steps.
//
// # Files, in reading order
//
//	file.go, names.go       the request, the result, and the meter for a name
//	grid.go, columns.go     the titles of a table, its meters, and facts about each column
//	titles.go, months.go    the meaning of a title; months as people write them
//	route.go                the choice between the two readers
//	sheet.go, row.go        the rows of a sheet, and the values of one
//	times.go, dated.go      its columns of dates and months; rows of other months
//	heading.go              the month above its titles
//	values.go               its columns of energy and counters; quantities.go has their numbers and units
//	delivered.go            the titles that are known to mean delivered energy, for both readers
//	beside.go, factor.go    the other columns with numbers: start readings, and factors
//	parts.go, tariffs.go    energy in several columns, or in several rows
//	series.go               daily energy, or daily counters
//	totals.go               its rows of totals
//	mapping.go              its layout for a person, and the mapping that she has confirmed
//	importer.go             the options with which the importer reads an export
//	export.go               the importer's result; channels.go chooses among the series of a meter
//	days.go                 the days of an export
//	status.go, counters.go  statuses, and the start of a series of counters, for both readers
//	marks.go                statuses under unknown titles
package claimfile
