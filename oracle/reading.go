package oracle

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
)

// Identity identifies a reading for ever: the identity of the command that
// submitted it.
type Identity [sha256.Size]byte

// String returns the identity in lower-case hex.
func (id Identity) String() string { return hex.EncodeToString(id[:]) }

// Quality is the provider's description of the measurement. The provider chooses
// both words. They are kept for oracles and auditors; no rule reads them.
type Quality struct {
	ClockSync, MeterStatus string
}

// ReadingState is the state of a live reading.
type ReadingState uint8

const (
	// ReadingPending means that the reading collects votes.
	ReadingPending ReadingState = iota
	// ReadingAccepted means that the reading has its quorum and waits for an earlier reading
	// of its meter to close, or for votes on the units to exclude.
	ReadingAccepted
)

// String returns the word for the state.
func (s ReadingState) String() string {
	if s == ReadingAccepted {
		return "accepted"
	}
	return "pending"
}

// Observed is the register that a member of the electorate observed itself.
type Observed struct {
	Member   uint8
	Register uint64
}

// Reading is a live reading: the signed claim, the time of its acceptance, and the
// votes so far.
type Reading struct {
	Number        uint64
	Identity      Identity
	Market, Meter string

	Register             uint64
	MeasuredAt, IssuedAt int64
	Quality              Quality

	// AcceptedHeight and AcceptedAt are the cluster's time at the acceptance.
	AcceptedHeight uint64
	AcceptedAt     int64
	// ExpiresHeight is the height at which a missing quorum closes the reading.
	ExpiresHeight uint64

	// Electorate is the number of the electorate that tallies the reading.
	Electorate uint64
	// Accept, Reject and Equivocal are bit masks over the members of that
	// electorate: the first votes, and the members that contradicted their own.
	Accept, Reject, Equivocal uint64
	Values                    []Observed
	Exclusions                []StatedExclusion

	State ReadingState
}

// submission is the immutable part of a reading. Copies of the state share it.
type submission struct {
	number               uint64
	identity             Identity
	meter                *meterSpec // as it was: only its id and market may be read
	register             uint64
	measuredAt, issuedAt int64
	acceptedAt           int64
	acceptedHeight       uint64
	expires              uint64 // no vote counts from this height on
	electorate           uint64
	quality              Quality
}

// voteDetails holds observed registers, exclusions and equivocations. Most readings have none,
// so the row holds a pointer. Copies of the state share the value, so a change
// replaces it.
type voteDetails struct {
	values     []Observed
	exclusions []StatedExclusion // of accepting members
	equivocal  uint64
}

// liveRow is the table's form of a live reading.
type liveRow struct {
	sub            *submission
	accept, reject uint64
	details        *voteDetails
	decided        bool
}

func (r liveRow) reading() Reading {
	out := Reading{
		Number: r.sub.number, Identity: r.sub.identity, Market: r.sub.meter.market, Meter: r.sub.meter.id,
		Register: r.sub.register, MeasuredAt: r.sub.measuredAt, IssuedAt: r.sub.issuedAt, Quality: r.sub.quality,
		AcceptedHeight: r.sub.acceptedHeight, ExpiresHeight: r.sub.expires, AcceptedAt: r.sub.acceptedAt, Electorate: r.sub.electorate,
		Accept: r.accept, Reject: r.reject,
	}
	if r.details != nil {
		out.Values = append(out.Values, r.details.values...)
		out.Exclusions = append(out.Exclusions, r.details.exclusions...)
		out.Equivocal = r.details.equivocal
	}
	if r.decided {
		out.State = ReadingAccepted
	}
	return out
}

// verdictOf returns the vote of a member that has voted, without the reason of an exclusion.
func (r liveRow) verdictOf(member int) verdict {
	out := verdict{accept: r.accept&(1<<member) != 0}
	if r.details == nil {
		return out
	}
	for _, v := range r.details.values {
		if int(v.Member) == member {
			out.observed, out.register = true, v.Register
		}
	}
	for _, x := range r.details.exclusions {
		if int(x.Member) == member {
			out.excludes, out.exclusion.Total = true, x.Total
		}
	}
	return out
}

// observers is the mask of the members that observed the register themselves.
func (r liveRow) observers() (mask uint64) {
	if r.details != nil {
		for _, v := range r.details.values {
			mask |= 1 << v.Member
		}
	}
	return mask
}

// tallied reports whether no further vote counts: the reading has its quorum, and no oracle
// excludes units.
func (r liveRow) tallied() bool {
	return r.decided && (r.details == nil || len(r.details.exclusions) == 0)
}

// equivocated reports whether an equivocation of the member is recorded.
func (r liveRow) equivocated(member int) bool {
	return r.details != nil && r.details.equivocal&(1<<member) != 0
}

// RangeHash returns the hash that an oracle signs for a range: SHA-256 over the
// identities of all its readings in order of number.
func RangeHash(identities []Identity) [sha256.Size]byte {
	h := sha256.New()
	for i := range identities {
		h.Write(identities[i][:])
	}
	var sum [sha256.Size]byte
	h.Sum(sum[:0])
	return sum
}

// momentSize is the length of the key's part after the meter's id.
const momentSize = 1 + 8

// momentKey orders live readings by meter, then by time of measuring. A zero byte,
// which no id contains, ends the id, so the keys of two meters never mix. Times are
// not negative here, so their bytes sort correctly.
func momentKey(meter string, measuredAt int64) string {
	var room [64 + momentSize]byte
	key := append(room[:0], meter...)
	key = append(key, 0)
	key = binary.BigEndian.AppendUint64(key, uint64(measuredAt))
	return string(key)
}

// momentOf returns the time in a key of the meter, or -1 for a key of another one.
func momentOf(meter, key string) int64 {
	if len(key) != len(meter)+momentSize || key[:len(meter)] != meter {
		return -1
	}
	return int64(binary.BigEndian.Uint64([]byte(key[len(meter)+1:])))
}

// head returns the earliest live reading of a meter by time of measuring.
func (s *State) head(b *book, meter string) (liveRow, bool) {
	key, number, _ := s.moments.Ceiling(meter)
	if momentOf(meter, key) < 0 {
		return liveRow{}, false
	}
	return b.mustLive(number), true
}

// mustLive returns a reading that another table refers to.
func (b *book) mustLive(number uint64) liveRow {
	row, ok := b.live.Get(number)
	if !ok {
		panic(fmt.Sprintf("oracle: market %s: a table refers to reading %d, which is not live", b.row.ID, number))
	}
	return row
}
