package agent

// Reason is the cause of a vote, as a stable word.
type Reason string

// The reasons. The first ones accept or abstain. The others are exceeded limits.
const (
	Plausible        Reason = "plausible"
	Excluded         Reason = "excluded"
	FirstRegister    Reason = "first_register"
	NoRule           Reason = "no_rule"
	UnknownMeter     Reason = "unknown_meter"
	BelowMinRegister Reason = "below_min_register"
	AboveMaxRegister Reason = "above_max_register"
	TooOld           Reason = "too_old"
	Decrease         Reason = "decrease"
	AboveStep        Reason = "above_step"
	AboveRate        Reason = "above_rate"
	AtNight          Reason = "at_night"
	InTheDark        Reason = "in_the_dark"
	Stale            Reason = "stale_run"
	Repeated         Reason = "repeated_deltas"
	Held             Reason = "held"
	OutlierRate      Reason = "outlier"
	OffReference     Reason = "off_reference"
	NoReference      Reason = "no_reference"
	WrongUnit        Reason = "wrong_unit"
	OffScale         Reason = "off_scale"
)

// ReasonMeaning describes a reason. Effect is what an exceeded limit does: "excludes" if the false
// units never count, "rejects" if only the reading is rejected, and empty
// if the reason is no limit.
type ReasonMeaning struct {
	Reason        Reason
	Effect, Means string
}

// Effects of limits.
const (
	excludes = "excludes"
	rejects  = "rejects"
)

// Reasons returns all reasons with their meanings.
func Reasons() []ReasonMeaning {
	return []ReasonMeaning{
		{Plausible, "", "within all limits of the rule"},
		{Excluded, "", "the register keeps units that exceed a limit or the market's longest gap, or the rule has exclude; they do not count"},
		{FirstRegister, "", "the meter's first register, within min_register and max_register; there is no earlier one to compare it with"},
		{NoRule, "", "no rule matches; the policy's default decides"},
		{UnknownMeter, "", "the node's list of meters lacks the meter"},
		{BelowMinRegister, rejects, "the register is below min_register"},
		{AboveMaxRegister, rejects, "the register is above max_register"},
		{TooOld, rejects, "more time than max_staleness passed between measuring and acceptance"},
		{Decrease, rejects, "the register is below the earlier one, and allow_decrease is not set"},
		{AboveStep, excludes, "the register rose by more than max_register_step since the earlier one"},
		{AboveRate, excludes, "the register rose faster than max_delta_per_hour or the registered capacity"},
		{AtNight, excludes, "the register rose too much at night; see night"},
		{InTheDark, excludes, "the register rose too much while the sun was low; see dark"},
		{Stale, rejects, "the register did not move although it had to; see stale_run"},
		{Repeated, rejects, "the meter added the same quantity too many times in a row; a run that reaches the night is excluded; see repeated_deltas"},
		{Held, rejects, "the time since the earlier register includes such a repetition; see hold in repeated_deltas"},
		{OutlierRate, rejects, "the hourly rate differs too much from the meter's recent rates; see outlier"},
		{OffReference, excludes, "the meter added more than an independent series; a difference from other meters only rejects; see reference"},
		{NoReference, "", "the independent series has no data for the time; missing in reference decides"},
		{WrongUnit, "", "a quantity of the rule does not fit the unit of the market; the agent abstains"},
		{OffScale, "", "the independent series has no unit and is far from the meter's scale, so it excludes nothing; one that is too small rejects"},
	}
}

// Verdict is a vote with its explanation.
type Verdict struct {
	Vote        Vote
	Reason      Reason
	Rule        int    // number of the rule that decided, from 1; 0 without one
	Value       string // the measured quantity, if a limit decided
	Limit       string // the limit
	Explanation string // the same as a sentence

	Excluded uint64 // the meter's excluded total with this reading
	Cause    string // reason code of its newest exclusion since the base: rate, step, night, dark or one of [Findings]
	Jump     uint64 // units that this reading adds to the total
	Stated   bool   // the vote states the total
	Doubtful bool   // the register may be false; the next reading shows whether it stays

	Earlier         *Register // the register that the reading was compared with
	EarlierExcluded uint64    // the excluded total with that register

	Observed *uint64 // the register that the oracle reports itself
	Until    int64   // unix ms until which the reference may still get the data; 0 if the verdict is final

	// Deprecated: use Explanation.
	Words string
}

// sameVote reports whether two verdicts lead to the same vote with the same exclusion.
func (v Verdict) sameVote(other Verdict) bool {
	return v.Vote == other.Vote && (v.Vote != Accept || v.Stated == other.Stated && (!v.Stated || v.Excluded == other.Excluded))
}
