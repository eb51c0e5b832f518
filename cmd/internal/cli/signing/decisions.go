package signing

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// decisions describes the disputes that the commands decide, since these have only their numbers.
func (r *review) decisions(ctx context.Context) (text string) {
	for _, one := range r.list {
		b, decides := one.Body().(*fsm.Resolve)
		if !decides || r.node == nil {
			return text
		}
		markets, err := client.ReadAll(ctx, r.node, api.GetMarkets, nil)
		units := "units"
		if i := slices.IndexFunc(markets, func(m api.Market) bool { return m.Market == b.Market }); i >= 0 {
			units = markets[i].Unit
		}
		for _, decision := range b.Resolutions {
			var d api.OneDispute
			if err == nil {
				d, err = client.Read(ctx, r.node, api.GetDispute.Of(b.Market, strconv.FormatUint(decision.Dispute, 10)), nil)
			}
			if err != nil {
				return text + "  NOT ALL disputes were read, so check them with tallyvault dispute show: " + words.Reason(err) + "\n"
			}
			quantity := func(n uint64) string { return unit.ForPeople(unit.Plain(n, d.Decimals), units) }
			gross, _ := uint128.FromString(d.Gross)
			text += fmt.Sprintf("  %s/%d, meter %s of %s: %s disputes %s for %s, and is right about %s.", b.Market, decision.Dispute, d.Meter, d.Provider, d.Opener,
				quantity(uint64(d.Units)), r.words.Amount(gross), quantity(decision.Upheld))
			if d.Note != "" {
				text += fmt.Sprintf(" The opener says: %+q.", d.Note)
			}
			text += "\n"
		}
	}
	return text
}
