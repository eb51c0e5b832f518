package explorer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// disputable is a settlement that the reader can still dispute.
type disputable struct {
	Credited            string // with their unit
	Excluded, Reclaimed string // likewise, or "" for none
	Buttons             []*suggestion
}

// disputable returns nil if the reader has no button for a settlement.
func (v *visit) disputable(f frame, s *api.Settlement, waits []api.Wait) *disputable {
	if !f.HasButtons() || !isDisputable(s, waits) {
		return nil
	}
	m, known := v.meterWithParties(s.Meter)
	if !known {
		return nil
	}
	name := fsm.NumberKey(s.Market, uint64(s.Number))
	credited := *s.Delta - min(*s.Delta, s.RefundedUnits)
	out := &disputable{Credited: f.Units(credited, m.Decimals, m.Unit)}
	if s.ExcludedAfter > s.ExcludedBefore {
		excluded := s.ExcludedAfter - s.ExcludedBefore
		out.Excluded = f.Units(excluded, m.Decimals, m.Unit)
		if s.ReclaimedUnits > 0 {
			out.Reclaimed = f.Units(s.ReclaimedUnits, m.Decimals, m.Unit)
		}
		if s.ReclaimedUnits < excluded {
			all := typable(uint64(*s.Delta+excluded), m)
			out.Buttons = append(out.Buttons, f.Command("tallyvault dispute open %s --owed %s --reason excluded", name, all))
		}
	}
	if credited > 0 {
		out.Buttons = append(out.Buttons,
			f.Command("tallyvault dispute open %s --owed NUMBER --reason false_reading", name),
			f.Command("tallyvault dispute open %s --owed NUMBER --reason not_owed", name))
	}
	if out.Buttons = buttons(out.Buttons...); len(out.Buttons) == 0 {
		return nil
	}
	return out
}

// typable writes register units for a form, in the size of the unit that the page shows.
func typable(n uint64, m api.Meter) string {
	number := unit.Plain(n, m.Decimals)
	return cmp.Or(strings.ReplaceAll(unit.InKWh(number, m.Unit), ",", ""), number+" "+m.Unit)
}

func isDisputable(s *api.Settlement, waits []api.Wait) bool {
	if s == nil || s.Delta == nil || s.Restores != 0 {
		return false
	}
	return slices.ContainsFunc(waits, func(w api.Wait) bool { return w.For == api.WaitWindow || w.For == api.WaitFunds })
}
