package intervals

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// Readings gives access to the readings of one register, in order of time.
type Readings struct {
	Count int
	At    func(i int) (ms int64, kWh Decimal)
	// Restarts marks a register that begins at zero every day.
	Restarts bool
	// Confirmed marks values that the user has called readings, however much energy they show.
	Confirmed bool
}

// Increase is the energy between two readings. Err says why it is unknown, or why the later
// reading was not used.
type Increase struct {
	From, To int // indexes of the readings
	Energy   Decimal
	Err      error
}

// Bounds of plausible increases within an hour, in millionths of a kWh.
const (
	mostFromZero = 50 * 1_000_000    // the first energy of a register
	mostOfSite   = 1_000 * 1_000_000 // a small plant
	mostUnusual  = 50                // times the usual increase
)

var errStray = errors.New("the reading does not fit those before and after it")

// Increases passes the energy between the readings to do. A single wrong reading, such as 0
// while the meter was offline, adds no energy. After a reset or an exchange of the meter, counting
// continues from the new register.
//
// unbroken reports whether each used reading is the first one plus all increases.
func (r Readings) Increases(do func(Increase) error) (unbroken bool, err error) {
	kept := r.withoutStrays()
	usual := r.usualIncrease(kept)
	unbroken = !r.Restarts
	for i, next := 1, 1; next < r.Count; next++ {
		one := Increase{From: next - 1, To: next, Err: errStray}
		if i < len(kept) && int(kept[i]) == next {
			one = r.between(int(kept[i-1]), next, usual)
			unbroken = unbroken && one.Err == nil
			i++
		}
		if err := do(one); err != nil {
			return false, err
		}
	}
	return unbroken, nil
}

// between returns the energy between two readings.
func (r Readings) between(from, to int, usual int64) Increase {
	start, before := r.At(from)
	end, after := r.At(to)
	out := Increase{From: from, To: to}
	if out.Energy, out.Err = after.Minus(before); out.Err != nil {
		return out
	}
	switch {
	case out.Energy.Sign() < 0 && r.Restarts:
		out.Energy = after
	case out.Energy.Sign() < 0:
		out.Err = fmt.Errorf("the register fell from %s to %s kWh: was the meter replaced or reset?", before, after)
	}
	if out.Err == nil && perHour(out.Energy.Micros(), end-start) > r.mostIncrease(before, usual) {
		out.Err = fmt.Errorf("the register rises from %s to %s kWh at once, unlike the other readings", before, after)
	}
	return out
}

// mostIncrease returns the highest plausible increase in an hour.
func (r Readings) mostIncrease(before Decimal, usual int64) int64 {
	switch {
	case usual == 0 && r.Confirmed:
		return math.MaxInt64
	case before.Sign() == 0 && !r.Restarts:
		return max(mostFromZero, usual*mostUnusual)
	}
	return max(mostOfSite, usual*mostUnusual)
}

// perHour returns the energy in an hour. Readings can be seconds apart and have whole kWh, so that
// a shorter time counts as an hour.
func perHour(micros, ms int64) int64 { return micros / max(1, ms/time.Hour.Milliseconds()) }

// usualIncrease returns the median increase in an hour, or 0 if there are too few.
func (r Readings) usualIncrease(kept []int32) int64 {
	const few, enough = 2, 1000
	var usual []int64
	for i := 1; i < len(kept) && len(usual) < enough; i++ {
		start, before := r.At(int(kept[i-1]))
		end, after := r.At(int(kept[i]))
		if energy := after.Micros() - before.Micros(); energy > 0 {
			usual = append(usual, perHour(energy, end-start))
		}
	}
	if len(usual) < few {
		return 0
	}
	slices.Sort(usual)
	return min(usual[(len(usual)-1)/2], math.MaxInt64/mostUnusual)
}

// withoutStrays returns the indexes of the readings without those that are far too low or too high
// for a while: the register returns to its old value afterwards.
func (r Readings) withoutStrays() []int32 {
	s := strays{r: r, kept: make([]int32, 0, r.Count)}
	for next := range r.Count {
		_, energy := r.At(next)
		if !r.Restarts {
			s.dropLow(energy.Micros())
			s.dropHigh(energy.Micros())
		}
		s.kept = append(s.kept, int32(next))
	}
	return s.kept
}

// strays finds wrong readings.
type strays struct {
	r     Readings
	kept  []int32
	falls []int // indexes in kept of readings that are lower than the one before
}

func (s *strays) value(i int) int64 {
	_, energy := s.r.At(int(s.kept[i]))
	return energy.Micros()
}

// muchMore is the ratio of a wrong step to the energy that the meter really counted.
const muchMore = 4

// dipPart is the part of a reading by which a register may dip. A new meter would begin far lower.
const dipPart = 10

// dropLow drops the readings since a fall, if the next one jumps back over it or ends a dip.
func (s *strays) dropLow(next int64) {
	for len(s.falls) > 0 {
		at := s.falls[len(s.falls)-1]
		before := s.value(at - 1)
		if next < before {
			return
		}
		s.falls = s.falls[:len(s.falls)-1]
		fall, jump := before-s.value(at), next-s.value(len(s.kept)-1)
		if fall <= before/dipPart || jump >= fall/2 && jump/muchMore >= next-before {
			s.kept = s.kept[:at]
		}
	}
}

// dropHigh drops a few readings above the next one, if they began with a jump.
func (s *strays) dropHigh(next int64) {
	const most = 10 // readings in a row
	last := len(s.kept) - 1
	if last < 0 || s.value(last) <= next {
		return
	}
	for at := last; at > 0 && at > last-most; at-- {
		before := s.value(at - 1)
		if before > next {
			continue
		}
		if jump := s.value(at) - before; jump >= (s.value(last)-next)/2 && jump/muchMore >= next-before {
			s.kept = s.kept[:at]
			s.falls = slices.DeleteFunc(s.falls, func(fall int) bool { return fall >= at })
			return
		}
		break
	}
	s.falls = append(s.falls, len(s.kept))
}
