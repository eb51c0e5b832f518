package query

import (
	"context"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type meterSettlementsInput struct {
	ListInput
	Meter string `path:"meter" maxLength:"64"`
	Since int64  `query:"since" minimum:"0" doc:"the list ends with the first settlement that was measured by this unix ms"`
}

// MeterSettlements answers [api.GetMeterSettlements]. It parses no commands, so it is much cheaper than [MeterReadings].
func MeterSettlements(ctx context.Context, s State, r rights.Reader, in *meterSettlementsInput) (api.Settlements, error) {
	out := api.Settlements{Settlements: []api.Settlement{}}
	if _, known := s.Oracle().Meter(in.Meter); !known || !r.ReadsMeter(s.View, in.Meter) {
		return out, Missing(oracle.KindMeter, in.Meter)
	}
	places, facts, err := placesOfMeter(ctx, s, in.Meter, "after", in.After, in.Limit)
	if err != nil {
		return out, err
	}
	out.Facts = facts
	for i, place := range places {
		if i == in.Limit {
			out.Next = meterCursor(places[i-1])
			break
		}
		s.OweRows(RowsPerText)
		f, err := receiptAt(s, place.Leaf)
		if err != nil {
			return out, err
		}
		b, isSettlement := f.Body.(*fsm.SettlementReceipt)
		if !isSettlement {
			continue
		}
		set := settlementIn(s, b, nil)
		set.Status = statusReleased
		if live, open := s.Oracle().Settlement(b.Market, b.Settlement); open {
			set = settlementOf(s, live)
		}
		if set.Cut, _, err = CutOf(s, b.Market, b.Settlement); err != nil {
			return out, err
		}
		out.Settlements = append(out.Settlements, set)
		if b.ToMeasuredAt <= in.Since && b.Restores == 0 { // restored units are listed long after their time
			break
		}
	}
	return out, nil
}
