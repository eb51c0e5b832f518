package founding

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// adviceOnMarkets lists the markets that can move money from the start, with their prices. It marks default prices,
// because a weight without a market makes all default markets live.
func adviceOnMarkets(s *genesis.Signed) string {
	var live, notes, warnings string
	var idle []string
	for _, m := range s.Markets {
		if seemsMeantForKWh(m) {
			warnings += fmt.Sprintf("WARNING: market %s pays very little. A bare --unit-price is for one %s; write a price for a kWh as 0.31/kWh.\n", m.Market, m.Unit)
		}
		if reason := whyNotLive(s, m); reason != "" {
			idle = append(idle, fmt.Sprintf("%s (%s)", m.Market, reason))
			continue
		}
		live += fmt.Sprintf("  %-16s %s, fee %s", m.Market, unit.Price(s.Money().Phrase(), m.UnitPrice, m.Unit), phrase.Percent(uint64(m.FeeBps)*100))
		if hasDefaultPrice(m) {
			live += ", DEFAULT PRICE"
			notes = "A default price is only an example. In genesis create, --market and --unit-price set one market's price, " +
				"and --oracle-weight MARKET:ORACLE=WEIGHT makes only that market live.\n"
		}
		live += "\n"
	}
	if live == "" {
		live = "  none\n"
	}
	if len(idle) > 0 {
		notes += "Not live: " + strings.Join(idle, ", ") + ".\n"
	}
	return "\nMarkets that go live:\n" + live + notes + warnings
}

// whyNotLive returns the reason why a market moves no money, or "" if it does.
func whyNotLive(s *genesis.Signed, m genesis.Market) string {
	if m.Stage != oracle.StageLive {
		return m.Stage
	}
	if !slices.ContainsFunc(s.OracleWeights, func(w genesis.OracleWeight) bool { return w.Market == m.Market }) {
		return "no oracle"
	}
	return ""
}

// seemsMeantForKWh reports whether a market in a larger unit pays less than one minor unit for a kWh.
func seemsMeantForKWh(m genesis.Market) bool {
	n, isEnergy := unit.Power(m.Unit, unit.KWh)
	return isEnergy && m.UnitPrice > 0 && len(strconv.FormatUint(m.UnitPrice, 10)) <= n
}

// hasDefaultPrice reports whether a market has the price of its preset, also for another size of the unit.
func hasDefaultPrice(m genesis.Market) bool {
	preset, isPreset := genesis.PresetMarket(m.Market)
	if !isPreset {
		return false
	}
	n, isSameKind := unit.Power(m.Unit, preset.Market.Unit)
	return isSameKind && unit.Shift(strconv.FormatUint(preset.Market.UnitPrice, 10), n) == strconv.FormatUint(m.UnitPrice, 10)
}
