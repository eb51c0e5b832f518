package crosscheck

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"strconv"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// closingMs is the time before its deadline from which a settlement is not disputed. One late settlement would make the
// cluster refuse the others of its command.
const closingMs = 5000

// readHeld returns the settlements of a market that are not released, by meter.
func readHeld(ctx context.Context, node *client.Client, market api.Market) (map[string][]settlement, error) {
	list, err := client.ReadAll(ctx, node, api.GetSettlements, url.Values{"market": {market.Market}})
	if err != nil {
		return nil, fmt.Errorf("reading the settlements: %w", err)
	}
	status, err := node.Status(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the cluster's time: %w", err)
	}
	held := map[string][]settlement{}
	for _, set := range list {
		s, err := heldSettlement(set, market, status)
		if err != nil {
			return nil, err
		}
		held[set.Meter] = append(held[set.Meter], s)
	}
	return held, nil
}

func settlementOf(set api.Settlement) (settlement, error) {
	if set.Delta == nil || set.UnitPrice == nil {
		return settlement{}, fmt.Errorf("%w: settlement %d lacks its units or its price", client.ErrFalseAnswer, set.Number)
	}
	s := settlement{
		number: uint64(set.Number), from: set.FromMeasuredAt, to: set.ToMeasuredAt, units: uint64(*set.Delta),
		restores: set.Restores != 0, waiting: set.Cut != nil && set.Cut.Waiting > 0,
		mean: uint64(*set.UnitPrice), isMean: set.MeanPrice, agreed: set.Agreed,
	}
	if set.Cut != nil {
		s.cut = uint64(set.Cut.Outside + set.Cut.Waiting)
	}
	if before, after := uint64(set.ExcludedBefore), uint64(set.ExcludedAfter); !s.restores {
		s.excluded, s.lowered = minus(after, before), minus(before, after)
	}
	if !set.Rehearsal {
		s.price = uint64(*set.UnitPrice)
	}
	return s, nil
}

func heldSettlement(set api.Settlement, market api.Market, now api.Status) (settlement, error) {
	s, err := settlementOf(set)
	if err != nil {
		return s, err
	}
	s.held = true
	release := set.ReleaseHeight
	if set.Status == fsm.StatusRehearsal && set.Height != nil { // its window begins at once, and the API omits the end
		release = new(*set.Height + market.DisputeWindowBlocks)
	}
	if release != nil {
		s.deadline = now.Now + (int64(*release)-int64(now.Height))*now.BlockMs
		s.disputable = s.deadline > now.Now+closingMs
		s.claimable = s.disputable
	}
	if set.Status == fsm.StatusReceivable { // its window has not begun, and one dispute suspends all of it
		s.disputable, s.claimable, s.unpaid = set.Disputed == "", true, true
	}
	return s, nil
}

// addDisputes adds the open and ended disputes to the held settlements of some meters. It returns the number of open
// disputes that the opener has in the market.
func addDisputes(ctx context.Context, node *client.Client, market, opener string, meters []*checked) (own int, err error) {
	byNumber, since := map[api.Uint64]*settlement{}, int64(math.MaxInt64)
	for _, m := range meters {
		for i, s := range m.settlements {
			byNumber[api.Uint64(s.number)], since = &m.settlements[i], min(since, s.from)
		}
	}
	disputes, err := narrow.Disputes(ctx, node, market, since)
	if err != nil {
		return 0, fmt.Errorf("reading the disputes: %w", err)
	}
	for _, d := range disputes {
		if d.Status == fsm.DisputeOpen && d.Opener == opener {
			own++
		}
		if s := byNumber[d.Settlement]; s != nil {
			s.addDispute(d)
		}
	}
	return own, nil
}

func (s *settlement) addDispute(d api.Dispute) {
	units := uint64(d.Units)
	if d.Status != fsm.DisputeOpen {
		units = uint64(d.Upheld)
	}
	isDenied := d.EndedBy == oracle.ByDecision && d.Upheld < d.Units
	if d.Reason == oracle.WronglyExcluded {
		s.claimed, s.claimable = s.claimed+units, s.claimable && !isDenied
		return
	}
	s.disputed, s.disputable = min(s.units, s.disputed+units), s.disputable && !isDenied
	if s.isMean && d.Reason == oracle.NotOwed {
		s.revalued = min(s.disputed, s.revalued+units)
	}
}

// addReleased adds the released settlements, since a time, as far as the file has it.
func (m *checked) addReleased(ctx context.Context, node *client.Client, since int64) error {
	since = max(m.file.start(), since)
	all, err := client.ReadAll(ctx, node, api.GetMeterSettlements.Of(m.terms.Meter), url.Values{"since": {strconv.FormatInt(since, 10)}})
	if client.IsCode(err, string(fsm.NotFound)) {
		return fmt.Errorf("the node does not list the released settlements of meter %s: pass a node of v1.3.0 or later as --api", m.terms.Meter)
	}
	if err != nil {
		return fmt.Errorf("reading the earlier settlements of meter %s: %w", m.terms.Meter, err)
	}
	isHeld := map[api.Uint64]bool{}
	for _, s := range m.settlements {
		isHeld[api.Uint64(s.number)] = true
	}
	for _, set := range all {
		s, err := settlementOf(set)
		if err != nil {
			return err
		}
		if !isHeld[set.Number] {
			m.settlements = append(m.settlements, s)
		}
	}
	return nil
}
