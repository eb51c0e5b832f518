package oracle

// MeterChange registers a meter or changes it. Fields that are nil stay as they are.
type MeterChange struct {
	ID string
	// These six are fixed once the meter has credited a reading. Start is the register at CountsFrom.
	Market, Provider, Payer *string
	Decimals                *uint8
	CountsFrom              *int64
	Start                   *uint64

	Capacity   *uint64
	IntervalMs *int64
	Until      *int64
	Highest    *uint64
}

// set stores a stated value, and reports whether that changed the field.
func set[T comparable](field, stated *T) bool {
	if stated == nil || *field == *stated {
		return false
	}
	*field = *stated
	return true
}

// applyTo changes a meter. It returns a changed member that resets the base, or "".
func (ch MeterChange) applyTo(m *Meter) (resets string) {
	set(&m.Capacity, ch.Capacity)
	set(&m.IntervalMs, ch.IntervalMs)
	set(&m.Until, ch.Until)
	set(&m.Highest, ch.Highest)
	for _, f := range [...]struct {
		name    string
		changed bool
	}{
		{"start", ch.Start != nil && (!m.HasBase || m.BaseRegister != *ch.Start || m.BaseMeasuredAt != m.CountsFrom)},
		{"counts_from", set(&m.CountsFrom, ch.CountsFrom)},
		{"decimals", set(&m.Decimals, ch.Decimals)},
		{"payer", set(&m.Payer, ch.Payer)},
		{"provider", set(&m.Provider, ch.Provider)},
		{"market", set(&m.Market, ch.Market)},
	} {
		if f.changed {
			resets = f.name
		}
	}
	return resets
}

// Validate checks the stated fields by themselves.
func (ch MeterChange) Validate() *Refusal {
	m := Meter{ID: ch.ID, Market: ch.ID, Provider: ch.ID, Payer: ch.ID, Capacity: 1, IntervalMs: 1}
	ch.applyTo(&m)
	return m.Validate()
}

// checkComplete checks that a change has all fields that a new meter needs.
func (ch MeterChange) checkComplete() *Refusal {
	for _, f := range [...]struct {
		name   string
		absent bool
	}{
		{"market", ch.Market == nil},
		{"provider", ch.Provider == nil},
		{"payer", ch.Payer == nil},
		{"decimals", ch.Decimals == nil},
		{"capacity", ch.Capacity == nil},
		{"interval_ms", ch.IntervalMs == nil},
	} {
		if f.absent {
			return malformed(f.name, ReasonMissing)
		}
	}
	return nil
}

// SetMeter registers a meter with an unknown id, and changes any other. The caller has checked that the payer exists.
func (s *State) SetMeter(c Clock, ch MeterChange) *Refusal {
	row, known := s.meters.Get(ch.ID)
	m, check := Meter{ID: ch.ID, CountsFrom: c.Now}, s.checkMeter
	if known {
		m, check = row.meter(), s.checkSpec
	} else if ref := ch.checkComplete(); ref != nil {
		return ref
	}
	resets := ch.applyTo(&m)
	switch ref := check(m); {
	case ref != nil:
		return ref
	case m.CountsFrom > c.Now:
		return malformed("counts_from", ReasonOutOfRange)
	case resets == "":
	case row.hasBase && !row.fresh:
		return refuse(InvalidTransition, Field{"reason", ReasonFixed}, Field{"field", resets})
	case len(row.pending) > 0:
		return conflict(ReasonPending, Field{"pending", u64(uint64(len(row.pending)))})
	case ch.Start == nil:
		row = meterRow{fresh: true}
	default:
		row = meterRow{fresh: true, hasBase: true, base: point{register: *ch.Start, measuredAt: m.CountsFrom}, rebasedAt: m.CountsFrom}
	}
	if m.Until != 0 && m.Until < row.base.measuredAt {
		return conflict(ReasonClosed, Field{"until", i64(m.Until)}, Field{"closed_until", i64(row.base.measuredAt)})
	}
	row.spec = s.shareNames(m.spec())
	s.meters.Set(m.ID, row)
	return nil
}

// beyond returns the limit of a meter that a reading exceeds, or "".
func (m *meterSpec) beyond(register uint64, measuredAt int64) Reason {
	switch {
	case m.until != 0 && measuredAt > m.until:
		return Retired
	case m.highest != 0 && register > m.highest:
		return AboveHighest
	}
	return ""
}

// checkWithin refuses a reading that exceeds a limit of the meter.
func (m *meterSpec) checkWithin(register uint64, measuredAt int64) *Refusal {
	switch m.beyond(register, measuredAt) {
	case Retired:
		return conflict(ReasonRetired, Field{"measured_at", i64(measuredAt)}, Field{"until", i64(m.until)})
	case AboveHighest:
		return conflict(ReasonAboveHighest, Field{"register", u64(register)}, Field{"highest", u64(m.highest)})
	default:
		return nil
	}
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
	// Readings that wait in a gateway for their price would be lost.
	if ref := k.b.series.checkPriced(measuredAt); ref != nil {
		return nil, ref
	}

	if row.span != nil {
		row = k.settle(row)
	}
	row.forgone += row.base.excluded
	row.base, row.rebasedAt = point{register: register, measuredAt: measuredAt}, measuredAt
	row.uncredited = 0
	s.setRefund(&row, refund{})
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
	if len(row.pending) > 0 {
		return conflict(ReasonPending, Field{"pending", u64(uint64(len(row.pending)))})
	}
	if measuredAt < row.base.measuredAt {
		return conflict(ReasonClosed, Field{"measured_at", i64(measuredAt)}, Field{"closed_until", i64(row.base.measuredAt)})
	}
	if measuredAt > maxUnixMs {
		return malformed("measured_at", ReasonOutOfRange)
	}
	return row.spec.checkWithin(0, measuredAt)
}
