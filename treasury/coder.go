package treasury

import (
	"errors"
	"fmt"

	"golang.org/x/crypto/cryptobyte"
	"lukechampine.com/uint128"
)

// coder writes rows if it has a builder, and reads them otherwise. One description
// per row serves both directions, so they cannot differ. Writing never changes the
// values, since the image of a copy shares rows with the live book.
type coder struct {
	w   *cryptobyte.Builder
	r   cryptobyte.String
	err error
}

var errShort = errors.New("the row is incomplete")

func (c *coder) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

func (c *coder) need(ok bool) {
	if !ok {
		c.fail(errShort)
	}
}

func (c *coder) u8(v *uint8) {
	if c.w != nil {
		c.w.AddUint8(*v)
		return
	}
	c.need(c.r.ReadUint8(v))
}

func (c *coder) u32(v *uint32) {
	if c.w != nil {
		c.w.AddUint32(*v)
		return
	}
	c.need(c.r.ReadUint32(v))
}

func (c *coder) u64(vs ...*uint64) {
	for _, v := range vs {
		if c.w != nil {
			c.w.AddUint64(*v)
		} else {
			c.need(c.r.ReadUint64(v))
		}
	}
}

func (c *coder) i64(v *int64) {
	n := uint64(*v)
	c.u64(&n)
	if c.w == nil {
		*v = int64(n)
	}
}

func (c *coder) flag(v *bool) {
	var n uint8
	if *v {
		n = 1
	}
	c.u8(&n)
	if n > 1 {
		c.fail(fmt.Errorf("%d is neither true nor false", n))
	}
	if c.w == nil {
		*v = n == 1
	}
}

func (c *coder) amount(vs ...*Amount) {
	for _, v := range vs {
		hi, lo := v.Hi, v.Lo
		c.u64(&hi, &lo)
		if c.w == nil {
			*v = uint128.New(lo, hi)
		}
	}
}

func (c *coder) bytes32(v *[32]byte) {
	if c.w != nil {
		c.w.AddBytes(v[:])
		return
	}
	c.need(c.r.CopyBytes(v[:]))
}

// text has two bytes of length before it.
func (c *coder) text(v *string) {
	if c.w != nil {
		c.w.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes([]byte(*v)) })
		return
	}
	var raw cryptobyte.String
	c.need(c.r.ReadUint16LengthPrefixed(&raw))
	*v = string(raw)
}

// each codes a list after two bytes with its count. Nil and empty are the same.
func each[T any](c *coder, list *[]T, most int, one func(*T)) {
	n := uint32(len(*list))
	if c.w != nil {
		c.w.AddUint16(uint16(n))
		for i := range *list {
			one(&(*list)[i])
		}
		return
	}
	var count uint16
	c.need(c.r.ReadUint16(&count))
	if int(count) > most {
		c.fail(fmt.Errorf("a list of %d exceeds the limit of %d", count, most))
		return
	}
	for range count {
		if c.err != nil {
			return
		}
		var v T
		one(&v)
		*list = append(*list, v)
	}
}

func (c *coder) end() error {
	if c.err == nil && !c.r.Empty() {
		c.err = fmt.Errorf("the row has %d extra bytes", len(c.r))
	}
	return c.err
}

func (c *coder) id(v *ID) { c.bytes32((*[32]byte)(v)) }

func (c *coder) moment(vs ...*Moment) {
	for _, v := range vs {
		c.i64(&v.At)
		c.u64(&v.Height)
	}
}

func (c *coder) terms(t *Terms) {
	each(c, &t.Quorums, MaxQuorums, func(f *Quorum) { c.text(&f.House); c.u32(&f.Ppm) })
	c.u64(&t.VoteEpochs, &t.TimelockEpochs, &t.RollbackEpochs)
	if c.w == nil {
		*t = t.synced()
	}
}

func (c *coder) body(b *Body) {
	c.text(&b.Title)
	c.text(&b.Summary)
	c.text((*string)(&b.Destination))
	c.text(&b.Payee)
	c.amount(&b.Amount)
	c.text(&b.Memo)
	each(c, &b.Deps, MaxDeps, c.id)
	c.u64(&b.ScheduledEpoch)
	each(c, &b.Expected, MaxExpected, func(e *ExpectedReceipt) { c.text(&e.Account); c.amount(&e.Amount) })
	c.terms(&b.Terms)
}

func (c *coder) failure(f *Failure) {
	c.text((*string)(&f.Code))
	if f.Code == "" {
		return
	}
	c.text(&f.Detail)
	c.text(&f.Subject)
	c.u32(&f.Attempts)
	c.i64(&f.First)
	c.i64(&f.Last)
	c.u64(&f.Next)
}

func (c *coder) disbursement(d *Disbursement) {
	c.u64(&d.Sequence)
	c.id(&d.ID)
	c.text(&d.Proposer)
	c.u8((*uint8)(&d.Status))
	if d.Status.Live() {
		c.body(&d.Body)
		c.terms(&d.Effective)
		c.u64(&d.roll)
		c.flag(&d.Reserved)
		each(c, &d.Confirmed, 2, c.text)
		c.u64(&d.Due, &d.Executable, &d.Grace, &d.Window)
	} else {
		c.text(&d.Body.Title)
		c.text((*string)(&d.Body.Destination))
		c.amount(&d.Body.Amount)
	}
	c.bytes32(&d.Content)
	c.u64(&d.Source, &d.Steps)
	each(c, &d.Tallies, MaxQuorums, func(t *Tally) {
		c.text(&t.House)
		c.u32(&t.Ppm)
		c.u64(&t.Total, &t.Approve, &t.Reject)
	})
	c.moment(&d.Proposed, &d.Opened, &d.Queued, &d.Timelocked, &d.Executed, &d.Ended)
	c.failure(&d.Failure)
	c.text(&d.Ending)
}

func (c *coder) withdrawal(w *Withdrawal) {
	c.id(&w.ID)
	c.u64(&w.Sequence)
	c.text((*string)(&w.Account))
	c.amount(&w.Amount)
	c.text(&w.Payee)
	c.u8((*uint8)(&w.State))
	c.text(&w.Reference)
	c.u32(&w.Payouts)
	c.u64(&w.Steps)
	c.moment(&w.Requested, &w.Changed)
}

func (c *coder) lostPayout(p *LostPayout) {
	c.id(&p.ID)
	c.text((*string)(&p.Account))
	c.amount(&p.Amount)
	c.text(&p.Payee)
	c.text(&p.Reference)
	c.text(&p.By)
	c.moment(&p.Recorded)
}

func (c *coder) params(p *Params) {
	c.u64(&p.EpochBlocks, &p.GraceEpochs)
	c.amount(&p.EpochCap, &p.DestinationCap, &p.FourEyesAbove)
	each(c, &p.Brackets, MaxBrackets, func(b *Bracket) { c.amount(&b.From); c.terms(&b.Terms) })
}

// scalars are the book's single values.
func (c *coder) scalars(b *Book) {
	c.params(&b.params)
	c.flag(&b.paused.treasury)
	c.flag(&b.paused.all)
	f := &b.stats
	c.u64(&b.height, &b.sequence, &b.withdrawn)
	c.amount(&f.accrued, &f.executed, &f.compensated)
	c.u64(&f.warnedSince, &f.stalledSince, &f.overdueEpoch)
	c.moment(&f.lastTick, &f.lastSuccess)
	c.failure(&f.lastError)
	c.id(&f.lastFailed)
	c.u64(&f.matured, &f.lags, &f.lagTotal, &f.lagMax)
	for s := Finalized; s < statuses; s++ {
		c.u64(&f.forgotten[s].count)
		c.amount(&f.forgotten[s].amount)
	}
	c.flag(&b.sweep.active)
	c.flag(&b.sweep.again)
	c.text(&b.sweep.cursor)
	c.u64(&b.spent.epoch)
	c.amount(&b.spent.total)
}
