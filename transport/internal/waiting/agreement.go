package waiting

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// An agreement warns once this percentage of its ceiling is used, and this long before its end. One that is shorter
// than five times as long warns in its last fifth.
const (
	ceilingNearPercent = 80
	endNear            = 30 * 24 * time.Hour
)

// Agreement describes an agreement with the units that wait for room, and with its warnings. It examines one row for
// each waiting meter.
func Agreement(v *fsm.View, a oracle.Agreement) api.Agreement {
	out := api.Agreement{
		Payer: a.Payer, Provider: a.Provider, PayerDisplayName: v.DisplayName(a.Payer), ProviderDisplayName: v.DisplayName(a.Provider),
		Version: api.Uint64(a.Version), Ceiling: limitOf(a.Ceiling()), Used: a.NetUsed().String(), Corrections: api.Uint64(a.Corrections),
	}
	if !a.Corrected.IsZero() {
		out.Corrected = a.Corrected.String()
	}
	if a.Document != [32]byte{} {
		out.Document = hex.EncodeToString(a.Document[:])
	}
	begins, endless := a.Lines[0].From, false
	for _, l := range a.Lines {
		m, _ := v.Oracle().Market(l.Market)
		line := api.AgreementLine{Market: l.Market, Unit: m.Unit, From: l.From, Until: l.Until}
		if l.Priced {
			line.UnitPrice = new(api.Uint64(l.UnitPrice))
		}
		out.Lines = append(out.Lines, line)
		begins, out.Ends, endless = min(begins, l.From), max(out.Ends, l.Until), endless || l.Until == 0
	}
	if endless {
		out.Ends = 0
	}
	for i, later := range a.Ceilings[1:] {
		out.Earlier = append(out.Earlier, api.EarlierCeiling{Until: later.Since, Ceiling: limitOf(a.Ceilings[i])})
	}
	if a.Ceiling().Limited {
		out.Remaining = a.Remaining(a.Ceiling()).String()
	}
	var waiting fsm.Amount
	v.Oracle().WaitingMeters(a.Payer, a.Provider, func(m oracle.Meter) bool {
		if !IsMoved(m) {
			waiting, out.WaitingMeters = waiting.Add(m.WaitingGross), out.WaitingMeters+1
		}
		return true
	})
	out.Waiting = waiting.String()
	out.Warnings = append(ceilingWarning(v, a, out), endWarning(v.Now(), begins, out.Ends)...)
	return out
}

func limitOf(c oracle.Ceiling) string {
	if !c.Limited {
		return ""
	}
	return c.Amount.String()
}

func ceilingWarning(v *fsm.View, a oracle.Agreement, shown api.Agreement) []api.AgreementWarning {
	money, ceiling := v.Money().Phrase(), a.Ceiling()
	waits := fmt.Sprintf("Units for %s wait on %s", money.Amount(shown.Waiting), phrase.Count(uint64(shown.WaitingMeters), "meter"))
	kind, text := api.CeilingReached, ""
	switch near := ceiling.Limited && a.NetUsed().Mul64(100).Cmp(ceiling.Amount.Mul64(ceilingNearPercent)) >= 0; {
	case shown.WaitingMeters > 0 && !fits(v, a):
		text = fmt.Sprintf("The ceiling of %s is reached. %s until it is raised.", money.Amount(shown.Ceiling), waits)
	case shown.Remaining == "0":
		text = fmt.Sprintf("The ceiling of %s is reached. Further units wait until it is raised.", money.Amount(shown.Ceiling))
	case near:
		kind, text = api.CeilingNear, fmt.Sprintf("Only %s of the ceiling of %s remain.", money.Amount(shown.Remaining), money.Amount(shown.Ceiling))
	default:
		return []api.AgreementWarning{}
	}
	return []api.AgreementWarning{{Kind: kind, Sentence: text}}
}

// fits reports whether the ceiling has room for a waiting unit, so that the next reading of its meter credits it.
func fits(v *fsm.View, a oracle.Agreement) (room bool) {
	v.Oracle().WaitingMeters(a.Payer, a.Provider, func(m oracle.Meter) bool {
		room = Fits(a, m)
		return !room
	})
	return room
}

// Fits reports whether the ceiling has room for one of the waiting units of a meter.
func Fits(a oracle.Agreement, m oracle.Meter) bool {
	return a.Remaining(a.Ceiling()).Cmp(m.WaitingGross.Div64(m.Waiting)) > 0
}

// IsRetired reports whether the end of a meter has come.
func IsRetired(m oracle.Meter, now int64) bool { return m.Until != 0 && m.Until <= now }

// IsMoved reports whether a meter has a successor: "meter move" ends it one millisecond after its base. The successor
// starts above its waiting units, so they are never paid.
func IsMoved(m oracle.Meter) bool { return m.HasBase && m.Until == m.BaseMeasuredAt+1 }

// IsComplete reports whether a meter has shown its highest register, as a connection does with its only unit.
func IsComplete(m oracle.Meter) bool { return m.Highest != 0 && m.BaseRegister+m.Refunded >= m.Highest }

func endWarning(now, begins, ends int64) []api.AgreementWarning {
	when := Date(ends)
	switch {
	case ends == 0 || ends-now > min(endNear.Milliseconds(), (ends-begins)/5):
		return nil
	case ends <= now:
		return []api.AgreementWarning{{Kind: api.Ended, Sentence: "It ended at " + when + ". Units that are measured later are never paid."}}
	}
	return []api.AgreementWarning{{Kind: api.EndNear, Sentence: "It ends in " + phrase.About(ends-now) + ", at " + when + ". Units that are measured later are never paid."}}
}

// CutPart is some of the units that an agreement took out of a settlement, with the words for their fate.
type CutPart struct {
	Units api.Uint64
	Words string
}

// CutParts returns the parts of a cut that have units. The cut can be nil.
func CutParts(c *api.Cut, outside, waiting, lost string) []CutPart {
	if c == nil {
		return nil
	}
	all := []CutPart{{c.Outside, outside}, {c.Waiting, waiting}, {c.Lost, lost}}
	return slices.DeleteFunc(all, func(p CutPart) bool { return p.Units == 0 })
}
