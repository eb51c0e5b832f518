package statements

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/treasury"
)

// Write calls f to add the receipts behind the position that the index has reached, and stores them
// with the position that f returns. After an error nothing is stored.
func (x *Index) Write(facts Facts, f func(*Writer, Position) (Position, error)) error {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if x.db == nil {
		return x.missing()
	}
	return guarded(func() error {
		return x.db.Update(func(tx *bbolt.Tx) error {
			at, err := readPosition(tx)
			if err != nil {
				return err
			}
			time, err := readTime(tx)
			if err != nil {
				return err
			}
			w := &Writer{
				tx: tx, facts: facts, time: time,
				accounts: map[string]*account{}, sums: map[rowID]encoder{}, services: map[string]*service{}, rows: map[string][]row{},
				agreed: map[string]bool{}, turnovers: map[string]*turnoverDay{},
			}
			if at, err = f(w, at); err != nil {
				return err
			}
			if err := w.flush(); err != nil {
				return err
			}
			return errors.Join(writeTime(tx, w.time), writePosition(tx, at))
		})
	})
}

// A Writer adds receipts to the index, in order of their leaves. It keeps sums in memory and stores
// each of them once.
type Writer struct {
	tx        *bbolt.Tx
	facts     Facts
	time      fsm.JournalTime // after the entry of the last leaf
	accounts  map[string]*account
	sums      map[rowID]encoder
	services  map[string]*service     // by meter
	rows      map[string][]row        // by bucket; they wait until flush
	turnovers map[string]*turnoverDay // by account of the ledger
	agreed    map[string]bool         // whether a pair has an agreement
}

type row struct{ key, value []byte }

type rowID struct{ bucket, key string }

// An encoder is the value of a row with sums. A row that it encodes as nil is not stored.
type encoder interface{ encode() []byte }

type pointerTo[T any] interface {
	*T
	encoder
}

// An account has the newest day of a provider or payer.
type account struct {
	id uint32
	DaySum
	changed bool
}

// Add adds the receipt in a leaf, or the time in the header of an entry. Other leaves, and receipts that concern
// no provider or payer, add nothing.
func (w *Writer) Add(leaf uint64, text []byte) error {
	if len(text) > 0 && text[0] == fsm.LeafHeader {
		if err := w.passTime(text); err != nil {
			return fmt.Errorf("leaf %d, the header of an entry: %w", leaf, err)
		}
		return nil
	}
	switch fsm.ReceiptKind(text) {
	case "", fsm.KindCut, fsm.KindPolicy, fsm.KindRules, fsm.KindEvidence, fsm.KindPause:
		return nil
	}
	kind, body, err := fsm.ParseReceipt(text)
	if err == nil {
		err = w.add(leaf, body)
	}
	if err != nil {
		return fmt.Errorf("leaf %d, a %s receipt: %w", leaf, kind, err)
	}
	return nil
}

func (w *Writer) add(leaf uint64, body any) error {
	legs, err := audit.Transfers(body)
	if err != nil {
		return err
	}
	day := DayOf(body.(interface{ Head() fsm.ReceiptHead }).Head().At)
	if err := errors.Join(
		w.list(bucketReadings, w.closedReadings(body), day, leaf), w.list(bucketNotices, concerned(body), day, leaf),
		w.addToMarket(day, body), w.addToEpoch(body), w.addToService(body), w.addToClaim(leaf, body), w.addToLedger(leaf, day, body, legs),
	); err != nil {
		return err
	}
	changes := w.facts.changesOf(body, legs)
	for _, c := range changes {
		if err := w.change(leaf, day, c); err != nil {
			return err
		}
	}
	return w.addToMeter(day, body, changes)
}

// list adds a leaf to the lists of some accounts in a bucket.
func (w *Writer) list(bucket []byte, accounts []string, day Day, leaf uint64) error {
	for _, name := range accounts {
		a, err := w.account(name)
		if err != nil {
			return err
		}
		w.put(bucket, order.AppendUint64(rowKey(a.id, uint32(day)), leaf), nil)
	}
	return nil
}

// concerned returns the accounts whose statements show a notice.
func concerned(body any) []string {
	r, ok := body.(*fsm.NoticeReceipt)
	switch {
	case ok && r.Event == fsm.NoticeCut:
		return parties(r.Fact("provider"), r.Fact("payer"))
	case ok && (r.Event == fsm.NoticeOwed || r.Event == fsm.NoticeDropped):
		if c, is := r.Correction(); is {
			return parties(r.Fact("provider"), c.Payer)
		}
		return []string{r.Fact("account")}
	}
	return nil
}

func parties(provider, payer string) []string {
	return []string{string(treasury.Provider(provider)), string(treasury.Payer(payer))}
}

// closedReadings returns the names of the provider and the meter whose readings a receipt closed.
func (w *Writer) closedReadings(body any) []string {
	provider, meter := "", ""
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		if len(r.Readings.List) > 0 { // only in the first receipt of a settlement
			provider, meter = r.Provider, r.Meter
		}
	case *fsm.ReadingReceipt:
		provider, meter = w.facts.Meter(r.Meter).Provider, r.Meter
	}
	if provider == "" {
		return nil
	}
	return []string{string(treasury.Provider(provider)), meterAccount(meter)}
}

// change adds a change to the account's day, and stores it as a movement unless it only moved held
// money.
func (w *Writer) change(leaf uint64, day Day, c *change) error {
	a, err := w.account(c.account)
	if err != nil {
		return err
	}
	if day < a.Day {
		return fmt.Errorf("it is of %s, after receipts of %s", day.Time().Format("2006-01-02"), a.Day.Time().Format("2006-01-02"))
	}
	if day > a.Day {
		w.store(a)
		a.Day, a.Sums = day, nil
	}
	a.changed = true
	a.Closing.Held.Add(a.Closing.Held, &c.held)
	if c.total.Sign() == 0 {
		return nil
	}
	a.Closing.Total.Add(a.Closing.Total, &c.total)
	a.Sums.move(c.reason, &c.total)
	w.put(bucketMovements, placeKey(a.id, day, leaf, c.reason), appendInt(appendInt(nil, &c.total), a.Closing.Total))
	return nil
}

// account returns the newest day of an account, which is empty for a new one.
func (w *Writer) account(name string) (*account, error) {
	if a := w.accounts[name]; a != nil {
		return a, nil
	}
	id, err := (&Reader{w.tx}).account(name)
	if err != nil {
		return nil, err
	}
	a := &account{id: id, DaySum: DaySum{Closing: newBalance()}}
	if id == 0 {
		accounts := w.tx.Bucket(bucketAccounts)
		next, err := accounts.NextSequence()
		if err != nil {
			return nil, err
		}
		a.id = uint32(next)
		if err := put(accounts, []byte(name), binary.AppendUvarint(nil, next)); err != nil {
			return nil, err
		}
	} else if a.DaySum, err = lastDay(w.tx.Bucket(bucketDays), id, maxDay); err != nil {
		return nil, err
	}
	w.accounts[name] = a
	return a, nil
}

// kept returns the sums in a row of a bucket. It reads the row once, and keeps the sums for flush. empty returns the
// sums of a new row.
func kept[T any, P pointerTo[T]](w *Writer, bucket, key []byte, empty func() T, decode func(key, value []byte) (T, error)) (_ P, err error) {
	if known := w.sums[rowID{string(bucket), string(key)}]; known != nil {
		return known.(P), nil
	}
	sum := empty()
	if value := w.tx.Bucket(bucket).Get(key); value != nil {
		if sum, err = decode(key, value); err != nil {
			return nil, err
		}
	}
	w.sums[rowID{string(bucket), string(key)}] = P(&sum)
	return &sum, nil
}

func (w *Writer) store(a *account) {
	if a.changed {
		w.put(bucketDays, rowKey(a.id, uint32(a.Day)), a.encode())
	}
	a.changed = false
}

func (w *Writer) put(bucket, key, value []byte) {
	w.rows[string(bucket)] = append(w.rows[string(bucket)], row{key, value})
}

// flush stores all rows in the order of their keys, which is much faster in bbolt than any other.
func (w *Writer) flush() error {
	for _, a := range w.accounts {
		w.store(a)
	}
	for id, sum := range w.sums {
		if value := sum.encode(); value != nil {
			w.put([]byte(id.bucket), []byte(id.key), value)
		}
	}
	for _, t := range w.turnovers {
		w.put(bucketTurnovers, t.key, t.encode())
	}
	for meter, s := range w.services {
		w.put(bucketServices, rowKey(w.accounts[meterAccount(meter)].id, 0), s.encode())
	}
	for name, rows := range w.rows {
		bucket := w.tx.Bucket([]byte(name))
		bucket.FillPercent = fillPercent
		slices.SortFunc(rows, func(a, b row) int { return bytes.Compare(a.key, b.key) })
		for _, r := range rows {
			if err := put(bucket, r.key, r.value); err != nil {
				return err
			}
		}
	}
	return nil
}
