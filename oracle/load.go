package oracle

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/tallyvault/tallyvault/internal/row"
)

// Load reads one row that Image emitted, in the same order, into a state that began
// empty. It returns an error and changes nothing if Image could not have emitted
// that row there. CheckConsistency finds missing rows after the last one.
func (s *State) Load(raw []byte) error {
	r := &coder{Coder: row.Read(raw)}
	if r.U8(&r.tag); r.Err() != nil {
		return errors.New("loading an oracle row: it is empty")
	}
	tables := [...]struct {
		name string
		load func(*State, *coder) error
	}{
		tagMarket:     {"market", loadMarket},
		tagScheduled:  {"scheduled market", loadScheduled},
		tagWeight:     {"weight", loadWeight},
		tagElectorate: {"electorate", loadElectorate},
		tagProvider:   {"provider", loadProvider},
		tagMeter:      {"meter", loadMeter},
		tagIdentities: {"identities", loadIdentities},
		tagReading:    {"reading", loadReading},
		tagSettlement: {"settlement", loadSettlement},
		tagSpan:       {"span", loadSpan},
		tagRecord:     {"oracle record", loadRecord},
		tagDispute:    {"dispute", loadDispute},
		tagAgreement:  {"agreement", loadAgreement},
		tagSeries:     {"price series", loadSeries},
	}
	if r.tag == 0 || int(r.tag) >= len(tables) {
		return fmt.Errorf("loading an oracle row: unknown tag 0x%02x", r.tag)
	}
	if err := tables[r.tag].load(s, r); err != nil {
		return fmt.Errorf("loading a row of table %s: %w", tables[r.tag].name, err)
	}
	s.loaded = r.key
	return nil
}

// finishRow ends the parsing of a row and checks that it may follow the previous
// one. Tables order their rows by an id and either a number or a second id.
func (s *State) finishRow(r *coder, id string, number uint64, second string) error {
	if err := r.End(); err != nil {
		return err
	}
	key := append([]byte{r.tag}, id...)
	key = append(key, 0)
	key = binary.BigEndian.AppendUint64(key, number)
	r.key = string(append(key, second...))
	if r.key <= s.loaded {
		return errors.New("it is out of order")
	}
	return nil
}

// marketID reads the market with which the rows of its tables begin.
func (c *coder) marketID() (id string) {
	c.id(&id)
	return id
}

// finishMarketRow is finishRow for the tables of a market, which must exist.
func (s *State) finishMarketRow(r *coder, market string, number uint64, second string) (*book, error) {
	if err := s.finishRow(r, market, number, second); err != nil {
		return nil, err
	}
	b := s.book(market)
	if b == nil {
		return nil, fmt.Errorf("market %s does not exist", market)
	}
	return b, nil
}

func loadMarket(s *State, r *coder) error {
	b := newBook(Market{})
	b.prices = nil
	r.book(b)
	if err := s.finishRow(r, b.row.ID, 0, ""); err != nil {
		return err
	}
	if len(b.prices) == 0 {
		return errors.New("0 prices are kept")
	}
	var last priceSince
	for i, p := range b.prices {
		if i == 0 && p.since != 0 || i > 0 && (p.since <= last.since || p.unitPrice == last.unitPrice && p.feeBps == last.feeBps) {
			return errors.New("prices are out of order")
		}
		last = p
	}
	if last.unitPrice != b.row.UnitPrice || last.feeBps != b.row.FeeBps || b.previous != nil && b.previous.Asset != b.row.Asset {
		return errors.New("its history contradicts its row")
	}
	if refused := s.AddMarket(b.row); refused != nil {
		return refused
	}
	*s.book(b.row.ID) = *b
	return nil
}

func loadScheduled(s *State, r *coder) error {
	var next scheduled
	id := r.marketID()
	r.U64(&next.epoch)
	r.market(&next.row, id)
	b, err := s.finishMarketRow(r, id, next.epoch, "")
	if err != nil {
		return err
	}
	if next.row.Asset != b.row.Asset || len(b.scheduled) == MaxScheduled {
		return errors.New("another asset, or too many scheduled rows")
	}
	b.scheduled = append(b.scheduled, next)
	return nil
}

func loadWeight(s *State, r *coder) error {
	var m Member
	market := r.marketID()
	r.member(&m)
	if _, err := s.finishMarketRow(r, market, 0, m.Oracle); err != nil {
		return err
	}
	if m.Weight == 0 {
		return errors.New("weight is zero")
	}
	if refused := s.SetOracleWeight(market, m.Oracle, m.Weight); refused != nil {
		return refused
	}
	return nil
}

func loadElectorate(s *State, r *coder) error {
	var e Electorate
	market := r.marketID()
	r.electorate(&e)
	b, err := s.finishMarketRow(r, market, e.Number, "")
	if err != nil {
		return err
	}
	for i, m := range e.Members {
		if m.Weight == 0 || m.Weight > MaxWeight-e.Total || i > 0 && m.Oracle <= e.Members[i-1].Oracle {
			return fmt.Errorf("member %s is out of order, or its weight is out of range", m.Oracle)
		}
		e.Total += m.Weight
	}
	if e.Number < 1 || e.Number > b.newest {
		return fmt.Errorf("number %d is not between 1 and %d", e.Number, b.newest)
	}
	if e.ThresholdPpm <= million/2 || e.ThresholdPpm > million {
		return fmt.Errorf("threshold %d is out of range", e.ThresholdPpm)
	}
	b.electorates.Set(e.Number, electorateRow{Electorate: newElectorate(e.Number, e.Epoch, e.ThresholdPpm, e.Members)})
	return nil
}

func loadProvider(s *State, r *coder) error {
	var p Provider
	r.provider(&p)
	if err := s.finishRow(r, p.ID, 0, ""); err != nil {
		return err
	}
	if refused := s.AddProvider(p.ID); refused != nil {
		return refused
	}
	s.providers.Set(p.ID, p)
	return nil
}

func loadMeter(s *State, r *coder) error {
	row := meterRow{spec: new(meterSpec)}
	r.meter(&row)
	old := row.refund
	row.refund = refund{}
	m := row.meter()
	if err := s.finishRow(r, m.ID, 0, ""); err != nil {
		return err
	}
	if refused := s.checkMeter(m); refused != nil {
		return refused
	}
	if row.remainder >= powersOfTen[m.Decimals] || row.feeRemainder >= wholeBps {
		return errors.New("a remainder is out of range")
	}
	if !row.hasBase && (row.base != point{} || row.remainder != 0 || row.feeRemainder != 0 || row.rebasedAt != 0 || row.forgone != 0) {
		return errors.New("without a base, its register, time and remainders must be zero")
	}
	if row.rebasedAt > row.base.measuredAt || (old.units == 0 || !row.hasBase) && old != (refund{}) || old.feeBps > wholeBps {
		return errors.New("its rebase or its refund is out of range")
	}
	if old.rest >= max(old.units, 1) {
		return errors.New("the rest of its refund is out of range")
	}
	if m.Until != 0 && m.Until < row.base.measuredAt || row.fresh && (old.units != 0 || row.remainder != 0) || old.waiting && old.rehearsal {
		return errors.New("its end, its freshness or its waiting units are impossible")
	}
	s.shareNames(row.spec)
	s.setRefund(&row, old)
	s.meters.Set(m.ID, row)
	return nil
}

func loadIdentities(s *State, r *coder) error {
	var run chunk
	var first, superseded uint64
	market, list := r.marketID(), run[:0]
	r.identities(&first, &list, &superseded)
	n := uint64(len(list))
	b, err := s.finishMarketRow(r, market, first, "")
	if err != nil {
		return err
	}
	if n < 1 || first%chunkSize != 1 || first > b.lastNumber || n != min(chunkSize, b.lastNumber-first+1) {
		return fmt.Errorf("%d identities from number %d on do not form a chunk below %d", n, first, b.lastNumber)
	}
	if uint64(bits.Len64(superseded)) > n {
		return errors.New("a reading that does not exist is superseded")
	}
	index := (first - 1) / chunkSize
	if b.lastNumber/chunkSize > index+IdentityWindow/chunkSize {
		return fmt.Errorf("number %d is no longer in the window at %d", first, b.lastNumber)
	}
	if superseded != 0 {
		b.identities.superseded.Set(index, superseded)
	}
	if n < chunkSize {
		b.identities.tail = run
		return nil
	}
	b.identities.full.Set(index, &run)
	return nil
}

func loadRecord(s *State, r *coder) error {
	var o OracleRecord
	market := r.marketID()
	r.record(&o)
	b, err := s.finishMarketRow(r, market, 0, o.Oracle)
	if err != nil {
		return err
	}
	for _, v := range [...]uint64{o.InTime, o.Late, o.Outvoted, o.Silent, o.Equivocations, o.Highest} {
		if v > b.lastNumber {
			return errors.New("it counts more readings than the market has")
		}
	}
	if o.Contradicted != 0 && o.Equivocations == 0 {
		return errors.New("it has the height of an equivocation, but none is counted")
	}
	b.records.Set(o.Oracle, o)
	return nil
}

func loadAgreement(s *State, r *coder) error {
	var a Agreement
	r.agreement(&a)
	if err := s.finishRow(r, a.Payer, 0, a.Provider); err != nil {
		return err
	}
	if refused := s.checkAgreement(a); refused != nil {
		return refused
	}
	for i, c := range a.Ceilings {
		if i == 0 && c.Since != 0 || i > 0 && (c.Since <= a.Ceilings[i-1].Since || c.bound().Cmp(a.Ceilings[i-1].bound()) >= 0) {
			return errors.New("its ceilings are out of order")
		}
	}
	if !slices.Equal(a.Lines, SortedLines(a.Lines)) || s.agreements.Len() == MaxAgreementRows {
		return errors.New("its lines are out of order, or there are too many agreements")
	}
	if a.Corrections == 0 && !a.Corrected.IsZero() {
		return errors.New("it has a corrected amount without a correction")
	}
	s.agreements.Set(pairKey(a.Payer, a.Provider), a)
	return nil
}

func loadSeries(s *State, r *coder) error {
	var e Series
	market := r.marketID()
	r.series(&e)
	b, err := s.finishMarketRow(r, market, 0, "")
	if err != nil {
		return err
	}
	if e.Start <= 0 || e.Start > maxUnixMs || e.Highest > maxUnitPrice {
		return errors.New("its start or its highest price is out of range")
	}
	for i := 1; i < len(e.Steps); i++ {
		if e.Steps[i].UnitPrice == e.Steps[i-1].UnitPrice {
			return errors.New("two neighbouring steps have the same price")
		}
	}
	for i, v := range e.Votes {
		if i > 0 && v.Oracle <= e.Votes[i-1].Oracle {
			return errors.New("its votes are out of order")
		}
		if len(v.Steps) == 0 || checkHighest(v.Steps, e.Highest) != nil {
			return fmt.Errorf("the vote of %s is empty, or above the highest price", v.Oracle)
		}
	}
	b.series = e
	return nil
}
