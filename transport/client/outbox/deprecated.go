package outbox

import (
	"iter"
	"time"
)

// ErrMeasurement means that a measurement is malformed.
//
// Deprecated: Use [ErrInvalid].
var ErrMeasurement = ErrInvalid

// Fate is a measurement and its current stage.
//
// Deprecated: Use [Status].
type Fate = Status

// Over reports whether the status will never change again.
//
// Deprecated: Use [Status.Done].
func (f Status) Over() bool { return f.Done() }

// Fate reads the status of a measurement.
//
// Deprecated: Use [Outbox.Status].
func (o *Outbox) Fate(meter string, at time.Time) (Fate, bool, error) { return o.Status(meter, at) }

// Fates yields the status of all measurements from a meter and a time on.
//
// Deprecated: Use [Outbox.Statuses].
func (o *Outbox) Fates(meter string, from time.Time) iter.Seq2[Fate, error] {
	return o.Statuses(meter, from)
}
