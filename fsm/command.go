package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// Short names for types of package envelope.
type (
	KeyID    = envelope.KeyID
	Identity = envelope.Identity
)

// MaxCommandBytes bounds a command's frame.
const MaxCommandBytes = 60 << 10

// Command is one parsed command. It does not change after parsing, except that
// VerifyCommands stores the results of its signature checks.
type Command struct {
	Type    Type
	KeyIDs  []KeyID
	Sigs    [][signature.Size]byte
	Payload []byte

	id      Identity
	origin  Identity   // of the record_statement that it is a booking of, or zero
	pae     []byte     // the signed bytes
	body    any        // a pointer to the payload's type, nil if the payload is malformed
	refused *Refusal   // set if the payload is malformed
	checks  []sigCheck // results of VerifyCommands, one for each signature
}

// FromEnvelope makes a command from an envelope. It refuses only what a frame cannot
// hold. An envelope with a malformed payload still gives a command, because a leader
// that lies could log one; Malformed returns the refusal.
func FromEnvelope(e envelope.Envelope) (*Command, *Refusal) {
	s := commandOfPayloadType(e.PayloadType)
	if s == nil {
		return nil, malformed(fmt.Errorf("payloadType %.100q is not a command", e.PayloadType))
	}
	c := &Command{Type: s.tag, Payload: e.Payload}
	for _, sig := range e.Signatures {
		c.KeyIDs = append(c.KeyIDs, sig.KeyID)
		c.Sigs = append(c.Sigs, sig.Sig)
	}
	if len(c.Sigs) == 0 || len(c.Sigs) > envelope.MaxSignatures {
		return nil, malformed(fmt.Errorf("%d signatures, want 1 to %d", len(c.Sigs), envelope.MaxSignatures))
	}
	if n := c.frameLen(); n > MaxCommandBytes {
		return nil, malformed(fmt.Errorf("command takes %d bytes, more than %d", n, MaxCommandBytes))
	}
	c.parse(s, nil)
	return c, nil
}

func (c *Command) parse(s *commandRow, p *strict.Parser) {
	c.pae = envelope.PAE(s.payloadType, c.Payload)
	c.id = sha256.Sum256(c.pae)
	c.checks = make([]sigCheck, len(c.Sigs))
	if body, err := c.decode(s, p); err != nil {
		c.refused = malformed(err)
	} else {
		c.body = body
	}
}

func (c *Command) decode(s *commandRow, p *strict.Parser) (any, error) {
	switch {
	case !s.threshold && len(c.Sigs) != 1:
		return nil, fmt.Errorf("%s takes exactly one signature, not %d", s.name, len(c.Sigs))
	case len(c.Payload) > s.maxPayload:
		return nil, fmt.Errorf("the payload has %d bytes, and %s takes at most %d", len(c.Payload), s.name, s.maxPayload)
	case isPadded(c.Payload):
		return nil, errors.New("more than three quarters of the payload are white space: send it without indentation")
	}
	body := s.empty()
	err := s.codec.DecodeWith(p, c.Payload, body)
	if b, ok := body.(*SubmitReadings); ok && err == nil {
		err = b.checkForm()
	}
	return body, err
}

// isPadded reports whether more than three quarters of a long payload are white space.
// Otherwise a command that costs little work could fill the disks of all nodes.
func isPadded(payload []byte) bool {
	if len(payload) <= textPayload {
		return false
	}
	white := 0
	for _, space := range [...]string{" ", "\n", "\t", "\r"} {
		white += bytes.Count(payload, []byte(space))
	}
	return white > len(payload)/4*3
}

// Envelope returns the command as a DSSE envelope.
func (c *Command) Envelope() envelope.Envelope {
	e := envelope.Envelope{PayloadType: c.Type.PayloadType(), Payload: c.Payload}
	for i := range c.Sigs {
		e.Signatures = append(e.Signatures, envelope.Signature{KeyID: c.KeyIDs[i], Sig: c.Sigs[i]})
	}
	return e
}

// Identity returns SHA-256 of the command's PAE.
func (c *Command) Identity() Identity { return c.id }

// Name returns the command's name, e.g. "submit_reading".
func (c *Command) Name() string { return c.Type.String() }

// Body returns a pointer to the parsed payload, or nil if the payload is malformed.
func (c *Command) Body() any { return c.body }

// Malformed returns the refusal of a malformed payload, or nil.
func (c *Command) Malformed() *Refusal { return c.refused }

// Header returns the header of a single-signature command. It is nil for a threshold
// command and for a malformed payload.
func (c *Command) Header() *Header {
	if p, ok := c.body.(interface{ single() *Header }); ok {
		return p.single()
	}
	return nil
}

// ThresholdHeader returns the header of a threshold command. It is nil for a
// single-signature command and for a malformed payload.
func (c *Command) ThresholdHeader() *ThresholdHeader {
	if p, ok := c.body.(interface{ threshold() *ThresholdHeader }); ok {
		return p.threshold()
	}
	return nil
}

// Upper bounds for the cost of treasury commands, in work units: walking a graph of
// dependencies, hashing a body or checking a house, and deleting the votes of all houses.
const (
	graphWork  = 256
	bodyWork   = 8
	ballotWork = 64
)

// settleWork is the cost of a settlement whose receipt lists 240 readings, in work units.
const settleWork = 64

// endWork is the cost of the end of a dispute, which can settle as many readings. 64 of them fit an
// entry.
const endWork = 62

// bookingWork is the cost of a booking of a statement, which may be tried first, in work units.
const bookingWork = 4

// keyWork is the cost of checking a new key, in work units.
const keyWork = 16

// Work returns the number of work units that the command may cost. An entry has a
// budget of them. A vote or a reading costs about one unit.
func (c *Command) Work() int {
	switch b := c.body.(type) {
	case *Attest:
		// The rule refuses a longer list before it processes any of it.
		const most = oracle.MaxAttested
		units := uint64(0)
		for _, r := range b.Ranges {
			if r.To >= r.From && units < most {
				units += min(r.To-r.From, most) + 1
			}
		}
		return 1 + int(min(units, most))
	case *RegisterMeters:
		return 1 + len(b.Meters)
	case *SetMeters:
		return 1 + min(len(b.Meters), MaxMetersPerCommand) // a frame holds more short rows than an entry has units
	case *Correct:
		return 1 + min(len(b.Rows), oracle.MaxCorrectionRows)
	case *Recall:
		return 1 + len(b.Withdrawals)
	case *SubmitReadings:
		return 1 + len(b.Readings)
	case *Payout:
		return 1 + len(b.Payouts)
	case *RecordPayout:
		return 1 + len(b.Results)
	case *TakeTransfers:
		return 1 + min(len(b.References), MaxPayouts)
	case *RecordStatement:
		return 1 + min(len(b.Lines), MaxLines) + bookingWork*min(b.bookings(), treasury.MaxBookings)
	case *RotateKey, *RegisterPrincipal, *RegisterKey:
		return keyWork
	case *ReplaceNode:
		return 2 * keyWork
	case *SetWitnesses:
		return MaxOutsideWitnesses * keyWork
	case *AddNodes:
		return 2 * ResizeStep * keyWork
	case *Queue, *SetBudget, *SetAgreement, *Debit, *AttestPrices, *SetPrices:
		return graphWork
	case *Propose, *Amend, *Execute, *SetHouse:
		return bodyWork
	case *Settle:
		return settleWork
	case *Dispute:
		return 1 + endWork*len(b.Disputes) // an admission ends at once
	case *Agree:
		return 1 + endWork*len(b.Disputes)
	case *Resolve:
		return 1 + endWork*len(b.Resolutions)
	case *Veto:
		return ballotWork
	}
	return 1
}

// frameHead is the length of a frame's tag and signature count. A frame is tag u16,
// count u8, count x (key id 16, signature 64), payload.
const frameHead = 3

func (c *Command) frameLen() int {
	return frameHead + len(c.Sigs)*(len(KeyID{})+signature.Size) + len(c.Payload)
}

// Frame encodes the command for the log.
func (c *Command) Frame() []byte { return c.appendFrame(make([]byte, 0, c.frameLen())) }

func (c *Command) appendFrame(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(c.Type))
	b = append(b, byte(len(c.Sigs)))
	for i := range c.Sigs {
		b = append(b, c.KeyIDs[i][:]...)
		b = append(b, c.Sigs[i][:]...)
	}
	return append(b, c.Payload...)
}

// FrameType returns the type of the command in a frame without decoding the rest, or 0 if
// the frame is cut short.
func FrameType(b []byte) Type {
	if len(b) < frameHead {
		return 0
	}
	return Type(binary.BigEndian.Uint16(b))
}

// FrameKeys returns the keys that signed the command in a frame, without decoding its payload.
func FrameKeys(b []byte) ([]KeyID, error) {
	c, err := splitFrame(b)
	if err != nil {
		return nil, err
	}
	return c.KeyIDs, nil
}

// ParseFrame decodes a frame. The payload keeps referring to b.
func ParseFrame(b []byte) (*Command, error) { return parseFrame(b, nil) }

func parseFrame(b []byte, p *strict.Parser) (*Command, error) {
	c, err := splitFrame(b)
	if err == nil {
		c.parse(commandOf(c.Type), p)
	}
	return c, err
}

// splitFrame returns a command with only the type, the signatures and the bytes of the payload.
func splitFrame(b []byte) (*Command, error) {
	if len(b) < frameHead {
		return nil, errors.New("command frame is cut short")
	}
	if len(b) > MaxCommandBytes {
		return nil, fmt.Errorf("command frame of %d bytes, more than %d", len(b), MaxCommandBytes)
	}
	s := commandOf(FrameType(b))
	if s == nil {
		return nil, fmt.Errorf("command tag %d is unknown", FrameType(b))
	}
	n := int(b[2])
	if n == 0 || n > envelope.MaxSignatures {
		return nil, fmt.Errorf("command frame has %d signatures", n)
	}
	b = b[frameHead:]
	if len(b) < n*(len(KeyID{})+signature.Size) {
		return nil, errors.New("command frame is cut short")
	}
	c := &Command{Type: s.tag, KeyIDs: make([]KeyID, n), Sigs: make([][signature.Size]byte, n)}
	for i := range n {
		b = b[copy(c.KeyIDs[i][:], b):]
		b = b[copy(c.Sigs[i][:], b):]
	}
	c.Payload = b
	return c, nil
}
