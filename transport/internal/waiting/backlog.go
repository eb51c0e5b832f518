package waiting

import (
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// BacklogReadings is the number of uncredited readings that [BacklogOf] needs, and that make a backlog overdue.
const BacklogReadings = 3

// usualWait is the longest wait of a healthy meter whose device updates its register only every hour.
const usualWait = 2 * time.Hour

// Obstacle is the cause of a [Backlog]. A vote states no reason, so the registers must show it.
type Obstacle int

// The obstacles.
const (
	Other        Obstacle = iota // the reason of the rejection says all that is known
	Fell                         // the register is below the base
	BelowStart                   // that base is a start, which the admins can still correct
	CatchUp                      // oracles accept more units than fit the capacity yet
	Jump                         // oracles reject such units
	Standstill                   // oracles reject a register that does not move
	Doubted                      // oracles reject units that fit the capacity
	Expired                      // too few oracles voted
	Disagreement                 // oracles stated different excluded totals
)

// Uncredited is a rejected or expired reading.
type Uncredited struct {
	Reason     oracle.Reason // empty if too few oracles voted
	Register   uint64
	MeasuredAt int64
}

// UncreditedOf converts rejected and expired readings.
func UncreditedOf(closed ...api.Reading) (list []Uncredited) {
	for _, r := range closed {
		if r.Register != nil {
			list = append(list, Uncredited{oracle.Reason(r.Reason), uint64(*r.Register), r.MeasuredAt})
		}
	}
	return list
}

// Backlog describes the readings since a meter's base that closed without credit.
type Backlog struct {
	Readings int // of those that were examined; 0 if there is no backlog
	Obstacle Obstacle

	view    *fsm.View
	meter   oracle.Meter
	last    Uncredited
	outlook oracle.Outlook
}

// BacklogOf examines rejected and expired readings of a meter, the newest first.
func BacklogOf(v *fsm.View, m oracle.Meter, closed []Uncredited) Backlog {
	var each []Backlog
	for _, r := range closed {
		outlook, afterBase := v.Oracle().Outlook(m.ID, r.Register, r.MeasuredAt)
		if afterBase || !m.HasBase {
			each = append(each, Backlog{view: v, meter: m, last: r, outlook: outlook})
		}
	}
	count := len(each)
	if count == 0 {
		return Backlog{}
	}
	// A single low value is a glitch. A rebase because of it would forfeit the units that wait.
	if count > 1 && each[0].outlook.Fell && !each[1].outlook.Fell {
		each = each[1:]
	}
	b := each[0]
	repeated := len(each) > 1 && each[1].last.Register == b.last.Register
	b.Readings, b.Obstacle = count, b.obstacle(repeated)
	return b
}

// obstacle classifies the last reading. Repeated means that the one before had the same register.
func (b Backlog) obstacle(repeated bool) Obstacle {
	reason := b.last.Reason
	switch {
	case b.outlook.Fell && b.meter.Fresh && b.meter.BaseMeasuredAt == b.meter.CountsFrom:
		return BelowStart
	case b.outlook.Fell:
		return Fell
	case reason == oracle.UnclearExclusion:
		return Disagreement
	case reason == "":
		return Expired
	case reason == oracle.OverCapacity:
		return CatchUp
	case reason != oracle.Outvoted, !b.meter.HasBase, claim.IsClaimed(b.view, b.meter):
		return Other
	case !b.fits():
		return Jump
	case repeated || b.outlook.Units == 0:
		return Standstill
	}
	return Doubted
}

func (b Backlog) fits() bool { return b.outlook.FitsAt != 0 && b.outlook.FitsAt <= b.last.MeasuredAt }

// IsOverdue reports whether the provider should look at the backlog.
func (b Backlog) IsOverdue() bool {
	many := b.Readings >= BacklogReadings
	long := b.outlook.FitsAt == 0 || IsLongAfterBase(b.meter, max(b.outlook.FitsAt, b.last.MeasuredAt))
	switch b.Obstacle {
	case CatchUp:
		return long
	case Jump, Standstill:
		return many && long
	case Expired:
		return many || !b.meter.HasBase // the next accepted reading would forfeit the units
	default:
		return many
	}
}

// IsLongAfterBase reports whether a healthy meter would have credited another reading by a time.
func IsLongAfterBase(m oracle.Meter, at int64) bool {
	return at-m.BaseMeasuredAt > usualWait.Milliseconds()
}

// Text describes the backlog in sentences, without the last full stop.
func (b Backlog) Text() string {
	v, m := b.view, b.meter
	switch {
	case b.Obstacle == Fell:
		return fmt.Sprintf("The counter of meter %s fell from %s to %s, and earns nothing while it is lower",
			m.ID, Units(v, m, m.BaseRegister), Units(v, m, b.last.Register))
	case b.outlook.Units == 0:
		return fmt.Sprintf("Meter %s sends, but its readings credit nothing: %s; %s", m.ID, b.cause(), b.prospect())
	}
	return fmt.Sprintf("Meter %s has %s that wait for credit: %s; %s", m.ID, Worth(v, m, b.outlook), b.cause(), b.prospect())
}

// Worth writes the units of an outlook with their price.
func Worth(v *fsm.View, m oracle.Meter, o oracle.Outlook) string {
	return Units(v, m, o.Units) + " for about " + v.Money().Phrase().Amount(o.Gross.String())
}

func (b Backlog) cause() string {
	switch b.Obstacle {
	case Fell:
		return Rejection(oracle.Decreasing)
	case BelowStart:
		return "the counter is lower than the meter's start of " + Units(b.view, b.meter, b.meter.BaseRegister)
	case Jump:
		return "most oracles rejected a jump of " + Rejection(oracle.OverCapacity)
	case Standstill:
		return "most oracles rejected a counter that stands still, so check the device"
	case Doubted:
		return "most oracles rejected a rise within the meter's capacity, " +
			"as they do for equal steps, a rise at night, or a difference from other meters"
	case Expired:
		return "too few oracles voted in time, because agents are down, disagree, or lack the meter's reference"
	case Disagreement:
		return disagreement
	default:
		return Rejection(b.last.Reason)
	}
}

// prospect says what becomes of the units.
func (b Backlog) prospect() string {
	switch {
	case !b.meter.HasBase:
		return b.baselineAdvice()
	case b.Obstacle == BelowStart:
		return "if that is wrong, " + startAdvice(b.meter)
	case b.last.Reason == oracle.Retired:
		return "this meter does not credit the units"
	case b.Obstacle == Jump:
		return "if the jump stays, they may exclude it, so compare the value with the meter's display"
	case b.fits():
		return "the next accepted reading covers the units, unless oracles exclude them"
	case b.meter.Until != 0 && b.outlook.FitsAt > b.meter.Until:
		return "the meter ends before the units fit, so they are never paid unless the admins move its end past " + Date(b.outlook.FitsAt)
	case b.outlook.FitsAt == 0:
		return "the units wait until the admins raise the capacity or oracles exclude the surplus, " +
			"so compare the value with the meter's display"
	}
	return "the units are not lost: a later reading credits them once they fit, at the earliest at " + Date(b.outlook.FitsAt)
}

func (b Backlog) baselineAdvice() string {
	text := "the meter has no baseline, and units before its first accepted reading are never paid"
	if b.Obstacle == Expired {
		market, _ := b.view.Oracle().Market(b.meter.Market)
		text += "; send the first reading again before a later one is accepted, and before it is " +
			phrase.Duration(market.MaxReadingAgeMs) + " old"
	}
	if b.view.Rules() >= 2 {
		text += "; " + startAdvice(b.meter)
	}
	return text
}

// FirstOpen returns the open reading of a meter that was measured first.
func FirstOpen(v *fsm.View, meter string) (head oracle.Reading, open bool) {
	v.Oracle().LiveReadingsOfMeter(meter, 0, func(r oracle.Reading) bool {
		head, open = r, true
		return false
	})
	return head, open
}
