package command

import (
	"crypto"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/keysign"
)

// Reading is the register of a meter at one moment. Register counts 10^-decimals of the
// market's unit; the meter's registration states the decimals.
type Reading struct {
	Market, Meter string
	Register      uint64
	MeasuredAt    time.Time
	// ClockSync and MeterStatus describe the meter's own state, e.g. "ntp" and "ok": up
	// to 32 letters, digits, dots, dashes and underscores, or "".
	ClockSync, MeterStatus string
	// Supersedes is the identity of a pending reading that this one replaces. Both must
	// be of the same meter and the same moment.
	Supersedes *envelope.Identity
}

// MeterLane is the lane on which a provider's key submits readings of a meter.
func MeterLane(meter string) string { return "m/" + meter }

// Reading signs a submission of a reading on its meter's lane.
func (s Signer) Reading(r Reading, nonce uint64, now time.Time, life time.Duration) (envelope.Envelope, error) {
	return s.Build(&fsm.SubmitReading{
		Market: r.Market, Meter: r.Meter, Register: r.Register, MeasuredAt: r.MeasuredAt.UnixMilli(),
		Quality: fsm.Quality{ClockSync: r.ClockSync, MeterStatus: r.MeterStatus}, Supersedes: (*[32]byte)(r.Supersedes),
	}, MeterLane(r.Meter), nonce, now, life)
}

// rowCodec measures readings.
var rowCodec = strict.Compile(fsm.ReadingRow{})

// headRoom is more than a command with many readings needs besides them.
const headRoom = 2 << 10

// Fit returns how many of the first readings one signature can cover: up to [fsm.MaxReadings]
// of one market, as far as they fit a command.
func Fit(readings []Reading) int {
	left := fsm.MaxCommandBytes - headRoom
	for i, r := range readings[:min(len(readings), fsm.MaxReadings)] {
		left -= len(rowCodec.Append(nil, r.row(readings[0]))) + 1
		if left < 0 || r.Market != readings[0].Market {
			return i
		}
	}
	return min(len(readings), fsm.MaxReadings)
}

// row converts a reading for a command that begins with another one.
func (r Reading) row(first Reading) fsm.ReadingRow {
	row := fsm.ReadingRow{Meter: r.Meter, Register: r.Register, MeasuredAt: r.MeasuredAt.UnixMilli(), Supersedes: (*[32]byte)(r.Supersedes)}
	if r.ClockSync != first.ClockSync || r.MeterStatus != first.MeterStatus {
		row.Quality = &fsm.Quality{ClockSync: r.ClockSync, MeterStatus: r.MeterStatus}
	}
	return row
}

// Readings signs many readings together, as many as [Fit] allows. They must ascend by meter and
// time. The lane has a number or is that of the first meter.
func (s Signer) Readings(readings []Reading, lane string, nonce uint64, now time.Time, life time.Duration) (envelope.Envelope, error) {
	if n := Fit(readings); n < len(readings) || n == 0 {
		return envelope.Envelope{}, fmt.Errorf("one signature can cover %d of these %d readings", n, len(readings))
	}
	b := ReadingsPayload(readings)
	if _, err := rand.Read(b.Salt[:]); err != nil {
		return envelope.Envelope{}, fmt.Errorf("drawing a salt: %w", err)
	}
	return s.Build(b, lane, nonce, now, life)
}

// ReadingsPayload returns the payload for at least one reading, and at most as many as [Fit] allows.
// The caller adds the header and a random salt.
func ReadingsPayload(readings []Reading) *fsm.SubmitReadings {
	first := readings[0]
	b := &fsm.SubmitReadings{Market: first.Market, Quality: fsm.Quality{ClockSync: first.ClockSync, MeterStatus: first.MeterStatus}}
	for _, r := range readings {
		b.Readings = append(b.Readings, r.row(first))
	}
	return b
}

// Rotation signs the replacement of the signer's key by another key of the same principal
// and role. The old key stays valid for overlap more heights.
func (s Signer) Rotation(principal, role string, next ed25519.PrivateKey, overlap uint64, lane string, nonce uint64, now time.Time, life time.Duration) (envelope.Envelope, error) {
	return s.RotationTo(principal, role, next, overlap, lane, nonce, now, life)
}

// RotationTo is [Signer.Rotation] for any signer with an Ed25519 key.
func (s Signer) RotationTo(principal, role string, next crypto.Signer, overlap uint64, lane string, nonce uint64, now time.Time, life time.Duration) (envelope.Envelope, error) {
	public, _ := keysign.Public(next) // Prove has the same error
	proof, err := keysign.Prove(next, genesis.Possession{Cluster: s.Cluster, Principal: principal, Role: role, Key: public})
	if err != nil {
		return envelope.Envelope{}, err
	}
	return s.Build(&fsm.RotateKey{PublicKey: public, Proof: proof, OverlapBlocks: overlap}, lane, nonce, now, life)
}
