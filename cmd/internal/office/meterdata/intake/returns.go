package intake

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// returnNote is the note of a provider's dispute that returns a surplus. It stays in the cluster's journal, so every later
// release must read it.
const returnNote = "corrected values from %s to %s"

// returned are units that a dispute has taken out of a period.
type returned struct {
	interval
	// isNoted means that the provider has returned them for a corrected file. Others lower a surplus, but are never
	// missing: an import must not undo a decision.
	isNoted bool
}

// ReturnNote returns the note for the disputes that return a surplus.
func ReturnNote(d Difference) string {
	text := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }
	return fmt.Sprintf(returnNote, text(d.From), text(d.To))
}

func parseReturnNote(note string) (p period, ok bool) {
	var first, last string
	if _, err := fmt.Sscanf(note, returnNote, &first, &last); err != nil {
		return p, false
	}
	from, fromErr := time.Parse(time.RFC3339, first)
	to, toErr := time.Parse(time.RFC3339, last)
	return period{from.UnixMilli(), to.UnixMilli()}, fromErr == nil && toErr == nil && from.Before(to)
}

// TakenBy returns the units that a dispute has taken out of its settlement, or holds while it is open.
func TakenBy(d api.Dispute) uint64 {
	switch {
	case d.Reason == oracle.WronglyExcluded:
		return 0
	case d.Status == fsm.DisputeOpen:
		return uint64(d.Units)
	}
	return uint64(d.Upheld)
}

// ReadDisputes returns the disputes since a time that take units from some meters. The providers' own have their notes.
func ReadDisputes(ctx context.Context, node *client.Client, market string, meters map[string]api.Meter, since int64) (map[string][]api.Dispute, error) {
	all, err := narrow.Disputes(ctx, node, market, since)
	if err != nil {
		return nil, fmt.Errorf("reading the disputes: %w", err)
	}
	list := slices.DeleteFunc(slices.Collect(maps.Values(all)), func(d api.Dispute) bool {
		_, isWanted := meters[d.Meter]
		return !isWanted || TakenBy(d) == 0
	})
	list, err = narrow.Each(ctx, list, func(ctx context.Context, d api.Dispute) (api.Dispute, error) {
		if d.Opener != d.Provider {
			return d, nil
		}
		whole, err := client.Read(ctx, node, api.GetDispute.Of(market, uint64(d.Number)), nil)
		return whole.Dispute, err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the notes of disputes: %w", err)
	}
	byMeter := map[string][]api.Dispute{}
	for _, d := range list {
		byMeter[d.Meter] = append(byMeter[d.Meter], d)
	}
	return byMeter, nil
}

// AddDisputes enters the meter's disputes: for the period in their note, or else for that of their settlement's units.
func (l *Ledger) AddDisputes(disputes []api.Dispute) {
	for _, d := range disputes {
		p, isNoted := parseReturnNote(d.Note)
		if isNoted = isNoted && d.Opener == d.Provider; !isNoted {
			p = l.periodOfSettlement(uint64(d.Settlement))
		}
		l.returns = append(l.returns, returned{interval{p, TakenBy(d)}, isNoted})
	}
}

func (l Ledger) periodOfSettlement(number uint64) (p period) {
	for _, e := range l.entries {
		if e.settlement == number {
			p = p.and(e.period)
		}
	}
	return p
}
