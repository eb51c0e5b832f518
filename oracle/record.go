package oracle

// OracleRecord counts an oracle's votes in a market. When the votes decide a reading, or its
// expiry does, the reading counts for every member of its electorate in one of these ways:
//
//	in time   it voted before the decision, and agrees with it or there was no quorum
//	outvoted  it voted before the decision and disagrees
//	silent    it has not voted
//	late      it was silent and voted after the decision
//
// A late vote is no fault: the reading did not need it. A superseded reading does not count. A vote is
// late only if its number is above all those on which the oracle has voted, so nobody can improve the
// record by voting late twice. While a reading that has its quorum waits for votes on its excluded units,
// a first vote counts as in time or outvoted.
//
// The height of the newest equivocation stays in the record until the admins set the oracle's weight
// again. The new weight can be the old one.
type OracleRecord struct {
	Oracle string

	// InTime counts votes before the decision that agree with it, Outvoted those that do not.
	// Late counts first votes after the decision, and Silent the readings without a vote.
	InTime, Late, Outvoted, Silent uint64

	// Equivocations counts the readings on which the oracle contradicted itself.
	Equivocations uint64

	// Contradicted is the height of the newest equivocation since the admins last set the oracle's
	// weight, or zero if there is none.
	Contradicted uint64

	// Highest is the highest reading number on which the oracle has voted, or the last one
	// before it joined the electorate. Only votes on higher numbers count as late.
	Highest uint64
}

// voteCounts holds the changes of all records of an electorate in one call.
type voteCounts struct {
	electorate *Electorate
	members    []OracleRecord
}

// countVotes counts a reading that is decided now. Agreeing is the mask of the members whose
// votes agree with the decision.
func (k *closing) countVotes(row liveRow, e *Electorate, agreeing uint64) {
	if k.votes.electorate != e {
		k.writeVotes()
		k.votes = voteCounts{e, make([]OracleRecord, len(e.Members))}
	}
	voted := row.accept | row.reject
	for i := range k.votes.members {
		switch bit := uint64(1) << i; {
		case agreeing&bit != 0:
			k.votes.members[i].InTime++
		case voted&bit != 0:
			k.votes.members[i].Outvoted++
		default:
			k.votes.members[i].Silent++
		}
	}
}

// writeVotes adds the counted votes to the records.
func (k *closing) writeVotes() {
	for i, more := range k.votes.members {
		record, _ := k.b.records.Get(k.votes.electorate.Members[i].Oracle)
		record.InTime += more.InTime
		record.Outvoted += more.Outvoted
		record.Silent += more.Silent
		k.b.records.Set(record.Oracle, record)
	}
}

// ownVotes are the changes of the record of the oracle that signed an attestation. The votes
// that decide readings are counted by countVotes.
type ownVotes struct {
	highest                               uint64
	late, inTime, outvoted, equivocations uint64
}

// countLate counts a first vote on a reading that was decided before. A second one does not
// count, since its number is not above the highest any more.
func (v *voting) countLate(number uint64) {
	if number > v.own.highest {
		v.own.late++
		v.own.highest = number
	}
}

// countOpen counts a vote before it joins the tally. If the reading has its quorum and waits
// for votes on its excluded units, the oracle was counted as silent.
func (v *voting) countOpen(row liveRow, accept bool) {
	v.own.highest = max(v.own.highest, row.sub.number)
	switch {
	case row.decided && accept:
		v.own.inTime++
	case row.decided:
		v.own.outvoted++
	}
}

// writeOwn updates the record of the oracle that signed the attestation. It was counted as silent
// on each of these readings.
func (v *voting) writeOwn() {
	record, _ := v.b.records.Get(v.oracle)
	record.Silent -= v.own.late + v.own.inTime + v.own.outvoted
	record.Late += v.own.late
	record.InTime += v.own.inTime
	record.Outvoted += v.own.outvoted
	if record.Equivocations += v.own.equivocations; v.own.equivocations > 0 {
		record.Contradicted = max(v.c.Height, 1) // zero means none
	}
	record.Highest = v.own.highest
	v.b.records.Set(v.oracle, record)
}

// openRecords gives the new members of an electorate a record. Readings from before
// do not count for them, so a vote on one is never late.
func (b *book) openRecords(members []Member, before *Electorate) {
	for _, m := range members {
		if before != nil {
			if _, ok := before.member(m.Oracle); ok {
				continue
			}
		}
		record, _ := b.records.Get(m.Oracle)
		record.Oracle, record.Highest = m.Oracle, b.lastNumber
		b.records.Set(m.Oracle, record)
	}
}

// reviewRecord records that the admins set the weight of an oracle, in the knowledge of its record.
func (b *book) reviewRecord(oracle string) {
	if record, known := b.records.Get(oracle); known && record.Contradicted != 0 {
		record.Contradicted = 0
		b.records.Set(oracle, record)
	}
}

// OracleRecord returns the record of an oracle in a market.
func (s *State) OracleRecord(market, oracle string) (OracleRecord, bool) {
	return s.bookOrEmpty(market).records.Get(oracle)
}
