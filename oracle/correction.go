package oracle

// MaxCorrectionRows bounds the settlements of one correction.
const MaxCorrectionRows = 256

// Correction takes units back from settlements of one pair that have left the state.
//
//	1 to 256 rows                       LimitExceeded       correction_rows
//	the pair has an agreement           NotFound
//	the number is its corrections + 1   InvalidTransition   changed_since
//	units and amount are above zero     MalformedPayload    out_of_range
//	the meter is of this pair           MeterMismatch       other_pair
//	its market has made the settlement  SettlementConflict  not_settled
//	the settlement has left the state   SettlementConflict  still_open
//	no other row names it               MalformedPayload    twice
//	corrected stays at most used        InvalidTransition   above_used
//
// Each row takes the next dispute number of its market, and enters no table. The corrected amount of the agreement
// grows, and falls again if the admins drop the row. The used amount and the meter's base stay. Only
// [Agreement.NetUsed] counts against a ceiling, so waiting units can fill the room. Nothing compares a row with its
// settlement, which the state has forgotten: the signers must.
type Correction struct {
	Payer, Provider string
	Number          uint64 // one above the corrections of the pair's agreement
	Rows            []CorrectionRow
}

// CorrectionRow names a settlement, and the units and the gross that are taken back from it.
type CorrectionRow struct {
	Meter      string
	Settlement uint64 // in the meter's market
	Units      uint64
	Amount     Amount
}

// Validate checks the members of a correction by themselves, except those of its rows.
func (c Correction) Validate() *Refusal {
	switch {
	case !ValidID(c.Payer):
		return malformed("payer", ReasonMalformedID)
	case !ValidID(c.Provider):
		return malformed("provider", ReasonMalformedID)
	case c.Number == 0:
		return malformed("number", ReasonOutOfRange)
	case len(c.Rows) == 0 || len(c.Rows) > MaxCorrectionRows:
		return limitExceeded(LimitCorrectionRows, MaxCorrectionRows)
	}
	return nil
}

// Validate checks a row by itself.
func (r CorrectionRow) Validate() *Refusal {
	switch {
	case !ValidID(r.Meter):
		return malformed("meter", ReasonMalformedID)
	case r.Settlement == 0:
		return malformed("settlement", ReasonOutOfRange)
	case r.Units == 0:
		return malformed("units", ReasonOutOfRange)
	case r.Amount.IsZero() || r.Amount.Cmp(maxCeiling) >= 0:
		return malformed("amount", ReasonOutOfRange)
	}
	return nil
}

// PrepareCorrection checks a correction, and returns the dispute of each row with the number that it would take.
// These disputes enter no table. The caller keeps them until their money has moved, or until the admins drop them.
func (s *State) PrepareCorrection(c Correction) ([]Dispute, *Refusal) {
	if ref := c.Validate(); ref != nil {
		return nil, ref
	}
	a, known := s.Agreement(c.Payer, c.Provider)
	if !known {
		return nil, notFound(KindAgreement, c.Payer+"/"+c.Provider)
	}
	if c.Number != a.Corrections+1 {
		return nil, changedSince(a.Corrections)
	}
	disputes := make([]Dispute, 0, len(c.Rows))
	corrected := a.Corrected
	for _, row := range c.Rows {
		d, ref := s.lateDispute(a, row, disputes)
		if ref != nil {
			return nil, ref
		}
		disputes = append(disputes, d)
		corrected = corrected.Add(row.Amount)
	}
	if corrected.Cmp(a.Used) > 0 {
		amount := corrected.Sub(a.Corrected)
		return nil, refuse(InvalidTransition, Field{"reason", ReasonAboveUsed},
			Field{"amount", amount.String()}, Field{"used", a.NetUsed().String()})
	}
	return disputes, nil
}

// lateDispute checks one row of a correction, and returns its dispute. Earlier are those of the rows before it.
func (s *State) lateDispute(a Agreement, row CorrectionRow, earlier []Dispute) (Dispute, *Refusal) {
	if ref := row.Validate(); ref != nil {
		return Dispute{}, ref
	}
	m, known := s.meters.Get(row.Meter)
	if !known {
		return Dispute{}, notFound(KindMeter, row.Meter)
	}
	if m.spec.payer != a.Payer || m.spec.provider != a.Provider {
		return Dispute{}, refuse(MeterMismatch, Field{"meter", row.Meter}, Field{"reason", ReasonOtherPair})
	}
	b := s.book(m.spec.market)
	name := Field{"settlement", numberName(b.row.ID, row.Settlement)}
	if row.Settlement > b.lastSettlement {
		return Dispute{}, conflict(ReasonNotSettled, name, Field{"last", u64(b.lastSettlement)})
	}
	if _, kept := b.settlements.Get(row.Settlement); kept {
		return Dispute{}, conflict(ReasonStillOpen, name)
	}
	d := Dispute{
		Market: b.row.ID, Number: b.lastDispute + 1, Settlement: row.Settlement,
		Meter: row.Meter, Provider: a.Provider, Payer: a.Payer,
		Reason: NotOwed, Part: Part{Units: row.Units, Gross: row.Amount},
	}
	for _, other := range earlier {
		if other.Market != d.Market {
			continue
		}
		if other.Settlement == d.Settlement {
			return Dispute{}, refuse(MalformedPayload, Field{"field", "settlement"}, Field{"reason", ReasonTwice}, name)
		}
		d.Number++
	}
	return d, nil
}

// Correct counts a correction whose disputes [State.PrepareCorrection] has returned. The bases of its meters stay.
func (s *State) Correct(c Correction, disputes []Dispute) {
	key := pairKey(c.Payer, c.Provider)
	a, _ := s.agreements.Get(key)
	a.Corrections = c.Number
	for _, d := range disputes {
		s.book(d.Market).lastDispute = d.Number
		a.Corrected = a.Corrected.Add(d.Part.Gross)
	}
	s.agreements.Set(key, a)
}

// DropCorrection counts the amount of a row as used again, because the admins have dropped the row.
func (s *State) DropCorrection(payer, provider string, amount Amount) {
	key := pairKey(payer, provider)
	a, _ := s.agreements.Get(key)
	a.Corrected = a.Corrected.Sub(amount)
	s.agreements.Set(key, a)
}
