package waiting

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A claimStage finds the stage of one claim.
type claimStage struct {
	v      *fsm.View
	c      *api.Claim
	name   claim.Name
	money  *claim.Money
	amount func(minor string) string
}

func (s claimStage) set(stage, actor, command, format string, args ...any) {
	s.c.Stage, s.c.Actor, s.c.Command = stage, actor, command
	s.c.Sentence = fmt.Sprintf(format, args...)
}

// add appends a sentence to that of the stage.
func (s claimStage) add(format string, args ...any) {
	s.c.Sentence += " " + fmt.Sprintf(format, args...)
}

// ClaimStage adds the stage of a claim, with the next step and the next part.
func ClaimStage(v *fsm.View, c *api.Claim, markets map[string]*claim.Sums, open []ClaimReading, money *claim.Money) {
	name, _ := claim.ParseName(c.Name()) // this node wrote it
	s := claimStage{v: v, c: c, name: name, money: money, amount: v.Money().Phrase().Amount}
	c.NextPart = s.nextPart()
	for market := range markets {
		c.Monthly = c.Monthly || claim.IsMonthly(v, market)
	}
	if !s.beforeRelease(markets, open) {
		s.afterRelease()
	}
	s.addExpiry(markets)
	s.addReturnCause(open)
	s.addMoneyNotes()
}

// beforeRelease sets the stage of a claim that waits for a verdict, a decision, the payer or the end of a dispute window.
// It reports whether that is so.
func (s claimStage) beforeRelease(markets map[string]*claim.Sums, open []ClaimReading) bool {
	v, c := s.v, s.c
	all, resendable := s.addUp(markets)
	if len(open) > 0 || all.Disputes > 0 {
		c.DecidedAt = 0
	}
	verified := slices.DeleteFunc(slices.Clone(open), func(r ClaimReading) bool { return r.Returned != "" })
	sheet := advice.Command("claim sheet", c.Name()).With("out", "FILE").String()
	submit := advice.Command("claim submit", "FILE").With("month", c.Month).String()
	provider := v.Called(c.Provider)
	switch {
	case len(verified) > 0:
		s.set(api.ClaimVerifying, Oracles, sheet, "%s.", Verdicts(v, verified))
		c.Needs = NeededOracles(verified)
		if resendable && len(verified) < len(open) {
			s.add("%s must send %s again.", provider, phrase.Count(uint64(c.Returned), "row"))
		}
	case all.Disputes > 0:
		disputes := phrase.Count(uint64(all.Disputes), "dispute")
		s.set(api.ClaimContested, Admins, sheet, "The admins must decide %s about %s.", disputes, s.amount(c.Amounts.Contested))
	case c.Amounts.Unfunded != "0":
		explain := advice.Command("explain", "payer/"+c.Payer).String()
		s.set(api.ClaimUnfunded, PayerAndAdmins, explain, "%s lacks the money for %s.", v.Called(c.Payer), s.amount(c.Amounts.Unfunded))
	case resendable:
		s.set(api.ClaimReturned, Provider, submit, "%s must send %s again.", provider, phrase.Count(uint64(c.Returned), "row"))
	case all.Unreleased > 0 && c.Rehearsal && c.Amounts.Held == "0":
		s.set(api.ClaimHeld, "", "", "It is a rehearsal, so no money moves. %s can still contest struck rows.", provider)
	case all.Unreleased > 0 && c.Amounts.Held == "0":
		until := Date(TimeOf(v, uint64(all.Release)))
		s.set(api.ClaimHeld, "", "", "No money is held. Until %s, %s can contest struck rows.", until, provider)
	case all.Unreleased > 0:
		until := Date(TimeOf(v, uint64(all.Release)))
		s.set(api.ClaimHeld, "", "", "The money is held until %s. Until then %s can contest struck rows.", until, provider)
	default:
		return false
	}
	return true
}

// addUp returns the counts of all markets, and whether the provider can still send a returned row again.
func (s claimStage) addUp(markets map[string]*claim.Sums) (all claim.Sums, resendable bool) {
	age := s.v.Now() - s.name.Month.End()
	for market, sums := range markets {
		m, _ := s.v.Oracle().Market(market)
		if sums.Returned > 0 && age <= m.MaxReadingAgeMs {
			resendable = true
		}
		all.Unreleased += sums.Unreleased
		all.Disputes += sums.Disputes
		all.Release = max(all.Release, int64(s.v.WindowEnd(market, uint64(sums.Release))), int64(s.v.Height()))
	}
	return all, resendable
}

// addExpiry says that returned rows have expired. An expiry is no decision.
func (s claimStage) addExpiry(markets map[string]*claim.Sums) {
	expired, decided := false, false
	for _, sums := range markets {
		expired = expired || sums.Returned > 0 && sums.Why == string(oracle.QuorumFailed)
		decided = decided || sums.Returned < sums.Rows
	}
	if !expired {
		return
	}
	s.add("Readings have expired, since the verdict did not come in time.")
	if !decided {
		s.c.DecidedAt = 0
	}
}

// addEarlierMonth names the month on which a misfit may have built, if the meter has no settled reading of it.
func (s claimStage) addEarlierMonth(r ClaimReading) {
	m, _ := s.v.Oracle().Meter(r.Meter)
	if month := claim.MonthOf(m.BaseMeasuredAt) + 1; r.Returned == api.ClaimMisfit && month < s.name.Month {
		s.add("If %s has expired or was returned, %s must send that month again first.", month, s.v.Called(s.c.Provider))
	}
}

// addReturnCause says why the first row is returned whose readings are still open.
func (s claimStage) addReturnCause(open []ClaimReading) {
	var row []ClaimReading
	for _, r := range open {
		if r.Returned != "" && (len(row) == 0 || r.Meter == row[0].Meter) {
			row = append(row, r)
		}
	}
	for _, results := range s.c.Results {
		if len(row) > 0 && results.Market == row[0].Market {
			quantity := func(n uint64) string { return unit.ForPeople(unit.Plain(n, row[0].Terms.Decimals), results.Unit) }
			s.add("Meter %s is returned: %s.", row[0].Meter, ReturnCause(row, quantity))
			s.addEarlierMonth(row[0])
		}
	}
}
