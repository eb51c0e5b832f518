package agent

import (
	"cmp"
	"path"
	"slices"

	"github.com/tallyvault/tallyvault/transport/api"
)

// Policy defines which readings an agent finds plausible. The struct tags document
// the file: see [Schema].
type Policy struct {
	Schema              string            `json:"$schema,omitempty" doc:"for editors; the agent ignores it"`
	Comment             string            `json:"comment,omitempty" doc:"remark for people"`
	Default             Vote              `json:"default,omitempty" enum:"abstain,accept,reject" doc:"vote on a reading that no rule matches (abstain when absent)"`
	RejectUnknownMeters bool              `json:"reject_unknown_meters,omitempty" doc:"reject readings of meters that the node's list of meters lacks, regardless of the rules"`
	References          map[string]Source `json:"references,omitempty" doc:"independent series of registers for comparisons, by name"`
	Rules               []Rule            `json:"rules" minItems:"1" maxItems:"10000" doc:"the first rule whose market and meter match a reading applies. Its quantities have a unit, or are whole steps of the register"`
}

// Rule holds the limits for some meters of a market. A nil limit does not apply. A limit either
// rejects a reading, or it also excludes the units that exceed it: they never count.
//
// The fields count steps of the register. If a policy file states a unit, the field has the steps of a meter
// that counts Wh, and the evaluator converts the limit for each meter until a program changes the field.
type Rule struct {
	Comment         string          `json:"comment,omitempty" doc:"remark for people"`
	Market          string          `json:"market" doc:"id of a market"`
	Meter           string          `json:"meter" minLength:"1" doc:"id of a meter, or a pattern: * matches any characters, ? matches one, [a-f] matches one of a range"`
	MaxDeltaPerHour *api.Uint64     `json:"max_delta_per_hour,omitempty" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"greatest increase in an hour, like 6 kW; excludes what exceeds it (never more than 1.2 times the registered capacity, which also applies when absent)"`
	MaxRegisterStep *api.Uint64     `json:"max_register_step,omitempty" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"greatest increase between two readings, like 40 kWh, regardless of the time between them; excludes what exceeds it"`
	MinRegister     *api.Uint64     `json:"min_register,omitempty" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"smallest valid register; rejects"`
	MaxRegister     *api.Uint64     `json:"max_register,omitempty" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"greatest valid register; rejects"`
	AllowDecrease   bool            `json:"allow_decrease,omitempty" doc:"accept a register below the earlier one; without it, such a reading is rejected"`
	MaxStaleness    Duration        `json:"max_staleness,omitempty" doc:"longest time between measuring and acceptance, like 26h or 90m; rejects"`
	Site            *Site           `json:"site,omitempty" doc:"place of the meter, for limits that depend on the sun"`
	Night           *Night          `json:"night,omitempty" doc:"limit on the increase between two times of day; applies if the whole time since the earlier register is in one night; excludes what exceeds it"`
	Dark            *Dark           `json:"dark,omitempty" doc:"limit on the increase while the sun is low; applies if it was low during the whole time since the earlier register; excludes what exceeds it"`
	StaleRun        *StaleRun       `json:"stale_run,omitempty" doc:"limit on the number of readings without an increase; rejects"`
	RepeatedDeltas  *RepeatedDeltas `json:"repeated_deltas,omitempty" doc:"limit on equal increases in a row: such a meter repeats a value instead of measuring; rejects, and excludes a run that reaches the night"`
	Outlier         *Outlier        `json:"outlier,omitempty" doc:"limit on the difference from the meter's recent rates; rejects"`
	Exclude         string          `json:"exclude,omitempty" enum:"not_found,not_working,duplicate,ineligible,no_evidence,sample" doc:"a verifier's finding: accept the readings, and exclude all their new units for this reason; the limits on increases do not apply then. It needs protocol version 2"`
	Reference       *Reference      `json:"reference,omitempty" doc:"limit on the difference from an independent series; excludes a surplus. A series of other meters only rejects"`

	quantities *[]quantity // the limits with a unit; a pointer keeps rules comparable
}

// Site is a place on earth.
type Site struct {
	Latitude  float64 `json:"latitude" minimum:"-90" maximum:"90" doc:"degrees, north is positive"`
	Longitude float64 `json:"longitude" minimum:"-180" maximum:"180" doc:"degrees, east is positive"`
}

// Hours is a period of the day, which may include midnight. From and To must
// differ.
type Hours struct {
	From      Clock  `json:"from" pattern:"^([01][0-9]|2[0-3]):[0-5][0-9]$" doc:"time of day, like 22:00"`
	To        Clock  `json:"to" pattern:"^([01][0-9]|2[0-3]):[0-5][0-9]$" doc:"time of day"`
	UTCOffset Offset `json:"utc_offset" pattern:"^(Z|[+-][0-9]{2}:[0-9]{2})$" doc:"offset of these times from UTC, like +10:00 or Z; it does not change with summer time"`
}

// Night is a period of the day in which a meter adds hardly anything.
type Night struct {
	From      Clock      `json:"from" pattern:"^([01][0-9]|2[0-3]):[0-5][0-9]$" doc:"time of day, like 22:00"`
	To        Clock      `json:"to" pattern:"^([01][0-9]|2[0-3]):[0-5][0-9]$" doc:"time of day; if it is before from, the night includes midnight"`
	UTCOffset Offset     `json:"utc_offset" pattern:"^(Z|[+-][0-9]{2}:[0-9]{2})$" doc:"offset of these times from UTC, like +10:00 or Z; it does not change with summer time"`
	MaxDelta  api.Uint64 `json:"max_delta" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"greatest increase between two readings of one night, like 0.02 kWh"`
}

// Dark limits a meter while the sun is below an elevation at the rule's site.
type Dark struct {
	SunBelow float64    `json:"sun_below" minimum:"-90" maximum:"90" doc:"elevation in degrees; the sun sets at -0.83 and civil twilight ends at -6"`
	MaxDelta api.Uint64 `json:"max_delta" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"greatest increase between two readings in the dark, like 0.02 kWh"`
}

// StaleRun defines when a register must move.
type StaleRun struct {
	Readings int        `json:"readings" minimum:"2" maximum:"10000" doc:"number of readings in a row without movement that exceeds the limit"`
	MaxDelta api.Uint64 `json:"max_delta,omitempty" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"an increase up to this counts as no movement (0 when absent)"`
	Between  *Hours     `json:"between,omitempty" doc:"hours in which the register must move; readings outside neither count nor end a run"`
	SunAbove *float64   `json:"sun_above,omitempty" minimum:"-90" maximum:"90" doc:"the register must move while the sun is above this elevation in degrees; needs site"`
	Vote     Vote       `json:"vote,omitempty" enum:"reject,abstain" doc:"vote when the limit is exceeded (reject when absent)"`
}

// RepeatedDeltas finds meters, or people, that repeat the last value.
type RepeatedDeltas struct {
	Readings  int        `json:"readings" minimum:"3" maximum:"10000" doc:"number of increases in a row at the same rate that exceeds the limit; readings without an increase do not count"`
	Tolerance api.Uint64 `json:"tolerance,omitempty" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"greatest difference between equal increases, like 1 Wh, for rounding (0 when absent); with a night and without hold, at least 0.5 % or the rounding of a coarse register"`
	Hold      bool       `json:"hold,omitempty" doc:"keep rejecting the meter's readings until the committee's base is behind the run. Not recommended: it also stops a plant at its export limit"`
	Vote      Vote       `json:"vote,omitempty" enum:"reject,abstain" doc:"vote when the limit is exceeded (reject when absent)"`
}

// Outlier compares a rate with earlier rates by their median and MAD, the median
// distance from the median. A few extreme values hardly change either.
type Outlier struct {
	Steps         int        `json:"steps" minimum:"3" maximum:"4096" doc:"number of recent readings in the comparison, plausible or not; after a lasting change a meter is an outlier for half as many"`
	AtLeast       int        `json:"at_least,omitempty" minimum:"3" maximum:"4096" doc:"smallest number of recent readings with which the limit applies (half of steps when absent, but at least 3)"`
	Deviations    float64    `json:"deviations" minimum:"0" doc:"greatest distance from the median, in MADs; 1 MAD is about 0.67 standard deviations"`
	MarginPerHour api.Uint64 `json:"margin_per_hour" pattern:"^(0|[1-9][0-9]*|[0-9]+([.][0-9]+)? *[^ 0-9.,].*)$" doc:"distance that is always allowed, like 4 kW"`
	Low           bool       `json:"low,omitempty" doc:"also limit rates below the median"`
	Vote          Vote       `json:"vote,omitempty" enum:"reject,abstain" doc:"vote when the limit is exceeded (reject when absent)"`
}

// Vote is the vote on a reading.
type Vote string

// The votes.
const (
	Abstain Vote = "abstain"
	Accept  Vote = "accept"
	Reject  Vote = "reject"
)

// least returns how many earlier readings an outlier needs for the comparison.
func (o Outlier) least() int { return cmp.Or(max(o.AtLeast, 0), max(leastSteps, o.Steps/2)) }

// Markets returns the markets that the rules name.
func (p Policy) Markets() []string {
	var markets []string
	for _, r := range p.Rules {
		if !slices.Contains(markets, r.Market) {
			markets = append(markets, r.Market)
		}
	}
	slices.Sort(markets)
	return markets
}

// RuleFor returns the first matching rule for a meter and its number, counted from
// 1. The number is 0 if no rule matches.
func (p Policy) RuleFor(market, meter string) (Rule, int) {
	for i, r := range p.Rules {
		if r.Market != market {
			continue
		}
		// Ids contain no slash, so * matches any characters.
		if matched, err := path.Match(r.Meter, meter); err == nil && matched {
			return r, i + 1
		}
	}
	return Rule{}, 0
}
