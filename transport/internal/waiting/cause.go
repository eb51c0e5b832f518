package waiting

import (
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// Units writes register units of a meter in the unit of its market.
func Units(v *fsm.View, m oracle.Meter, n uint64) string {
	market, _ := v.Oracle().Market(m.Market)
	return unit.Fixed(n, m.Decimals, market.Unit)
}

// Rejection returns the cause of a rejection as far as its reason shows it, with the remedy.
func Rejection(reason oracle.Reason) string { return rejections[reason] }

var rejections = map[oracle.Reason]string{
	oracle.Outvoted:     "most oracles found it implausible",
	oracle.Decreasing:   "the counter was lower than before; if the meter was replaced, ask an admin to record it",
	oracle.OverCapacity: "more units than the meter can count in that time",
	oracle.Deviation:    "too far from the values that the oracles observed; compare it with the meter's display",
	oracle.Unobserved:   "measured before its meter's units count, and not enough oracles observed the register",
	oracle.Retired:      "measured after its meter was retired; submit it for the meter's successor",
	oracle.AboveHighest: "the counter is above the highest one that the admins allow for the meter; compare it with the meter's display",
}

// Exclusion returns the cause for which oracles state a reason of an exclusion.
func Exclusion(reason string) string { return exclusions[reason] }

var exclusions = map[string]string{
	oracle.ExcludedRate: "the register rose implausibly " +
		"(too fast, at a stuck rate, above its reference meter, or after too long an outage)",
	oracle.ExcludedStep:  "the register jumped",
	oracle.ExcludedNight: "the register rose at night",
	oracle.ExcludedDark:  "the register rose without sun",

	oracle.ExcludedNotFound:   "the installation was not at its place",
	oracle.ExcludedNotWorking: "the installation did not work",
	oracle.ExcludedDuplicate:  "the units were claimed twice",
	oracle.ExcludedIneligible: "the units are not eligible",
	oracle.ExcludedNoEvidence: "there is no evidence for the units",
	oracle.ExcludedSample:     "a sample of the claimed units had faults",
}

// Cause returns why a reading was rejected or expired, and what becomes of its units, as clauses.
func Cause(v *fsm.View, r *fsm.ReadingReceipt) string {
	m, _ := v.Oracle().Meter(r.Meter)
	b := BacklogOf(v, m, []Uncredited{{oracle.Reason(r.Reason), r.Register, r.MeasuredAt}})
	cause := b.cause()
	if b.Readings == 0 || b.Obstacle == Expired {
		cause = StatedCause(r)
	}
	switch {
	case b.Obstacle == Fell || r.Reason == string(oracle.Decreasing):
		return cause
	case b.Readings > 0:
		return cause + "; " + b.prospect()
	case r.MeasuredAt >= m.RebasedAt:
		return cause + "; an accepted reading has covered its time since"
	}
	cause += "; the meter counts from " + Date(m.RebasedAt) + ", and later readings cover no units before that"
	if m.Fresh {
		cause += "; until it credits a reading, " + startAdvice(m)
	}
	return cause
}

// StatedCause returns why a reading was rejected or expired, as far as its receipt states it.
func StatedCause(r *fsm.ReadingReceipt) string {
	switch {
	case r.Reason == string(oracle.UnclearExclusion):
		return disagreement
	case r.Status == string(oracle.QuorumFailed):
		return fmt.Sprintf("oracles with weight %d accepted it in time, and %d were needed", r.Actual, r.Required)
	}
	return Rejection(oracle.Reason(r.Reason))
}

const disagreement = "oracles excluded different numbers of units, and no total had enough votes"

func startAdvice(m oracle.Meter) string {
	return "the admins can set its start: " + StartCommand(m.ID)
}

// StartCommand returns the command that sets the start of a meter.
func StartCommand(meter string) string {
	return advice.Command("meter set").With("meter", meter).With("start", "REGISTER").With("counts-from", "TIME").With("post").String()
}

// ExchangeCommand returns the command that starts the register of a meter anew.
func ExchangeCommand(meter string) string {
	return advice.Command("meter exchange").With("meter", meter).With("register", "FIRST_VALUE").With("measured-at", "TIME").With("post").String()
}
