package oracle

// Limits of providers and meters.
const (
	MaxProviders  = 1 << 17
	MaxMeters     = 1 << 20
	MaxDecimals   = 9
	maxIntervalMs = 366 * 24 * 3_600_000

	// maxUnixMs bounds every time that becomes part of a base, so that an elapsed
	// time multiplied by a capacity fits 128 bits.
	maxUnixMs = 1 << 53
)

// The reasons for a rebase.
const (
	RebaseRollover = "rollover"
	RebaseSwap     = "swap"
)

// Provider is a principal that may submit readings.
type Provider struct {
	ID         string
	Active     bool
	Reputation Reputation
}

// Meter is a device with a cumulative register.
type Meter struct {
	ID, Market, Provider, Payer string

	// Capacity is the most that the meter can register in an hour, in register
	// units. IntervalMs is the expected time between two readings.
	Capacity   uint64
	IntervalMs int64

	// A register unit is 10^-Decimals of the market's unit.
	Decimals uint8

	// CountsFrom is the time from which the meter's units count. A baseline from before it
	// needs oracles that observed the register.
	CountsFrom int64

	// The base is the register of the last reading that was credited. The next one is
	// measured from there. Only a closing reading and an explicit rebase change it.
	HasBase        bool
	BaseRegister   uint64
	BaseMeasuredAt int64

	// RebasedAt is the time of the baseline, or of the last rebase.
	RebasedAt int64

	// Refunded is the number of units by which disputes lowered the base since then. They
	// are credited again if the next reading has them.
	Refunded uint64

	// Excluded is the excluded total: the units of the base's register that do not count.
	Excluded uint64

	// Remainder is the rounding remainder of the last gross, in 10^-Decimals of a
	// minor unit, and FeeRemainder that of the last fee, in 1/10,000 of a minor unit. The
	// meter's next settlement adds them.
	Remainder    uint64
	FeeRemainder uint32

	// Span holds the credited readings that are not settled yet, if there are any.
	Span Span

	// Pending counts the live readings of the meter.
	Pending uint32

	// Uncredited counts the readings since the base, if there is one, that closed without credit, except those
	// that covered a gap before a credited one.
	Uncredited uint64
}

// meterSpec is the part of a meter that is fixed at its registration. Copies of the
// state and readings share it, and it never changes.
type meterSpec struct {
	id, market, provider, payer string
	capacity                    uint64
	intervalMs, countsFrom      int64
	decimals                    uint8
}

func (m Meter) spec() *meterSpec {
	return &meterSpec{
		id: m.ID, market: m.Market, provider: m.Provider, payer: m.Payer,
		capacity: m.Capacity, intervalMs: m.IntervalMs, countsFrom: m.CountsFrom, decimals: m.Decimals,
	}
}

// meterRow is the table's form of a meter.
type meterRow struct {
	spec         *meterSpec
	base         point
	span         *span
	remainder    uint64
	feeRemainder uint32
	uncredited   uint64
	pending      uint32
	hasBase      bool

	rebasedAt int64  // the time of the baseline, or of the last rebase
	refund    refund // units by which disputes lowered the base
	forgone   uint64 // excluded units from before the last rebase that were not restored
}

func (r meterRow) meter() Meter {
	return Meter{
		ID: r.spec.id, Market: r.spec.market, Provider: r.spec.provider, Payer: r.spec.payer,
		Capacity: r.spec.capacity, IntervalMs: r.spec.intervalMs, Decimals: r.spec.decimals, CountsFrom: r.spec.countsFrom,
		HasBase: r.hasBase, BaseRegister: r.base.register, BaseMeasuredAt: r.base.measuredAt, RebasedAt: r.rebasedAt, Refunded: r.refund.units, Excluded: r.base.excluded,
		Remainder: r.remainder, FeeRemainder: r.feeRemainder, Span: r.span.shown(r.feeRemainder), Pending: r.pending, Uncredited: r.uncredited,
	}
}

// AddProvider registers a provider, active from now on.
func (s *State) AddProvider(id string) *Refusal {
	if !ValidID(id) {
		return malformed("provider", ReasonMalformedID)
	}
	if _, ok := s.providers.Get(id); ok {
		return alreadyRegistered("provider", id)
	}
	if s.providers.Len() >= MaxProviders {
		return limitExceeded(LimitProviders, MaxProviders)
	}
	s.providers.Set(id, Provider{ID: id, Active: true})
	return nil
}

// SetProviderActive activates or deactivates a provider. New readings of an
// inactive provider are refused; accepted ones continue.
func (s *State) SetProviderActive(id string, active bool) *Refusal {
	p, ok := s.providers.Get(id)
	if !ok {
		return notFound(KindProvider, id)
	}
	p.Active = active
	s.providers.Set(id, p)
	return nil
}

// AddMeter registers a meter. It ignores the base in m: the first reading becomes
// the baseline.
func (s *State) AddMeter(m Meter) *Refusal {
	if r := s.checkMeter(m); r != nil {
		return r
	}
	s.meters.Set(m.ID, meterRow{spec: m.spec()})
	return nil
}

func (s *State) checkMeter(m Meter) *Refusal {
	if r := m.Validate(); r != nil {
		return r
	}
	if s.book(m.Market) == nil {
		return notFound(KindMarket, m.Market)
	}
	if _, ok := s.providers.Get(m.Provider); !ok {
		return notFound(KindProvider, m.Provider)
	}
	if _, ok := s.meters.Get(m.ID); ok {
		return alreadyRegistered("meter", m.ID)
	}
	if s.meters.Len() >= MaxMeters {
		return limitExceeded(LimitMeters, MaxMeters)
	}
	return nil
}

// Validate checks the meter's fields by themselves.
func (m Meter) Validate() *Refusal {
	for _, id := range [...]struct{ field, value string }{
		{"meter", m.ID}, {"market", m.Market}, {"provider", m.Provider}, {"payer", m.Payer},
	} {
		if !ValidID(id.value) {
			return malformed(id.field, ReasonMalformedID)
		}
	}
	if m.Capacity < 1 {
		return malformed("capacity", ReasonOutOfRange)
	}
	if m.IntervalMs < 1 || m.IntervalMs > maxIntervalMs {
		return malformed("interval_ms", ReasonOutOfRange)
	}
	if m.Decimals > MaxDecimals {
		return malformed("decimals", ReasonOutOfRange)
	}
	if m.CountsFrom < 0 || m.CountsFrom > maxUnixMs {
		return malformed("counts_from", ReasonOutOfRange)
	}
	return nil
}

// RebaseMeter sets a meter's base after its register rolled over or the device was
// exchanged. It settles the readings before, credits nothing and keeps the remainders. The
// excluded total starts again at zero. It never moves the base back in time, so no time is
// ever credited twice.
func (s *State) RebaseMeter(c Clock, meter string, register uint64, measuredAt int64, reason string) ([]Effect, *Refusal) {
	row, ok := s.meters.Get(meter)
	if !ok {
		return nil, notFound(KindMeter, meter)
	}
	if ref := checkRebase(row, measuredAt, reason); ref != nil {
		return nil, ref
	}
	k := closing{s: s, b: s.book(row.spec.market), c: c}
	if row.span != nil {
		row = k.settle(row)
	}
	row.forgone += row.base.excluded
	row.base, row.rebasedAt = point{register: register, measuredAt: measuredAt}, measuredAt
	row.uncredited, row.refund = 0, refund{}
	s.meters.Set(meter, row)
	return k.effects, nil
}

func checkRebase(row meterRow, measuredAt int64, reason string) *Refusal {
	if reason != RebaseRollover && reason != RebaseSwap {
		return malformed("reason", ReasonUnsupported)
	}
	if !row.hasBase {
		return refuse(InvalidTransition, Field{"current", "no_base"}, Field{"allowed", "base"})
	}
	if row.pending > 0 {
		return conflict(ReasonPending, Field{"pending", u64(uint64(row.pending))})
	}
	if measuredAt < row.base.measuredAt {
		return conflict(ReasonClosed, Field{"measured_at", i64(measuredAt)}, Field{"closed_until", i64(row.base.measuredAt)})
	}
	if measuredAt > maxUnixMs {
		return malformed("measured_at", ReasonOutOfRange)
	}
	return nil
}

// alreadyRegistered refuses a second registration under the same id.
func alreadyRegistered(field, id string) *Refusal {
	return refuse(InvalidTransition, Field{field, id}, Field{"current", "registered"}, Field{"allowed", "none"})
}
