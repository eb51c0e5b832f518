package claim

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
)

// The words of a reading's quality that state its units. No rule reads them.
const (
	statedClock  = "claim"
	statedPrefix = "units."
)

// Stating returns the quality with which a company states the register units of a reading.
func Stating(units uint64) fsm.Quality {
	return fsm.Quality{ClockSync: statedClock, MeterStatus: statedPrefix + strconv.FormatUint(units, 10)}
}

// Stated returns the register units that the quality of a reading states. It needs both words, in the spelling of
// [Stating], since a gateway may send any word. The caller checks that the meter has an agreement.
func Stated(clockSync, meterStatus string) (units uint64, stated bool) {
	if clockSync != statedClock { // as for nearly all readings
		return 0, false
	}
	units, err := strconv.ParseUint(strings.TrimPrefix(meterStatus, statedPrefix), 10, 64)
	if err != nil || Stating(units) != (fsm.Quality{ClockSync: clockSync, MeterStatus: meterStatus}) {
		return 0, false
	}
	return units, true
}

// A Start is the state of a meter before a reading, in register units.
type Start struct {
	// Register is that of the open reading before, or else the base plus the waiting units.
	Register uint64
	// Excluded is the meter's excluded total.
	Excluded uint64
	// Highest is the highest register that the meter accepts, or 0. A house has one.
	Highest uint64
}

// Fits reports whether the rules would count the stated units of a reading, and no others.
func (s Start) Fits(register, stated uint64) bool {
	return register >= s.Register && register-s.Register == stated || s.IsRepair(register, stated)
}

// IsRepair reports whether a reading claims units of a house again that are still excluded. It repeats the register,
// and its verdict lowers the excluded total.
func (s Start) IsRepair(register, stated uint64) bool {
	return s.Highest > 0 && register == s.Register && stated > 0 && stated <= s.Excluded
}

// A Fit compares an open reading with its start, in register units.
type Fit struct {
	// Units are the stated ones, or Grown for a reading without the words.
	Units uint64
	// Grown is the growth of the register since the start.
	Grown uint64

	Stated bool // the reading has the words
	Repair bool // see [Start.IsRepair]
	Misfit bool // the rules would count other units than the stated ones
}

// Take compares the next open reading of a meter with the start, and moves the start behind it.
// The readings must come in order of measuring.
func (s *Start) Take(register uint64, clockSync, meterStatus string) Fit {
	grown := register - min(register, s.Register)
	f := Fit{Units: grown, Grown: grown}
	if units, stated := Stated(clockSync, meterStatus); stated {
		f.Units = units
		f.Stated = true
		f.Repair = s.IsRepair(register, units)
		f.Misfit = s.misfits(register, units)
	}
	if f.Repair {
		s.Excluded -= f.Units // so a second repair does not fit
	}
	s.Register += grown
	return f
}

// misfits is the objection to a reading, which nodes and signers share.
func (s Start) misfits(register, stated uint64) bool { return !s.Fits(register, stated) }

// Cause describes a misfit in a clause. quantity writes register units.
func (f Fit) Cause(quantity func(uint64) string) string {
	return fmt.Sprintf("it states %s, but its register would now count %s", quantity(f.Units), quantity(f.Grown))
}
