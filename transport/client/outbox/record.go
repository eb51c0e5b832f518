package outbox

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	json2 "github.com/go-json-experiment/json"

	"github.com/tallyvault/tallyvault/oracle"
)

// Stage is a step in the life of a measurement.
type Stage string

// The stages; the package documentation shows their order.
const (
	Stored       Stage = "stored"
	Sent         Stage = "sent" // signed; the outcome is not known yet
	Accepted     Stage = "accepted"
	Refused      Stage = "refused"
	Baseline     Stage = "baseline" // the meter's first reading, which credits nothing
	Rejected     Stage = "rejected"
	QuorumFailed Stage = "quorum_failed"
	Superseded   Stage = "superseded"
	Settled      Stage = "settled"
	Paid         Stage = "paid" // its money is available
)

// rank orders the stages. Only a recovery or an expired baseline returns a measurement to a lower rank.
func (s Stage) rank() int {
	switch s {
	case Stored, Sent:
		return 0
	case Accepted:
		return 1
	case Settled:
		return 2
	default:
		return 3
	}
}

// last reports whether no other stage can follow.
func (s Stage) last() bool { return s.rank() == 3 }

// Measurement is the register of a meter at one moment, to the millisecond.
type Measurement struct {
	Market      string    `json:"market"`
	Meter       string    `json:"meter"`
	Register    uint64    `json:"register"` // in 10^-decimals of the market's unit
	MeasuredAt  time.Time `json:"measured_at"`
	ClockSync   string    `json:"clock_sync,omitempty"`
	MeterStatus string    `json:"meter_status,omitempty"`
}

// maxIDs limits the length of the names in a key.
const maxIDs = 64

// ErrInvalid means that a measurement is malformed. The outbox will never store it.
var ErrInvalid = errors.New("invalid measurement")

func (m Measurement) validate() error {
	switch {
	case !oracle.ValidID(m.Meter) || len(m.Meter) > maxIDs:
		return fmt.Errorf("%w: meter %.80q is not a valid id", ErrInvalid, m.Meter)
	case !oracle.ValidID(m.Market) || len(m.Market) > maxIDs:
		return fmt.Errorf("%w: market %.80q is not a valid id", ErrInvalid, m.Market)
	case !oracle.ValidQualityWord(m.ClockSync) || !oracle.ValidQualityWord(m.MeterStatus):
		return fmt.Errorf("%w: meter %s: clock_sync and meter_status must be short words such as ntp and ok", ErrInvalid, m.Meter)
	case m.MeasuredAt.UnixMilli() <= 0:
		return fmt.Errorf("%w: meter %s: it cannot be measured at %s", ErrInvalid, m.Meter, m.MeasuredAt)
	}
	return nil
}

// equal compares two measurements of the same meter and moment.
func (m Measurement) equal(other Measurement) bool {
	m.MeasuredAt = other.MeasuredAt
	return m == other
}

// Status is a measurement and its current stage.
type Status struct {
	Measurement
	Stage Stage `json:"stage"`
	// Final means that a checkpoint cosigned by the committee covers the stage.
	Final bool `json:"final"`
	// ID is the identity of the newest command for the measurement. The command can contain others.
	ID string `json:"id,omitempty"`
	// Signed counts the commands that were signed for the measurement.
	Signed int `json:"signed,omitempty"`
	// Code and Reason give the cause of a refusal or rejection. In the stages stored and sent
	// they give the cause of the last temporary refusal.
	Code   string `json:"code,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Number is the number of the reading in its market, assigned when it is accepted.
	Number uint64 `json:"number,omitempty"`
	// Settlement is the number of the settlement that includes the reading. Receivable means
	// that the payer lacks the funds.
	Settlement uint64 `json:"settlement,omitempty"`
	Receivable bool   `json:"receivable,omitempty"`
	// Disputes counts the open disputes of this settlement. Refunded is how many of its register
	// units were refunded to the payer, and Restored how many excluded ones were credited after all.
	Disputes int    `json:"disputes,omitempty"`
	Refunded uint64 `json:"refunded,omitempty"`
	Restored uint64 `json:"restored,omitempty"`
	// Leaf is the journal leaf of the stage, or of a later dispute. Use it to fetch the receipt.
	Leaf uint64 `json:"leaf,omitempty"`
	// At is the time of the change to the stage, by the cluster's clock.
	At time.Time `json:"at"`
	// Archived is set if the measurement ended in a cluster of release e62c18a4. Stage and Final are
	// the last ones that the outbox received from it. ID, Number, Settlement and Leaf are then empty.
	Archived Archived `json:"archived,omitzero"`
}

// Archived locates a measurement in the archive of the cluster that `tallyvault migrate` carried into
// this one. Its numbers mean nothing in this cluster.
type Archived struct {
	Cluster    string `json:"cluster"` // the id of the old cluster
	ID         string `json:"id,omitempty"`
	Number     uint64 `json:"number,omitempty"`
	Settlement uint64 `json:"settlement,omitempty"`
	Leaf       uint64 `json:"leaf,omitempty"`
}

func (f Status) isArchived() bool { return f.Archived.Cluster != "" }

// Done reports whether the status will never change again. The exception is an expired
// measurement of a meter without a baseline: it is sent again if all older ones fail.
func (f Status) Done() bool { return f.isArchived() || f.Stage.last() && f.Final && f.Disputes == 0 }

// followsSettlement reports whether receipts of the settlement can still change the status.
func (f Status) followsSettlement() bool { return f.Stage == Settled || f.Disputes > 0 }

// record is the stored form of a status. In stage sent, the command with its ID is in the bucket
// of commands.
type record struct {
	Status
	// Decided is the leaf of the command that the cluster accepted or finally refused the measurement in.
	Decided uint64 `json:"decided,omitempty"`
}

func (r *record) key() []byte { return recordKey(r.Meter, r.MeasuredAt) }

// recordKey orders measurements by meter and time.
func recordKey(meter string, at time.Time) []byte {
	return binary.BigEndian.AppendUint64(append([]byte(meter), 0), uint64(at.UnixMilli()))
}

// meterIn returns the meter of a record's key.
func meterIn(key []byte) string {
	meter, _, _ := bytes.Cut(key, []byte{0})
	return string(meter)
}

// timeIn returns the time of a record's key, in unix ms.
func timeIn(key []byte) int64 { return int64(decodeNumber(key[len(key)-8:])) }

func (r *record) encode() []byte {
	text, err := json.Marshal(r)
	if err != nil {
		panic("outbox: a record cannot fail to encode: " + err.Error())
	}
	return text
}

// decodeRecord uses the faster JSON package. Encoding stays with encoding/json, so that stored bytes do not change.
func decodeRecord(text []byte) (*record, error) {
	var r record
	if err := json2.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("reading the outbox: a record is corrupt: %w", err)
	}
	return &r, nil
}
