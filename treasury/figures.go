package treasury

import "cmp"

// keptFlows is the number of epochs with movements that the history keeps.
const keptFlows = 4_096

// Flow is the money that moved in one epoch.
type Flow struct {
	Epoch                          uint64
	Accrued, Executed, Compensated Amount
	Debited                        Amount
	Executions                     uint64
	// At is the time of the last movement, unix ms.
	At int64
	// Current is the treasury's money at the end of the epoch, reserved or free.
	Current Amount
}

// flow changes the figures of the treasury and of the current epoch.
func (b *Book) flow(c Clock, change func(*Flow)) {
	epoch := b.epoch(c)
	f, known := b.history.Get(epoch)
	f.Epoch, f.At = epoch, c.Now
	change(&f)
	f.Current = b.current()
	b.history.Set(epoch, f)
	if !known && b.history.Len() > keptFlows {
		b.history.PopMin()
	}
}

// current returns the money that the treasury must have: everything received less
// everything paid.
func (b *Book) current() Amount {
	return b.stats.accrued.SubWrap(b.stats.executed).AddWrap(b.stats.compensated).SubWrap(b.stats.debited)
}

// Accrue records money that the caller posted into the treasury's account: a
// deposit, or fees that can no longer be disputed.
func (b *Book) Accrue(c Clock, amount Amount) {
	b.flow(c, func(f *Flow) {
		b.stats.accrued = b.stats.accrued.Add(amount)
		f.Accrued = f.Accrued.Add(amount)
	})
	b.startSweep()
}

// compensate records money that came back from a disbursement, and offers it to others.
func (b *Book) compensate(c Clock, amount Amount) {
	b.flow(c, func(f *Flow) {
		b.stats.compensated = b.stats.compensated.Add(amount)
		f.Compensated = f.Compensated.Add(amount)
	})
	b.startSweep()
}

// History yields the epochs with movements below an epoch, the newest first. Before
// 0 means all epochs.
func (b *Book) History(before uint64, yield func(Flow) bool) {
	before = cmp.Or(before, 1<<64-1)
	b.history.Descend(before, func(epoch uint64, f Flow) bool {
		return epoch >= before || yield(f)
	})
}

// HistorySince returns the time from which the history is complete, or 0 if it never was long enough to
// forget an epoch.
func (b *Book) HistorySince() int64 {
	if b.history.Len() < keptFlows {
		return 0
	}
	_, oldest, _ := b.history.Min()
	return oldest.At
}

// Size returns the number of disbursements, withdrawals and epochs in the book.
func (b *Book) Size() int { return b.rows.Len() + b.withdrawals.Len() + b.history.Len() }

// Balance is the treasury's money: Initial + Accrued - Executed + Compensated - Debited =
// Current, and Reserved + Free = Current. Held is with destinations and can still
// be rolled back. Leaving is on its way out of the ledger. SetAside is what the treasury owes for lost
// payouts and debits: disbursements reserve only free money beyond it.
type Balance struct {
	Initial, Accrued, Executed, Compensated Amount
	Current, Reserved, Free                 Amount
	Held, Leaving                           Amount
	Debited, SetAside                       Amount
}

// Balance computes the figures.
func (b *Book) Balance() Balance {
	current := b.current()
	return Balance{
		Accrued: b.stats.accrued, Executed: b.stats.executed, Compensated: b.stats.compensated,
		Current: current, Reserved: b.reserved, Free: current.SubWrap(b.reserved),
		Held: b.amounts[Executed], Leaving: b.leaving, Debited: b.stats.debited, SetAside: b.SetAside(),
	}
}

// Limits of overdue disbursements, and of the epochs in which they are exceeded.
const (
	stallAbove, stallEpochs = 100, 3
	warnAbove, warnEpochs   = 50, 2
)

// updateOverdue checks once an epoch how many disbursements are overdue.
func (b *Book) updateOverdue(c Clock) {
	epoch := b.epoch(c) + 1
	if epoch == b.stats.overdueEpoch {
		return
	}
	b.stats.overdueEpoch = epoch
	n := b.Overdue(stallAbove + 1)
	since := func(at *uint64, over bool) {
		if !over {
			*at = 0
		} else if *at == 0 {
			*at = epoch
		}
	}
	since(&b.stats.warnedSince, n > warnAbove)
	since(&b.stats.stalledSince, n > stallAbove)
}

// Overdue counts the disbursements whose timelock and scheduled epoch are over, up
// to a limit.
func (b *Book) Overdue(limit int) int {
	if key, _, ok := b.executable.Min(); !ok || first(key) > b.height {
		return 0 // as in most ticks, which then allocate nothing
	}
	n := 0
	b.executable.Scan(func(key string, _ struct{}) bool {
		if first(key) > b.height || n == limit {
			return false
		}
		n++
		return true
	})
	return n
}

// OldestOverdue returns the disbursement that has waited longest for its execution.
func (b *Book) OldestOverdue() (*Disbursement, bool) {
	key, _, ok := b.executable.Min()
	if !ok || first(key) > b.height {
		return nil, false
	}
	return b.at(key), true
}

// Health is the condition of the executor.
type Health struct {
	Overdue          int
	Warning, Stalled bool
	LastTick         Moment
	LastSuccess      Moment
	LastError        Failure
	LastFailed       ID
	Matured          uint64 // timelocks that have ended so far
	Executed         uint64 // disbursements executed so far
	LagTotal, LagMax uint64 // ms between queued and executed, of these
}

// Health returns the condition of the executor.
func (b *Book) Health() Health {
	f := b.stats
	lasts := func(since, epochs uint64) bool { return since != 0 && f.overdueEpoch-since >= epochs }
	return Health{
		Overdue: b.Overdue(b.executable.Len()), Warning: lasts(f.warnedSince, warnEpochs), Stalled: lasts(f.stalledSince, stallEpochs),
		LastTick: f.lastTick, LastSuccess: f.lastSuccess, LastError: f.lastError, LastFailed: f.lastFailed,
		Matured: f.matured, Executed: f.lags, LagTotal: f.lagTotal, LagMax: f.lagMax,
	}
}

// Count returns the number of disbursements with a status, and the sum of their
// amounts.
func (b *Book) Count(s Status) (uint64, Amount) { return b.counts[s], b.amounts[s] }
