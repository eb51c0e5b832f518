package fsm

import (
	"fmt"

	"github.com/tallyvault/tallyvault/oracle"
)

func (b *SubmitReading) apply(a *apply, c *Command, key *Key) ([]Field, *Refusal) {
	if refusal := checkReadingLane(b.Lane, b.Meter); refusal != nil {
		return nil, refusal
	}
	n, refusal := a.acceptReading(key.Principal, b.reading(), c.id)
	if refusal != nil {
		return nil, refusal
	}
	return []Field{{"market", b.Market}, number("number", n)}, nil
}

// acceptReading submits one reading of a provider and returns its number.
func (a *apply) acceptReading(provider string, r oracle.SubmitReading, id Identity) (uint64, *Refusal) {
	if refusal := a.s.checkDebt(provider, r.Meter); refusal != nil {
		return 0, refusal
	}
	n, effects, refusal := a.s.oracle.Submit(oracleClock(a.s), provider, r, oracle.Identity(id))
	if refusal != nil {
		return 0, fromOracle(refusal)
	}
	a.applyEffects(effects)
	return n, nil
}

// reading converts a payload to the form of package oracle.
func (b *SubmitReading) reading() oracle.SubmitReading {
	return oracle.SubmitReading{
		Market: b.Market, Meter: b.Meter, Register: b.Register, MeasuredAt: b.MeasuredAt, IssuedAt: b.IssuedAt,
		Quality: oracle.Quality(b.Quality), Supersedes: (*oracle.Identity)(b.Supersedes),
	}
}

// attestation converts a payload to the form of package oracle.
func (b *Attest) attestation() oracle.Attestation {
	return oracle.Attestation{
		Market: b.Market, Rejects: b.Rejects,
		Ranges:     mapped(b.Ranges, func(r AttestedRange) oracle.Range { return oracle.Range(r) }),
		Values:     mapped(b.Values, func(v ObservedValue) oracle.Value { return oracle.Value(v) }),
		Exclusions: mapped(b.Exclusions, func(x Exclusion) oracle.Exclusion { return oracle.Exclusion(x) }),
	}
}

func (b *Attest) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	r, effects, refusal := a.s.oracle.Attest(oracleClock(a.s), key.Principal, b.attestation())
	if refusal != nil {
		return nil, fromOracle(refusal)
	}
	a.result.reserve(len(effects) / 2) // most readings have two effects
	a.applyEffects(effects)
	return []Field{
		number("counted", uint64(r.Counted)), number("late", uint64(r.Late)), number("repeated", uint64(r.Repeated)),
		number("equivocations", uint64(r.Equivocations)), number("not_in_electorate", uint64(r.NotInElectorate)),
	}, nil
}

// applyEffects carries out the effects that package oracle returned, in order: due
// items, transfers and receipts.
func (a *apply) applyEffects(effects []oracle.Effect) {
	for _, effect := range effects {
		switch f := effect.(type) {
		case oracle.DueExpire:
			a.s.scheduleExpiry(f.Height, f.Market, f.Number)
		case oracle.DueClose:
			a.s.schedule(f.Height, dueItem{kind: dueClose, id: f.Meter})
		case oracle.DueRelease:
			a.s.schedule(f.Height, dueItem{kind: dueRelease, id: f.Market, number: f.Settlement})
		case oracle.DueSettle:
			a.s.schedule(f.Height, dueItem{kind: dueSettle, id: f.Meter})
		case oracle.DueDispute:
			a.s.schedule(f.Height, dueItem{kind: dueDispute, id: f.Market, number: f.Number})
		case oracle.Cut:
			a.recordCutUnits(f)
		case oracle.Closed:
			a.recordClosed(f)
		case oracle.Credited:
			a.cancelExpiry(f.Reading)
			a.result.Credited = append(a.result.Credited, f.Reading)
		case oracle.Settled:
			a.chargeSettlement(f.Settlement, citedReadings(f))
		case oracle.Gap:
			a.recordGap(f)
		case oracle.PricesChanged:
			a.recordPrices(f)
		case oracle.Released:
			a.releaseSettlement(f.Settlement)
		case oracle.DisputeAgreed:
			a.receipt(KindDispute, a.disputeReceipt(f.Dispute, DisputeAgreed, f.By))
		case oracle.DisputeEnded:
			a.endDispute(f)
		case oracle.Equivocated:
			a.receipt(KindEvidence, &EvidenceReceipt{
				ReceiptHead: a.head(KindEvidence), Market: f.Market, Oracle: f.Oracle, Number: f.Number, First: f.First, Second: f.Second,
			})
		default:
			panic(fmt.Sprintf("fsm: no rule for effect %T", effect))
		}
	}
}

// cancelExpiry deletes the expiry of a closed reading from the queue.
func (a *apply) cancelExpiry(r oracle.Reading) {
	a.s.due.Delete(expiryKey(r.ExpiresHeight, r.Market, r.Number))
}

func (a *apply) recordClosed(f oracle.Closed) {
	r := f.Reading
	a.cancelExpiry(r)
	a.receipt(KindReading, &ReadingReceipt{
		ReceiptHead: a.head(KindReading), Market: r.Market, Number: r.Number, Identity: Identity(r.Identity), Meter: r.Meter,
		Register: r.Register, MeasuredAt: r.MeasuredAt,
		Status: string(f.Status), Reason: string(f.Reason), Required: f.Required, Actual: f.Actual,
	})
}
