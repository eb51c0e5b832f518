package outbox

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

const (
	// maxCommands is how many commands can wait for their outcome before another one is signed.
	maxCommands = 8
	// maxNumbered is how many of these can begin with a meter that is perhaps not registered. If no
	// meter in such a command is, the command waits until it expires.
	maxNumbered = 4
)

// selection is what the outbox sends next.
type selection struct {
	again []*sentCommand // whose outcome is not known yet
	fresh []*record      // to sign together, in order of meter and time
	lane  string         // for the fresh ones
	next  string         // the meter at which the next selection begins
}

// picker selects measurements within one transaction.
type picker struct {
	table
	pauses   pauses // of meters
	markets  pauses
	unpriced unpriced
	held     map[string]string // saves decoding a record of each meter for each selection while its market is paused
	now      time.Time
	busy     map[string]bool // the meters in commands without a known outcome
	numbered string          // a numbered lane without such a command, or ""
}

// pick selects the commands to send again, and measurements for a new one. It leaves out meters
// that are paused or have a command on its way. So a later reading can never be closed while an
// earlier one waits.
func (o *Outbox) pick(from string) (s selection, err error) {
	err = o.db.View(func(tx *bbolt.Tx) error {
		p := &picker{table: table{tx}, pauses: o.pauses, markets: o.full, unpriced: o.unpriced, held: o.held, now: time.Now(), busy: map[string]bool{}}
		stored, err := p.readCommands()
		if err != nil {
			return err
		}
		for _, c := range stored {
			if p.pauses.room(c.meter(), p.now) > 0 {
				s.again = append(s.again, c)
			}
		}
		if len(stored) >= maxCommands {
			return nil
		}
		if s.fresh, s.next, err = p.pickFresh(from); err != nil || len(s.fresh) == 0 {
			return err
		}
		// The lane of an unregistered meter would refuse the readings of all others.
		if s.lane = p.numbered; p.isRegistered(s.fresh[0]) {
			s.lane = command.MeterLane(s.fresh[0].Meter)
		}
		return nil
	})
	return s, err
}

// readCommands reads the commands without a known outcome, with their meters and lanes.
func (p *picker) readCommands() (stored []*sentCommand, err error) {
	lanes := map[string]bool{}
	err = p.bucket(bucketCommands).ForEach(func(_, text []byte) error {
		c, err := readCommand(bytes.Clone(text))
		if err != nil {
			return err
		}
		for _, r := range c.payload.Readings {
			p.busy[r.Meter] = true
		}
		lanes[c.payload.Lane] = true
		stored = append(stored, c)
		return nil
	})
	for n := range maxNumbered {
		if lane := strconv.Itoa(fsm.NumberedLanes - 1 - n); !lanes[lane] {
			p.numbered = lane
			break
		}
	}
	return stored, err
}

// pickFresh selects measurements of one market that one signature can cover. The meters take turns,
// beginning with from. next is the first one that is left out, or "" if there is none.
func (p *picker) pickFresh(from string) (fresh []*record, next string, err error) {
	var turns []string // up to the first meter that is left out
	full, most := false, fsm.MaxReadings
	for key := range p.openMeters(from) {
		ready, err := p.ready(key)
		if err != nil {
			return nil, "", err
		}
		if len(ready) == 0 {
			continue
		}
		if !full {
			turns = append(turns, ready[0].Meter)
		}
		if len(fresh) == 0 {
			most = p.markets.room(ready[0].Market, p.now)
		}
		room := most - len(fresh)
		if room == 0 || len(fresh) > 0 && ready[0].Market != fresh[0].Market {
			full = true
		} else {
			fresh = append(fresh, ready[:min(len(ready), room)]...)
		}
		if full && len(fresh) == most {
			break
		}
	}
	fresh = cutAndSort(fresh)
	for _, meter := range turns {
		if _, found := slices.BinarySearchFunc(fresh, meter, func(r *record, m string) int { return cmp.Compare(r.Meter, m) }); !found {
			return fresh, meter, nil
		}
	}
	return fresh, "", nil
}

// cutAndSort returns as many of the first records as one signature can cover, in order of meter and
// time. The space that they need depends on the order, since the first one sets the default quality.
func cutAndSort(records []*record) []*record {
	for {
		sorted := slices.SortedFunc(slices.Values(records), func(a, b *record) int { return bytes.Compare(a.key(), b.key()) })
		n := command.Fit(readingsOf(sorted))
		if n == len(records) {
			return sorted
		}
		records = records[:n]
	}
}

// openMeters yields the first open key of each meter, beginning with a given meter and continuing
// with the first one after the last.
func (t table) openMeters(from string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		c := t.bucket(bucketOpen).Cursor()
		key, _ := c.Seek([]byte(from))
		for wrapped := from == ""; ; {
			if key == nil && !wrapped {
				key, _ = c.First()
				wrapped = true
				continue
			}
			if key == nil || wrapped && from != "" && string(key) >= from {
				return
			}
			meter := meterIn(key)
			if !yield(key) {
				return
			}
			key, _ = c.Seek([]byte(meter + "\x01"))
		}
	}
}

// ready returns the open measurements of one meter that a new command may contain, the oldest first.
// key is that of the oldest.
func (p *picker) ready(key []byte) (list []*record, err error) {
	meter := meterIn(key)
	if market, held := p.held[meter]; p.busy[meter] || (held && p.isHeld(market, key)) {
		return nil, nil
	}
	delete(p.held, meter)
	c := p.bucket(bucketOpen).Cursor()
	key, _ = c.Seek(key)
	for room := p.pauses.room(meter, p.now); len(list) < room && key != nil && meterIn(key) == meter; key, _ = c.Next() {
		r, err := p.get(key)
		if err != nil {
			return nil, err
		}
		if p.isHeld(r.Market, key) {
			p.held[meter] = r.Market
			break
		}
		if len(list) == 0 && p.numbered == "" && !p.isRegistered(r) || len(list) > 0 && r.Market != list[0].Market {
			break
		}
		list = append(list, r)
	}
	return list, nil
}

// isHeld reports whether a measurement must wait because its market is full, or has no price for it.
func (p *picker) isHeld(market string, key []byte) bool {
	return p.markets.room(market, p.now) == 0 || p.unpriced.holds(market, key, p.now)
}

// isRegistered reports whether the cluster has decided this or an earlier measurement of the meter, and has
// not refused this one for its meter or market since. r is the oldest open measurement of the meter.
func (t table) isRegistered(r *record) bool {
	if r.Code == string(fsm.MeterMismatch) || r.Code == string(fsm.NotFound) {
		return false
	}
	if r.Decided > 0 {
		return true
	}
	c := t.bucket(bucketRecords).Cursor()
	c.Seek(r.key())
	key, text := c.Prev()
	if key == nil || meterIn(key) != r.Meter {
		return false
	}
	before, err := decodeRecord(text)
	return err == nil && !before.isArchived()
}

func readingsOf(records []*record) []command.Reading {
	list := make([]command.Reading, len(records))
	for i, r := range records {
		list[i] = command.Reading{
			Market: r.Market, Meter: r.Meter, Register: r.Register, MeasuredAt: r.MeasuredAt, ClockSync: r.ClockSync, MeterStatus: r.MeterStatus,
		}
	}
	return list
}
