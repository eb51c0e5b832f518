package statements

import (
	"cmp"
	"encoding/binary"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

const (
	// mostSpans bounds the separate times that readings of a meter cover in a day. Beyond it, the oldest gap counts
	// as covered, so that a reading in it delivers nothing.
	mostSpans = 64
	// mostParts bounds the epochs of a day in which readings of a meter arrived. Epochs of a minute are fewer.
	mostParts = 2_048
)

// A service has the times that the readings of a meter covered lately. A time that several readings cover counts once.
type service struct {
	epoch       uint64 // in which base changed
	base, older Base   // older is the one before that epoch
	covered     []span // separate times, the oldest first
	delivered   []part // the oldest first
}

// A Base is the part of a meter's state by which readings are expected from it.
type Base struct {
	Since  int64 // time of the baseline or start, or of the last exchange of the device, unix ms; 0 before the first reading
	Newest int64 // last measurement that was settled, or the baseline
}

type span struct{ from, to int64 }

// A part is the time that readings from one epoch covered first, in ms.
type part struct {
	epoch uint64
	ms    int64
}

// forget removes the times and epochs before the given ones. No later reading and no reader needs them.
func (s *service) forget(before int64, epoch uint64) {
	s.covered = slices.DeleteFunc(s.covered, func(c span) bool { return c.to <= before })
	s.delivered = slices.DeleteFunc(s.delivered, func(p part) bool { return p.epoch < epoch })
}

// deliver covers a time by a reading that arrived in an epoch.
func (s *service) deliver(epoch uint64, c span) {
	added, whole := c.to-c.from, c
	s.covered = slices.DeleteFunc(s.covered, func(known span) bool {
		if known.to < c.from || known.from > c.to {
			return false
		}
		added -= min(known.to, c.to) - max(known.from, c.from)
		whole = span{min(whole.from, known.from), max(whole.to, known.to)}
		return true
	})
	i, _ := slices.BinarySearchFunc(s.covered, whole, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	s.covered = slices.Insert(s.covered, i, whole)
	if len(s.covered) > mostSpans {
		s.covered[1].from = s.covered[0].from
		s.covered = s.covered[1:]
	}
	if last := len(s.delivered) - 1; last >= 0 && s.delivered[last].epoch == epoch {
		s.delivered[last].ms += added
	} else if added > 0 {
		s.delivered = append(s.delivered, part{epoch, added})
		s.delivered = s.delivered[max(0, len(s.delivered)-mostParts):]
	}
}

// rebase changes the base in an epoch.
func (s *service) rebase(epoch uint64, b Base) {
	if epoch > s.epoch {
		s.epoch, s.older = epoch, s.base
	}
	s.base = b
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
		s.rebase(body.(interface{ Head() fsm.ReceiptHead }).Head().Height/w.facts.EpochBlocks, change(s.base))
	}
	return err
}

// service returns the row of a meter.
func (w *Writer) service(meter string) (*service, error) {
	if known := w.services[meter]; known != nil {
		return known, nil
	}
	a, err := w.account(meterAccount(meter))
	if err != nil {
		return nil, err
	}
	s, err := readService(w.tx, a.id)
	if err != nil {
		return nil, err
	}
	w.services[meter] = s
	return s, nil
}

func (s *service) encode() []byte {
	out := binary.AppendUvarint(make([]byte, 0, 256), s.epoch)
	for _, n := range []int64{s.base.Since, s.base.Newest, s.older.Since, s.older.Newest, int64(len(s.covered))} {
		out = binary.AppendUvarint(out, uint64(n))
	}
	last := int64(0)
	for _, c := range s.covered {
		out = binary.AppendVarint(binary.AppendVarint(out, c.from-last), c.to-c.from)
		last = c.to
	}
	epoch := uint64(0)
	for _, p := range s.delivered {
		out = binary.AppendUvarint(binary.AppendUvarint(out, p.epoch-epoch), uint64(p.ms))
		epoch = p.epoch
	}
	return out
}

// readService returns the row of a meter's account, or an empty one.
func readService(tx *bbolt.Tx, account uint32) (*service, error) {
	key := rowKey(account, 0)
	value := tx.Bucket(bucketServices).Get(key)
	if value == nil {
		return &service{}, nil
	}
	d := checked(key, value)
	s := &service{epoch: d.uint()}
	for _, n := range []*int64{&s.base.Since, &s.base.Newest, &s.older.Since, &s.older.Newest} {
		*n = int64(d.uint())
	}
	last, epoch := int64(0), uint64(0)
	for n := d.uint(); n > 0 && d.err == nil; n-- {
		from := last + d.signed()
		last = from + d.signed()
		s.covered = append(s.covered, span{from, last})
	}
	for len(d.rest) > 0 && d.err == nil {
		epoch += d.uint()
		s.delivered = append(s.delivered, part{epoch, int64(d.uint())})
	}
	return s, d.err
}

// Service returns the base of a meter before an epoch, and the time that its readings covered, in ms. They arrived
// from a first epoch on, up to a day before.
func (r *Reader) Service(meter string, first, epoch uint64) (base Base, covered int64, err error) {
	id, err := r.account(meterAccount(meter))
	if err != nil || id == 0 {
		return Base{}, 0, err
	}
	s, err := readService(r.tx, id)
	if err != nil {
		return Base{}, 0, err
	}
	for _, p := range s.delivered {
		if p.epoch >= first && p.epoch < epoch {
			covered += p.ms
		}
	}
	if s.epoch >= epoch {
		return s.older, covered, nil
	}
	return s.base, covered, nil
}
