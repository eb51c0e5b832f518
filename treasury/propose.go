package treasury

// Propose adds a disbursement as a draft. Its id is the identity of the proposing
// command, and source the command's leaf in the journal.
func (b *Book) Propose(c Clock, by string, id ID, body Body, source uint64) ([]Effect, *Refusal) {
	body.Terms = body.synced()
	if _, known := b.Get(id); known {
		return nil, refuse(InvalidTransition, Field{"disbursement", id.String()}, Field{"current", "proposed"}, Field{"allowed", "none"})
	}
	if refused := b.checkBody(c, body); refused != nil {
		return nil, refused
	}
	if n, _ := b.unfinished.Get(by); n >= MaxUnfinished {
		return nil, limitExceeded(LimitUnfinished, MaxUnfinished)
	}
	if b.timers.Len() >= MaxDisbursements { // each unfinished one has a timer
		return nil, limitExceeded(LimitDisbursements, MaxDisbursements)
	}

	r := &operation{b: b, c: c}
	d := &Disbursement{
		ID: id, Sequence: b.sequence + 1, Proposer: by, Body: body, Content: body.Content(), Source: source, Status: Draft,
		Proposed: r.moment(), Due: b.height + b.epochs(b.params.GraceEpochs),
	}
	r.record(d, ActPropose, by, nil)
	return r.effects, nil
}

// checkBody checks whether the current rules allow a vote on the body.
func (b *Book) checkBody(c Clock, body Body) *Refusal {
	if refused := body.Validate(); refused != nil {
		return refused
	}
	if body.ScheduledEpoch > b.epoch(c)+MaxAhead {
		return refuse(LimitExceeded, Field{"limit", LimitSchedule}, Field{"max", u64(b.epoch(c) + MaxAhead)})
	}
	if exceeds(body.Amount, b.params.EpochCap) {
		return refuse(LimitExceeded, Field{"limit", DetailEpochCap}, Field{"max", b.params.EpochCap.String()})
	}
	if exceeds(body.Amount, b.params.DestinationCap) {
		return refuse(LimitExceeded, Field{"limit", DetailDestination}, Field{"max", b.params.DestinationCap.String()})
	}
	if refused := b.checkAddress(body); refused != nil {
		return refused
	}
	return body.checkAgainst(b.params.bracket(body.Amount))
}

// Amend replaces the body of a draft, which keeps its id. Only its proposer may
// amend it.
func (b *Book) Amend(c Clock, by string, id ID, body Body, source uint64) ([]Effect, *Refusal) {
	body.Terms = body.synced()
	d, refused := b.findDraft(by, id)
	if refused != nil {
		return nil, refused
	}
	if b.height >= d.Due {
		return nil, d.refuseTiming(ReasonGraceOver, d.Due)
	}
	if refused := b.checkBody(c, body); refused != nil {
		return nil, refused
	}

	r := &operation{b: b, c: c}
	next := *d
	next.Body, next.Content, next.Source = body, body.Content(), source
	r.record(&next, ActAmend, by, nil)
	return r.effects, nil
}

// findDraft returns a draft if the principal proposed it.
func (b *Book) findDraft(by string, id ID) (*Disbursement, *Refusal) {
	if d, known := b.Get(id); known && d.Proposer != by {
		return nil, refuse(Unauthorized, Field{"reason", ReasonNotProposer}, Field{"proposer", d.Proposer})
	}
	return b.find(id, Draft)
}

// Open starts the vote with the current weights and the current rules of the
// bracket. If the bracket became stricter since the proposal, its terms apply.
func (b *Book) Open(c Clock, by string, id ID) ([]Effect, *Refusal) {
	d, refused := b.findDraft(by, id)
	if refused != nil {
		return nil, refused
	}
	if b.Paused() {
		return nil, b.refusePaused()
	}
	if b.height >= d.Due {
		return nil, d.refuseTiming(ReasonGraceOver, d.Due)
	}
	if dep := b.endedDependency(d); dep != nil {
		return nil, refuse(StaleDependency, Field{"dependency", dep.ID.String()}, Field{"current", dep.Status.String()})
	}
	if refused := b.checkAddress(d.Body); refused != nil {
		return nil, refused
	}
	terms := d.Body.stricterOf(b.params.bracket(d.Body.Amount))
	tallies, refused := b.newTallies(terms)
	if refused != nil {
		return nil, refused
	}

	r := &operation{b: b, c: c}
	next := *d
	next.Status, next.Effective, next.Tallies, next.roll = Voting, terms, tallies, b.newest().number
	next.Opened = r.moment()
	next.Due = b.height + b.epochs(terms.VoteEpochs)
	facts := []Field{{"deadline", u64(next.Due)}}
	for _, t := range tallies {
		facts = append(facts, Field{"house", t.House}, Field{"weight", u64(t.Total)}, Field{"required", u64(t.Required())})
	}
	r.record(&next, ActOpen, by, nil, facts...)
	return r.effects, nil
}

// newTallies returns empty tallies for the houses in the terms.
func (b *Book) newTallies(t Terms) ([]Tally, *Refusal) {
	tallies := make([]Tally, 0, len(t.Quorums))
	for _, f := range t.Quorums {
		h, known := b.newest().house(f.House)
		if !known {
			return nil, notFound(KindHouse, f.House)
		}
		tallies = append(tallies, Tally{House: f.House, Ppm: f.Ppm, Total: h.Total()})
	}
	return tallies, nil
}

// endedDependency returns a dependency that ended without being finalized, or nil.
func (b *Book) endedDependency(d *Disbursement) *Disbursement {
	for _, id := range d.Body.Deps {
		if dep, known := b.Get(id); known && !dep.Status.Live() && dep.Status != Finalized {
			return dep
		}
	}
	return nil
}

// Cancel ends a draft at its proposer's request.
func (b *Book) Cancel(c Clock, by string, id ID) ([]Effect, *Refusal) {
	d, refused := b.findDraft(by, id)
	if refused != nil {
		return nil, refused
	}

	r := &operation{b: b, c: c}
	r.endEarly(d, Cancelled, ActCancel, by, EndProposer)
	return r.effects, nil
}

// Veto cancels a disbursement that is not executed yet.
func (b *Book) Veto(l *Ledger, c Clock, by string, id ID, reason string) ([]Effect, *Refusal) {
	d, refused := b.find(id, Draft, Voting, Queued, Timelocked)
	if refused != nil {
		return nil, refused
	}

	r := &operation{b: b, l: l, c: c}
	r.endEarly(d, Cancelled, ActVeto, by, EndVeto, Field{"reason", reason})
	return r.effects, nil
}
