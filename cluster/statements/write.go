package statements

import (
	"bytes"
	"errors"
	"fmt"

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
			stored := newReader(tx)
			return stored.result(write(stored, facts, f))
		})
	})
}

func write(stored *Reader, facts Facts, f func(*Writer, Position) (Position, error)) error {
	at, err := stored.Position()
	if err != nil {
		return err
	}
	w, err := newWriter(stored, facts)
	if err != nil {
		return err
	}
	if at, err = f(w, at); err != nil {
		return err
	}
	w.put(bucketProgress, positionKey, appendUints(nil, at.Leaves, at.Entry))
	return w.flush()
}

// A Writer adds the leaves of the journal to the index, in order. It keeps sums in memory and stores
// each of them once.
type Writer struct {
	stored   *Reader // the rows before this write
	facts    Facts
	progress *progress
	commands *meterCommands

	accounts  map[string]*account
	sums      map[rowID]keptRow
	spreads   map[hours]*spread
	revisions map[deal][]revision
	turnovers map[string]*turnoverDay // by account of the ledger
	agreed    map[string]bool         // whether a pair has an agreement
	debits    map[fsm.Identity]bool   // those of this write
	rows      []row                   // they wait until flush

	spannedDays int64 // whole days of the revisions
}

func newWriter(stored *Reader, facts Facts) (w *Writer, err error) {
	w = &Writer{
		stored: stored, facts: facts,
		accounts: map[string]*account{}, sums: map[rowID]keptRow{}, turnovers: map[string]*turnoverDay{},
		agreed: map[string]bool{}, debits: map[fsm.Identity]bool{}, spreads: map[hours]*spread{}, revisions: map[deal][]revision{},
	}
	if w.progress, err = kept(w, bucketProgress, progressKey, zero[progress], decodeProgress); err != nil {
		return nil, err
	}
	if w.commands, err = kept(w, bucketProgress, meterCommandsKey, zero[meterCommands], decodeMeterCommands); err != nil {
		return nil, err
	}
	return w, nil
}

type rowID struct {
	in  bucket
	key string
}

// A keptRow is the decoded value of a row, with the bytes that it had before this write, or nil.
type keptRow struct {
	now    encoder
	before []byte
}

// An encoder is the value of a row with sums. A value that it encodes as nil has no row.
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

// Add adds the next leaf: a receipt, the time in the header of an entry, or the facts of a command that its receipts lack.
// Other leaves, and receipts that concern no provider or payer, add nothing.
func (w *Writer) Add(leaf uint64, text []byte) error {
	if len(text) > 0 && text[0] == fsm.LeafHeader {
		w.commands.list = nil
		if err := w.passTime(text); err != nil {
			return fmt.Errorf("leaf %d, the header of an entry: %w", leaf, err)
		}
		return nil
	}
	if len(text) > 0 && text[0] == fsm.LeafCommand {
		if err := w.addCommand(text[1:]); err != nil {
			return fmt.Errorf("leaf %d, a command: %w", leaf, err)
		}
		return nil
	}
	switch fsm.ReceiptKind(text) {
	case "", fsm.KindCut, fsm.KindPolicy, fsm.KindEvidence, fsm.KindPause:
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
	if r, is := body.(*fsm.RulesReceipt); is {
		w.put(bucketProgress, activationKey(r.Rules), appendUints(nil, leaf))
		return nil
	}
	legs, err := audit.Transfers(body)
	if err != nil {
		return err
	}
	day := DayOf(body.(interface{ Head() fsm.ReceiptHead }).Head().At)
	if err := errors.Join(
		w.addToTerms(body), w.listReadings(body, day, leaf), w.list(bucketNotices, concerned(body), day, leaf),
		w.addToMarket(day, body), w.addToEpoch(body), w.addToService(body), w.addToClaim(leaf, body), w.addToLedger(leaf, day, body, legs),
		w.addToEnergy(body),
	); err != nil {
		return err
	}
	if err := w.addToClaimMoney(leaf, body, legs); err != nil {
		return err
	}
	debit, err := w.isDebit(body)
	if err != nil {
		return err
	}
	changes := changesOf(body, legs, debit)
	for _, c := range changes {
		if err := w.change(leaf, day, c); err != nil {
			return err
		}
	}
	return w.addToMeter(day, body, changes)
}

// list adds a leaf to the lists of some accounts in a bucket.
func (w *Writer) list(in bucket, accounts []string, day Day, leaf uint64) error {
	for _, name := range accounts {
		a, err := w.account(name)
		if err != nil {
			return err
		}
		w.put(in, order.AppendUint64(rowKey(a.id, uint32(day)), leaf), nil)
	}
	return nil
}

// concerned returns the accounts whose statements show a notice.
func concerned(body any) []string {
	r, ok := body.(*fsm.NoticeReceipt)
	switch {
	case ok && (r.Event == fsm.NoticeCut || r.Event == fsm.NoticeGap):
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

// listReadings adds a receipt that closed readings to the lists of their provider and their meter.
func (w *Writer) listReadings(body any, day Day, leaf uint64) error {
	provider, meter := "", ""
	switch r := body.(type) {
	case *fsm.SettlementReceipt:
		if len(r.Readings.List) > 0 { // only in the first receipt of a settlement
			provider, meter = r.Provider, r.Meter
		}
	case *fsm.ReadingReceipt:
		terms, err := w.meter(r.Meter)
		if err != nil {
			return err
		}
		provider, meter = terms.provider, r.Meter
	}
	if provider == "" {
		return nil
	}
	return w.list(bucketReadings, []string{string(treasury.Provider(provider)), meterAccount(meter)}, day, leaf)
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
	id, err := w.stored.account(name)
	if err != nil {
		return nil, err
	}
	a := &account{id: id, DaySum: DaySum{Closing: newBalance()}}
	if id == 0 {
		w.progress.accounts++
		a.id = w.progress.accounts
		w.put(bucketAccounts, []byte(name), appendUints(nil, uint64(a.id)))
	} else if a.DaySum, err = w.stored.lastDay(id, maxDay); err != nil {
		return nil, err
	}
	w.accounts[name] = a
	return a, nil
}

// kept returns the sums in a row of a bucket. It reads the row once, and keeps the sums for flush. empty returns the
// sums of a new row.
func kept[T any, P pointerTo[T]](w *Writer, in bucket, key []byte, empty func() T, decode func(key, value []byte) (T, error)) (P, error) {
	if known, is := w.sums[rowID{in, string(key)}]; is {
		return known.now.(P), nil
	}
	value, err := w.stored.get(in, key)
	if err != nil {
		return nil, err
	}
	sum := empty()
	if value != nil {
		if sum, err = decode(key, value); err != nil {
			return nil, err
		}
	}
	w.sums[rowID{in, string(key)}] = keptRow{P(&sum), value}
	return &sum, nil
}

// zero is the argument empty of [kept] for a type whose zero value is ready for use.
func zero[T any]() (value T) { return value }

// has reports whether a row is stored, or kept in this write.
func (w *Writer) has(in bucket, key []byte) (bool, error) {
	if _, is := w.sums[rowID{in, string(key)}]; is {
		return true, nil
	}
	value, err := w.stored.get(in, key)
	return value != nil, err
}

func (w *Writer) store(a *account) {
	if a.changed {
		w.put(bucketDays, rowKey(a.id, uint32(a.Day)), a.encode())
	}
	a.changed = false
}

// put adds or replaces a row. Its value may be nil.
func (w *Writer) put(in bucket, key, value []byte) {
	if value == nil {
		value = []byte{}
	}
	w.rows = append(w.rows, row{in.key(key), value})
}

// flush stores all rows that have changed.
func (w *Writer) flush() error {
	if err := errors.Join(w.addSpreads(), w.addRevisions()); err != nil {
		return err
	}
	for _, a := range w.accounts {
		w.store(a)
	}
	for id, sum := range w.sums {
		value := sum.now.encode()
		if !bytes.Equal(value, sum.before) || (value == nil) != (sum.before == nil) {
			w.rows = append(w.rows, row{id.in.key([]byte(id.key)), value})
		}
	}
	for _, t := range w.turnovers {
		w.put(bucketTurnovers, t.key, t.encode())
	}
	return w.stored.table.apply(w.rows)
}
