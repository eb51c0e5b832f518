// Package greenbutton reads Green Button files: Atom feeds whose entries hold resources of
// NAESB's Energy Services Provider Interface (ESPI).
//
// Entries refer to each other by links. The package reads these resources:
//
//	UsagePoint     self …/UsagePoint/01
//	MeterReading   self …/UsagePoint/01/MeterReading/07
//	               related …/ReadingType/3 and …/MeterReading/07/IntervalBlock
//	ReadingType    self …/ReadingType/3: uom, powerOfTenMultiplier, flowDirection,
//	               accumulationBehaviour
//	IntervalBlock  up …/MeterReading/07/IntervalBlock, with IntervalReadings:
//	               <ReadingQuality><quality>8</quality></ReadingQuality>
//	               <timePeriod><duration>900</duration><start>1330578000</start></timePeriod>
//	               <value>282</value>
//
// Entries may come in any order and with any namespace prefix. Links may be whole URLs or
// paths. A UsagePoint may say that it is for gas or water. The package skips all other
// content, such as customers, summaries, costs and local time.
//
// # Conversion
//
// Each MeterReading becomes a meter: 01/07/import is reading 07 of usage point 01. Ids longer
// than 24 characters are shortened and get a part of their hash.
//
// flowDirection 1 means import, 19 export, and 4 net; 0 or a missing one means that the
// direction is unknown. Utilities also use a minus sign:
//
//   - Negative values of reverse flow are exported energy, like positive ones.
//   - Other negative values are exported energy too, and become a second meter: 01/07/export.
//     They are rejected if the usage point has a reading of reverse flow with the same energy.
//   - Net values beside a reading of reverse flow are ignored, because they are a difference.
//
// A value stands for value x 10^powerOfTenMultiplier Wh (uom 72). Times
// are Unix seconds, so LocalTimeParameters are not needed.
//
// Quality codes become the words of the standard: 0 valid, 7 manually-edited,
// 8 estimated-reference-day, 9 estimated-interpolation, 10 questionable, 11 derived,
// 12 projected, 13 mixed, 14 raw, 15 weather-normalized, 16 other, 17 validated,
// 18 verified, 19 revenue-quality. If a value has several codes, the last one counts.
//
// # Errors
//
// The whole file is rejected if it is not XML, is truncated, is not an Atom feed, has no
// usable value, or has elements that are nested too deeply, too long or too many. It is also
// rejected if it uses entities that it defines itself.
//
// A MeterReading is ignored, and its values are only counted, if it is not electric energy per
// interval: another uom, kind, commodity or service, registers, or momentary values.
//
// Registers are reported as a problem if the usage point has no energy per interval.
//
// If a usage point has the same energy in intervals of several lengths, such as hours and days,
// the shortest ones count. Longer ones only count where those are missing.
//
// In a feed of one usage point without any MeterReading, each block belongs to the ReadingType
// above it.
//
// These are skipped and reported with their line: a block to which no MeterReading refers, a
// MeterReading without a type, and a value without a valid time, length or number.
package greenbutton
