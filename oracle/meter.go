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
	// Until is the last time of measuring, and Highest the highest register, that the meter accepts. Zero means no limit.
	Until   int64
	Highest uint64
	// Fresh means that [State.SetMeter] set the meter up, and that it has credited no reading since.
	Fresh bool

	// The base is the register of the last reading that was credited. The next one is
	// measured from there. Refunded and waiting units lower it.
	HasBase        bool
	BaseRegister   uint64
	BaseMeasuredAt int64

	// RebasedAt is the time of the baseline, or of the last rebase.
	RebasedAt int64

	// Refunded is the number of units by which disputes and ceilings lowered the base since then. They
	// are credited again if the next reading has them.
	Refunded uint64
	// Waiting equals Refunded if all of them wait for room below a ceiling, and is zero otherwise.
	// WaitingGross is their price.
	Waiting      uint64
	WaitingGross Amount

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

// meterSpec is the part of a meter that admins set. Copies of the state and readings share it, so a
// change replaces it.
type meterSpec struct {
	id, market, provider, payer string
	capacity, highest           uint64
	intervalMs, countsFrom      int64
	until                       int64
	decimals                    uint8
}

// shareNames makes a new spec use the state's names.
func (s *State) shareNames(spec *meterSpec) *meterSpec {
	s.share(&spec.market, &spec.provider, &spec.payer)
	return spec
}

func (m Meter) spec() *meterSpec {
	return &meterSpec{
		id: m.ID, market: m.Market, provider: m.Provider, payer: m.Payer,
		capacity: m.Capacity, intervalMs: m.IntervalMs, countsFrom: m.CountsFrom, decimals: m.Decimals, until: m.Until, highest: m.Highest,
	}
}

// meterRow is the table's form of a meter.
type meterRow struct {
	spec         *meterSpec
	base         point
	span         *span
	pending      moments
	uncredited   uint64
	remainder    uint64
	feeRemainder uint32
	hasBase      bool
	fresh        bool

	rebasedAt int64  // the time of the baseline, or of the last rebase
	refund    refund // units by which disputes and ceilings lowered the base
	forgone   uint64 // excluded units from before the last rebase that were not restored
}

func (r meterRow) meter() Meter {
	m := Meter{
		Until: r.spec.until, Highest: r.spec.highest, Fresh: r.fresh,
		ID: r.spec.id, Market: r.spec.market, Provider: r.spec.provider, Payer: r.spec.payer,
		Capacity: r.spec.capacity, IntervalMs: r.spec.intervalMs, Decimals: r.spec.decimals, CountsFrom: r.spec.countsFrom,
		HasBase: r.hasBase, BaseRegister: r.base.register, BaseMeasuredAt: r.base.measuredAt, RebasedAt: r.rebasedAt, Refunded: r.refund.units, Excluded: r.base.excluded,
		Remainder: r.remainder, FeeRemainder: r.feeRemainder, Span: r.span.shown(r.base, r.feeRemainder), Pending: uint32(len(r.pending)), Uncredited: r.uncredited,
	}
	if r.refund.waiting {
		m.Waiting = r.refund.units
		m.WaitingGross, _ = gross(m.Waiting, r.refund.unitPrice, r.remainder, r.spec.decimals)
	}
	return m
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
	s.meters.Set(m.ID, meterRow{spec: s.shareNames(m.spec())})
	return nil
}

func (s *State) checkMeter(m Meter) *Refusal {
	if r := s.checkSpec(m); r != nil {
		return r
	}
	if _, ok := s.meters.Get(m.ID); ok {
		return alreadyRegistered("meter", m.ID)
	}
	if s.meters.Len() >= MaxMeters {
		return limitExceeded(LimitMeters, MaxMeters)
	}
	return nil
}

// checkSpec checks the fields of a meter, and that its market and provider exist.
func (s *State) checkSpec(m Meter) *Refusal {
	if r := m.Validate(); r != nil {
		return r
	}
	if s.book(m.Market) == nil {
		return notFound(KindMarket, m.Market)
	}
	if _, ok := s.providers.Get(m.Provider); !ok {
		return notFound(KindProvider, m.Provider)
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
	if m.Until < 0 || m.Until > maxUnixMs {
		return malformed("until", ReasonOutOfRange)
	}
	return nil
}

// alreadyRegistered refuses a second registration under the same id.
func alreadyRegistered(field, id string) *Refusal {
	return refuse(InvalidTransition, Field{field, id}, Field{"current", "registered"}, Field{"allowed", "none"})
}
