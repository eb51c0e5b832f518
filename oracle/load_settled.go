package oracle

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"
)

func loadSettlement(s *State, r *coder) error {
	set := new(Settlement)
	r.settlement(set)
	b, err := s.finishMarketRow(r, set.Market, set.Number, "")
	if err != nil {
		return err
	}
	if set.Number < 1 || set.Number > b.lastSettlement {
		return fmt.Errorf("number %d is not between 1 and %d", set.Number, b.lastSettlement)
	}
	if set.FromNumber < 1 || set.FromNumber > set.ToNumber || set.ToNumber > b.lastNumber {
		return fmt.Errorf("numbers %d to %d are not between 1 and %d", set.FromNumber, set.ToNumber, b.lastNumber)
	}
	meter, ok := s.meters.Get(set.Meter)
	if !ok || meter.spec.market != set.Market {
		return fmt.Errorf("meter %s does not belong to the market", set.Meter)
	}
	if err := set.check(); err != nil {
		return err
	}
	set.Meter = meter.spec.id
	s.share(&set.Market, &set.Provider, &set.Payer, &set.Asset)
	b.settlements.Set(set.Number, set)
	return nil
}

// check recomputes the units and the money from the registers and the terms.
func (set *Settlement) check() error {
	if !validAsset(set.Asset) || set.Decimals > MaxDecimals || set.FeeBps > wholeBps || set.Count < 1 || set.Count > MaxSpan {
		return errors.New("a term is out of range")
	}
	from := point{register: set.FromRegister, excluded: set.ExcludedBefore}
	to := point{register: set.ToRegister, excluded: set.ExcludedAfter}
	if from.excluded > from.register || to.excluded > to.register || from.counted() > to.counted() || set.Delta != to.counted()-from.counted() {
		return errors.New("its registers do not add up")
	}
	if set.RemainderBefore >= powersOfTen[set.Decimals] || set.FeeRemainderBefore >= wholeBps {
		return errors.New("a remainder is out of range")
	}
	again := *set
	if again.price(); again != *set {
		return errors.New("its money does not add up")
	}
	if whole := (Part{set.Delta, set.Gross, set.Fee}); !whole.contains(set.Disputed) || !whole.minus(set.Disputed).contains(set.Refunded) ||
		set.FoundOwed > set.Rest().Units || set.Reclaimed > set.excluded() {
		return errors.New("more of it is disputed or refunded than it has")
	}
	if set.Suspended && !set.unfunded() || (set.Suspended || set.Released) && set.Disputes == 0 || set.Restores >= set.Number {
		return errors.New("its state is impossible")
	}
	return nil
}

func loadSpan(s *State, r *coder) error {
	var id string
	var readings []CreditedReading
	sp := &span{terms: terms{batch: true}}
	r.span(&id, sp, &readings)
	for _, c := range readings {
		sp.add(c)
	}
	if err := s.finishRow(r, id, 0, ""); err != nil {
		return err
	}
	meter, ok := s.meters.Get(id)
	if !ok || !meter.hasBase {
		return fmt.Errorf("meter %s does not exist, or has no base", id)
	}
	b := s.book(meter.spec.market)
	if err := b.checkSpan(sp, meter.base); err != nil {
		return err
	}
	delta := meter.base.counted() - sp.from.counted()
	if !sp.varies {
		sp.value = worth(delta, sp.unitPrice)
	} else if sp.value.Cmp(worth(delta, maxUnitPrice)) > 0 {
		return errors.New("its value is out of range")
	}
	sp.gross, _ = sp.price(meter.remainder, meter.spec.decimals)
	meter.span = sp
	s.meters.Set(id, meter)
	s.changeOwed(meter.spec.payer, Amount{}, sp.owed())
	b.retainElectorate(sp.electorate)
	for _, c := range readings {
		b.setCredited(c.Number, meter.spec)
	}
	return nil
}

// checkSpan checks that the rules could have made the span of a meter with this base.
func (b *book) checkSpan(sp *span, base point) error {
	if sp.count < 1 || sp.count > MaxSpan || sp.feeBps > wholeBps {
		return errors.New("the number of readings or the fee is out of range")
	}
	if sp.from.measuredAt >= base.measuredAt || sp.from.counted() > base.counted() {
		return errors.New("it does not lead to the meter's base")
	}
	e, ok := b.electorates.Get(sp.electorate)
	if !ok {
		return fmt.Errorf("electorate %d is missing", sp.electorate)
	}
	for _, r := range slices.Backward(sp.readings()) {
		_, live := b.live.Get(r.Number)
		if b.creditedMeter(r.Number) != nil || live || r.Number < 1 || r.Number > b.lastNumber {
			return fmt.Errorf("reading %d is live, in another span, or does not exist", r.Number)
		}
		if bits.Len64(r.Accepted) > len(e.Members) || e.weigh(r.Accepted) < e.Required {
			return fmt.Errorf("reading %d has no quorum", r.Number)
		}
		if r.Reason != "" && !ValidExclusionReason(r.Reason) || r.Reason == "" && r.Excluded|r.ExcludedBy != 0 || r.ExcludedBy&^r.Accepted != 0 {
			return fmt.Errorf("reading %d has an exclusion without a valid reason", r.Number)
		}
	}
	return nil
}

func loadDispute(s *State, r *coder) error {
	d := new(Dispute)
	r.dispute(d)
	b, err := s.finishMarketRow(r, d.Market, d.Number, "")
	if err != nil {
		return err
	}
	set, ok := b.settlements.Get(d.Settlement)
	if !ok || d.Number < 1 || d.Number > b.lastDispute {
		return fmt.Errorf("number %d is out of range, or settlement %d does not exist", d.Number, d.Settlement)
	}
	if !ValidDisputeReason(d.Reason) || d.SlashingBps > wholeBps || d.Part.Units == 0 || d.Part.Fee.Cmp(d.Part.Gross) > 0 || d.ProviderAgrees && d.PayerAgrees {
		return errors.New("a term is out of range")
	}
	d.Meter, d.Provider, d.Payer, d.Rehearsal = set.Meter, set.Provider, set.Payer, set.Rehearsal
	b.disputes.Set(d.Number, d)
	s.countDispute(d.Opener, 1)
	return nil
}
