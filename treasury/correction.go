package treasury

import "strings"

// MaxOwedWithCorrections is the number of owed payouts up to which corrections may add rows. The rest of
// [MaxOwedPayouts] is kept for recoveries.
const MaxOwedWithCorrections = MaxOwedPayouts / 2

// A Correction is the tail of an owed payout whose money a provider must return to a payer. The tail alone makes the
// row a correction; its reference does not.
type Correction struct {
	Payer, Market, Meter string
	Settlement, Dispute  uint64 // numbers within the market
	Units                uint64 // register units
}

// Reference returns the reference of the owed payout: "correction MARKET/DISPUTE".
func (c Correction) Reference() string { return "correction " + c.Market + "/" + u64(c.Dispute) }

// IsCorrection reports whether an owed payout is a row of a correction.
func (p *LostPayout) IsCorrection() bool { return p.Correction != Correction{} }

// Provider returns the provider who owes a row of a correction.
func (p *LostPayout) Provider() string {
	return strings.TrimPrefix(string(p.Account), string(Provider("")))
}

// fitsCorrection reports whether the tail is complete, and whether the account and the reference belong to it.
func (p *LostPayout) fitsCorrection() bool {
	c := p.Correction
	for _, id := range []string{p.Provider(), c.Payer, c.Market, c.Meter} {
		if !ValidID(id) {
			return false
		}
	}
	return min(c.Settlement, c.Dispute, c.Units) > 0 && p.Reference == c.Reference()
}

// CorrectionPaid reports that the money of a correction's row has moved. The row is no longer owed.
type CorrectionPaid struct {
	Row  LostPayout
	Legs []Leg
}

func (CorrectionPaid) effect() {}

// OweCorrections keeps rows of a correction as owed payouts: either all or none. [Book.Collect] moves their money.
// The caller gives each row another reference.
func (b *Book) OweCorrections(c Clock, rows []LostPayout) *Refusal {
	if b.owed.Len()+len(rows) > MaxOwedWithCorrections {
		return limitExceeded(LimitOwedPayouts, MaxOwedWithCorrections)
	}
	for _, p := range rows {
		if _, refused := b.newReference(p.Reference); refused != nil {
			return refused
		}
		if refused := p.validate(); refused != nil {
			return refused
		}
	}

	r := &operation{b: b, c: c}
	for _, p := range rows {
		p.Recorded = r.moment()
		b.putOwed(p)
	}
	return nil
}

// payCorrection returns the money of a row to its payer. Its leg is checked. The reference does not enter the table
// of references, since no withdrawal has it.
func (r *operation) payCorrection(p LostPayout) {
	r.b.deleteOwed(p)
	r.l.Post(p.legs())
	r.effects = append(r.effects, CorrectionPaid{Row: p, Legs: p.legs()})
}
