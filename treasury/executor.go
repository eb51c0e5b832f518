package treasury

// Kinds of follow-ups. Cancellations come first.
const (
	followUpCancel = 1 // cancels the dependents
	followUpWake   = 2 // resumes the dependents
)

// followUp is the pending effect of an ended disbursement on its dependents. They
// are handled one after another in the order of their proposals.
type followUp struct {
	id     ID
	cursor uint64 // sequence of the last handled dependent
}

// addFollowUp adds a follow-up if the disbursement has dependents.
func (b *Book) addFollowUp(kind byte, d *Disbursement) {
	if _, any := b.dependent(d.ID, 0); any {
		b.followUps.Set(statusKey(Status(kind), d.Sequence), followUp{id: d.ID})
	}
}

// hasFollowUp reports whether an ended disbursement still affects dependents.
func (b *Book) hasFollowUp(d *Disbursement) bool {
	_, cancels := b.followUps.Get(statusKey(followUpCancel, d.Sequence))
	_, wakes := b.followUps.Get(statusKey(followUpWake, d.Sequence))
	return cancels || wakes
}

// dependent returns the next voting or queued dependent of a disbursement.
func (b *Book) dependent(id ID, after uint64) (*Disbursement, bool) {
	key, _, ok := b.dependents.Ceiling(dependentKey(id, after+1))
	if !ok || key[:len(id)] != string(id[:]) {
		return nil, false
	}
	return b.at(key), true
}

// Tick handles about as many due items as the budget allows, and returns their
// number. Rules compare heights only, so it does not matter which of several calls
// at one height handles an item.
func (b *Book) Tick(l *Ledger, c Clock, budget int) ([]Effect, int) {
	if b.Paused() {
		return nil, 0
	}
	r := &operation{b: b, l: l, c: c}
	b.stats.lastTick = r.moment()
	used := 0
	for used < budget && r.doNext() {
		used += 1 + r.extraWork/extraPerItem
		r.extraWork = 0
	}
	b.updateOverdue(c)
	return r.effects, used
}

// extraPerItem is how many checked dependencies or deleted votes cost as much as
// one item.
const extraPerItem = 32

// doNext handles the next due item, if there is one.
func (r *operation) doNext() bool {
	b := r.b
	if key, f, ok := b.followUps.Min(); ok {
		r.doFollowUp(key, f)
		return true
	}
	if key, _, ok := b.timers.Min(); ok && first(key) <= b.height {
		r.onTimer(b.at(key))
		return true
	}
	if b.sweep.active {
		r.sweepOne()
		return true
	}
	return false
}

// onTimer handles the timer of a disbursement by its status.
func (r *operation) onTimer(d *Disbursement) {
	switch d.Status {
	case Draft:
		r.expire(d, EndUnopened)
	case Voting:
		r.count(d)
	case Queued:
		r.onGraceOver(d)
	case Timelocked:
		r.tryExecute(d)
	case Executed:
		r.finalize(d)
	default:
		panic("treasury: an ended disbursement has a timer")
	}
}

// doFollowUp handles one dependent.
func (r *operation) doFollowUp(key string, f followUp) {
	b := r.b
	d, ok := b.dependent(f.id, f.cursor)
	if !ok {
		b.followUps.Delete(key)
		return
	}
	f.cursor = d.Sequence
	b.followUps.Set(key, f)
	if Status(key[0]) == followUpWake {
		if d.Status == Queued {
			r.startTimelock(d)
		}
		return
	}
	failed := *d
	failed.Failure = d.Failure.again(Failure{Code: StaleDependency, Detail: DetailEnded, Subject: f.id.String()}, r.c)
	r.endEarly(&failed, Cancelled, ActCancel, "", EndError, failureFacts(failed.Failure)...)
}

// DueNow reports whether Tick has anything to do at the current height.
func (b *Book) DueNow() bool {
	due, ok := b.NextDue()
	return ok && due <= b.height
}

// NextDue returns the treasury height of the next due item. There is none during a
// pause.
func (b *Book) NextDue() (uint64, bool) {
	if b.Paused() {
		return 0, false
	}
	if b.followUps.Len() > 0 || b.sweep.active {
		return b.height, true
	}
	key, _, ok := b.timers.Min()
	if !ok {
		return 0, false
	}
	return first(key), true
}
