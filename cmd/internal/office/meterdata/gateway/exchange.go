package gateway

import (
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/unit"
)

// adviseEvery is the pause before the gateway repeats the advice for the same fall.
const adviseEvery = time.Hour

// reportFall reports the result of [track.followCluster].
func (g *Gateway) reportFall(m *served) {
	if m.fall == nil {
		m.advised = sample{}
		g.config.Logger.Info("the held values continue the cluster's register; readings are sent again", "meter", m.ID)
		return
	}
	first := m.fall.Held[0]
	if !m.needsExchange() || m.advised == first && time.Since(m.advisedAt) < adviseEvery {
		return
	}
	m.advised, m.advisedAt = first, time.Now()
	g.config.Logger.Error("the counter stays low, so the admins must exchange the meter", "meter", m.ID, "next", m.exchangeCommand().String())
	g.config.Advise(m.exchangeAdvice())
}

// stop ends the work for a meter whose register is not the sum of its fields, and advises the exchange.
func (g *Gateway) stop(m *served, value sample, cause error) {
	m.stopped = cause
	g.stopped++
	command := m.withValue(advice.Command("meter exchange"), value).With("post")
	g.config.Logger.Error("the meter is stopped", "meter", m.ID, "error", cause, "next", command.String())
	g.config.Advise(fmt.Sprintf("Meter %s was read with fewer fields. To continue with their sum, an admin runs:\n\n  %s\n\n"+
		"Units since its last reading are not paid, and neither are earlier units of the other fields.\n", m.ID, command))
}

// exchangeCommand returns the command that starts the register anew at the first value after the fall.
func (t *track) exchangeCommand() advice.Line {
	return t.withValue(advice.Command("meter exchange"), t.fall.Held[0]).With("post")
}

func (t *track) withValue(command advice.Line, s sample) advice.Line {
	return command.With("meter", t.terms.Meter).With("register", unit.Plain(s.Register, t.terms.Decimals)).With("measured-at", exactTime(s.MeasuredAt))
}

func exactTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }

// exchangeAdvice states the command for a lasting fall, and the units that an exchange leaves unpaid.
func (t *track) exchangeAdvice() string {
	before, first := t.fall.Before, t.fall.Held[0]
	credited := *narrow.MarkOf(t.terms)
	var text strings.Builder
	fmt.Fprintf(&text, "The counter of meter %s fell from %s to %s. The gateway stores its readings, and sends them after an exchange. "+
		"Only if the device was reset or replaced, and will not return to its old total, an admin runs:\n\n  %s\n\n",
		t.terms.Meter, quantity(max(before.Register, credited.Register), t.terms), quantity(first.Register, t.terms), t.exchangeCommand())
	text.WriteString("If the device often loses its total, start the gateway with --restarts instead, which needs no admin. ")
	fmt.Fprintf(&text, "Units from %s to %s are not paid", exactTime(credited.MeasuredAt), exactTime(first.MeasuredAt))
	if before.Register <= credited.Register {
		return text.String() + ".\n"
	}
	fmt.Fprintf(&text, "; the old counter showed %s of them.", quantity(before.Register-credited.Register, t.terms))
	if before.MeasuredAt < t.spacedAfter(credited.MeasuredAt) {
		return text.String() + "\n"
	}
	// The oracles have rejected the last reading, or it has expired.
	resend := t.withValue(advice.Command(t.terms.Market+" submit-reading"), before)
	return text.String() + fmt.Sprintf(" If that value is true, submit it again before the exchange:\n\n  %s\n\n", resend)
}
