package query

import (
	"cmp"
	"math/big"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/treasury"
)

type courseInput struct {
	Input
	Days int `query:"days" minimum:"1" maximum:"400" default:"90" doc:"how many days, until now"`
}

// An answer has about this many moments at equal distances, and this many of the newest steps of disbursements.
const (
	maxEvenMoments = 300
	maxSteps       = 300
)

// levels are amounts of the treasury at one moment, or a change of them.
type levels struct{ free, reserved, held, leaving big.Int }

func (l *levels) subtract(change *levels) {
	l.free.Sub(&l.free, &change.free)
	l.reserved.Sub(&l.reserved, &change.reserved)
	l.held.Sub(&l.held, &change.held)
	l.leaving.Sub(&l.leaving, &change.leaving)
}

// change is one movement of the treasury's money.
type change struct {
	levels
	at   int64
	step string
	of   *treasury.Disbursement // nil for income, and for withdrawals
}

func TreasuryCourse(s State, _ rights.Reader, in *courseInput) (api.TreasuryCourse, error) {
	if err := s.ChargeRows(s.Book().Size()); err != nil {
		return api.TreasuryCourse{}, err
	}
	changes, since := changesOf(s)
	since = max(since, s.Now()-int64(in.Days)*(24*time.Hour).Milliseconds())
	now := s.Book().Balance()
	at := levels{free: *now.Free.Big(), reserved: *now.Reserved.Big(), held: *now.Held.Big(), leaving: *now.Leaving.Big()}
	return api.TreasuryCourse{Facts: s.Facts(), Asset: treasury.Asset, Now: s.Now(), Moments: momentsOf(changes, &at, since, s.Now())}, nil
}

// momentsOf selects moments since a time, and returns them with the levels after each. It begins with the
// present levels, and takes back one change after the other.
func momentsOf(changes []change, at *levels, since, now int64) []api.TreasuryMoment {
	out := []api.TreasuryMoment{}
	if len(changes) == 0 {
		return out
	}
	pause, steps := (now-max(since, changes[0].at))/maxEvenMoments, 0
	last := now + pause + 1
	for i, c := range slices.Backward(changes) {
		if c.at < since {
			out = append(out, momentAfter(since, at, change{}))
			break
		}
		step := c.of != nil && steps < maxSteps
		if step {
			steps++
		}
		if step || last-c.at > pause || i == 0 {
			out = append(out, momentAfter(c.at, at, c))
			last = c.at
		}
		at.subtract(&c.levels)
	}
	slices.Reverse(out)
	return out
}

func momentAfter(at int64, l *levels, c change) api.TreasuryMoment {
	out := api.TreasuryMoment{At: at, Free: l.free.String(), Reserved: l.reserved.String(), Held: l.held.String(), Leaving: l.leaving.String(), Step: c.step}
	if c.of != nil {
		out.Disbursement, out.Title, out.Amount = c.of.ID.String(), c.of.Body.Title, c.of.Body.Amount.String()
	}
	return out
}

// changesOf returns the movements of the treasury's money in order, and the time from which they are
// complete: the state forgets old disbursements and epochs.
func changesOf(s State) (list []change, since int64) {
	known, first := uint64(0), map[bool]int64{}
	for d := range s.Book().Disbursements {
		known++
		if paid := d.Status == treasury.Finalized; !d.Status.Live() && (first[paid] == 0 || d.Ended.At < first[paid]) {
			first[paid] = d.Ended.At
		}
		list = append(list, paymentChanges(d)...)
	}
	all := uint64(0)
	for _, status := range treasury.Statuses() {
		n, _ := s.Book().Count(status)
		all += n
	}
	if all > known {
		since = max(first[true], first[false])
	}
	since = max(since, s.Book().HistorySince())
	slices.SortStableFunc(list, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	list = append(incomeOf(s, list), list...)
	s.Book().Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		list = append(list, change{at: w.Requested.At, levels: levels{leaving: *w.Amount.Big()}})
		if !w.State.Open() {
			list = append(list, change{at: w.Changed.At, levels: levels{leaving: *negative(w.Amount)}})
		}
		return true
	})
	slices.SortStableFunc(list, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	return list, since
}

// paymentChanges returns how a disbursement moved money.
func paymentChanges(d *treasury.Disbursement) (list []change) {
	amount, back := *d.Body.Amount.Big(), *negative(d.Body.Amount)
	if d.Queued.At == 0 || d.Status == treasury.Queued && !d.Reserved {
		return nil
	}
	list = append(list, change{at: d.Queued.At, step: api.MoneyReserved, of: d, levels: levels{free: back, reserved: amount}})
	if d.Executed.At != 0 {
		list = append(list, change{at: d.Executed.At, step: api.MoneyPaid, of: d, levels: levels{reserved: back, held: amount}})
	}
	switch {
	case d.Status.Live():
	case d.Status == treasury.Finalized:
		list = append(list, change{at: d.Ended.At, step: api.MoneyFinal, of: d, levels: levels{held: back}})
	case d.Executed.At != 0:
		list = append(list, change{at: d.Ended.At, step: api.MoneyReturned, of: d, levels: levels{held: back, free: amount}})
	default:
		list = append(list, change{at: d.Ended.At, step: api.MoneyReturned, of: d, levels: levels{reserved: back, free: amount}})
	}
	return list
}

// incomeOf returns what came in or was debited, by epoch. The state knows the last movement of an epoch only. So income
// counts from the first payment of its epoch on, which it may have made possible.
func incomeOf(s State, payments []change) (list []change) {
	var flows []treasury.Flow
	s.Book().History(0, func(f treasury.Flow) bool {
		flows = append(flows, f)
		return true
	})
	for _, f := range slices.Backward(flows) {
		c, recalled := change{at: f.At}, f.Compensated.Big()
		for ; len(payments) > 0 && payments[0].at <= f.At; payments = payments[1:] {
			c.at = min(c.at, payments[0].at)
			if p := payments[0]; p.step == api.MoneyReturned {
				recalled.Add(recalled, &p.held) // a rollback has a change of its own
			}
		}
		if recalled.Sign() < 0 { // the state has forgotten the epoch of that rollback
			recalled.SetInt64(0)
		}
		if c.free.Add(recalled, f.Accrued.Big()).Sub(&c.free, f.Debited.Big()); c.free.Sign() != 0 {
			list = append(list, c)
		}
	}
	return list
}

func negative(a treasury.Amount) *big.Int { return new(big.Int).Neg(a.Big()) }
