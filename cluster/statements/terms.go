package statements

import (
	"encoding/binary"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// Facts are the constants of a cluster that the index needs. All else comes from the journal.
type Facts struct {
	EpochBlocks, BlockMs, AllowanceMs uint64

	// Meter, unless nil, replaces the terms that the journal states for a meter.
	//
	// Deprecated: with it, the rows depend on the time of indexing. Give all leaves to [Writer.Add].
	Meter func(id string) oracle.Meter
	// IsDebit, unless nil, reports further withdrawals that a debit made.
	//
	// Deprecated: give all leaves to [Writer.Add].
	IsDebit func(withdrawal fsm.Identity) bool
	// Since leaves out the hours of measurements before that time, in unix ms.
	//
	// Deprecated: with it, the rows depend on the time of indexing.
	Since int64
}

// FactsOf returns the facts of a cluster.
func FactsOf(g *genesis.Signed) Facts {
	return Facts{EpochBlocks: g.EpochBlocks, BlockMs: uint64(g.BlockMs), AllowanceMs: uint64(g.AllowanceMs)}
}

// meterTerms are the facts of a meter that its receipts lack. They are zero for an unknown meter.
type meterTerms struct {
	provider, payer string
	capacity        uint64
	intervalMs      int64
}

func (m *meterTerms) encode() []byte {
	if m.provider == "" {
		return nil
	}
	out := appendText(appendText(nil, m.provider), m.payer)
	return binary.AppendVarint(binary.AppendUvarint(out, m.capacity), m.intervalMs)
}

func decodeMeterTerms(_, value []byte) (meterTerms, error) {
	d := decoderOf(value)
	m := meterTerms{provider: d.text(), payer: d.text(), capacity: d.uint(), intervalMs: d.signed()}
	return m, d.err
}

func (m *meterTerms) change(c fsm.MeterChange) {
	setIfStated(&m.provider, c.Provider)
	setIfStated(&m.payer, c.Payer)
	setIfStated(&m.capacity, c.Capacity)
	setIfStated(&m.intervalMs, c.IntervalMs)
}

func setIfStated[T any](field, stated *T) {
	if stated != nil {
		*field = *stated
	}
}

// meterCommands are the commands of the present entry that register or change meters. Their leaves come before all
// receipts of the entry, and only a receipt shows that one was executed. A write can end in between, so they have a row.
type meterCommands struct{ list []*fsm.Command }

var meterCommandsKey = []byte("commands")

func (m *meterCommands) encode() (out []byte) {
	for _, c := range m.list {
		out = appendText(out, string(c.Frame()))
	}
	return out
}

func decodeMeterCommands(_, value []byte) (m meterCommands, err error) {
	d := decoderOf(value)
	for len(d.rest) > 0 && d.err == nil {
		c, err := fsm.ParseFrame([]byte(d.text()))
		if err != nil {
			return m, err
		}
		m.list = append(m.list, c)
	}
	return m, d.err
}

// changesOfMeters returns the rows of a command about meters.
func changesOfMeters(c *fsm.Command) (changes []fsm.MeterChange) {
	switch b := c.Body().(type) {
	case *fsm.SetMeters:
		return b.Meters
	case *fsm.RegisterMeters:
		for _, m := range b.Meters {
			changes = append(changes, fsm.MeterChange{
				Meter: m.Meter, Provider: &m.Provider, Payer: &m.Payer, Capacity: &m.Capacity, IntervalMs: &m.IntervalMs,
			})
		}
	}
	return changes
}

// addCommand keeps the facts of a command that its receipts will lack.
func (w *Writer) addCommand(frame []byte) error {
	kind := fsm.FrameType(frame)
	changesMeters := kind == fsm.TypeRegisterMeters || kind == fsm.TypeSetMeters
	if !changesMeters && kind != fsm.TypeDebit && kind != fsm.TypeRecordStatement {
		return nil
	}
	c, err := fsm.ParseFrame(frame)
	if err != nil {
		return err
	}
	if changesMeters {
		w.commands.list = append(w.commands.list, c)
		return nil
	}
	// Only this debit can make a withdrawal with that id, so it does not matter whether or when it is executed.
	for _, reference := range c.DebitReferences() {
		id := fsm.DebitID(reference)
		w.debits[id] = true
		w.put(bucketDebits, id[:], nil)
	}
	return nil
}

// isDebit reports whether a receipt is about the withdrawal of a debit. Its first receipt does not show that.
func (w *Writer) isDebit(body any) (bool, error) {
	r, is := body.(*fsm.WithdrawalReceipt)
	if !is {
		return false, nil
	}
	if w.debits[r.Withdrawal] || w.facts.IsDebit != nil && w.facts.IsDebit(r.Withdrawal) {
		return true, nil
	}
	value, err := w.stored.get(bucketDebits, r.Withdrawal[:])
	return value != nil, err
}

// addToTerms applies the command about meters whose execution a receipt states.
func (w *Writer) addToTerms(body any) error {
	r, is := body.(*fsm.ThresholdReceipt)
	if !is || r.Command != fsm.TypeRegisterMeters.String() && r.Command != fsm.TypeSetMeters.String() {
		return nil
	}
	for _, c := range w.commands.list {
		if c.Identity() == r.Identity {
			return w.changeTerms(changesOfMeters(c))
		}
	}
	if w.facts.Meter != nil {
		return nil
	}
	return fmt.Errorf("its entry lacks the command %s", r.Identity)
}

func (w *Writer) changeTerms(changes []fsm.MeterChange) error {
	for _, c := range changes {
		m, err := kept(w, bucketTerms, []byte(c.Meter), zero[meterTerms], decodeMeterTerms)
		if err != nil {
			return err
		}
		m.change(c)
	}
	return nil
}

// meter returns the terms of a meter at the present leaf.
func (w *Writer) meter(id string) (meterTerms, error) {
	if w.facts.Meter != nil {
		m := w.facts.Meter(id)
		return meterTerms{m.Provider, m.Payer, m.Capacity, m.IntervalMs}, nil
	}
	known, err := kept(w, bucketTerms, []byte(id), zero[meterTerms], decodeMeterTerms)
	if err != nil {
		return meterTerms{}, err
	}
	if known.provider != "" {
		return *known, nil
	}
	// A reading can arrive in the entry that registers its meter, and so before that receipt.
	var announced meterTerms
	for _, c := range w.commands.list {
		for _, change := range changesOfMeters(c) {
			if change.Meter == id {
				announced.change(change)
			}
		}
	}
	return announced, nil
}
