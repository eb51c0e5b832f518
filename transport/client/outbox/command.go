package outbox

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// sentCommand is a signed command without a known outcome. No measurement in it is signed again
// before that, or the same measurement could be accepted twice.
type sentCommand struct {
	id       envelope.Identity
	envelope envelope.Envelope
	payload  *fsm.SubmitReadings
}

func readCommand(text []byte) (*sentCommand, error) {
	e, err := envelope.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("reading the outbox: a signed command is corrupt: %w", err)
	}
	c, refusal := fsm.FromEnvelope(e)
	if refusal == nil {
		refusal = c.Malformed()
	}
	if refusal != nil {
		return nil, fmt.Errorf("reading the outbox: a signed command is malformed: %w", refusal)
	}
	payload, ok := c.Body().(*fsm.SubmitReadings)
	if !ok {
		return nil, fmt.Errorf("reading the outbox: a signed command is %s", c.Name())
	}
	return &sentCommand{c.Identity(), e, payload}, nil
}

// meter is the first one. Its pause is that of the command.
func (c *sentCommand) meter() string { return c.payload.Readings[0].Meter }

// key returns the key of the record at a position.
func (c *sentCommand) key(position int) []byte {
	r := c.payload.Readings[position]
	return recordKey(r.Meter, time.UnixMilli(r.MeasuredAt))
}

// command reads a command; nil if its outcome is known.
func (t table) command(id envelope.Identity) (*sentCommand, error) {
	text := t.bucket(bucketCommands).Get(id[:])
	if text == nil {
		return nil, nil
	}
	return readCommand(bytes.Clone(text))
}

// eachRecord changes the records of a command that still wait for its outcome.
func (t table) eachRecord(c *sentCommand, edit func(position int, r *record), changed change) error {
	for i := range c.payload.Readings {
		r, err := t.get(c.key(i))
		if err != nil {
			return err
		}
		if r == nil || r.Stage != Sent || r.ID != c.id.String() {
			continue
		}
		if err := changed.apply(func(r *record) { edit(i, r) }, r); err != nil {
			return err
		}
	}
	return nil
}

// finish applies the results of a command to its measurements and forgets the command.
func (t table) finish(c *sentCommand, o api.Outcome, results []client.ReadingResult, changed change) error {
	err := t.eachRecord(c, func(i int, r *record) { r.setResult(results[i], o) }, changed)
	return errors.Join(err, t.bucket(bucketCommands).Delete(c.id[:]))
}

// reset allows other commands to be signed for the measurements of a command that can never be
// accepted any more. An earlier cause explains more than the end of the command.
func (t table) reset(c *sentCommand, why Status, changed change) error {
	err := t.eachRecord(c, func(_ int, r *record) {
		if r.Stage = Stored; r.Code == "" {
			r.Code, r.Reason = why.Code, why.Reason
		}
	}, changed)
	return errors.Join(err, t.bucket(bucketCommands).Delete(c.id[:]))
}

// isFinal reports whether a refusal is final. After any other refusal, the measurement can be
// accepted later.
func isFinal(refused *client.Refused) bool {
	switch fsm.Code(refused.Code) {
	case fsm.SettlementConflict, fsm.MalformedPayload:
		return true
	case fsm.MeterMismatch:
		return refused.Fields["reason"] != oracle.ReasonNotOwnMeter // its registration can still come
	default:
		return false
	}
}

// setResult sets the result of a measurement. A replicated refusal has consumed the command's nonce.
func (r *record) setResult(result client.ReadingResult, o api.Outcome) {
	if refused := result.Refused; refused != nil {
		r.Stage, r.Code, r.Reason = Stored, refused.Code, cmp.Or(refused.Fields["reason"], refused.Cause)
		if !isFinal(refused) {
			return
		}
		r.Stage = Refused
	} else {
		r.Stage, r.Number, r.Code, r.Reason = Accepted, result.Number, "", ""
	}
	r.Leaf, r.Decided, r.At = uint64(o.Leaf), uint64(o.Leaf), clusterTime(o.At)
}
