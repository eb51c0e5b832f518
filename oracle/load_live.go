package oracle

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"
)

func loadReading(s *State, r *coder) error {
	market, sub := r.marketID(), &submission{meter: new(meterSpec), quality: new(Quality)}
	row := liveRow{sub: sub}
	r.reading(&row)
	meterID := sub.meter.id
	b, err := s.finishMarketRow(r, market, sub.number, "")
	if err != nil {
		return err
	}
	meter, ok := s.meters.Get(meterID)
	if !ok || meter.spec.market != market {
		return fmt.Errorf("meter %s does not belong to the market", meterID)
	}
	if err := b.checkSubmission(sub, meter); err != nil {
		return err
	}
	if err := b.checkVotes(row); err != nil {
		return err
	}
	place, taken := meter.pending.find(sub.measuredAt)
	if taken {
		return errors.New("the meter has another reading of the same time")
	}
	sub.meter, sub.quality = meter.spec, b.keepQuality(*sub.quality)
	b.live.Set(sub.number, row)
	meter.pending = slices.Insert(meter.pending, place, moment{sub.measuredAt, sub.number}) // no copy of the state shares it yet
	s.meters.Set(meterID, meter)
	b.retainElectorate(sub.electorate)
	return nil
}

// checkSubmission checks that the rules could have accepted the reading.
func (b *book) checkSubmission(sub *submission, meter meterRow) error {
	if sub.number < 1 || sub.number > b.lastNumber {
		return fmt.Errorf("number %d is not between 1 and %d", sub.number, b.lastNumber)
	}
	if b.inWindow(sub.number) {
		run := b.identities.run(sub.number, sub.number, b.lastNumber)
		if run == nil || run[0] != sub.identity {
			return fmt.Errorf("number %d has another identity", sub.number)
		}
		if b.identities.isSuperseded(sub.number) {
			return fmt.Errorf("number %d is superseded", sub.number)
		}
	}
	if sub.measuredAt < 0 || sub.measuredAt > maxUnixMs || meter.hasBase && sub.measuredAt <= meter.base.measuredAt {
		return fmt.Errorf("measured at %d is out of range", sub.measuredAt)
	}
	if sub.expires <= sub.acceptedHeight || sub.expires-sub.acceptedHeight > maxBlocks {
		return fmt.Errorf("it was accepted at height %d and expires at %d", sub.acceptedHeight, sub.expires)
	}
	if !ValidQualityWord(sub.quality.ClockSync) || !ValidQualityWord(sub.quality.MeterStatus) {
		return errors.New("quality is malformed")
	}
	return nil
}

// checkVotes checks that the electorate could have cast these votes, and that the
// reading's state follows from them.
func (b *book) checkVotes(row liveRow) error {
	e, ok := b.electorates.Get(row.sub.electorate)
	if !ok || e.Total == 0 {
		return fmt.Errorf("electorate %d is missing", row.sub.electorate)
	}
	voted := row.accept | row.reject
	if bits.Len64(voted) > len(e.Members) || row.accept&row.reject != 0 {
		return errors.New("its votes do not fit its electorate")
	}
	if row.decided != (e.weigh(row.accept) >= e.Required) || e.Total-e.weigh(row.reject) < e.Required {
		return errors.New("its votes contradict its state")
	}
	if row.details == nil {
		return nil
	}
	if row.details.equivocal&^voted != 0 {
		return errors.New("an equivocation belongs to an oracle that has not voted")
	}
	var seen uint64
	for _, v := range row.details.values {
		if v.Member >= MaxOracles || voted&^seen&(1<<v.Member) == 0 {
			return errors.New("an observed register belongs to no voter")
		}
		seen |= 1 << v.Member
	}
	seen = 0
	for _, x := range row.details.exclusions {
		if x.Member >= MaxOracles || row.accept&^seen&(1<<x.Member) == 0 {
			return errors.New("an exclusion belongs to no accepting voter")
		}
		seen |= 1 << x.Member
	}
	return nil
}
