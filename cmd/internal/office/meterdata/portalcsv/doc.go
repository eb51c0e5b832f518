// Package portalcsv reads the CSV exports of meter and inverter portals.
//
// People download such files from hundreds of portals, and save them again with
// spreadsheets. No two portals agree on separators, dates, names of columns or the meaning
// of a value. The reader therefore decides each of these by the whole file, and never by a
// single row. If the file leaves a decision open that would change a sum or a time, the
// reader returns a [doubt.Question] that names the option with the answer.
//
// # Steps
//
// Each step has one concern, and uses the results of those before it. The files of the
// package follow the same order.
//
//	table, header          rows, and the header between other lines
//	stacked, pivot         headers of several rows, and tables with times as columns
//	groups                 files of an archive that have the same columns
//	halves                 numbers that a comma has cut into two cells
//	survey, stamp          facts about each column in all rows
//	layout, times, values  the role of each column: times, meter, units, energy
//	roles                  tables beside each other, and the report of all roles
//	daycolumns             rows of whole days, with a column for each interval
//	house, account         columns that repeat energy of the house, and the meter above the header
//	words, units           names of columns in the common languages, and units
//	direction, aside       energy from or into the grid, and energy that its meter does not count
//	unitplaces             units beside a value, in a type of rows, and above the header
//	number, clocks         numbers with their units, and times beside a date; package cell has the grammar
//	abbreviation           zones such as CET, and EST, which several countries use
//	yearorder, namedzone   the place of the year, and the zone that the file names
//	read, decimalmark      the order of day and month, and the decimal mark
//	collect                the values of each meter, in the order of the file
//	titles, openings       tables below each other, and readings at both ends of an interval
//	timeline               instants, also on days when clocks change
//	parts                  files of an archive, and rows of meters without a name
//	rows, signs            rows that repeat others, and values below zero
//	totals                 rows and columns with the sum of others
//	shares                 columns that their titles call a part of another one
//	kinds, explain         intervals or registers, and columns that follow from others
//	alternatives           the question about columns that may count the same energy
//	emitter, holds         intervals for the builder, and the time for which a value lasts
//	describe, mapped       the layout for a person, and the next file with the mapping that she has confirmed
//	contradiction          the questions about values that do not fit their mapping
//
// Package portals has the answers for known portals, and those that users save. The word lists and heuristics here are
// frozen: a new portal is a file in that package.
//
// # Decisions
//
// A number above 12 shows which part of a date is the day. Otherwise, the part that changes
// from row to row does. A digit group such as 1,650 is a fraction or thousands, by the other
// numbers of the file, else by the separator of the columns, else if one reading is impossible.
//
// Package evidence judges whether values are intervals or the readings of a register, whose
// energy is their difference. A column that proves neither follows similar columns, or is a question.
//
// A column counts as further energy only if nothing explains it: neither its title, nor a relation
// of its numbers to another column, which package evidence tests. The remaining columns count beside
// each other if they have different flows, such as import and export, are the tariffs or phases of
// one, have titles of one pattern, or are at least three alike, as in a sheet of meters. The reader asks
// about all others.
//
// Two columns of times that differ by the interval of the rows are the start and the end of one table.
//
// A column with values below zero becomes two meters, NAME for energy from the grid and
// NAME-export for energy into it. If positive values are energy into the grid, the other meter is
// NAME-import. A few watts below zero are an inverter's own use at night,
// and count as zero.
//
// A time without an end is the start of its interval, unless the name of the column, a label
// such as 24:00, or the first and last rows of the file show otherwise.
//
// Average power lasts until the next value. If most values have the same distance, a longer one
// is a gap, unless it occurs several times in a row. Energy follows such a change of step too, and bills
// last from one to the next.
//
// # Promises
//
//   - Each row is used, is a known kind of note or total, or counts as a problem.
//   - Each column has a role or is named as ignored, one with numbers also with the reason.
//   - Memory is bounded by the limits of package intervals. The content is read several times
//     instead of being kept.
package portalcsv
