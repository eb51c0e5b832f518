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
func returnAdvice(ctx context.Context, node *client.Client, m api.Meter, d intake.Difference) (string, error) {
	list, err := client.ReadAll(ctx, node, api.GetMeterSettlements.Of(m.Meter), url.Values{"since": {strconv.FormatInt(d.From, 10)}})
	if err != nil {
		return "", fmt.Errorf("reading the settlements of meter %s: %w", m.Meter, err)
	}
	return disputeAdvice(m, d, list), nil
}

// disputeAdvice takes the surplus from the largest settlements of its period that can still be disputed.
func disputeAdvice(m api.Meter, d intake.Difference, list []api.Settlement) string {
	list = slices.DeleteFunc(list, func(s api.Settlement) bool {
		return s.Delta == nil || s.ToMeasuredAt <= d.From || s.FromMeasuredAt >= d.To
	})
	if at := slices.IndexFunc(list, isDisputed); at >= 0 {
		return "That time has a dispute already: check it with " + advice.Command("explain", "settlement/"+keyOf(list[at])).String()
	}
	if m.Base == nil || m.Base.MeasuredAt < d.To || m.Span != nil && m.Span.FromMeasuredAt < d.To {
		return fmt.Sprintf("Only settlements can be disputed: once the oracles have voted, run %s, and import the file again to see the dispute",
			advice.Command("settle", m.Meter))
	}
	list = slices.DeleteFunc(list, func(s api.Settlement) bool {
		return s.Status != fsm.StatusHeld && s.Status != fsm.StatusReceivable || *s.Delta == 0
	})
	slices.SortStableFunc(list, func(a, b api.Settlement) int { return cmp.Compare(*b.Delta, *a.Delta) })
	var whole, commands []string
	left := d.Units
	for _, s := range list {
		if credited := uint64(*s.Delta); left >= credited {
			whole, left = append(whole, keyOf(s)), left-credited
		} else if left > 0 {
			commands, left = append(commands, notOwed(keyOf(s)).With("owed", unit.Plain(credited-left, m.Decimals)).String()), 0
		}
	}
	if len(whole) > 0 {
		commands = append(commands, notOwed(whole...).String())
	}
	var text []string
	if left > 0 {
		text = append(text, fmt.Sprintf("For %s, no dispute is possible any more: unless you have returned that, settle it with the payer.", unit.Quantity(left, m.Decimals, m.Unit)))
	}
	if len(commands) > 0 {
		text = append(text, "To return "+unit.Quantity(d.Units-left, m.Decimals, m.Unit)+", run:\n  "+strings.Join(commands, "\n  "))
	}
	return strings.Join(text, " ")
}

func isDisputed(s api.Settlement) bool {
	return s.Disputes > 0 || s.Refunded != "" && s.Refunded != "0"
}

func keyOf(s api.Settlement) string { return fsm.NumberKey(s.Market, uint64(s.Number)) }

func notOwed(settlements ...string) advice.Line {
	return advice.Command("dispute open", settlements...).With("reason", oracle.NotOwed)
}
