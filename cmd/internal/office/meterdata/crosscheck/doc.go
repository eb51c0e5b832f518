// Package crosscheck compares the held settlements of meters with an independent measurement, such as the file of a
// grid operator. No doubt makes a surplus or a claim.
//
//   - A settlement is compared only if the file has a measured value for all of its time. A gap, an estimate or an
//     unknown status makes it not compared.
//   - An interval of the file may cross the start or the end of the compared time. It then counts in full, but with no
//     more than the meter's capacity for its part inside. Between two compared settlements it is split by time.
//   - A meter that was stuck catches up later. So a shortfall offsets the surplus of other settlements, also if it is in a
//     released one. Gaps and estimates may hide a shortfall up to the capacity, which offsets the next surplus.
//   - Units that an import added late make up for the shortfall of their own time. If the file has not measured that
//     time, they are not compared.
//   - Units that are disputed or refunded no longer count as settled, so a second check finds no surplus. A settlement
//     of which the admins have found units owed is not disputed again.
//
// A meter has a surplus if the rest exceeds the tolerance. The owed units of each settlement are then the measured ones,
// plus its share of the shortfalls.
//
// If the price of a settlement is a mean, its value is compared too.
//
//   - The file's units get the price of the meter's own reading for their time, or of their step if that reading was a
//     gap. An interval with several prices counts at the dearest ones, up to the meter's capacity.
//   - A shortfall of value offsets other settlements, so units that a stuck meter reports later keep the value of their
//     true time. The loss from a gap offsets no other settlement.
//   - A surplus of units is a false reading, but only as far as the rest, at the mean, still pays the true units. The
//     remaining surplus of value is not owed, and becomes units at the mean.
//   - Units and value each have the tolerance.
//
// The shortfall that is left confirms units that oracles excluded, as when one of two inverters catches up.
//
//   - Only a shortfall up to the end of their settlement confirms them, and only as far as the meter has not made it up
//     later. Intervals that cross the start or the end of the compared time count as little as they can.
//   - Each unit of a shortfall confirms one excluded unit, the oldest first. Claimed units have used theirs, so a second
//     check claims nothing.
//   - Up to half of a settlement's excluded units are confirmed only if they exceed the tolerance.
package crosscheck
