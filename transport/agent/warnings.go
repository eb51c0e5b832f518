package agent

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Warnings returns the parts of a valid policy that have no effect or are probably
// mistakes.
func (p Policy) Warnings() []string {
	var out []string
	all := map[string]int{} // markets with a rule for every meter, and the number of that rule
	patterns := map[[2]string]int{}
	used := map[string]bool{}
	for i, r := range p.Rules {
		number := i + 1
		this := [2]string{r.Market, r.Meter}
		switch {
		case all[r.Market] > 0:
			out = append(out, fmt.Sprintf("rule %d never applies: rule %d already matches every meter of market %s", number, all[r.Market], r.Market))
		case patterns[this] > 0:
			out = append(out, fmt.Sprintf("rule %d never applies: rule %d already has the same market and meter pattern", number, patterns[this]))
		case r.limitless():
			out = append(out, fmt.Sprintf("rule %d has no limits: only the registered capacity of its meters applies", number))
		case r.RepeatedDeltas != nil && r.RepeatedDeltas.Hold:
			out = append(out, fmt.Sprintf("rule %d has hold, which stops all payment to a plant that runs at its export limit; "+
				"remove it, since night or dark excludes the units of a stuck meter", number))
		}
		if r.Meter == "*" && all[r.Market] == 0 {
			all[r.Market] = number
		}
		if patterns[this] == 0 {
			patterns[this] = number
		}
		if r.Reference != nil {
			used[r.Reference.Series] = true
		}
		if p.sourceOf(&r).Unit != "" && r.Reference.scale(wholePPM) != wholePPM {
			out = append(out, fmt.Sprintf("rule %d applies scale_ppm in addition to the unit of reference %s; "+
				"remove it unless the plants differ in size", number, r.Reference.Series))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.References)) {
		if !used[name] {
			out = append(out, fmt.Sprintf("no rule uses reference %s", name))
		}
	}
	return out
}

// SeriesWarnings returns the parts of a policy that lose money in those of the markets that have a price series.
func (p Policy) SeriesWarnings(markets []api.Market) (out []string) {
	for i, r := range p.Rules {
		for _, m := range markets {
			limit := time.Duration(r.MaxStaleness).Milliseconds()
			if m.Market == r.Market && m.Series != nil && limit > 0 && limit < m.MaxReadingAgeMs {
				out = append(out, fmt.Sprintf("rule %d has a max_staleness of %s, but readings of market %s may wait %s for their prices; "+
					"rejecting them leaves a gap that pays about nothing, so remove max_staleness", i+1, phrase.Duration(limit), m.Market, phrase.Duration(m.MaxReadingAgeMs)))
			}
		}
	}
	return out
}

// limitless reports whether the rule has no limit that could be exceeded. That is usual for a rule for
// all other meters of a market, so it does not count.
func (r Rule) limitless() bool {
	bare := Rule{Comment: r.Comment, Market: r.Market, Meter: r.Meter, AllowDecrease: r.AllowDecrease, Site: r.Site}
	return r.Meter != "*" && reflect.DeepEqual(r, bare)
}

func (p Policy) limitsRates() bool {
	return slices.ContainsFunc(p.Rules, func(r Rule) bool { return r.MaxDeltaPerHour != nil })
}

// RateWarning returns a warning if the rule for a meter allows less than its registered capacity, or else "".
// It also returns the number of that rule.
func (e *Evaluator) RateWarning(market, meter string, f Facts) (warning string, rule int) {
	_, rule = e.policy.RuleFor(market, meter)
	limits := e.ruleInSteps(rule, f).limits
	if limits == nil || limits.MaxDeltaPerHour == nil || uint64(*limits.MaxDeltaPerHour) >= f.Capacity {
		return "", rule
	}
	counts, decimals := f.scale()
	allowed := unit.ForPeople(unit.Plain(uint64(*limits.MaxDeltaPerHour), decimals), counts)
	capacity := unit.ForPeople(unit.Plain(f.Capacity, decimals), counts)
	return fmt.Sprintf("rule %d allows %s an hour, below the capacity of meter %s, %s an hour, so it can exclude real units; "+
		"raise or remove max_delta_per_hour", rule, allowed, meter, capacity), rule
}

// warning identifies a message that concerns many meters or readings of one rule.
type warning struct {
	rule   int
	reason Reason
}

// due reports whether a warning was not logged in the last hour, and notes it as logged.
func (w *marketVoter) due(about warning) bool {
	if time.Since(w.warned[about]) < time.Hour {
		return false
	}
	if w.warned == nil {
		w.warned = map[warning]time.Time{}
	}
	w.warned[about] = time.Now()
	return true
}

// warnOfRate warns of a rule that allows a meter less than its capacity.
func (w *marketVoter) warnOfRate(meter string) {
	text, rule := w.evaluator.RateWarning(w.market, meter, w.factsOf(meter))
	if text != "" && w.due(warning{rule, AboveRate}) {
		w.log.Warn("the policy may be wrong", "meter", meter, "explanation", text)
	}
}

// warnOfUnchecked warns of a verdict that only the oracle can correct. Its meter is either not paid, or
// paid without the check.
func (w *marketVoter) warnOfUnchecked(meter string, v Verdict) {
	unchecked := v.Reason == NoReference || v.Reason == WrongUnit || v.Reason == OffScale
	if unchecked && w.due(warning{v.Rule, v.Reason}) {
		w.log.Warn("readings cannot be checked", "meter", meter, "rule", v.Rule, "reason", string(v.Reason), "explanation", v.Explanation,
			"next", "correct the reference or the policy; tallyvault oracle explain lists the readings")
	}
}

// warnOfLostLog warns if the key had voted before this start, although the decision log had no decision.
func (w *marketVoter) warnOfLostLog(laneIsUsed bool) {
	log := w.agent.config.Decisions
	if laneIsUsed && !w.sawNonce && log != nil && !log.hasPast {
		w.log.Warn("the decision log is new, but this key has voted before; without the meters' histories, the agent may exclude real units",
			"next", "if it had a log, join the two as in runbooks/oracle-agent.md#restore-a-decision-log; do not overwrite "+log.path)
	}
	w.sawNonce = true
}

// shortLog is the warning that concerns no rule.
var shortLog = warning{}

// warnOfShortLog warns if the decision log is full, and still too short to restore the meters' histories. It
// looks when the log becomes full and then once an hour, because after a restart it is too late.
func (w *marketVoter) warnOfShortLog(now int64) {
	log := w.agent.config.Decisions
	if !exists(numbered(log.path, log.options.Files-1)) || !w.due(shortLog) {
		return
	}
	var oldest int64
	err := ReadDecisions(log.path, func(d Decision) error { oldest = d.At; return errFound })
	if errors.Is(err, errFound) && now-oldest < profileMs {
		covers := time.Duration(now-oldest) * time.Millisecond
		w.log.Warn("the decision log is too short for the history of frozen and stuck meters",
			"covers", covers.Round(time.Second).String(), "files", log.options.Files,
			"next", "raise --decision-log-files until the log covers three days")
	}
}
