package treasury

import "slices"

// checkExecutable returns the failure that prevents the execution of a timelocked
// disbursement after its timelock, or the zero Failure.
func (r *operation) checkExecutable(d *Disbursement) Failure {
	b := r.b
	switch {
	case d.Body.Content() != d.Content:
		return Failure{Code: ExecutionFailed, Detail: DetailContent}
	case r.needsConfirmation(d):
		why := Failure{Code: ExecutionFailed, Detail: DetailFourEyes}
		if !exceeds(d.Body.Amount, b.params.FourEyesAbove) { // only together with earlier payments
			why.Next = b.nextEpoch(r.c)
		}
		return why
	}
	if why := b.checkPayee(d.Body); why.Code != "" {
		return why
	}
	if why := r.checkDestination(d); why.Code != "" {
		return why
	}
	epoch := b.epoch(r.c)
	if exceeds(d.Body.Amount, b.params.EpochCap) || exceeds(d.Body.Amount, b.params.DestinationCap) {
		return Failure{Code: ExecutionFailed, Detail: DetailAboveCap}
	}
	if cap := b.params.EpochCap; exceeds(b.spent.in(epoch).AddWrap(d.Body.Amount), cap) {
		return Failure{Code: ExecutionFailed, Detail: DetailEpochCap, Next: b.nextEpoch(r.c)}
	}
	if cap := b.params.DestinationCap; exceeds(b.spent.to(epoch, d.Body.Destination).AddWrap(d.Body.Amount), cap) {
		return Failure{Code: ExecutionFailed, Detail: DetailDestination, Subject: string(d.Body.Destination), Next: b.nextEpoch(r.c)}
	}
	return b.checkBudgets(r.c, d.Body)
}

// nextEpoch returns the treasury height at which the next epoch begins, unless the
// treasury is paused until then.
func (b *Book) nextEpoch(c Clock) uint64 { return b.height + b.untilEpoch(c, b.epoch(c)+1) }

// needsConfirmation reports whether confirmations are missing. Everything paid to the
// destination in this epoch counts, so that a large payment cannot be split.
func (r *operation) needsConfirmation(d *Disbursement) bool {
	paid := r.b.spent.to(r.b.epoch(r.c), d.Body.Destination)
	return exceeds(paid.AddWrap(d.Body.Amount), r.b.params.FourEyesAbove) && len(d.Confirmed) < 2
}

// checkDestination checks that the destination can receive the amount. The accounts
// of payees and all held accounts are opened on demand.
func (r *operation) checkDestination(d *Disbursement) Failure {
	to := d.Body.Destination
	invalid := func(detail string) Failure {
		return Failure{Code: InvalidTarget, Detail: detail, Subject: string(to)}
	}
	a, known := r.l.Account(to)
	if !known && !to.IsPayee() {
		return invalid(DetailNoAccount)
	}
	if known && a.Asset != Asset {
		return invalid(DetailOtherAsset)
	}
	limit := Failure{Code: ExecutionFailed, Detail: DetailLedger, Subject: string(to)}
	if r.l.CheckOpen(Asset, to, to.Held()) != nil {
		return limit
	}
	if _, open := r.l.Account(to.Held()); open && r.l.Check(executeLegs(d)) != nil {
		return limit
	}
	return Failure{}
}

func executeLegs(d *Disbursement) []Leg {
	return []Leg{{TreasuryReserved, d.Body.Destination.Held(), d.Body.Amount}}
}

// tryExecute executes a disbursement after its timelock, or records the failure.
// Retries come at growing intervals, so that a failing one delays no other.
func (r *operation) tryExecute(d *Disbursement) {
	b := r.b
	why := r.checkExecutable(d)
	if why.Code == "" {
		r.execute(d, "")
		return
	}
	if b.height >= d.Grace {
		r.expire(d, EndGrace)
		return
	}
	b.countMatured(d)
	next := *d
	next.Failure = d.Failure.again(why, r.c)
	next.Due = d.Grace
	if why.Next == 0 && why.Detail != DetailFourEyes && why.Detail != DetailContent && why.Detail != DetailBudget {
		next.Failure.Next = b.height + backoff(next.Failure.Attempts)
	}
	if next.Failure.Next != 0 {
		next.Due = min(next.Failure.Next, d.Grace)
	}
	b.stats.lastError, b.stats.lastFailed = next.Failure, d.ID
	r.record(&next, ActFail, "", nil, failureFacts(next.Failure)...)
}

// execute pays a disbursement into the destination's held account.
func (r *operation) execute(d *Disbursement, by string) {
	b, to := r.b, d.Body.Destination
	b.countMatured(d)
	r.l.Open(to, Asset)
	r.l.Open(to.Held(), Asset)
	legs := executeLegs(d)
	r.l.Post(legs)
	b.spent.add(b.epoch(r.c), to, d.Body.Amount)
	b.countInBudgets(b.epoch(r.c), to, d.Body.Amount)
	b.flow(r.c, func(f *Flow) {
		b.stats.executed = b.stats.executed.Add(d.Body.Amount)
		f.Executed = f.Executed.Add(d.Body.Amount)
		f.Executions++
	})
	b.stats.lastSuccess = r.moment()
	lag := uint64(max(r.c.Now-d.Queued.At, 0))
	b.stats.lags, b.stats.lagTotal, b.stats.lagMax = b.stats.lags+1, b.stats.lagTotal+lag, max(b.stats.lagMax, lag)

	next := *d
	next.Status, next.Reserved, next.Executed, next.Failure = Executed, false, r.moment(), Failure{}
	next.Window = b.height + b.epochs(d.Effective.RollbackEpochs)
	next.Due = next.Window
	r.record(&next, ActExecute, by, legs, Field{"window", u64(next.Window)}, Field{"lag_ms", u64(lag)})
}

// countMatured counts a timelock once, at the first attempt after it.
func (b *Book) countMatured(d *Disbursement) {
	if d.Failure.Code == "" {
		b.stats.matured++
	}
}

// finalize moves an executed amount from the held account to the destination. A
// payment to a payee becomes a withdrawal at once, which the committee pays out.
func (r *operation) finalize(d *Disbursement) {
	to := d.Body.Destination
	legs := []Leg{{to.Held(), to, d.Body.Amount}}
	if to.IsPayee() {
		legs = append(legs, Leg{to, Leaving, d.Body.Amount})
	}
	next := *d
	if r.l.Check(legs) != nil {
		next.Failure = d.Failure.again(Failure{Code: ExecutionFailed, Detail: DetailLedger, Subject: string(to)}, r.c)
		next.Failure.Next = r.b.height + backoff(next.Failure.Attempts)
		next.Due = next.Failure.Next
		r.record(&next, ActFail, "", nil, failureFacts(next.Failure)...)
		return
	}
	r.l.Post(legs)
	next.Status, next.Ending, next.Failure = Finalized, EndWindow, Failure{}
	r.record(&next, ActFinalize, "", legs)
	r.b.addFollowUp(followUpWake, &next)
	if !to.IsPayee() {
		return
	}
	w := &Withdrawal{ID: d.ID, Account: to, Amount: d.Body.Amount, Payee: d.Body.Payee}
	r.addWithdrawal(w, "", nil)
	// The bank may have paid it in the part that a recovery has lost.
	if p, paid := r.b.owedLike(d.Body); paid && r.l.Check(p.legs()[1:]) == nil {
		r.markPaid(w, p)
	}
}

// expire ends a disbursement that waited too long.
func (r *operation) expire(d *Disbursement, why string) {
	r.endEarly(d, Expired, ActExpire, "", why)
}

// onGraceOver expires a queued disbursement. It extends the grace instead if only
// dependencies are missing and all of them are under way, since each of them ends
// by itself.
func (r *operation) onGraceOver(d *Disbursement) {
	if d.Reserved && r.dependenciesOpened(d) {
		next := *d
		next.Grace = r.b.height + r.b.epochs(r.b.params.GraceEpochs)
		next.Due = next.Grace
		r.record(&next, ActExtend, "", nil, Field{"until", u64(next.Grace)})
		return
	}
	r.expire(d, EndGrace)
}

// dependenciesOpened reports whether every dependency has at least been opened.
func (r *operation) dependenciesOpened(d *Disbursement) bool {
	r.extraWork += len(d.Body.Deps)
	for _, id := range d.Body.Deps {
		if dep, known := r.b.Get(id); !known || dep.Status == Draft {
			return false
		}
	}
	return true
}

// Execute does at once what the executor would do, and counts as a confirmation
// where four eyes are needed. It does nothing if the disbursement is executed
// already, so a repeated request is harmless and pays nothing.
func (b *Book) Execute(l *Ledger, c Clock, by string, id ID) ([]Effect, *Refusal) {
	d, refused := b.find(id, Timelocked, Executed)
	if refused != nil {
		return nil, refused
	}
	if d.Status == Executed {
		return nil, nil
	}
	if b.Paused() {
		return nil, b.refusePaused()
	}
	r := &operation{b: b, l: l, c: c}
	confirms, refused := r.checkConfirmation(d, by)
	if refused != nil {
		return nil, refused
	}
	if !confirms {
		if b.height < d.Executable {
			return nil, d.refuseTiming(ReasonTimelock, d.Executable)
		}
		if why := r.checkExecutable(d); why.Code != "" {
			return nil, refuse(why.Code, Field{"disbursement", id.String()}, Field{"reason", why.Detail}, Field{"subject", why.Subject})
		}

		r.execute(d, by)
		return r.effects, nil
	}

	next := *d
	next.Confirmed = append(append([]string{}, d.Confirmed...), by)
	r.record(&next, ActConfirm, by, nil, Field{"confirmed", u64(uint64(len(next.Confirmed)))}, Field{"required", "2"})
	switch {
	case b.height < d.Executable || r.needsConfirmation(&next):
	case r.checkExecutable(&next).Code == "":
		r.execute(&next, by)
	default:
		r.tryExecute(&next) // sets a new timer: the old one was at the end of its grace
	}
	return r.effects, nil
}

// checkConfirmation reports whether the principal's request counts as one of the
// two confirmations. It refuses the proposer and anybody who has confirmed already.
func (r *operation) checkConfirmation(d *Disbursement, by string) (bool, *Refusal) {
	if !r.needsConfirmation(d) {
		return false, nil
	}
	reason := ""
	if by == d.Proposer {
		reason = ReasonProposer
	}
	if slices.Contains(d.Confirmed, by) {
		reason = ReasonConfirmed
	}
	if reason != "" {
		return false, refuse(Unauthorized, Field{"reason", reason}, Field{"required", "2"}, Field{"actual", u64(uint64(len(d.Confirmed)))})
	}
	return true, nil
}

// Rollback returns an executed amount from the destination's held account to the
// treasury. The money is still there, so this cannot fail for lack of funds. It is
// allowed during a pause.
func (b *Book) Rollback(l *Ledger, c Clock, by string, id ID, reason string) ([]Effect, *Refusal) {
	d, refused := b.find(id, Executed)
	if refused != nil {
		return nil, refused
	}
	if b.height >= d.Window {
		return nil, d.refuseTiming(ReasonWindowOver, d.Window)
	}
	legs := []Leg{{d.Body.Destination.Held(), Treasury, d.Body.Amount}}
	if refused := l.Check(legs); refused != nil {
		return nil, refused
	}

	r := &operation{b: b, l: l, c: c}
	l.Post(legs)
	b.compensate(c, d.Body.Amount)
	next := *d
	next.Status, next.Ending, next.Failure = RolledBack, EndCommittee, Failure{}
	r.record(&next, ActRollback, by, legs, Field{"reason", reason})
	b.addFollowUp(followUpCancel, &next)
	return r.effects, nil
}
