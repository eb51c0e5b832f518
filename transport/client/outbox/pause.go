package outbox

import (
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// pauses hold the meters, or the markets, that wait after a temporary refusal. They are not saved: after a restart
// the outbox tries each once.
type pauses map[string]pause

type pause struct {
	until time.Time
	wait  time.Duration
	// most is how many of its readings the next command may contain; 0 means no limit. So a
	// long backlog is not sent and refused again and again while the cluster takes little of it.
	most int
}

// room returns how many readings of a meter or market may be sent now.
func (p pauses) room(name string, now time.Time) int {
	switch w := p[name]; {
	case now.Before(w.until):
		return 0
	case w.most == 0:
		return fsm.MaxReadings
	default:
		return w.most
	}
}

// extend pauses a meter or market, each time for twice as long.
func (p pauses) extend(name string, now time.Time) {
	w := p[name]
	w.wait = min(max(2*w.wait, firstPause), longestPause)
	w.until = now.Add(w.wait)
	p[name] = w
}

// learn adapts to how many readings of a meter or market one command brought in, and whether
// others have to wait.
func (p pauses) learn(name string, accepted int, waits bool, now time.Time) {
	w := p[name]
	if accepted > 0 {
		w.wait = 0
	}
	if waits {
		w.most = max(accepted, 1)
		p[name] = w
		p.extend(name, now)
		return
	}
	if w.most *= 2; w.most == 0 || w.most >= fsm.MaxReadings {
		delete(p, name)
		return
	}
	p[name] = pause{most: w.most}
}

// learnFrom adapts the pauses to the results of a command. signed is how often its first measurement
// was signed.
func (p pauses) learnFrom(c *sentCommand, o api.Outcome, results []client.ReadingResult, signed int, now time.Time) {
	if o.Code == string(fsm.TimestampSkew) && signed <= 2 {
		return // the clock is corrected by now
	}
	for i := 0; i < len(results); {
		meter, accepted, waits := c.payload.Readings[i].Meter, 0, false
		for ; i < len(results) && c.payload.Readings[i].Meter == meter; i++ {
			if refused := results[i].Refused; refused == nil {
				accepted++
			} else if !isFinal(refused) && !lacksPrice(results[i]) { // the market waits for prices, not the meter
				waits = true
			}
		}
		p.learn(meter, accepted, waits, now)
	}
}

// learnOfMarket adapts the pause of a market to the results of a command. A full market refuses any meter, and each
// refusal stays in the journal, so trying the other meters would only add to them.
func (p pauses) learnOfMarket(market string, results []client.ReadingResult, now time.Time) {
	accepted, full := 0, false
	for _, r := range results {
		if r.Refused == nil {
			accepted++
		} else if r.Refused.Fields["reason"] == oracle.LimitLiveReadings {
			full = true
		}
	}
	p.learn(market, accepted, full, now)
}

// firstEnd returns the time until the first pause ends, and at most maxIdle.
func (p pauses) firstEnd(now time.Time) time.Duration {
	first := maxIdle
	for _, w := range p {
		if left := w.until.Sub(now); left > 0 {
			first = min(first, left)
		}
	}
	return first
}
