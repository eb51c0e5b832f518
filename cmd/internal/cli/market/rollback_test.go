package market

import (
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// A second rollback would cancel the first one, which people do not expect.
func TestUndoneChange(t *testing.T) {
	before, after := api.MarketRow{Market: "energy", UnitPrice: 45}, api.MarketRow{Market: "energy", UnitPrice: 50}
	var m marketState
	for i, step := range []struct {
		change func()
		want   bool
	}{
		{func() {}, false},
		{func() { m.Previous = &api.PreviousMarket{MarketRow: before} }, false},
		{func() { m.Scheduled = append(m.Scheduled, api.ScheduledMarket{ActivationEpoch: 7, MarketRow: after}) }, false},
		{func() { m.Scheduled = append(m.Scheduled, api.ScheduledMarket{ActivationEpoch: 8, MarketRow: before}) }, true},
	} {
		if step.change(); m.undone() != step.want {
			t.Errorf("step %d: undone is %v", i, m.undone())
		}
	}
}
