package fsm

import (
	"crypto/sha256"
	"errors"
	"math"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/row"
)

// Outcome is the result of one logged command.
type Outcome struct {
	ID   Identity
	Type Type
	// Ordinal counts all commands from 0. Entry and Leaf locate the command.
	Ordinal, Entry, Leaf uint64
	Height               uint64
	At                   int64
	// Refusal is nil if the command was accepted. Result then has the facts.
	Refusal *Refusal
	Result  []Field
	// Receipts are the leaves of the receipts that the command caused directly.
	Receipts []uint64
	// Unconsumed reports that the refusal consumed nothing. The same command may have,
	// or may still get, another outcome that is final; this one is not indexed.
	Unconsumed bool
}

// Link extends the outcome chain by the outcome's record and returns the new value. The
// chain binds the whole record, so a node that receives records from a peer can verify
// them. The message about a malformed payload is left out: a parser wrote it, not a rule.
func (o *Outcome) Link(previous [32]byte) [32]byte {
	bound := *o
	if o.Refusal != nil && o.Refusal.Code == MalformedPayload {
		bound.Refusal = &Refusal{Code: MalformedPayload}
	}
	return sha256.Sum256(bound.appendRecord(previous[:]))
}

// Record encodes the outcome for the sequence of outcomes beside the journal.
func (o *Outcome) Record() []byte { return o.appendRecord(nil) }

func (o *Outcome) appendRecord(before []byte) []byte {
	c := coder{row.Write(append(make([]byte, 0, 192), before...))}
	c.outcome(o)
	return c.Row()
}

var errOutcome = errors.New("outcome record is damaged")

// ParseOutcome decodes a record.
func ParseOutcome(record []byte) (*Outcome, error) {
	o, c := new(Outcome), coder{row.Read(record)}
	if c.outcome(o); c.End() != nil {
		return nil, errOutcome
	}
	return o, nil
}

func (c *coder) outcome(o *Outcome) {
	code, fields := 0, &o.Result
	if o.Refusal != nil {
		code, _ = o.Refusal.Code.row()
	}
	c.Bytes(o.ID[:])
	tag := c.Len(row.Long, int(o.Type))
	c.U64(&o.Ordinal, &o.Entry, &o.Leaf, &o.Height)
	c.I64(&o.At)
	c.Flag(&o.Unconsumed)
	if code = c.Len(row.Long, code); c.Reading() {
		o.Type = Type(tag)
		if c.Require(code <= len(codeTable), "unknown code"); code > 0 && c.Err() == nil {
			o.Refusal = &Refusal{Code: codeTable[code-1].code}
		}
	}
	if o.Refusal != nil {
		fields = &o.Refusal.Fields
	}
	row.Each(&c.Coder, row.Long, fields, math.MaxUint16, func(f *Field) { c.Text(&f.Name, &f.Value) })
	row.Each(&c.Coder, row.Long, &o.Receipts, math.MaxUint16, func(leaf *uint64) { c.U64(leaf) })
}

// outcomeJSON is the form of an outcome in the API.
type outcomeJSON struct {
	ID       Identity `json:"id"`
	Command  string   `json:"command"`
	Accepted bool     `json:"accepted"`
	Code     string   `json:"code,optional"`
	Cause    string   `json:"cause,optional"`
	Recovery string   `json:"recovery,optional"`
	Fields   []Field  `json:"fields,optional"`
	Entry    uint64   `json:"entry"`
	Leaf     uint64   `json:"leaf"`
	Height   uint64   `json:"height"`
	At       int64    `json:"at"`
	Receipts []uint64 `json:"receipts,optional"`
}

var outcomeCodec = strict.Compile(outcomeJSON{})

// JSON encodes the outcome for the API.
func (o *Outcome) JSON() []byte {
	j := outcomeJSON{
		ID: o.ID, Command: o.Type.String(), Accepted: o.Refusal == nil, Fields: o.Result,
		Entry: o.Entry, Leaf: o.Leaf, Height: o.Height, At: o.At, Receipts: o.Receipts,
	}
	if o.Refusal != nil {
		j.Code, j.Cause, j.Recovery = string(o.Refusal.Code), o.Refusal.Code.Cause(), o.Refusal.Code.Recovery()
		j.Fields = o.Refusal.Fields
	}
	return outcomeCodec.Append(make([]byte, 0, 512), &j)
}

func keyIDOf(public *signature.PublicKey) KeyID {
	raw := public.Raw()
	return envelope.KeyIDOf(raw[:])
}
