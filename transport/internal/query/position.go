package query

import (
	"cmp"
	"errors"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

type positionInput struct {
	ListInput
	Provider string `path:"provider" maxLength:"64"`
}

// Cursor is a place among settlements: after the given number of the given market.
type Cursor struct {
	market string
	number uint64
}

func ProviderPosition(s State, r rights.Reader, in *positionInput) (api.Position, error) {
	p, known := s.Oracle().Provider(in.Provider)
	if !known || !r.Is(in.Provider) {
		return api.Position{}, Missing(oracle.KindProvider, in.Provider)
	}
	var after Cursor
	if in.After != "" {
		market, digits, _ := strings.Cut(in.After, "/")
		after = Cursor{market, ParseNumber(digits)}
		if after.number == 0 {
			return api.Position{}, Malformed("after", errors.New("it must be next from the previous page, MARKET/NUMBER"))
		}
	}
	return PositionOf(s, p, after, in.Limit)
}

// PositionOf returns the position with at most limit lines after a position.
func PositionOf(s State, p oracle.Provider, after Cursor, limit int) (api.Position, error) {
	_, settlements := s.Oracle().CountOpen()
	if err := s.ChargeRows(settlements + s.Oracle().CountMeters()); err != nil {
		return api.Position{}, err
	}
	out := api.Position{Provider: p.ID, Active: p.Active, Height: api.Uint64(s.Height()), Now: s.Now(), Markets: []api.PositionMarket{}}
	lines := listOf(s, &out.Page, &out.Lines, limit)
	var receivable, unsettled, measured big.Int
	meters := meterSums(s, p.ID)
	for m := range s.Oracle().Markets {
		sum := marketSum{State: s, meterSum: cmp.Or(meters[m.ID], &meterSum{}), days: map[string]*daySum{}}
		s.Oracle().Settlements(m.ID, 0, func(set oracle.Settlement) bool {
			if set.Provider != p.ID {
				return true
			}
			sum.add(set)
			behind := m.ID > after.market || m.ID == after.market && set.Number > after.number
			if behind && out.Next == "" && limit > 0 {
				lines.add(fsm.NumberKey(m.ID, set.Number), settlementOf(s, set))
			}
			return true
		})
		measured.Add(&measured, &sum.measured)
		if sum.any() {
			out.Markets = append(out.Markets, sum.shown(m))
			receivable.Add(&receivable, &sum.receivable)
			unsettled.Add(&unsettled, &sum.unsettled)
		}
	}
	held, _ := s.Ledger().Account(treasury.ProviderHeld(p.ID))
	own, _ := s.Ledger().Account(treasury.Provider(p.ID))
	out.Asset, out.Accounts = own.Asset, []api.Account{AccountOf(s, own), AccountOf(s, held)}
	lost := s.Losses(p.ID)
	disputed := disputedSum(s, oracle.Part.Net, func(d oracle.Dispute) bool { return d.Provider == p.ID })
	out.Totals = api.PositionTotals{
		Disputed: disputed.String(), Refunded: lost.Refunded.String(), Fined: lost.Fined.String(), FinesOwed: lost.Owed.String(),
		Credited: held.Credits.String(), Released: held.Debits.Sub(lost.Refunded).String(), Held: out.Accounts[1].Balance,
		Receivable: receivable.String(), Unsettled: unsettled.String(), Available: out.Accounts[0].Balance, PaidOut: own.Debits.String(),
		Measured: measured.String(),
	}
	out.Payments = paymentsTo(s, own.ID)
	return out, nil
}

// maxPayments bounds the payments from the treasury in a position.
const maxPayments = 100

// paymentsTo returns the payments from the treasury to an account that can still be taken back.
func paymentsTo(s State, account treasury.AccountID) []api.PositionPayment {
	list, _ := s.Book().List(treasury.Filter{Destination: account, Statuses: []treasury.Status{treasury.Executed}}, maxPayments)
	s.OweRows(len(list))
	out := make([]api.PositionPayment, 0, len(list))
	for _, d := range list {
		out = append(out, api.PositionPayment{Disbursement: d.ID.String(), Amount: d.Body.Amount.String(), Due: s.due(d.Due)})
	}
	return out
}

// marketSum adds up one provider's settlements in one market. Receivables are in no
// account, so their sum can exceed 128 bits.
type marketSum struct {
	State
	*meterSum
	held, receivable        big.Int
	settlements, rehearsals uint64
	next                    uint64
	days                    map[string]*daySum
}

type daySum struct {
	amount      big.Int
	settlements uint64
	from, until uint64
}

func (m *marketSum) any() bool {
	return m.settlements+m.rehearsals+m.readings > 0 || m.excluded.Sign() > 0
}

func (m *marketSum) add(set oracle.Settlement) {
	net := set.Rest().Net().Big()
	switch {
	case set.Released:
		return // its disputed part is in the totals
	case set.Rehearsal:
		m.rehearsals++
		return
	case set.ReleaseHeight == 0:
		m.receivable.Add(&m.receivable, net)
		m.settlements++
		return
	}
	set.ReleaseHeight = m.ReleaseHeight(set)
	m.held.Add(&m.held, net)
	m.settlements++
	if m.next == 0 || set.ReleaseHeight < m.next {
		m.next = set.ReleaseHeight
	}
	date := time.UnixMilli(waiting.TimeOf(m.View, set.ReleaseHeight)).UTC().Format(time.DateOnly)
	day := m.days[date]
	if day == nil {
		day = &daySum{from: set.ReleaseHeight}
		m.days[date] = day
	}
	day.amount.Add(&day.amount, net)
	day.settlements++
	day.from, day.until = min(day.from, set.ReleaseHeight), max(day.until, set.ReleaseHeight)
}

func (m *marketSum) shown(market oracle.Market) api.PositionMarket {
	out := api.PositionMarket{
		Market: market.ID, Unit: market.Unit, Held: m.held.String(), Receivable: m.receivable.String(),
		Settlements: api.Uint64(m.settlements), Rehearsals: api.Uint64(m.rehearsals), Due: []api.PositionDue{},
		Unsettled: m.unsettled.String(), UnsettledReadings: api.Uint64(m.readings), ExcludedUnits: m.excludedUnits(),
	}
	if m.settles > 0 {
		out.NextSettlement, out.NextSettlementAt = new(api.Uint64(m.settles)), waiting.TimeOf(m.View, m.settles)
	}
	if m.next > 0 {
		out.NextRelease = new(api.Uint64(m.next))
	}
	for date, day := range m.days {
		out.Due = append(out.Due, api.PositionDue{
			Date: date, FromHeight: api.Uint64(day.from), UntilHeight: api.Uint64(day.until), At: waiting.TimeOf(m.View, day.until),
			Amount: day.amount.String(), Settlements: api.Uint64(day.settlements),
		})
	}
	slices.SortFunc(out.Due, func(a, b api.PositionDue) int { return strings.Compare(a.Date, b.Date) })
	return out
}

// meterSum adds up, over one provider's meters in one market, the credited readings that wait for
// their settlement, and the excluded units.
type meterSum struct {
	unsettled big.Int // without the fee; a rehearsal costs nothing
	readings  uint64
	settles   uint64  // height of the first settlement, or 0
	excluded  big.Int // in 10^-MaxDecimals of the market's unit
	measured  big.Int // about what the open readings earn
}

// meterSums returns the sums of a provider by market.
func meterSums(s State, provider string) map[string]*meterSum {
	sums := map[string]*meterSum{}
	s.Oracle().Meters("", func(m oracle.Meter) bool {
		if m.Provider == provider && (m.Span.Readings > 0 || m.Excluded > 0 || m.Pending > 0) {
			if sums[m.Market] == nil {
				sums[m.Market] = &meterSum{}
			}
			sums[m.Market].add(m)
			sums[m.Market].measured.Add(&sums[m.Market].measured, priceOfOpen(s, m))
		}
		return true
	})
	return sums
}

func (sum *meterSum) add(m oracle.Meter) {
	excluded := new(big.Int).SetUint64(m.Excluded)
	sum.excluded.Add(&sum.excluded, excluded.Mul(excluded, tenTo(oracle.MaxDecimals-m.Decimals)))
	if m.Span.Readings == 0 {
		return
	}
	sum.readings += uint64(m.Span.Readings)
	if sum.settles == 0 || m.Span.Settles < sum.settles {
		sum.settles = m.Span.Settles
	}
	if !m.Span.Rehearsal {
		sum.unsettled.Add(&sum.unsettled, m.Span.Net.Big())
	}
}

// priceOfOpen estimates what the open readings of a meter earn without the fee: the units since the last reading that
// counts, at the present price or at the steps of a series.
func priceOfOpen(s State, m oracle.Meter) *big.Int {
	newest, open := s.Oracle().NewestReadingOfMeter(m.ID)
	market, _ := s.Oracle().Market(m.Market)
	if !open || !m.HasBase || newest.Register < m.BaseRegister || market.Stage != oracle.StageLive {
		return new(big.Int)
	}
	const wholeBps = 10_000
	price := new(big.Int).SetUint64(newest.Register - m.BaseRegister)
	price.Mul(price, new(big.Int).SetUint64(market.UnitPrice))
	if s.Oracle().Series(m.Market).Governs(newest.MeasuredAt) {
		s.OweRows(int(m.Pending))
		price = valueOfOpen(s.Oracle(), m)
	}
	price.Mul(price, big.NewInt(int64(wholeBps-market.FeeBps)))
	return price.Quo(price, new(big.Int).Mul(tenTo(m.Decimals), big.NewInt(wholeBps)))
}

// valueOfOpen adds up register units x price over the open readings of a meter that has a base.
func valueOfOpen(state *oracle.State, m oracle.Meter) *big.Int {
	tariff, value := state.Tariff(m.Market, m.Payer, m.Provider), new(big.Int)
	register, at := m.BaseRegister, m.BaseMeasuredAt
	state.LiveReadingsOfMeter(m.ID, 0, func(r oracle.Reading) bool {
		if r.Register >= register {
			units := new(big.Int).SetUint64(r.Register - register)
			value.Add(value, units.Mul(units, new(big.Int).SetUint64(tariff.Price(at, r.MeasuredAt).UnitPrice)))
			register, at = r.Register, r.MeasuredAt
		}
		return true
	})
	return value
}

// excludedUnits writes the excluded units in the market's unit.
func (sum *meterSum) excludedUnits() string { return decimalUnits(&sum.excluded, oracle.MaxDecimals) }

func tenTo(decimals uint8) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
}
