package claimfile

import (
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
)

// A series of counters has two possible starts: its first reading, and the register that the cluster has. The cluster's
// is right if it is the device's counter, since it adds the energy between two months' files. It is wrong if the meter
// was registered with the start 0, since it adds the device's history.

// A run is the series of one counter in the month.
type run struct {
	meter        Meter
	first, last  uint64
	from, until  int64 // the times of these, in the calendar of the file
	step         int64 // ms between two readings
	isDocumented bool  // by the title Register, which counts from the cluster's register
}

// counterStarts remembers the choices of starts, for a question or a note.
type counterStarts struct {
	doubtful                       []run
	fromFile, lostHeads, lostTails []string // ids of meters
}

// startsInFile reports whether a counter counts from its first reading, and not from the cluster's register.
func (r *reader) startsInFile(c run) bool {
	inFile, sure := r.provenStart(c)
	if !sure {
		inFile = r.Options.Claim.CountFrom == intervals.FromFile
		if r.Options.Claim.CountFrom == "" {
			r.starts.doubtful = append(r.starts.doubtful, c)
		}
	}
	if !inFile || c.first == c.meter.Start || c.last == c.meter.Start {
		return inFile
	}
	r.starts.fromFile = append(r.starts.fromFile, c.meter.Meter.Meter)
	if begins, _ := r.daysOf(c.meter); c.from > begins {
		r.starts.lostHeads = append(r.starts.lostHeads, c.meter.Meter.Meter)
	}
	if c.until != 0 && c.until < r.Month.End() && c.meter.Until == 0 {
		r.starts.lostTails = append(r.starts.lostTails, c.meter.Meter.Meter)
	}
	return true
}

// provenStart returns the start that the size of the step from the cluster's register shows.
func (r *reader) provenStart(c run) (inFile, sure bool) {
	m := c.meter
	begins := max(r.begins(), m.CountsFrom)
	lastRead := claim.NearestMidnight(m.StartAt)
	switch {
	case lastRead > claim.NearestMidnight(begins): // the month is decided, or the device was exchanged
		return !c.isDocumented && c.from != c.until, true
	case c.from == c.until: // a single reading has all that the device has ever counted
		return false, c.first == m.Start
	case c.first < m.Start && c.isDocumented:
		return false, true // the planner names the fall
	case c.first < m.Start: // another device, or the last claim had the first readings
		return true, c.last < m.Start
	}
	jump := c.first - m.Start
	unseen := max(c.from-begins, 0)
	possible := oracle.MostUnits(uint64(m.Capacity), unseen+c.step, unseen+c.step)
	if m.StartAt > m.CountsFrom { // the last claim's file may have ended one step early
		unseen += c.step
	}
	grown := c.last - min(c.last, c.first)
	const leeway = 3 // times the average use
	usual := leeway * float64(grown) * float64(unseen) / float64(max(c.until-c.from, 1))
	switch {
	case c.isDocumented:
		return false, jump <= possible
	case lastRead < claim.NearestMidnight(begins): // a month without a claim lies between
		return true, true
	case float64(jump) <= usual && jump <= possible: // --count-from settles only a doubt, since it may be saved for other meters
		return false, true
	}
	return true, jump > max(possible, grown)
}

func (s counterStarts) question() error {
	if len(s.doubtful) == 0 {
		return nil
	}
	c := s.doubtful[0]
	problem := fmt.Sprintf("the counter of meter %s begins at %s in the file, and the cluster has counted up to %s",
		c.meter.Meter.Meter, c.meter.quantity(c.first), c.meter.quantity(c.meter.Start))
	if others := len(s.doubtful) - 1; others > 0 {
		problem += fmt.Sprintf(", as for %s", count(others, "other meter"))
	}
	return doubt.Ask(problem,
		doubt.With("count-from", intervals.FromFile).Means("the cluster's register is not this device's counter"),
		doubt.With("count-from", intervals.FromCluster).Means("the last claim ended at that counter"))
}

func (s counterStarts) notes() (notes []string) {
	if len(s.fromFile) > 0 {
		notes = append(notes, "Counted from the first reading of the month, which is not the cluster's register: "+someMeters(s.fromFile)+".")
	}
	if len(s.lostHeads) > 0 {
		notes = append(notes, "warning: the energy before the first reading is NOT claimed for "+someMeters(s.lostHeads)+
			". To claim the whole month, submit a file that begins with the last reading of the month before.")
	}
	if len(s.lostTails) > 0 {
		notes = append(notes, "warning: the readings end before the month does for "+someMeters(s.lostTails)+
			". No later file can claim the rest: export up to the first reading of the next month.")
	}
	return notes
}
