package scrub

import (
	"encoding/json"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
)

const (
	// saveEvery is the number of steps between two writes of the position. A crash only repeats that much.
	saveEvery = 600
	// maxSavedDamage limits the damaged parts in the file. The circle finds the others again.
	maxSavedDamage = 1 << 10
	// A pass is overdue after lateAfter, and lateSteps more for each part. A busy node needs several steps for one.
	lateAfter = 48 * time.Hour
	lateSteps = 5
)

// progress is the content of the file. Times are unix ms, by the node's own clock.
type progress struct {
	After      journal.Part   `json:"after"`     // the part that was checked last
	PassedAt   int64          `json:"passed_at"` // the end of the last full pass, or the beginning of the first
	RepairedAt int64          `json:"repaired_at,omitempty"`
	Damaged    []journal.Part `json:"damaged,omitempty"`
}

// Saved returns the parts that were damaged when a node last wrote its progress.
func Saved(path string) []journal.Part { return readProgress(path).Damaged }

// readProgress returns the zero value for a missing or corrupt file, and the scrub then begins anew.
func readProgress(path string) (p progress) {
	data, err := limited.ReadSmall(path)
	if err != nil || json.Unmarshal(data, &p) != nil {
		return progress{}
	}
	return p
}

func (s *Scrubber) load() {
	s.progress, s.savedAt = readProgress(s.Path), time.Now()
	if s.progress.PassedAt == 0 {
		s.progress.PassedAt = s.Clock().UnixMilli()
	}
	for _, p := range s.progress.Damaged {
		s.Journal.Suspect(p)
	}
}

func (s *Scrubber) saveIfDue() {
	if s.unsaved || time.Since(s.savedAt) >= saveEvery*s.Step {
		s.save()
	}
}

func (s *Scrubber) save() {
	parts := s.damagedParts()
	s.progress.Damaged = parts[:min(len(parts), maxSavedDamage)]
	data, err := format.MarshalJSON(format.First, s.progress)
	if err == nil {
		err = durable.Replace(s.Path, data, durable.Private)
	}
	s.savedAt, s.unsaved = time.Now(), err != nil
	s.Faults.Report(storagefault.Operation{Part: storagefault.Notes, Name: s.Path}, err)
}

// A Status describes the work of a scrubber.
type Status struct {
	Damaged    int       // parts that have failed their check
	Unrepaired int       // those of them whose repair has failed
	Repairs    uint64    // files that were repaired since the start
	RepairedAt time.Time // of the last repair, also before the start; zero if there was none
	PassedAt   time.Time // the end of the last full pass, or the beginning of the first
	DueAt      time.Time // the next pass should have ended by then
}

// Status never waits.
func (s *Scrubber) Status() Status { return *s.status.Load() }

// publish collects the repairs of the journal, which also corrects hashes for other callers, and stores a new status.
func (s *Scrubber) publish() {
	for _, file := range s.Journal.TakeRepairs() {
		s.Log.Warn("repaired a file of the journal", "file", file)
		s.repairs++
		s.progress.RepairedAt, s.unsaved = s.Clock().UnixMilli(), true
	}
	status := Status{Damaged: len(s.damaged), Repairs: s.repairs, PassedAt: time.UnixMilli(s.progress.PassedAt)}
	status.DueAt = status.PassedAt.Add(lateAfter + time.Duration(s.Journal.PartCount())*lateSteps*s.Step)
	if s.progress.RepairedAt != 0 {
		status.RepairedAt = time.UnixMilli(s.progress.RepairedAt)
	}
	for _, d := range s.damaged {
		if d.failures > 0 {
			status.Unrepaired++
		}
	}
	s.status.Store(&status)
}
