package treasury

import "slices"

// Vote counts a principal's one vote, which is final. It counts in every house that
// the terms name and that had the principal as a member at the opening.
func (b *Book) Vote(c Clock, by string, id ID, content [32]byte, approve bool) ([]Effect, *Refusal) {
	d, refused := b.find(id, Voting)
	if refused != nil {
		return nil, refused
	}
	if content != d.Content {
		return nil, refuse(InvalidTransition, Field{"disbursement", id.String()}, Field{"current", "other_content"}, Field{"allowed", ID(d.Content).String()})
	}
	if b.height >= d.Due {
		return nil, d.refuseTiming(ReasonVoteOver, d.Due)
	}
	tallies, weight := b.withVote(d, by, approve)
	if weight == 0 {
		return nil, refuse(Unauthorized, Field{"reason", ReasonNotMember}, Field{"principal", by})
	}
	if _, voted := b.votes.Get(voteKey(id, by)); voted {
		return nil, refuse(InvalidTransition, Field{"disbursement", id.String()}, Field{"current", "voted"}, Field{"allowed", "none"})
	}

	r := &operation{b: b, c: c}
	b.votes.Set(voteKey(id, by), approve)
	next := *d
	next.Tallies = tallies
	if _, certain := verdict(tallies); certain {
		next.Due = b.height
	}
	r.record(&next, ActVote, by, nil, Field{"verdict", verdictWord(approve)}, Field{"weight", u64(weight)})
	return r.effects, nil
}

func verdictWord(approve bool) string {
	if approve {
		return "approve"
	}
	return "reject"
}

// withVote returns the tallies with one more vote, and the vote's weight over all
// houses.
func (b *Book) withVote(d *Disbursement, by string, approve bool) (tallies []Tally, weight uint64) {
	snapshot, ok := b.rolls.Get(d.roll)
	if !ok {
		panic("treasury: the roll of an open vote is missing")
	}
	tallies = append(tallies, d.Tallies...)
	for i := range tallies {
		h, _ := snapshot.house(tallies[i].House)
		w := h.Weight(by)
		weight += w
		if approve {
			tallies[i].Approve += w
		} else {
			tallies[i].Reject += w
		}
	}
	return tallies, weight
}

// Ballot is one principal's vote.
type Ballot struct {
	Principal string
	Approve   bool
}

// Ballots returns the votes cast so far in order of principal, while voting is
// open. Afterwards only the tallies and the receipts remain.
func (b *Book) Ballots(id ID) (out []Ballot) {
	prefix := string(id[:])
	b.votes.Ascend(prefix, func(key string, approve bool) bool {
		if len(key) < len(prefix) || key[:len(prefix)] != prefix {
			return false
		}
		out = append(out, Ballot{key[len(prefix):], approve})
		return true
	})
	return out
}

// forgetVotes deletes the votes on a disbursement. It counts them as work, since
// there may be as many as all houses have members.
func (r *operation) forgetVotes(id ID) {
	ballots := r.b.Ballots(id)
	r.extraWork += len(ballots)
	for _, v := range ballots {
		r.b.votes.Delete(voteKey(id, v.Principal))
	}
}

// count ends a vote after its deadline, or once further votes cannot change the
// result.
func (r *operation) count(d *Disbursement) {
	if passed, _ := verdict(d.Tallies); !passed {
		r.endEarly(d, Rejected, ActCount, "", EndQuorum, tallyFacts(d.Tallies)...)
		return
	}
	if why := r.checkGraph(d); why.Code != "" {
		failed := *d
		failed.Failure = d.Failure.again(why, r.c)
		r.endEarly(&failed, Cancelled, ActCount, "", EndError, append(tallyFacts(d.Tallies), failureFacts(failed.Failure)...)...)
		return
	}
	r.forgetVotes(d.ID)
	next := *d
	next.Status, next.Queued, next.roll = Queued, r.moment(), 0
	next.Grace = r.b.height + r.b.epochs(r.b.params.GraceEpochs)
	next.Due = next.Grace
	r.record(&next, ActCount, "", nil, tallyFacts(d.Tallies)...)
	r.reserve(&next)
}

func tallyFacts(tallies []Tally) (facts []Field) {
	for _, t := range tallies {
		facts = append(facts, Field{"house", t.House}, Field{"approve", u64(t.Approve)}, Field{"reject", u64(t.Reject)}, Field{"required", u64(t.Required())})
	}
	return facts
}

// Missing lists the voters of an open vote who have not voted, in order.
func (b *Book) Missing(d *Disbursement) (out []string) {
	snapshot, ok := b.rolls.Get(d.roll)
	if !ok || d.Status != Voting {
		return nil
	}
	for _, t := range d.Tallies {
		h, _ := snapshot.house(t.House)
		for _, m := range h.Members {
			if _, voted := b.votes.Get(voteKey(d.ID, m.Principal)); !voted && !slices.Contains(out, m.Principal) {
				out = append(out, m.Principal)
			}
		}
	}
	slices.Sort(out)
	return out
}
