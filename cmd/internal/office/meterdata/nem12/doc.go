// Package nem12 reads AEMO's Meter Data File Format: NEM12 files with interval values and
// NEM13 files with the energy between two meter reads.
//
// Each line of a NEM12 file is a record; its first field is the record type:
//
//	100,NEM12,200405011135,MDP1,Ret1                  header
//	200,VABD000163,E1Q1,1,E1,N1,METSER123,kWh,30,     channel: NMI, …, suffix, …, unit, minutes
//	300,20040201,1.1,1.2,…,1.3,A,,,20040202120025,    a day: date, its values, quality, reason
//	400,1,20,F14,76,                                  quality of intervals 1 to 20 of that day
//	500,O,S01009,20040201120000,001123.5              an order of the retailer; skipped
//	900                                               end
//
// An NMI identifies a connection point. A channel is one data stream of it, for example
// imported energy; the suffix names the channel. A 300 record belongs to the last 200 record,
// and a 400 record to the last 300 record.
//
// A NEM13 file has 250 records, each with the quantity between a previous and a current
// read of the register, and 550 records instead of 500.
//
// # Conversion
//
// Each pair of NMI and suffix becomes a meter, such as VABD000163/E1. Suffixes that start with
// A, B or C mean energy that the customer exported, D, E or F imported energy; the
// specification itself uses these words from the grid's point of view. A NEM13 record has a
// direction indicator instead. Energy is in Wh, kWh or MWh, in any case of letters. Channels
// in other units are ignored and their values only counted.
//
// Times are market time, UTC+10 all year. With intervals of m minutes, interval i of a day
// ends i x m minutes after midnight.
//
// The dates of successive 250 records can overlap. If the previous register of a record equals
// the current register of the record before it, the energy counts from the end of that record.
//
// The quality of a value is actual, estimated, final-substitute or substitute, followed by
// method and reason: F14 with reason 76 becomes final-substitute.14.76. V means that the
// quality varies; 400 records must then cover the day exactly once. Values of quality N do
// not exist. They become a gap, even if the file has a number for them.
//
// A day may be in a file or archive several times. The version with the latest UpdateDateTime counts. If that
// leaves it open, forward estimates and nulls give way to measured values; they never replace those. Days of two
// devices are no versions of each other.
//
// # Errors
//
// The whole file is rejected if its 100 record names neither NEM12 nor NEM13, or if it has no
// usable value. Distributors' portals give customers files that begin with the first 200 or
// 250 record, or have no 900 record at the end. Such a file is read, with a note.
//
// A record is skipped and reported with its line if
//   - a field is malformed, or its date is not between 1970 and 2200,
//   - a day has another number of values than the interval length requires,
//   - its 400 records leave a gap, overlap, or go beyond the day,
//   - its channel has that day with other values, and neither replaces the other, or
//   - it belongs to a skipped record.
//
// Empty lines, empty fields at the end of a line, and missing optional fields are allowed.
package nem12
