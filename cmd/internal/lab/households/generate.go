package households

import (
	"errors"
	"fmt"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
)

// Kind is the kind of a meter.
type Kind string

// The kinds of meter.
const (
	Household Kind = "household" // measures consumption
	PV        Kind = "pv"        // measures energy fed into the grid
)

// DefaultInterval is the interval of most smart meters.
const DefaultInterval = 30 * time.Minute

// MaxPoints limits the points of one call. It is enough for 100 meters, every half-hour, for a
// year and a half.
const MaxPoints = 3_000_000

// Config sets the amount, time and place of the generated data.
type Config struct {
	Households, PV int // number of meters of each kind

	Start    time.Time     // start of the first interval, a whole minute; its UTC offset defines local time
	Interval time.Duration // whole minutes; DefaultInterval when zero
	Count    int           // number of intervals per meter

	// LatitudeMilli is the latitude in thousandths of a degree, negative in the south. It
	// determines the length of days and the seasons.
	LatitudeMilli int
}

// Series is the data of one meter: its register at the start, then at the end of each interval.
type Series struct {
	Meter     string // home-0001, pv-0001
	Kind      Kind
	CapacityW uint64            // capacity of the connection or inverter
	Points    []intervals.Point // registers in Wh

	location location
}

// location is the location of a meter.
type location struct {
	offset   int64 // from unix time to local time, in ms
	latitude int64 // thousandths of a degree
}

// meter simulates a household or plant.
type meter interface {
	// power returns the average power over a minute, in W. Minutes count from 1970 in local
	// time. Callers request them in increasing order.
	power(minute int64) int64
}

// Generate returns the data of all meters, households first.
func Generate(seed uint64, config Config) ([]Series, error) {
	if config.Interval == 0 {
		config.Interval = DefaultInterval
	}
	if err := config.validate(); err != nil {
		return nil, err
	}
	_, offset := config.Start.Zone()
	where := location{offset: int64(offset) * 1_000, latitude: int64(config.LatitudeMilli)}
	all := make([]Series, 0, config.Households+config.PV)
	for number := 1; number <= config.Households; number++ {
		home := newHome(seed, uint64(number), where)
		series := Series{Meter: fmt.Sprintf("home-%04d", number), Kind: Household, CapacityW: homeCapacityW, location: where}
		series.measure(home, home.first, config)
		all = append(all, series)
	}
	for number := 1; number <= config.PV; number++ {
		plant := newPlant(seed, uint64(number), where)
		series := Series{Meter: fmt.Sprintf("pv-%04d", number), Kind: PV, CapacityW: uint64(plant.capacity), location: where}
		series.measure(plant, plant.first, config)
		all = append(all, series)
	}
	return all, nil
}

func (c Config) validate() error {
	_, offset := c.Start.Zone()
	switch {
	case c.Households < 0 || c.PV < 0 || c.Count < 1 || c.Households+c.PV < 1:
		return errors.New("generated data needs at least one meter and one interval")
	case c.Count >= MaxPoints || c.Households > MaxPoints || c.PV > MaxPoints || (c.Households+c.PV)*(c.Count+1) > MaxPoints:
		return fmt.Errorf("%d meters with %d intervals have more than %d points: generate less at once", c.Households+c.PV, c.Count, MaxPoints)
	case c.Interval < time.Minute || c.Interval > 24*time.Hour || c.Interval%time.Minute != 0:
		return fmt.Errorf("interval %v: want whole minutes, at most a day", c.Interval)
	case c.Start.UnixMilli()%60_000 != 0 || offset%60 != 0:
		return fmt.Errorf("start %v: want a whole minute", c.Start)
	case c.Start.Year() < 1971 || c.Start.Year() > 2200:
		return fmt.Errorf("start in the year %d: want 1971 to 2200", c.Start.Year())
	case c.LatitudeMilli < -90_000 || c.LatitudeMilli > 90_000:
		return fmt.Errorf("latitude of %d thousandths of a degree: want -90000 to 90000", c.LatitudeMilli)
	}
	return nil
}

// measure fills in the points of all intervals. It adds up W x minutes, so that errors of
// rounding to Wh do not accumulate.
func (s *Series) measure(source meter, first uint64, config Config) {
	at := config.Start.UnixMilli()
	s.Points = make([]intervals.Point, 1, config.Count+1)
	s.Points[0] = intervals.Point{Meter: s.Meter, MeasuredAt: at, Register: first}
	var sum int64
	for range config.Count {
		minute := (at + s.location.offset) / 60_000
		for i := range int64(config.Interval / time.Minute) {
			sum += source.power(minute + i)
		}
		at += config.Interval.Milliseconds()
		s.Points = append(s.Points, intervals.Point{Meter: s.Meter, MeasuredAt: at, Register: first + uint64(sum/60)})
	}
}
