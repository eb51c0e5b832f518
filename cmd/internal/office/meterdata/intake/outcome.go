package intake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Result is the outcome of all readings sent.
type Result struct {
	Accepted int
	// AlreadyAccepted counts readings that another import had sent meanwhile.
	AlreadyAccepted int
	// Refusals are in the order of their first occurrence.
	Refusals []Refusal
	Unsent   []Unsent
	// Last is the identity of the last accepted command.
	Last envelope.Identity
}

// Refusal is a reason for which readings were refused.
type Refusal struct {
	Code     string            `json:"code"`
	Cause    string            `json:"cause"`
	Recovery string            `json:"recovery"`
	Readings int               `json:"readings"`
	Meter    string            `json:"meter"` // of the first of them
	At       int64             `json:"measured_at"`
	Fields   map[string]string `json:"fields,omitempty"`
}

// Unsent is a number of readings of one meter that have no outcome.
type Unsent struct {
	Meter    string `json:"meter"`
	Readings int    `json:"readings"`
	Reason   string `json:"reason"`
}

func reasonOf(stopped, ended error) string {
	stopped = cmp.Or(stopped, ended)
	for _, known := range []error{client.ErrUnknown, client.ErrUnavailable} {
		if errors.Is(stopped, known) {
			return known.Error()
		}
	}
	if errors.Is(stopped, context.Canceled) {
		return "interrupted"
	}
	return stopped.Error()
}

// action is the next step for a reading after an answer.
type action uint8

const (
	finished       action = iota // it has its outcome
	waitForRoom                  // the cluster accepts no more readings now
	sendAgain                    // it was sent too fast
	signAgain                    // the cluster may accept it with a new signature
	unknownOutcome               // the outcome is unknown
)

// recordOutcome records the answer to one reading. It returns an error only with
// unknownOutcome.
func (s *sender) recordOutcome(l *backlog, r Reading, e envelope.Envelope, got client.Result) (action, error) {
	refused, no := errors.AsType[*client.Refused](got.Err)
	switch {
	case got.Err == nil:
		l.accepted = true
		l.open++
		s.result.Accepted++
		s.result.Last = e.Identity()
		return s.advance(), nil
	case !no && tooFast(got.Err):
		return sendAgain, nil
	case !no, errors.Is(refused, client.ErrUnknown):
		return unknownOutcome, fmt.Errorf("meter %s, %s: %w", l.meter, time.UnixMilli(r.MeasuredAt).UTC().Format(time.RFC3339), got.Err)
	case alreadyAccepted(refused):
		l.accepted = true
		s.result.AlreadyAccepted++
		return s.advance(), nil
	}
	if f := s.afterRefusal(l, refused); f == waitForRoom || f == signAgain && s.rebuilds < maxRebuilds {
		return f, nil
	}
	s.addRefusal(l, r, refused)
	if !concernsReading(refused) && l.stopped == nil {
		l.stopped = fmt.Errorf("a reading of it was refused: %s", refused.Code)
	}
	return s.advance(), nil
}

// tooFast reports whether a command was not logged because its meter, or its signer, has sent
// too many. The client has waited as long as the time limit of a request allows.
func tooFast(err error) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	return ok && errors.Is(err, client.ErrUnavailable) && problem.Code == string(fsm.RateLimited)
}

func (s *sender) advance() action {
	s.done++
	s.lastOutcome = time.Now()
	return finished
}

// alreadyAccepted reports whether the cluster has the reading, or a later one of its
// meter.
func alreadyAccepted(r *client.Refused) bool {
	reason := r.Fields["reason"]
	return r.Code == string(fsm.SettlementConflict) && (reason == oracle.ReasonDuplicate || reason == oracle.ReasonClosed)
}

// errNoPrice gives a meter up, because prices can take hours.
var errNoPrice = errors.New("the market has no prices for them yet: import the file again when the oracles have attested them")

// afterRefusal updates the sender's view of the cluster, and reports whether the same
// reading may be accepted later.
func (s *sender) afterRefusal(l *backlog, r *client.Refused) action {
	nonceGap := r.Fields["limit"] == "nonce_gap"
	switch code := fsm.Code(r.Code); {
	case code == fsm.LimitExceeded && r.Fields["reason"] == oracle.LimitPricedUntil:
		l.stopped = errNoPrice // the series has changed since the plan was made
		return waitForRoom
	case code == fsm.LimitExceeded && !nonceGap:
		// The market limits the open readings of a meter, and of all meters. The reading
		// itself was right, so it can wait.
		l.open = max(l.open, s.Market.MaxPendingPerMeter)
		return waitForRoom
	case code == fsm.LimitExceeded, code == fsm.NonceReplay:
		s.nonce = 0 // another process uses the lane
		return signAgain
	case code == fsm.TimestampSkew && r.Fields["reason"] != "measured_at", code == fsm.Expired:
		return signAgain // the client has corrected its clock, if two nodes agree
	}
	return finished
}

// concernsReading reports whether a refusal concerns only this reading, not its meter or
// key.
func concernsReading(r *client.Refused) bool {
	code := fsm.Code(r.Code)
	return code == fsm.SettlementConflict || code == fsm.TimestampSkew
}

// addRefusal counts a refusal with others for the same reason.
func (s *sender) addRefusal(l *backlog, r Reading, refused *client.Refused) {
	list := &s.result.Refusals
	for i := range *list {
		known := &(*list)[i]
		if known.Code == refused.Code && known.Fields["reason"] == refused.Fields["reason"] {
			known.Readings++
			return
		}
	}
	*list = append(*list, Refusal{
		Code: refused.Code, Cause: refused.Cause, Recovery: refused.Recovery, Fields: refused.Fields,
		Readings: 1, Meter: l.meter, At: r.MeasuredAt,
	})
}

// Refused returns the number of refused readings.
func (r Result) Refused() int {
	n := 0
	for _, refusal := range r.Refusals {
		n += refusal.Readings
	}
	return n
}
