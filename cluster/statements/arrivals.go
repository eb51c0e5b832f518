package statements

import (
	"encoding/binary"
	"maps"
	"math/bits"
	"slices"

	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Arrivals count by their latency the commands with readings of a provider that the committee accepted in some epochs. Oracles may
// still reject them.
type Arrivals struct {
	late map[uint64]uint64 // number of reports by step of latency
}

// lateSteps is the number of steps by which latencies are counted between a power of two and the next one. So a
// latency is known to 1/64, and a provider needs a few bytes for any number of readings.
const lateSteps = 64

// stepOf returns the step of a latency, and latencyOf the smallest latency of a step.
func stepOf(ms uint64) uint64 {
	shift := max(bits.Len64(ms/lateSteps), 1) - 1
	return uint64(shift)*lateSteps + ms>>shift
}

func latencyOf(step uint64) int64 {
	shift := max(step/lateSteps, 1) - 1
	return int64((step - shift*lateSteps) << shift)
}

// Latency returns the median time from the signing of a command to its acceptance, in ms. It returns false if there is none.
func (a *Arrivals) Latency() (ms int64, known bool) {
	reports := uint64(0)
	for _, n := range a.late {
		reports += n
	}
	for _, step := range slices.Sorted(maps.Keys(a.late)) {
		n := a.late[step]
		if 2*n >= reports {
			return latencyOf(step), true
		}
		reports -= 2 * n // the rest of the first half
	}
	return 0, false
}

func (a *Arrivals) encode() []byte {
	var out []byte
	for _, step := range slices.Sorted(maps.Keys(a.late)) {
		out = binary.AppendUvarint(binary.AppendUvarint(out, step), a.late[step])
	}
	return out
}

// add adds the arrivals of a row.
func (a *Arrivals) add(value []byte) error {
	d := decoderOf(value)
	for len(d.rest) > 0 && d.err == nil {
		step := d.uint()
		a.late[step] += d.uint()
	}
	return d.err
}

// Arrive adds the readings of one command, in their order, that were accepted at a height and time.
func (w *Writer) Arrive(height uint64, at int64, readings []oracle.SubmitReading) error {
	if len(readings) == 0 {
		return nil
	}
	epoch := height / w.facts.EpochBlocks
	first, err := w.meter(readings[0].Meter)
	if err != nil {
		return err
	}
	sum, err := w.arrivalsOf(first.provider, epoch)
	if err != nil {
		return err
	}
	sum.late[stepOf(uint64(max(at-readings[0].IssuedAt, 0)))]++
	for _, r := range readings {
		s, err := w.service(r.Meter)
		if err != nil {
			return err
		}
		terms, err := w.meter(r.Meter)
		if err != nil {
			return err
		}
		s.inEpoch(epoch).add(r.MeasuredAt, terms.intervalMs, at)
		s.unsettled = append(s.unsettled, point{r.MeasuredAt, r.Register})
	}
	return nil
}

// arrivalsOf returns the sums of a provider in an epoch.
func (w *Writer) arrivalsOf(provider string, epoch uint64) (*Arrivals, error) {
	a, err := w.account(string(treasury.Provider(provider)))
	if err != nil {
		return nil, err
	}
	return kept(w, bucketArrivals, rowKey(a.id, uint32(epoch)), newArrivals, func(_, value []byte) (Arrivals, error) {
		sum := newArrivals()
		return sum, sum.add(value)
	})
}

func newArrivals() Arrivals { return Arrivals{late: map[uint64]uint64{}} }

// Arrivals returns the sums of a provider from one epoch up to, but not including, another.
func (r *Reader) Arrivals(provider string, first, end uint64) (Arrivals, error) {
	out := newArrivals()
	id, err := r.account(string(treasury.Provider(provider)))
	if err != nil || id == 0 {
		return out, err
	}
	err = r.scan(bucketArrivals, rowKey(id, uint32(first)), order.AppendUint32(nil, id), func(key, value []byte) (bool, error) {
		if uint64(periodOf(key)) >= end {
			return false, nil
		}
		return true, out.add(value)
	})
	return out, err
}
