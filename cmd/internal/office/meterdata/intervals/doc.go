// Package intervals converts files of interval energy values into readings of cumulative
// registers, the form in which the cluster records meters.
//
// An interval value is the energy that one meter measured over a short time, often half
// an hour. A register is the running total of a meter, and a [Point] is the value of a
// register at one time. Some files hold the average power of each interval instead.
//
// Two steps lead from a file to its points:
//
//  1. A reader passes every value to a [Builder]. The package portalcsv reads CSV; nem12,
//     greenbutton and dsmr read other formats.
//  2. [Builder.Build] assigns a time span to every value and returns a [File]. Its
//     [Series] keep the exact values, and [Series.Points] computes registers in any
//     resolution.
//
// The times of values are the starts of their intervals. Half hours of 56 and 52 Wh from
// midnight on have these points, in Wh:
//
//	m-17  2013-10-05 00:00   0     the baseline, at the start of the first interval
//	m-17  2013-10-05 00:30  56
//	m-17  2013-10-05 01:00 108
//
// # Promises
//
//   - Arithmetic is exact. Values are decimal numbers, never floats. Energy below the
//     resolution of a register is carried into the next interval, so a register is always
//     the exact sum, rounded down.
//   - No energy is dropped silently. The [Summary] counts and names every unusable row; with
//     [Options.Strict] the first one is an error.
//   - No energy is counted twice. A second value for the same meter and instant is
//     rejected, or only counted if its energy is the same.
//   - The points of a meter have strictly increasing times, and [File.Points] returns the
//     points of all meters in time order.
//   - Each value keeps its quality mark from the file ([QualityWord]).
//   - Memory is bounded. Bytes, records, meters and values are counted over a whole file or
//     archive, and no line, record or element longer than [MaxLineBytes] is kept.
//
// # Local time and daylight saving
//
// When clocks go back, each local time within one hour occurs twice. The first row with
// such a time is the earlier instant, the second row the later one. The rows between them
// do not matter, because files are often sorted by local time.
//
// When clocks go forward, the local times of one hour do not exist. Some files contain
// them all the same, even twice: the meter kept counting, and the times were generated
// afterwards. Such a row gets the instant that its local time would have had without the
// change. Rows that meet at one instant share its interval in equal parts, in file order.
// So every value keeps its own point and the total is right, but the times within that
// hour are a guess.
//
// # Gaps and special values
//
// An empty value is a gap: the register stays unchanged and the next row continues from it.
// Negative values are rejected, because a register cannot run backwards. Exported energy
// needs a meter of its own, which the readers create.
//
// [MeterID] derives ids from meter names. Two names with the same id are rejected. If a
// format gives the length of each interval, intervals of one meter may not overlap; the
// second one is rejected.
package intervals
