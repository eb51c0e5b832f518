// Package intake sends the interval values of a file to a cluster, as readings of
// cumulative registers. They continue from the readings that the cluster already has.
//
// # Which readings are sent
//
// Only the cluster's state decides which intervals are missing; this machine keeps no
// record. A meter's [narrow.Mark] is its newest open reading, or its base if none is open.
// Intervals of the file that end at or before the mark get no reading. Each
// later interval becomes a reading at its end. The reading's register is that of the mark
// plus everything that the file has counted since:
//
//	mark 12:00 1,000 Wh   file 11:30-12:00 400   only compared
//	                           12:00-12:30 250   12:30  1,250
//	                           12:30-13:00  50   13:00  1,300
//
// Some files have a value every second or minute. The values within an interval of the meter
// then share one reading, because a register needs no more.
//
// A meter without a mark begins with a baseline of 0 at the start of its first interval. If the
// file has readings of a register instead of intervals, they are sent as they are, so that
// nothing is lost between two files. Readings that began at 0 continue from there.
//
// Sums are exact, and registers are always rounded down at the same times. So an
// interrupted import that is run again ends at the same register. A file that begins at
// another time may round a sum differently, by less than one unit of the register.
//
// So importing the same file again sends nothing, and importing an overlapping file sends
// only the new part, from any machine. Two imports at the same time, or a late request of
// a crashed one, do no harm because of the cluster's rules: it accepts one reading for
// each meter and time, and none at or before the base. The register counts every interval
// once.
//
// # Intervals before the mark
//
// Their energy is compared with a [Ledger], which says from the cluster's readings how many units
// each period has. [Plan.Add] puts missing units into later readings. Each of these names the period
// and the units in its meter status (late.go), so the ledger moves them back to their period, and a
// repetition on any machine finds nothing missing.
//
// # Markets with a price series
//
// There the time of a unit sets its price, so [Plan.Add] adds nothing. A hole in the file, or between
// the mark and the file, ends with a reading without growth, and the next interval keeps its own price.
//
// # Expired first readings
//
// Units from before a meter's baseline are never paid. While a meter has no base, an import
// therefore begins with its oldest expired reading that can still be the baseline, also if that came
// from an earlier file: see [Beginning.Resume]. The file's readings follow without waiting for it.
//
// # Which readings are left out
//
//   - An interval that begins before the mark and ends after it, because the counted
//     part is unknown. The plan names it.
//   - Readings older than the market accepts. If the meter has a mark, the next
//     reading includes their energy; otherwise the baseline is later.
//   - Readings of the future. The file's times or the time zone are wrong.
//
// # Sending
//
// The readings of each meter are sent in order of time, all meters side by side. One
// signature covers up to 512 readings, and is made just before they are sent. If the
// first reading of a meter is refused for a reason that applies to all of them, the meter
// is given up. If the cluster accepts no more readings until open ones are closed, sending
// waits. A meter is also given up when as many readings as it may have open were closed
// without being settled. An unknown outcome ends the import; run it again to send the rest.
//
// # What the oracles decide
//
// At the end, [AwaitVerdict] waits a few seconds for the oracles. A file whose readings were all
// rejected has changed nothing, on the first import and on each later one.
package intake
