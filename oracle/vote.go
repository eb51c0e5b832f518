package oracle

import "slices"

// voting counts one attestation. It consumes rejects, values and exclusions from the front
// while the numbers ascend.
type voting struct {
	closing
	oracle     string
	rejects    []uint64
	values     []Value
	exclusions []Exclusion
	result     AttestResult
	own        ownVotes

	// The electorate of the previous reading and the oracle's index in it.
	// Consecutive readings mostly share one.
	electorate *Electorate
	member     int
	isMember   bool
}

// verdict is an oracle's vote on one reading.
type verdict struct {
	accept    bool
	observed  bool
	register  uint64
	excludes  bool
	exclusion Exclusion
}

// String returns the verdict in the form of an Equivocated effect.
func (v verdict) String() string {
	word := "reject"
	if v.accept {
		word = "accept"
	}
	if v.observed {
		word += ":" + u64(v.register)
	}
	if v.excludes {
		word += " excluded:" + u64(v.exclusion.Total)
	}
	return word
}

// contradicts reports whether an oracle cannot honestly have given both verdicts. Either may
// leave out what the other states.
func (v verdict) contradicts(w verdict) bool {
	return v.accept != w.accept || v.observed && w.observed && v.register != w.register ||
		v.excludes && w.excludes && v.exclusion.Total != w.exclusion.Total
}

// next takes the verdict on a number from the lists.
func (v *voting) next(number uint64) verdict {
	out := verdict{accept: true}
	if len(v.rejects) > 0 && v.rejects[0] == number {
		out.accept = false
		v.rejects = v.rejects[1:]
	}
	if len(v.values) > 0 && v.values[0].Number == number {
		out.observed, out.register = true, v.values[0].Register
		v.values = v.values[1:]
	}
	if len(v.exclusions) > 0 && v.exclusions[0].Number == number {
		out.excludes, out.exclusion = true, v.exclusions[0]
		v.exclusions = v.exclusions[1:]
	}
	return out
}

// count counts the verdict on one number.
func (v *voting) count(number uint64) {
	given := v.next(number)
	row, ok := v.b.live.Get(number)
	if !ok {
		v.result.Late++
		if v.findMember(v.b.newest) && !v.b.identities.isSuperseded(number) {
			v.countLate(number)
		}
		return
	}
	if !v.findMember(row.sub.electorate) {
		v.result.NotInElectorate++
		return
	}
	bit := uint64(1) << v.member
	if (row.accept|row.reject)&bit != 0 {
		v.repeated(row, given)
		return
	}
	// The height decides, not an earlier call of Expire, since due items may queue.
	if row.tallied() || v.c.Height >= row.sub.expires {
		v.result.Late++
		if row.decided {
			v.countLate(number)
		}
		return
	}
	v.countOpen(row, given.accept)
	if given.accept {
		row.accept |= bit
	} else {
		row.reject |= bit
	}
	if given.observed {
		row.details = row.details.withObserved(Observed{uint8(v.member), given.register})
	}
	if given.excludes {
		row.details = row.details.withExclusion(StatedExclusion{uint8(v.member), given.exclusion.Total, given.exclusion.Reason})
	}
	v.result.Counted++
	v.decide(row, v.electorate)
}

// findMember looks the oracle up in an electorate of the market.
func (v *voting) findMember(number uint64) bool {
	if v.electorate == nil || v.electorate.Number != number {
		v.electorate = v.b.mustElectorate(number)
		v.member, v.isMember = v.electorate.member(v.oracle)
	}
	return v.isMember
}

// repeated handles a second verdict on a reading. The first one stands. A
// contradiction is recorded once per reading and oracle, so that repeating it
// cannot fill the journal.
func (v *voting) repeated(row liveRow, given verdict) {
	first := row.verdictOf(v.member)
	if !first.contradicts(given) || row.equivocated(v.member) {
		v.result.Repeated++
		return
	}
	row.details = row.details.copied()
	row.details.equivocal |= 1 << v.member
	v.b.live.Set(row.sub.number, row)
	v.result.Equivocations++
	v.own.equivocations++
	v.effects = append(v.effects, Equivocated{v.b.row.ID, v.oracle, row.sub.number, first.String(), given.String()})
}

// copied returns a copy of the details, which may be nil. The slices are shared.
func (d *voteDetails) copied() *voteDetails {
	var out voteDetails
	if d != nil {
		out = *d
	}
	return &out
}

// withObserved returns a copy of the details with one more observed register.
func (d *voteDetails) withObserved(o Observed) *voteDetails {
	out := d.copied()
	out.values = append(slices.Clip(out.values), o)
	return out
}

// withExclusion returns a copy of the details with one more exclusion.
func (d *voteDetails) withExclusion(x StatedExclusion) *voteDetails {
	out := d.copied()
	out.exclusions = append(slices.Clip(out.exclusions), x)
	return out
}
