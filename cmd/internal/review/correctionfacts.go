package review

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// A correctedPair has the facts of an agreement that the review of its corrections needs.
type correctedPair struct {
	agreement   api.Agreement // zero if there is none
	next        uint64        // the number of the next command
	meters      map[string]api.Meter
	settlements map[string]*claim.History // those that the commands name, by fsm.NumberKey
}

// readPair reads an agreement, its meters, and the cosigned receipts of the settlements that the commands name.
func (r *reviewer) readPair(ctx context.Context, payer, provider string) (*correctedPair, error) {
	pair := &correctedPair{meters: map[string]api.Meter{}, settlements: map[string]*claim.History{}}
	var meters []api.Meter
	var reads errgroup.Group
	reads.Go(func() (err error) {
		meters, err = client.ReadAll(ctx, r.Node, api.GetMeters, url.Values{"payer": {payer}, "provider": {provider}})
		return err
	})
	found, err := client.Read(ctx, r.Node, api.GetAgreement.Of(payer, provider), nil)
	metersErr := reads.Wait()
	if client.IsCode(err, string(fsm.NotFound)) {
		return pair, nil
	}
	if err != nil {
		return nil, err
	}
	if metersErr != nil {
		return nil, metersErr
	}
	pair.agreement = found.Agreement
	pair.next = uint64(found.Corrections) + 1
	for _, m := range meters {
		pair.meters[m.Meter] = m
	}
	for market, numbers := range pair.namedSettlements(bodies[fsm.Correct](r)) {
		for some := range slices.Chunk(numbers, oracle.MaxCorrectionRows) {
			if err := r.readSettlements(ctx, market, some, pair.settlements); err != nil {
				return nil, fmt.Errorf("reading the receipts of the settlements: %w", err)
			}
		}
	}
	return pair, nil
}

// namedSettlements returns the numbers that the rows of the pair's meters name, each once, by market.
func (p *correctedPair) namedSettlements(commands []*fsm.Correct) map[string][]string {
	named := map[string][]string{}
	for _, b := range commands {
		for _, row := range b.Rows {
			if m, ofPair := p.meters[row.Meter]; ofPair {
				named[m.Market] = append(named[m.Market], fmt.Sprint(row.Settlement))
			}
		}
	}
	for market, numbers := range named {
		named[market] = slices.Compact(slices.Sorted(slices.Values(numbers)))
	}
	return named
}

// readSettlements adds the histories of some settlements of a market.
func (r *reviewer) readSettlements(ctx context.Context, market string, numbers []string, into map[string]*claim.History) error {
	for query := (url.Values{"settlements": {strings.Join(numbers, ",")}}); ; {
		page, err := client.Read(ctx, r.Node, api.GetSettledEvidence.Of(market), query)
		if err != nil || page.Bundle == nil {
			return err
		}
		proven, err := r.verifyBundle(ctx, *page.Bundle)
		if err != nil {
			return err
		}
		for _, p := range proven {
			key := claim.SettlementOf(p.Body)
			if _, is := p.Body.(*fsm.SettlementReceipt); is && into[key] == nil {
				into[key] = new(claim.History)
			}
			if history := into[key]; history != nil {
				history.Add(p.Body)
			}
		}
		if page.Next == "" {
			return nil
		}
		if page.Next == query.Get("after") {
			return errors.New("the node repeats a page")
		}
		query.Set("after", page.Next)
	}
}

// verifyBundle checks that the committee has cosigned some receipts.
func (r *reviewer) verifyBundle(ctx context.Context, b api.Bundle) ([]receipt.Proven, error) {
	if r.VerifyBundle == nil {
		verifier, err := r.Node.Verifier(ctx)
		if err != nil {
			return nil, err
		}
		r.VerifyBundle = verifier.VerifyBundle
	}
	return r.VerifyBundle(b)
}

// A takenRow is a row of a correction that fits its settlement.
type takenRow struct {
	fsm.CorrectionRow
	meter      api.Meter
	settlement *fsm.SettlementReceipt
}

func (t takenRow) claim() string {
	return claim.Name{Payer: t.meter.Payer, Provider: t.meter.Provider, Month: claim.MonthOf(t.settlement.ToMeasuredAt)}.String()
}

func quantityOf(m api.Meter, units uint64) string {
	return unit.ForPeople(unit.Plain(units, m.Decimals), m.Unit)
}

// describeTaken names the claims, units and prices of rows, of which the command has only numbers.
func (r *reviewer) describeTaken(taken []takenRow) {
	for _, rows := range words.GroupBy(taken, takenRow.claim) {
		sum := new(big.Int)
		lines := words.Each(rows, func(t takenRow) string {
			sum.Add(sum, t.Amount.Big())
			price := unit.Price(r.money(), t.settlement.UnitPrice, t.meter.Unit)
			return fmt.Sprintf("  meter %s: %s at %s, so %s; settlement %s paid for %s", t.Meter, quantityOf(t.meter, t.Units), price,
				r.money().Amount(t.Amount.String()), fsm.NumberKey(t.meter.Market, t.Settlement), quantityOf(t.meter, t.settlement.Delta))
		})
		if !r.Words.Verbose {
			lines = words.FirstOf(lines, words.ShownProblems)
		}
		r.add(Note, "Claim %s loses %s, as the cosigned receipts confirm:\n%s", rows[0].claim(), r.money().Amount(sum.String()), strings.Join(lines, "\n"))
	}
}

// warnOfFreedRoom names the corrected meters whose waiting units would take the room that a correction frees, and the
// rows that free room although they never took any.
func (r *reviewer) warnOfFreedRoom(a api.Agreement, taken []takenRow) {
	waiting, before := map[string]string{}, map[string]bool{}
	freed := new(big.Int)
	for _, t := range taken {
		if m := t.meter; m.Waiting > 0 && !isRetired(m, r.Node.Now().UnixMilli()) {
			waiting[m.Meter] = fmt.Sprintf("meter %s has %s for %s waiting above the ceiling. Its next reading credits them into the room that this frees. "+
				"If they are false too, retire the meter first: tallyvault meter set %s --until TIME --post",
				m.Meter, quantityOf(m, uint64(m.Waiting)), r.money().Amount(m.WaitingGross), phrase.Quote(m.Meter))
		}
		if !slices.ContainsFunc(a.Lines, t.isAgreedBy) {
			before[t.Meter] = true
			freed.Add(freed, t.Amount.Big())
		}
	}
	lines := words.Each(slices.Sorted(maps.Keys(waiting)), func(meter string) string { return waiting[meter] })
	for _, line := range words.FirstOf(lines, words.ShownProblems) {
		r.add(Caution, "%s", line)
	}
	if len(before) > 0 {
		r.add(Caution, "the units of %s were paid before the agreement covered their market. They took no room below its ceiling, and the correction still frees as much.%s",
			phrase.List(words.FirstOf(slices.Sorted(maps.Keys(before)), words.ShownProblems), "and"), words.AtStake(r.money(), freed))
	}
}

func isRetired(m api.Meter, now int64) bool { return m.Until != 0 && m.Until <= now }

func (t takenRow) isAgreedBy(l api.AgreementLine) bool {
	return l.Market == t.meter.Market && l.From < t.settlement.ToMeasuredAt
}
