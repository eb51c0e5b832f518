package statements

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// mostSpans bounds the separate times that readings of a meter cover. Beyond it, two neighbours become one with a loss.
const mostSpans = 64

// A service has the delivery of a meter, now and before the epoch in which it last changed.
type service struct {
	epoch      uint64
	now, older Delivery
	unsettled  []point // registers of accepted readings, which the receipt of their settlement will lack
}

// inEpoch returns the delivery for a change in an epoch.
func (s *service) inEpoch(epoch uint64) *Delivery {
	if epoch > s.epoch {
		s.epoch, s.older = epoch, s.now
		s.older.covered = slices.Clone(s.now.covered)
	}
	return &s.now
}

// A Delivery has the times of measuring that the readings of a meter covered lately. A reading covers the interval before
// it, and a time that several readings cover counts once.
type Delivery struct {
	Base
	DelayMs int64  // from the newest measurement to its acceptance
	covered []span // separate times, the oldest first
}

// A Base is the part of a meter's state by which readings are expected from it.
type Base struct {
	Since  int64 // time of the baseline or start, or of the last exchange of the device, unix ms; 0 before the first reading
	Newest int64 // last measurement that was settled, or the baseline
}

// A span is a covered time, except for some ms that are lost somewhere in it.
type span struct{ from, to, lost int64 }

// within returns the part of a span between two times.
func (c span) within(from, to int64) span {
	part := span{from: max(c.from, from), to: min(c.to, to)}
	if part.to <= part.from {
		return span{}
	}
	part.lost = c.lost * (part.to - part.from) / (c.to - c.from)
	return part
}

// Measured returns the time of the newest measurement that was accepted, or that of the base.
func (d Delivery) Measured() int64 {
	if len(d.covered) == 0 {
		return d.Newest
	}
	return max(d.Newest, d.covered[len(d.covered)-1].to)
}

// Covered returns how much of a time the readings cover, in ms.
func (d Delivery) Covered(from, to int64) (ms int64) {
	for _, c := range d.covered {
		c = c.within(from, to)
		ms += c.to - c.from - c.lost
	}
	return ms
}

// add adds a reading that was accepted at a time. A gap of up to a fifth of the interval may be the jitter of a clock: it is
// lost only until a later reading comes as much too early.
func (d *Delivery) add(measured, interval, at int64) {
	if len(d.covered) == 0 || measured > d.covered[len(d.covered)-1].to {
		d.DelayMs = max(at-measured, 0)
	}
	whole, oldest := span{from: measured - interval, to: measured}, at-dayMs-3*interval
	d.covered = slices.DeleteFunc(d.covered, func(c span) bool {
		gap := max(c.from-measured, measured-interval-c.to) // below zero if they overlap
		if gap > interval/5 {
			return false
		}
		if measured <= c.to {
			gap = max(gap, 0)
		}
		whole = span{min(whole.from, c.from), max(whole.to, c.to), max(whole.lost+c.lost+max(gap, -interval/5), 0)}
		return true
	})
	i, _ := slices.BinarySearchFunc(d.covered, whole, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	d.covered = slices.Insert(d.covered, i, whole)
	for len(d.covered) > 1 && d.covered[0].to <= oldest {
		d.covered = d.covered[1:]
	}
	if first := d.covered[0]; first.to > oldest {
		d.covered[0] = first.within(oldest, first.to)
	}
	if len(d.covered) > mostSpans {
		d.joinShortest()
	}
}

// joinShortest joins the two neighbours that are the shortest together. The newest span stays apart, since it grows.
func (d *Delivery) joinShortest() {
	c, best := d.covered, 0
	for i := range len(c) - 2 {
		if c[i+1].to-c[i].from < c[best+1].to-c[best].from {
			best = i
		}
	}
	c[best] = span{c[best].from, c[best+1].to, c[best].lost + c[best+1].lost + c[best+1].from - c[best].to}
	d.covered = slices.Delete(c, best+1, best+2)
}

// addToService adds a receipt that changes the base of a meter.
func (w *Writer) addToService(body any) error {
	var meter string
	var change func(Base) Base
	switch r := body.(type) {
	case *fsm.ReadingReceipt:
		if r.Status == string(oracle.Baseline) {
			meter, change = r.Meter, func(Base) Base { return Base{r.MeasuredAt, r.MeasuredAt} }
		}
	case *fsm.SettlementReceipt:
		// A meter that was registered with a start has no baseline.
		meter, change = r.Meter, func(b Base) Base { return Base{cmp.Or(b.Since, r.FromMeasuredAt), max(b.Newest, r.ToMeasuredAt)} }
	case *fsm.ThresholdReceipt:
		if r.Command == fsm.TypeRebaseMeter.String() {
			meter, change = r.Fact("meter"), func(Base) Base { return Base{r.At, r.At} }
		}
	}
	if meter == "" {
		return nil
	}
	s, err := w.service(meter)
	if err == nil {
		d := s.inEpoch(body.(interface{ Head() fsm.ReceiptHead }).Head().Height / w.facts.EpochBlocks)
		d.Base = change(d.Base)
	}
	return err
}

// service returns the row of a meter.
func (w *Writer) service(meter string) (*service, error) {
	a, err := w.account(meterAccount(meter))
	if err != nil {
		return nil, err
	}
	return kept(w, bucketServices, rowKey(a.id, 0), zero[service], decodeService)
}

func (s *service) encode() []byte {
	out := binary.AppendUvarint(make([]byte, 0, 256), s.epoch)
	for _, d := range []Delivery{s.now, s.older} {
		for _, n := range []int64{d.Since, d.Newest, d.DelayMs, int64(len(d.covered))} {
			out = binary.AppendUvarint(out, uint64(n))
		}
		last := d.Newest
		for _, c := range d.covered {
			out = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(out, c.from-last), c.to-c.from), c.lost)
			last = c.to
		}
	}
	return appendPoints(out, s.unsettled)
}

func decodeService(_, value []byte) (service, error) {
	d := decoderOf(value)
	s := service{epoch: d.uint()}
	for _, one := range []*Delivery{&s.now, &s.older} {
		one.Since, one.Newest, one.DelayMs = int64(d.uint()), int64(d.uint()), int64(d.uint())
		for n, last := d.uint(), one.Newest; n > 0 && d.err == nil; n-- {
			from := last + d.signed()
			last = from + d.signed()
			one.covered = append(one.covered, span{from, last, d.signed()})
		}
	}
	s.unsettled = d.points()
	return s, d.err
}

// Delivery returns the delivery of a meter before an epoch.
func (r *Reader) Delivery(meter string, epoch uint64) (Delivery, error) {
	id, err := r.account(meterAccount(meter))
	if err != nil || id == 0 {
		return Delivery{}, err
	}
	value, err := r.get(bucketServices, rowKey(id, 0))
	if err != nil || value == nil {
		return Delivery{}, err
	}
	s, err := decodeService(nil, value)
	if err != nil {
		return Delivery{}, err
	}
	if s.epoch >= epoch {
		return s.older, nil
	}
	return s.now, nil
}
