package review

import (
	"context"
	"errors"
	"net/url"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// claimedHistory says how much a reading claims if its meter has an agreement, and stands at 0 or at the end of a month.
// With a start of 0, the register of such a meter is the sum of its claims, and not the device's counter.
func (r *reviewer) claimedHistory(ctx context.Context) error {
	list := bodies[fsm.SubmitReading](r)
	meters, err := r.readMeters(ctx, words.Each(list, func(b *fsm.SubmitReading) string { return b.Meter }))
	for _, b := range list {
		m := meters[b.Meter]
		mark := narrow.MarkOf(m)
		if mark == nil || b.Register <= mark.Register {
			continue
		}
		startsAtZero := m.Fresh && mark.Register == 0
		if !startsAtZero && mark.MeasuredAt != claim.MonthOf(mark.MeasuredAt).End() {
			continue
		}
		_, err := client.Read(ctx, r.Node, api.GetAgreement.Of(m.Payer, m.Provider), nil)
		if err == nil || errors.Is(err, client.ErrUnavailable) { // without an answer, it may have one
			r.add(Warning, "this claims %s since %s. If meter %s is claimed with Delivered, its register is not the device's counter, "+
				"and this claims the device's history: see runbooks/register.md#exchange-a-meter.",
				QuantityOf(m, api.Uint64(b.Register-mark.Register)), words.Time(mark.MeasuredAt), m.Meter)
		}
	}
	return err
}

// creditedExclusions cautions of a total with more new units than its reading adds. No total takes back units that were credited.
func (r *reviewer) creditedExclusions(ctx context.Context, b *fsm.Attest, voted []api.Reading) {
	byNumber := map[uint64]api.Reading{}
	for _, one := range voted {
		byNumber[uint64(one.Number)] = one
	}
	for _, x := range b.Exclusions {
		one := byNumber[x.Number]
		if one.Base == nil || one.Register == nil || *one.Register < one.Base.Register {
			continue
		}
		if most := one.Base.Excluded + *one.Register - one.Base.Register; x.Total > uint64(most) {
			meters, _ := r.readMeters(ctx, []string{one.Meter}) // without the meter, the text has register units
			r.add(Caution, "reading %d can exclude at most %s in all. The rest was credited before, and only a dispute reverses it.",
				x.Number, QuantityOf(meters[one.Meter], most))
		}
	}
}

// claimedExclusions warns a signer who disputes excluded units of what she risks, and of the units that she cannot get.
// Of a long list, such as a claim's contest, it reads only the first settlements: the warnings would repeat themselves.
func (r *reviewer) claimedExclusions(ctx context.Context) error {
	room := words.ShownProblems
	for _, b := range bodies[fsm.Dispute](r) {
		if b.Reason != oracle.WronglyExcluded || room == 0 {
			continue
		}
		first := b.Disputes[:min(len(b.Disputes), room)]
		room -= len(first)
		settlements, err := r.readDisputedSettlements(ctx, b.Market, first)
		if err != nil {
			return err
		}
		for _, d := range first {
			if s := settlements[d.Settlement]; s.Delta != nil {
				r.warnOfClaim(ctx, b.Market, s, d.Owed)
			}
		}
	}
	return nil
}

func (r *reviewer) warnOfClaim(ctx context.Context, market string, s api.Settlement, owed uint64) {
	if all := *s.Delta + s.ExcludedAfter - s.ExcludedBefore; owed == uint64(all) && all > *s.Delta && !s.Agreed {
		r.add(Warning, "This claims all excluded units of %s/%d. If the admins uphold less than half, a bond is lost. "+
			"To claim only the delivered ones, add them to the credited units and state the sum as owed (--owed).", market, s.Number)
	}
	if s.Cut != nil {
		_, _ = r.readMarkets(ctx) // without them, the text lacks only the unit
		r.add(Warning, "Settlement %s/%d is %s. No dispute brings these units back.", market, s.Number, CutText(s.Cut, r.Words.Units[market]))
	}
}

// readDisputedSettlements returns some disputed settlements, and perhaps some between them, by number.
func (r *reviewer) readDisputedSettlements(ctx context.Context, market string, disputes []fsm.DisputedSettlement) (map[uint64]api.Settlement, error) {
	number := func(s api.Settlement) uint64 { return uint64(s.Number) }
	spans := spansOf(disputes, func(d fsm.DisputedSettlement) uint64 { return d.Settlement })
	list, err := narrow.Spans(ctx, r.Node, api.GetSettlements, url.Values{"market": {market}}, spans, number)
	settlements := map[uint64]api.Settlement{}
	for _, s := range list {
		settlements[number(s)] = s
	}
	return settlements, err
}

// CutText names the units that an agreement took out of a settlement.
func CutText(cut *api.Cut, counted string) string {
	var parts []string
	for i, n := range []api.Uint64{cut.Outside, cut.Waiting, cut.Lost} {
		if n > 0 {
			parts = append(parts, unit.Fixed(uint64(n), cut.Decimals, counted)+[]string{" outside its dates", " above its ceiling, which wait", " lost after a rebase"}[i])
		}
	}
	return "cut by the agreement: " + strings.Join(parts, "; ")
}
