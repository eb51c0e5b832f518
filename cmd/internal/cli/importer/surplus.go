package importer

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// returnAdvice says how a provider returns units that the cluster counts and the file lacks.
func (r *comparison) returnAdvice(ctx context.Context, m api.Meter, ledger intake.Ledger, d intake.Difference) (string, error) {
	numbers := ledger.Settlements(d)
	if slices.Contains(numbers, 0) {
		return fmt.Sprintf("Only settlements can be disputed: once the oracles have voted, run %s, and import the file again to see the dispute",
			advice.Command("settle", m.Meter)), nil
	}
	list, err := client.ReadAll(ctx, r.node, api.GetMeterSettlements.Of(m.Meter), url.Values{"since": {strconv.FormatInt(d.From, 10)}})
	if err != nil {
		return "", fmt.Errorf("reading the settlements of meter %s: %w", m.Meter, err)
	}
	var open []disputable
	for _, s := range list {
		isOpen := s.Status == fsm.StatusHeld || s.Status == fsm.StatusReceivable
		if !isOpen || s.Delta == nil || !slices.Contains(numbers, uint64(s.Number)) {
			continue
		}
		if s.MeanPrice {
			return "Their time sets their value, so a dispute of these units would refund the wrong amount. " +
				"This command prints the right ones. Give it a file that covers the whole settlement, and the flags with which you import it:\n  " +
				advice.Command("oracle check", "FILE").With("market", m.Market).With("tolerance", "0%").String(), nil
		}
		open = append(open, disputableOf(s, r.disputes[m.Meter]))
	}
	return disputeAdvice(m, d, open), nil
}

// disputable is a settlement with the units that no dispute has taken yet.
type disputable struct {
	key   string
	units uint64
}

func disputableOf(s api.Settlement, disputes []api.Dispute) disputable {
	out := disputable{key: fsm.NumberKey(s.Market, uint64(s.Number)), units: uint64(*s.Delta)}
	for _, d := range disputes {
		if d.Settlement == s.Number {
			out.units -= min(out.units, intake.TakenBy(d))
		}
	}
	return out
}

// disputeAdvice takes the surplus from the largest settlements, so that it needs few disputes.
func disputeAdvice(m api.Meter, d intake.Difference, open []disputable) string {
	slices.SortStableFunc(open, func(a, b disputable) int { return cmp.Compare(b.units, a.units) })
	var whole, commands, text []string
	left := d.Units
	for _, s := range open {
		switch {
		case left == 0, s.units == 0:
		case left >= s.units:
			whole, left = append(whole, s.key), left-s.units
		default:
			commands, left = append(commands, disputeCommand(d, s.key).With("owed", unit.Plain(s.units-left, m.Decimals)).String()), 0
		}
	}
	if len(whole) > 0 {
		commands = append(commands, disputeCommand(d, whole...).String())
	}
	if left > 0 {
		text = append(text, fmt.Sprintf("For %s, the dispute window is over: settle that with the payer.", unit.Quantity(left, m.Decimals, m.Unit)))
	}
	if len(commands) > 0 {
		text = append(text, "To return "+unit.Quantity(d.Units-left, m.Decimals, m.Unit)+", run:\n  "+strings.Join(commands, "\n  "))
	}
	return strings.Join(text, " ")
}

// disputeCommand returns a provider's admission. A register that was too high must fall, because the next file continues
// the true one.
func disputeCommand(d intake.Difference, settlements ...string) advice.Line {
	reason := oracle.NotOwed
	if d.OfRegister {
		reason = oracle.FalseReading
	}
	return advice.Command("dispute open", settlements...).With("reason", reason).With("note", intake.ReturnNote(d))
}
