package treasury

import "github.com/tallyvault/tallyvault/internal/row"

// coder describes each row of the book and the ledger once, for writing and for reading.
type coder struct{ row.Coder }

func (c *coder) id(v *ID) { c.Bytes(v[:]) }

func (c *coder) moment(vs ...*Moment) {
	for _, v := range vs {
		c.I64(&v.At)
		c.U64(&v.Height)
	}
}

func (c *coder) terms(t *Terms) {
	row.Each(&c.Coder, row.Long, &t.Quorums, MaxQuorums, func(f *Quorum) { c.Text(&f.House); c.U32(&f.Ppm) })
	c.U64(&t.VoteEpochs, &t.TimelockEpochs, &t.RollbackEpochs)
	if c.Reading() {
		*t = t.synced()
	}
}

func (c *coder) body(b *Body) {
	c.Text(&b.Title)
	c.Text(&b.Summary)
	c.Text((*string)(&b.Destination))
	c.Text(&b.Payee)
	c.Amount(&b.Amount)
	c.Text(&b.Memo)
	row.Each(&c.Coder, row.Long, &b.Deps, MaxDeps, c.id)
	c.U64(&b.ScheduledEpoch)
	row.Each(&c.Coder, row.Long, &b.Expected, MaxExpected, func(e *ExpectedReceipt) { c.Text(&e.Account); c.Amount(&e.Amount) })
	c.terms(&b.Terms)
}

func (c *coder) failure(f *Failure) {
	c.Text((*string)(&f.Code))
	if f.Code == "" {
		return
	}
	c.Text(&f.Detail)
	c.Text(&f.Subject)
	c.U32(&f.Attempts)
	c.I64(&f.First)
	c.I64(&f.Last)
	c.U64(&f.Next)
}

func (c *coder) disbursement(d *Disbursement) {
	c.U64(&d.Sequence)
	c.id(&d.ID)
	c.Text(&d.Proposer)
	c.U8((*uint8)(&d.Status))
	if d.Status.Live() {
		c.body(&d.Body)
		c.terms(&d.Effective)
		c.U64(&d.roll)
		c.Flag(&d.Reserved)
		row.Each(&c.Coder, row.Long, &d.Confirmed, 2, func(name *string) { c.Text(name) })
		c.U64(&d.Due, &d.Executable, &d.Grace, &d.Window)
	} else {
		c.Text(&d.Body.Title)
		c.Text((*string)(&d.Body.Destination))
		c.Amount(&d.Body.Amount)
	}
	c.Bytes(d.Content[:])
	c.U64(&d.Source, &d.Steps)
	row.Each(&c.Coder, row.Long, &d.Tallies, MaxQuorums, func(t *Tally) {
		c.Text(&t.House)
		c.U32(&t.Ppm)
		c.U64(&t.Total, &t.Approve, &t.Reject)
	})
	c.moment(&d.Proposed, &d.Opened, &d.Queued, &d.Timelocked, &d.Executed, &d.Ended)
	c.failure(&d.Failure)
	c.Text(&d.Ending)
}

func (c *coder) withdrawal(w *Withdrawal) {
	c.id(&w.ID)
	c.U64(&w.Sequence)
	c.Text((*string)(&w.Account))
	c.Amount(&w.Amount)
	c.Text(&w.Payee)
	c.U8((*uint8)(&w.State))
	c.Text(&w.Reference)
	c.U32(&w.Payouts)
	c.U64(&w.Steps)
	c.moment(&w.Requested, &w.Changed)
	c.Tail(func() { c.Text(&w.Taken.By, &w.Taken.Document) })
}

func (c *coder) lostPayout(p *LostPayout) {
	c.id(&p.ID)
	c.Text((*string)(&p.Account))
	c.Amount(&p.Amount)
	c.Text(&p.Payee)
	c.Text(&p.Reference)
	c.Text(&p.By)
	c.moment(&p.Recorded)
	c.Tail(func() {
		t := &p.Correction
		c.Text(&t.Payer, &t.Market, &t.Meter)
		c.U64(&t.Settlement, &t.Dispute, &t.Units)
	})
}

func (c *coder) params(p *Params) {
	c.U64(&p.EpochBlocks, &p.GraceEpochs)
	c.Amount(&p.EpochCap, &p.DestinationCap, &p.FourEyesAbove)
	row.Each(&c.Coder, row.Long, &p.Brackets, MaxBrackets, func(b *Bracket) { c.Amount(&b.From); c.terms(&b.Terms) })
}

// scalars are the book's single values.
func (c *coder) scalars(b *Book) {
	c.params(&b.params)
	c.Flag(&b.paused.treasury)
	c.Flag(&b.paused.all)
	f := &b.stats
	c.U64(&b.height, &b.sequence, &b.withdrawn)
	c.Amount(&f.accrued, &f.executed, &f.compensated)
	c.U64(&f.warnedSince, &f.stalledSince, &f.overdueEpoch)
	c.moment(&f.lastTick, &f.lastSuccess)
	c.failure(&f.lastError)
	c.id(&f.lastFailed)
	c.U64(&f.matured, &f.lags, &f.lagTotal, &f.lagMax)
	for s := Finalized; s < statuses; s++ {
		c.U64(&f.forgotten[s].count)
		c.Amount(&f.forgotten[s].amount)
	}
	c.Flag(&b.sweep.active)
	c.Flag(&b.sweep.again)
	c.Text(&b.sweep.cursor)
	c.U64(&b.spent.epoch)
	c.Amount(&b.spent.total)
	c.Tail(func() { c.Amount(&f.debited) })
}

func (c *coder) budget(g *Budget) {
	c.Text((*string)(&g.Destination))
	c.Amount(&g.Amount)
	c.U64(&g.Epochs)
	row.Each(&c.Coder, row.Long, &g.sums, MaxBudgetEpochs, func(s *epochSum) { c.U64(&s.epoch); c.Amount(&s.amount) })
}

func (c *coder) account(a *Account) {
	c.ShortText((*string)(&a.ID), &a.Asset)
	c.Amount(&a.Debits, &a.Credits)
}
