package oracle

import (
	"fmt"

	"github.com/tallyvault/tallyvault/internal/row"
)

// coder describes each row of the image once, for writing and for reading. It checks single fields;
// the loaders check how they fit together.
type coder struct {
	row.Coder
	tag uint8
	key string // of a reader: the row's position in the order of rows
}

func (c *coder) id(vs ...*string) {
	c.ShortText(vs...)
	for _, v := range vs {
		if c.Reading() && !ValidID(*v) {
			c.Fail(fmt.Errorf("%q is not an id", *v))
		}
	}
}

// market codes the parameters of a market. Its id is part of the row's key.
func (c *coder) market(m *Market, id string) {
	c.ShortText(&m.Noun, &m.Unit)
	c.U64(&m.UnitPrice)
	c.ShortText(&m.Asset)
	c.U32(&m.FeeBps)
	c.I64(&m.SkewMs, &m.MaxReadingAgeMs, &m.MaxGapMs)
	c.U32(&m.DeviationPpm, &m.QuorumThresholdPpm)
	c.U64(&m.ExpiryBlocks, &m.DisputeWindowBlocks, &m.BatchIntervalBlocks, &m.DisputeBond)
	c.U32(&m.DisputeEpochs, &m.SlashingRateBps, &m.MaxPendingPerMeter, &m.MaxLiveReadings)
	c.ShortText(&m.Mode, &m.Stage)
	if !c.Reading() {
		return
	}
	m.ID = id
	if refused := m.Validate(); refused != nil {
		c.Fail(fmt.Errorf("market row: %w", refused))
	}
}

// book codes a market with its counters and the changes of its row.
func (c *coder) book(b *book) {
	c.id(&b.row.ID)
	c.market(&b.row, b.row.ID)
	c.U64(&b.newest, &b.lastNumber, &b.lastSettlement, &b.lastDispute, &b.since)
	c.I64(&b.liveSince)
	changed := b.previous != nil
	if c.Flag(&changed); changed && c.Reading() {
		b.previous = new(Market)
	}
	if changed {
		c.market(b.previous, b.row.ID)
	}
	row.Each(&c.Coder, row.Short, &b.prices, MaxPrices, func(p *priceSince) { c.I64(&p.since); c.U64(&p.unitPrice); c.U32(&p.feeBps) })
}

func (c *coder) member(m *Member) {
	c.id(&m.Oracle)
	c.U64(&m.Weight)
}

func (c *coder) electorate(e *Electorate) {
	c.U64(&e.Number, &e.Epoch)
	c.U32(&e.ThresholdPpm)
	row.Each(&c.Coder, row.Short, &e.Members, MaxOracles, c.member)
}

func (c *coder) provider(p *Provider) {
	c.id(&p.ID)
	c.Flag(&p.Active)
	c.U64(&p.Reputation.Epoch)
	for _, n := range p.Reputation.counters() {
		c.U64(&n.Successes, &n.Failures)
		c.Require(n.Successes <= maxCount && n.Failures <= maxCount, "a counter is out of range")
	}
}

func (c *coder) meter(m *meterRow) {
	spec := m.spec
	c.id(&spec.id, &spec.market, &spec.provider, &spec.payer)
	c.U64(&spec.capacity)
	c.I64(&spec.intervalMs, &spec.countsFrom)
	c.U8(&spec.decimals)
	c.Flag(&m.hasBase)
	c.point(&m.base)
	c.U64(&m.remainder)
	c.U32(&m.feeRemainder)
	c.U64(&m.uncredited)
	c.I64(&m.rebasedAt)
	c.U64(&m.forgone, &m.refund.units, &m.refund.unitPrice)
	c.U32(&m.refund.feeBps)
	c.Flag(&m.refund.rehearsal)
	c.Tail(func() {
		c.I64(&spec.until)
		c.U64(&spec.highest)
		c.Flag(&m.fresh, &m.refund.waiting)
		c.Tail(func() { c.U64(&m.refund.rest) })
	})
}

func (c *coder) point(p *point) {
	c.U64(&p.register, &p.excluded)
	c.I64(&p.measuredAt)
	c.Require(p.excluded <= p.register && p.measuredAt >= 0 && p.measuredAt <= maxUnixMs, "a base is out of range")
}

// identities codes a chunk from its first number on, with the mask of the superseded readings.
func (c *coder) identities(first *uint64, run *[]Identity, superseded *uint64) {
	c.U64(first)
	row.Each(&c.Coder, row.Short, run, chunkSize, func(id *Identity) { c.Bytes(id[:]) })
	c.U64(superseded)
}

// reading codes a live reading. Empty details and a nil pointer mean the same and have one encoding.
func (c *coder) reading(l *liveRow) {
	sub := l.sub
	c.U64(&sub.number)
	c.Bytes(sub.identity[:])
	c.id(&sub.meter.id)
	c.U64(&sub.register)
	c.I64(&sub.measuredAt, &sub.issuedAt, &sub.acceptedAt)
	c.U64(&sub.acceptedHeight, &sub.expires, &sub.electorate)
	c.ShortText(&sub.quality.ClockSync, &sub.quality.MeterStatus)
	c.U64(&l.accept, &l.reject)
	c.Flag(&l.decided)
	var d voteDetails
	if l.details != nil {
		d = *l.details
	}
	c.U64(&d.equivocal)
	row.Each(&c.Coder, row.Short, &d.values, MaxOracles, func(v *Observed) { c.U8(&v.Member); c.U64(&v.Register) })
	row.Each(&c.Coder, row.Short, &d.exclusions, MaxOracles, func(x *StatedExclusion) {
		c.U8(&x.Member)
		c.U64(&x.Total)
		if c.ShortText(&x.Reason); !ValidExclusionReason(x.Reason) {
			c.Fail(fmt.Errorf("%q is no reason for an exclusion", x.Reason))
		}
	})
	if c.Reading() && (d.equivocal != 0 || d.values != nil || d.exclusions != nil) {
		l.details = d.copied()
	}
}

func (c *coder) settlement(set *Settlement) {
	c.id(&set.Market)
	c.U64(&set.Number)
	c.id(&set.Meter, &set.Provider, &set.Payer)
	c.ShortText(&set.Asset)
	c.Bytes(set.Root[:])
	c.U64(&set.Count, &set.FromNumber, &set.ToNumber, &set.FromRegister, &set.ToRegister, &set.Delta, &set.ExcludedBefore, &set.ExcludedAfter)
	c.I64(&set.FromMeasuredAt, &set.ToMeasuredAt)
	c.U64(&set.UnitPrice, &set.RemainderBefore, &set.RemainderAfter, &set.Height, &set.ReleaseHeight)
	c.Amount(&set.Gross, &set.Fee, &set.Net)
	c.U8(&set.Decimals)
	c.U32(&set.FeeBps, &set.FeeRemainderBefore, &set.FeeRemainderAfter)
	c.Flag(&set.Rehearsal)
	c.part(&set.Disputed)
	c.part(&set.Refunded)
	c.U64(&set.FoundOwed, &set.Reclaimed)
	c.U32(&set.Disputes)
	c.U8(&set.Agreements)
	c.Flag(&set.Released, &set.Suspended)
	c.U64(&set.Restores)
	c.Tail(func() { c.Flag(&set.Agreed) })
}

func (c *coder) part(p *Part) {
	c.U64(&p.Units)
	c.Amount(&p.Gross, &p.Fee)
}

// span codes the span of a meter, with its readings in order of measuring.
func (c *coder) span(meter *string, sp *span, readings *[]CreditedReading) {
	c.id(meter)
	c.U64(&sp.unitPrice)
	c.U32(&sp.feeBps)
	c.Flag(&sp.rehearsal)
	c.U64(&sp.electorate)
	c.point(&sp.from)
	c.U64(&sp.settles)
	row.Each(&c.Coder, row.Long, readings, MaxSpan, func(r *CreditedReading) {
		c.U64(&r.Number)
		c.Bytes(r.Identity[:])
		c.U64(&r.Accepted, &r.Excluded, &r.ExcludedBy)
		c.ShortText(&r.Reason)
	})
	c.Tail(func() {
		c.Flag(&sp.agreed)
		c.Tail(func() {
			c.Flag(&sp.varies)
			if sp.varies {
				c.Amount(&sp.value)
			}
		})
	})
}

func (c *coder) series(e *Series) {
	c.I64(&e.Start)
	c.U64(&e.Highest)
	c.steps(&e.Steps, MaxSteps, e.Start)
	row.Each(&c.Coder, row.Short, &e.Votes, MaxOracles, func(v *PriceVote) {
		c.id(&v.Oracle)
		c.steps(&v.Steps, MaxStepsPerCommand, e.PricedUntil())
	})
}

// steps codes the steps that follow a time.
func (c *coder) steps(steps *[]Step, most int, after int64) {
	row.Each(&c.Coder, row.Long, steps, most, func(s *Step) {
		c.I64(&s.Until)
		c.U64(&s.UnitPrice)
		c.Require(s.Until > after && s.Until <= maxUnixMs && s.UnitPrice <= maxUnitPrice, "a step is out of range")
		after = s.Until
	})
}

func (c *coder) record(o *OracleRecord) {
	c.id(&o.Oracle)
	c.U64(&o.InTime, &o.Late, &o.Outvoted, &o.Silent, &o.Equivocations, &o.Highest, &o.Contradicted)
}

func (c *coder) dispute(d *Dispute) {
	c.id(&d.Market)
	c.U64(&d.Number, &d.Settlement)
	c.id(&d.Opener)
	c.ShortText(&d.Reason)
	c.part(&d.Part)
	c.Amount(&d.Bond)
	c.U32(&d.SlashingBps)
	c.Flag(&d.ProviderAgrees, &d.PayerAgrees)
	c.I64(&d.OpenedAt)
	c.U64(&d.Opened, &d.Overdue, &d.Ends)
}

func (c *coder) agreement(a *Agreement) {
	c.id(&a.Payer, &a.Provider)
	c.U64(&a.Version)
	c.Bytes(a.Document[:])
	c.Amount(&a.Used)
	row.Each(&c.Coder, row.Short, &a.Lines, MaxLines, func(l *Line) { c.id(&l.Market); c.I64(&l.From, &l.Until); c.Flag(&l.Priced); c.U64(&l.UnitPrice) })
	row.Each(&c.Coder, row.Short, &a.Ceilings, MaxCeilings, func(l *Ceiling) { c.I64(&l.Since); c.Flag(&l.Limited); c.Amount(&l.Amount) })
	c.Tail(func() {
		c.U64(&a.Corrections)
		c.Amount(&a.Corrected)
	})
}
