package fsm

import (
	"errors"
	"slices"
)

// Deprecated: use [CommandSpec].
type CommandForm = CommandSpec

// Deprecated: use [CommandSpecs].
func CommandForms() []CommandSpec { return CommandSpecs() }

// Deprecated: use [ReceiptSpec].
type ReceiptForm = ReceiptSpec

// Deprecated: use [ReceiptSpecs].
func ReceiptForms() []ReceiptSpec { return ReceiptSpecs() }

// Deprecated: use [Command.Malformed].
func (c *Command) Refused() *Refusal { return c.Malformed() }

// Deprecated: use [Command.Header].
func (c *Command) Single() *Header { return c.Header() }

// Deprecated: use [Command.ThresholdHeader].
func (c *Command) Threshold() *ThresholdHeader { return c.ThresholdHeader() }

// Deprecated: use [View.NeedsCut].
func (v *View) Dirty() bool { return v.NeedsCut() }

// Deprecated: use [Machine.ReplayLeaf], which also replays the beginning of an era.
func (m *Machine) ReplayRefused(leaf []byte) (*Result, error) {
	if len(leaf) > 0 && leaf[0] == LeafEra {
		return nil, errors.New("the leaf begins an era and does not come from a refused entry")
	}
	return m.ReplayLeaf(leaf)
}

// Deprecated: a refused entry raises no alarm; read Refused of its [Result].
const AlarmEntry = "refused_entry"

// Deprecated: use [ClockStatement].
type Statement = ClockStatement

// Deprecated: use [ClockStatementPayloadType].
const StatementPayloadType = ClockStatementPayloadType

// Deprecated: use [ClockStatementMessage]. This message fits a statement whose Rules are zero.
func StatementMessage(cluster [16]byte, era string, tick uint64, at int64) []byte {
	return ClockStatementMessage(cluster, era, tick, at, 0)
}

// withStatements returns the entry, or a copy with Statements as its ClockStatements if the caller
// has set that field.
func (e *Entry) withStatements() *Entry {
	if e == nil || slices.Equal(e.Statements, e.decoded) {
		return e
	}
	c := *e
	c.ClockStatements = e.Statements
	return &c
}
