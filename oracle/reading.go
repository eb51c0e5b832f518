package oracle

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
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
	quality              *Quality // shared with other readings and with views, so it never changes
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
		Register: r.sub.register, MeasuredAt: r.sub.measuredAt, IssuedAt: r.sub.issuedAt, Quality: *r.sub.quality,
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

// A moment is the time of measuring of a live reading, with its number.
type moment struct {
	measuredAt int64
	number     uint64
}

// moments are the live readings of one meter, in order of measuring. Copies of the state share them, so no change
// touches the old elements. Up to some hundred, copying them costs less than a search among those of all meters.
// At MaxPendingPerMeter, a new reading copies 160 kB.
type moments []moment

// find returns the position of the first reading that was measured at or after a time, and whether it has that time.
func (m moments) find(measuredAt int64) (int, bool) {
	return slices.BinarySearchFunc(m, measuredAt, func(x moment, at int64) int { return cmp.Compare(x.measuredAt, at) })
}

// numberAt returns the number of the reading of a time.
func (m moments) numberAt(measuredAt int64) (uint64, bool) {
	i, found := m.find(measuredAt)
	if !found {
		return 0, false
	}
	return m[i].number, true
}

// around returns the last reading before a time and the first one from it on, as far as they exist.
func (m moments) around(measuredAt int64) moments {
	i, _ := m.find(measuredAt)
	return m[max(i-1, 0):min(i+1, len(m))]
}

// with adds a reading whose time is new.
func (m moments) with(sub *submission) moments {
	i, _ := m.find(sub.measuredAt)
	return slices.Concat(m[:i], moments{{sub.measuredAt, sub.number}}, m[i:])
}

// without removes one of the readings.
func (m moments) without(sub *submission) moments {
	i, _ := m.find(sub.measuredAt)
	if i == 0 && len(m) > 1 {
		return m[1:]
	}
	return slices.Concat(m[:i], m[i+1:])
}

// head returns the earliest live reading of a meter by time of measuring.
func (s *State) head(b *book, meter string) (liveRow, bool) {
	m, _ := s.meters.Get(meter)
	if len(m.pending) == 0 {
		return liveRow{}, false
	}
	return b.mustLive(m.pending[0].number), true
}

// mustLive returns a reading that another table refers to.
func (b *book) mustLive(number uint64) liveRow {
	row, ok := b.live.Get(number)
	if !ok {
		panic(fmt.Sprintf("oracle: market %s: a table refers to reading %d, which is not live", b.row.ID, number))
	}
	return row
}
