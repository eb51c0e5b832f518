// Package gateway turns the messages of devices into readings, and sends them through an outbox.
//
// # Readings
//
// A value is the counter of a device in a stated unit, or the sum of several. It becomes a register without rounding up:
// digits below the meter's resolution are cut, and count once the counter has passed them. Its time is that of its arrival.
//
// Time is divided into the meter's intervals, from the Unix epoch on. The first value of an interval becomes its
// reading, provided that half an interval has passed since the reading before; the cluster refuses closer ones. Later
// values of the interval are not needed, because the next reading includes their units. If the next interval passes
// without any value, it gets the last higher one, dated at its start. So a device that reports only changes is paid in
// full, and no reading states more than the counter had at its time.
//
// # Falls
//
// A value below the last reading begins a fall. The gateway then keeps one value for each interval in its state file,
// and sends none: the cluster would reject them, and open readings block an exchange. A fall ends in two ways.
//
//   - The counter returns to the last reading or above. A counter that has counted its way up from the fall has not
//     returned: resuming would forfeit all that it has counted.
//   - The cluster's register moves, so that the kept values continue it. The admins have then approved an exchange, or
//     the oracles have rejected the last reading, which was a spike. The kept values become readings.
//
// Once a fall has lasted, the counter has counted and the meter has no open reading, the gateway reports the command for
// the exchange.
//
// # Restarts
//
// If the provider declares that a device loses its total, its register is its value plus an offset (counter.go). A value
// that falls or jumps is set aside, because the device may sleep or err. Once the device counts on from it, the offset
// moves so that the register continues. The value itself is never paid: after a rollback, it is an old total.
//
// # Files
//
// The outbox has the readings. The state file beside it has the falls, the offsets, and the terms of each meter, so that
// the gateway can start while the cluster is unreachable. Readings are written before a fall, and a kept value that is not
// later than the last reading is dropped. So a crash between the two writes repeats nothing. An offset is written before
// the readings that include it; if those are lost, the next one has their units.
package gateway
