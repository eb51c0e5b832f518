package treasury

import "slices"

// reserve tries to reserve the amount of a queued disbursement. Without enough free
// money the disbursement waits, and smaller ones may overtake it.
func (r *operation) reserve(d *Disbursement) {
	next := *d
	if !r.canReserve(d) {
		next.Failure = d.Failure.again(Failure{Code: InsufficientFunds, Detail: DetailFree, Subject: string(Treasury)}, r.c)
		if next.Failure.Attempts > 1 {
			r.b.store(&next) // only the first failed attempt gets a receipt
			return
		}
		r.record(&next, ActFail, "", nil, failureFacts(next.Failure)...)
		return
	}
	next.Reserved, next.Failure = true, Failure{}
	legs := []Leg{{Treasury, TreasuryReserved, d.Body.Amount}}
	r.l.Post(legs)
	r.record(&next, ActReserve, "", legs)
	r.startTimelock(&next)
}

// canReserve reports whether the free money covers a disbursement and what the treasury has set aside. The bank may
// have paid this very disbursement, so one owed payout like it does not count.
func (r *operation) canReserve(d *Disbursement) bool {
	need := r.b.SetAside()
	if _, paid := r.b.owedLike(d.Body); !paid || !r.b.rules2 {
		need = need.Add(d.Body.Amount)
	}
	return r.free().Cmp(need) >= 0
}

// free returns the treasury's money that is not reserved.
func (r *operation) free() Amount { return r.l.balance(Treasury) }

// startTimelock starts the timelock of a queued disbursement once its amount is
// reserved and every dependency is finalized.
func (r *operation) startTimelock(d *Disbursement) {
	if !d.Reserved || !r.dependenciesFinalized(d) {
		return
	}
	b := r.b
	next := *d
	next.Status, next.Timelocked = Timelocked, r.moment()
	next.Executable = b.height + max(b.epochs(d.Effective.TimelockEpochs), b.untilEpoch(r.c, d.Body.ScheduledEpoch))
	next.Grace = next.Executable + b.epochs(b.params.GraceEpochs)
	next.Due = next.Executable
	r.record(&next, ActTimelock, "", nil, Field{"executable", u64(next.Executable)})
}

// dependenciesFinalized reports whether every dependency is finalized.
func (r *operation) dependenciesFinalized(d *Disbursement) bool {
	r.extraWork += len(d.Body.Deps)
	return !slices.ContainsFunc(d.Body.Deps, r.b.unfinalized)
}

func (b *Book) unfinalized(id ID) bool {
	d, known := b.Get(id)
	return !known || d.Status != Finalized
}

// Queue advances one disbursement without waiting for the next Tick: it counts an ended
// vote, reserves the amount and starts the timelock. Repeating it is harmless.
func (b *Book) Queue(l *Ledger, c Clock, id ID) ([]Effect, *Refusal) {
	d, refused := b.find(id, Voting, Queued, Timelocked)
	if refused != nil {
		return nil, refused
	}
	if b.Paused() {
		return nil, b.refusePaused()
	}
	r := &operation{b: b, l: l, c: c}
	if d.Status == Voting {
		if b.height < d.Due {
			return nil, d.refuseTiming(ReasonVoteOpen, d.Due)
		}

		r.count(d)
		return r.effects, nil
	}
	if d.lacksFunds() && !r.canReserve(d) {
		refused := refuse(InsufficientFunds, Field{"account", string(Treasury)}, Field{"balance", r.free().String()}, Field{"needed", d.Body.Amount.String()})
		if owed := b.SetAside(); !owed.IsZero() {
			refused.Fields = append(refused.Fields, Field{"owed", owed.String()})
		}
		return nil, refused
	}

	if d.lacksFunds() {
		r.reserve(d)
	} else if d.Status == Queued {
		r.startTimelock(d)
	}
	return r.effects, nil
}

// sweep offers free money to waiting disbursements, oldest first, a few in each
// Apply.
type sweep struct {
	active, again bool
	cursor        string // key in unfunded
}

// startSweep starts a sweep after money became free.
func (b *Book) startSweep() {
	switch {
	case b.unfunded.Len() == 0:
	case b.sweep.active:
		b.sweep.again = true
	default:
		b.sweep = sweep{active: true}
	}
}

// sweepOne offers money to the next disbursement. The sweep ends when none is left,
// or when the free money does not cover even the smallest one.
func (r *operation) sweepOne() {
	b := r.b
	smallest, _, any := b.bySize.Min()
	if free := r.free(); !any || pair(free.Hi, free.Lo) < smallest[:16] {
		b.sweep = sweep{}
		return
	}
	key, _, found := b.unfunded.Ceiling(b.sweep.cursor + "\x00") // the first key after the cursor
	if !found {
		b.sweep = sweep{active: b.sweep.again}
		return
	}
	b.sweep.cursor = key
	r.reserve(b.at(key))
}

func failureFacts(f Failure) []Field {
	facts := []Field{{"code", string(f.Code)}, {"detail", f.Detail}}
	if f.Subject != "" {
		facts = append(facts, Field{"subject", f.Subject})
	}
	facts = append(facts, Field{"attempts", u64(uint64(f.Attempts))})
	if f.Next != 0 {
		facts = append(facts, Field{"next", u64(f.Next)})
	}
	return facts
}
