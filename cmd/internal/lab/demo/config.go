package demo

import (
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Config describes a run of the demo.
type Config struct {
	// Dir receives all files of the run. It must be empty or absent.
	Dir string
	// For is how long providers submit readings. It sets their number, so a slow machine needs longer.
	For time.Duration
	// Stay keeps the committee under a steady load until the context of Run ends, or the time For.
	// Run then stops it and returns no summary.
	Stay bool
	// Days is the length of the past that a committee which stays begins with. The clocks of all nodes begin
	// that many days ago and jump to the present. 0 means no past.
	Days int
	// Input, if set, is a file of interval values, whose readings replace the generated
	// ones.
	Input *intervals.File
	// Households and PV are the numbers of meters to generate, from the random Seed.
	Households, PV int
	Seed           uint64
	// Version appears in the nodes' APIs.
	Version string
	// Verify verifies a directory of proof files under a policy file, in a child process,
	// and returns the number of valid ones.
	Verify func(policy, dir string) (int, error)
	// Progress shows people the steps and the running figures.
	Progress Progress
	// Ahead moves the end of a past away from the time of this machine. Only tests set it.
	Ahead time.Duration
}

// Progress receives the steps and the running figures.
type Progress interface {
	// Printf prints a line that stays.
	Printf(format string, args ...any)
	// Command prints a command to copy.
	Command(line string)
	// Show replaces the line of figures.
	Show(line string)
}

// Limits of the demo.
const (
	MinFor    = 2 * time.Second
	MaxFor    = 12 * time.Hour
	MaxMeters = 500
	MinDays   = 7
	MaxDays   = 365
	// roundPause is the shortest time between two readings of a meter.
	roundPause = 400 * time.Millisecond
	interval   = 30 * time.Minute
	// maxRounds keeps the oldest generated reading within the age that the market
	// accepts, and maxAge the oldest reading of a file.
	maxRounds = 9_000
	maxAge    = 399 * 24 * time.Hour
)

func (c Config) check() error {
	switch {
	case c.For < MinFor || c.For > MaxFor:
		return fmt.Errorf("a duration of %v: must be %v to %v", c.For, MinFor, MaxFor)
	case c.Households < 0 || c.PV < 0 || c.Households+c.PV > MaxMeters:
		return fmt.Errorf("%d households and %d PV plants: there may be at most %d meters", c.Households, c.PV, MaxMeters)
	case c.Days != 0 && (c.Days < MinDays || c.Days > MaxDays):
		return fmt.Errorf("a past of %d days: must be %d to %d", c.Days, MinDays, MaxDays)
	case c.Days != 0 && (!c.Stay || c.Input != nil):
		return errors.New("only a cluster that stays can have a past, and only with simulated meters")
	case c.Input != nil && len(c.Input.Series) > MaxMeters:
		return fmt.Errorf("%d meters in the input: there may be at most %d", len(c.Input.Series), MaxMeters)
	case c.Input == nil && c.Households+c.PV == 0:
		return errors.New("no meters: set a number of households or PV plants, or an input file")
	}
	return nil
}

// pace is the time between two readings of a meter. In a long run it is longer, so that the
// readings last.
func (c Config) pace() time.Duration { return max(roundPause, c.For/maxRounds) }

// rounds is the largest number of readings of one meter, without its baseline.
func (c Config) rounds() int { return min(int(c.For/c.pace()), maxRounds) }
