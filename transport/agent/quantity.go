package agent

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// quantity is a limit that a policy file states with a unit. Its field in the [Rule] holds the steps of
// a meter that counts Wh; [Rule.inSteps] converts it for each kind of meter.
type quantity struct {
	member string     // path in the rule, such as night/max_delta
	text   string     // such as "6 kW"
	parsed api.Uint64 // the value of the field; a program that changes it replaces the quantity
}

// parseQuantity reads the text of a member that is no bare number.
func parseQuantity(member, text string) (quantity, error) {
	q := quantity{member: member, text: text}
	_, typed := unit.Split(text)
	if typed == "" {
		return q, fmt.Errorf(`%.64q is neither whole steps of the register, like "6000", nor a quantity with a unit, like "6 kW" or "0.5 kWh"`, text)
	}
	market := typed
	if _, energy := unit.Power(unit.InAnHour(typed), unit.KWh); energy {
		market = unit.KWh
		if !q.isRate() && unit.InAnHour(typed) != typed {
			return q, fmt.Errorf(`%.64q is a power; this limit needs an energy, like "0.5 kWh"`, text)
		}
	}
	var err error
	q.parsed, err = q.steps(market, whDecimals)
	return q, err
}

func (q quantity) isRate() bool { return strings.HasSuffix(q.member, "_per_hour") }

// steps returns the quantity in steps of a register. A part of a step counts as a whole one, in favour
// of the provider.
func (q quantity) steps(market string, decimals uint8) (api.Uint64, error) {
	number, typed := unit.Split(q.text)
	size, fits := unit.Power(typed, market)
	if !fits && q.isRate() {
		size, fits = unit.Power(unit.InAnHour(typed), market)
	}
	if !fits {
		return 0, fmt.Errorf("%.64q does not fit a market that counts %s; correct its unit", q.text, market)
	}
	whole, _, hasPart := strings.Cut(unit.Shift(number, size+int(decimals)), ".")
	steps, err := strconv.ParseUint(whole, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%.64q is more than a register can hold", q.text)
	}
	if hasPart && q.member != "min_register" {
		steps = plus(steps, 1)
	}
	return api.Uint64(steps), nil
}

// detach gives a copy of a rule its own limits, and returns those that can have a unit, by member.
func (r *Rule) detach() map[string]*api.Uint64 {
	fields := map[string]*api.Uint64{
		"max_delta_per_hour": own(&r.MaxDeltaPerHour), "max_register_step": own(&r.MaxRegisterStep),
		"min_register": own(&r.MinRegister), "max_register": own(&r.MaxRegister),
	}
	if own(&r.Night) != nil {
		fields["night/max_delta"] = &r.Night.MaxDelta
	}
	if own(&r.Dark) != nil {
		fields["dark/max_delta"] = &r.Dark.MaxDelta
	}
	if own(&r.StaleRun) != nil {
		fields["stale_run/max_delta"] = &r.StaleRun.MaxDelta
	}
	if own(&r.RepeatedDeltas) != nil {
		fields["repeated_deltas/tolerance"] = &r.RepeatedDeltas.Tolerance
	}
	if own(&r.Outlier) != nil {
		fields["outlier/margin_per_hour"] = &r.Outlier.MarginPerHour
	}
	if own(&r.Reference) != nil {
		fields["reference/tolerance"] = &r.Reference.Tolerance
	}
	return fields
}

// own replaces a pointer by one to a copy, unless it is nil, and returns it.
func own[T any](p **T) *T {
	if *p != nil {
		*p = new(**p)
	}
	return *p
}

// withUnits returns the quantities that still apply.
func (r Rule) withUnits() (all []quantity) {
	if r.quantities == nil {
		return nil
	}
	fields := r.detach()
	for _, q := range *r.quantities {
		if field := fields[q.member]; field != nil && *field == q.parsed {
			all = append(all, q)
		}
	}
	return all
}

// inSteps returns the rule with all limits in steps of a register.
func (r Rule) inSteps(market string, decimals uint8) (*Rule, error) {
	fields := r.detach()
	for _, q := range r.withUnits() {
		steps, err := q.steps(market, decimals)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", strings.ReplaceAll(q.member, "/", "."), err)
		}
		*fields[q.member] = steps
	}
	r.quantities = nil
	return &r, nil
}

// MarshalJSON writes each limit with the unit that it had in the policy file.
func (r Rule) MarshalJSON() ([]byte, error) {
	type withoutMethods Rule
	text, err := json.Marshal(withoutMethods(r))
	if err != nil || r.quantities == nil {
		return text, err
	}
	var members map[string]any
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, err
	}
	for _, q := range r.withUnits() {
		outer, inner, _ := strings.Cut(q.member, "/")
		if object, nested := members[outer].(map[string]any); nested {
			object[inner] = q.text
		} else {
			members[outer] = q.text
		}
	}
	return json.Marshal(members)
}

// CheckUnits returns an error for each rule with a quantity or a reference that its market cannot count.
func (p Policy) CheckUnits(markets []api.Market) error {
	var errs []error
	for i, r := range p.Rules {
		for _, m := range markets {
			if m.MarketRow.Market != r.Market {
				continue
			}
			if err := p.scaled(&r, m.Unit, 0).unitError; err != nil {
				errs = append(errs, fmt.Errorf("rule %d: %w", i+1, err))
			}
		}
	}
	return errors.Join(errs...)
}

// scaledRule is a rule in the steps of one kind of meter.
type scaledRule struct {
	limits    *Rule // nil if there is no rule, or after an error
	unitError error

	seriesHasUnit bool // the source of its reference states one
	seriesPower   int  // see [Source.unitPower]
}

// sourceOf returns the source of a rule's reference. It is empty for a rule without one.
func (p Policy) sourceOf(r *Rule) Source {
	if r.Reference == nil {
		return Source{}
	}
	return p.References[r.Reference.Series]
}

// scaled converts a rule for one kind of meter.
func (p Policy) scaled(r *Rule, market string, decimals uint8) scaledRule {
	source := p.sourceOf(r)
	power, err := source.unitPower(market, decimals)
	if err != nil {
		return scaledRule{unitError: err}
	}
	limits, err := r.inSteps(market, decimals)
	return scaledRule{limits: limits, unitError: err, seriesHasUnit: source.Unit != "", seriesPower: power}
}

type scaleKey struct {
	rule     int
	unit     string
	decimals uint8
}

// ruleInSteps returns a rule, counted from 1, for a meter. Meters of one kind share it.
func (e *Evaluator) ruleInSteps(number int, facts Facts) scaledRule {
	if number == 0 {
		return scaledRule{}
	}
	rule := &e.policy.Rules[number-1]
	if rule.quantities == nil && e.policy.sourceOf(rule).Unit == "" {
		return scaledRule{limits: rule}
	}
	key := scaleKey{rule: number}
	key.unit, key.decimals = facts.scale()
	scaled, known := e.scaled[key]
	if !known {
		scaled = e.policy.scaled(rule, key.unit, key.decimals)
		e.scaled[key] = scaled
	}
	return scaled
}

// whDecimals are the decimals of a meter that counts Wh in a market of kWh.
const whDecimals = 3

// scale returns the unit of the market and the decimals of the meter; see [Facts.MarketUnit].
func (f Facts) scale() (market string, decimals uint8) {
	if f.MarketUnit != "" {
		return f.MarketUnit, f.Decimals
	}
	for steps := cmp.Or(f.Unit, 1000); steps >= 10; steps /= 10 {
		decimals++
	}
	return unit.KWh, decimals
}
