package statements

import (
	"encoding/binary"

	"github.com/tallyvault/tallyvault/fsm"
)

// epochStarts takes the place of a market in the rows with the beginnings of epochs. No account has this number.
const epochStarts = 0

// progress is the state of a [Writer] between two writes.
type progress struct {
	time     fsm.JournalTime // after the entry of the last leaf
	accounts uint32          // the number of the newest account
}

var progressKey = []byte("time and accounts")

func (p *progress) encode() []byte {
	t := p.time
	return appendUints(nil, uint64(t.Now), uint64(t.Median), t.Height, t.Remainder, uint64(p.accounts))
}

func decodeProgress(_, value []byte) (p progress, err error) {
	d := decoderOf(value)
	p.time = fsm.JournalTime{Now: int64(d.uint()), Median: int64(d.uint()), Height: d.uint(), Remainder: d.uint()}
	p.accounts = uint32(d.uint())
	return p, d.err
}

// passTime advances the time with the header of an entry, and stores the beginnings of the epochs that it begins.
// Heights count only a part of an outage, so nobody can compute these times later.
func (w *Writer) passTime(header []byte) error {
	next, err := w.progress.time.After(header, w.facts.AllowanceMs, w.facts.BlockMs)
	if err != nil {
		return err
	}
	epoch := w.progress.time.Height/w.facts.EpochBlocks + 1
	if w.progress.time.Now == 0 {
		epoch = 0
	}
	for ; epoch*w.facts.EpochBlocks <= next.Height; epoch++ {
		began := next.Now - int64((next.Height-epoch*w.facts.EpochBlocks)*w.facts.BlockMs)
		w.put(bucketEpochs, rowKey(epochStarts, uint32(epoch)), binary.AppendUvarint(nil, uint64(began)))
	}
	w.progress.time = next
	return nil
}

// Began returns the times at which the epochs from first to last began, in unix ms.
func (r *Reader) Began(first, last uint64) ([]int64, error) {
	out := make([]int64, 0, last-first+1)
	err := r.scan(bucketEpochs, rowKey(epochStarts, uint32(first)), order.AppendUint32(nil, epochStarts), func(key, value []byte) (bool, error) {
		d := decoderOf(value)
		out = append(out, int64(d.uint()))
		return uint64(periodOf(key)) < last, d.err
	})
	if err == nil && uint64(len(out)) != last-first+1 {
		err = damaged("the beginnings of epochs from %d to %d are missing", first, last)
	}
	return out, err
}

func activationKey(rules uint32) []byte { return order.AppendUint32([]byte("rules "), rules) }

// Activation returns the leaf with the receipt that has activated a protocol version.
func (r *Reader) Activation(rules uint32) (leaf uint64, found bool, err error) {
	value, err := r.get(bucketProgress, activationKey(rules))
	if err != nil || value == nil {
		return 0, false, err
	}
	d := decoderOf(value)
	leaf = d.uint()
	return leaf, true, d.err
}
