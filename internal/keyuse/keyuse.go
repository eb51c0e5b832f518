// Package keyuse tracks the expiring keys that still sign. The record is local to a node, which sees all commands but
// only the reads of its own clients.
//
// Nodes cannot see programs, so the record separates them by their [Work]. A work is done with an expiring key until
// a key of the same principal that has no end has done it too, and the expiring key has then paused. So a gateway that
// sends daily stays in the record between its readings, also while other programs use the new key.
package keyuse

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
)

const (
	// graceMs is the time after a rotation in which uses do not count: the rotating program still reads its outcome.
	graceMs = 15_000
	// quietMs is the pause after which a program counts as stopped. Agents and gateways sign at least once a minute.
	quietMs = 120_000
	// lapseMs is the pause after which a use is forgotten. It outlasts the pauses of a daily timer.
	lapseMs = int64(26 * time.Hour / time.Millisecond)

	maxUses        = 16_384
	maxOfPrincipal = 64
	// maxBeforeMeters is the number of a principal's uses from which further meters are skipped, to leave room for other works.
	maxBeforeMeters = 16
)

// A Work is the purpose of a signature: the readings of one meter, or one of the constants.
type Work string

const (
	// Backup is the report of a backup.
	Backup Work = "backup"
	// General is any other read or command. Each signature of a new key replaces it.
	General Work = "general"

	rotation Work = "rotation"
)

const meterPrefix = "meter/"

// Meter returns the meter whose readings are the work, if there is one.
func (w Work) Meter() (meter string, is bool) { return strings.CutPrefix(string(w), meterPrefix) }

// A Use is one work of an expiring key. Times are unix ms by the committee's time.
type Use struct {
	Principal string    `json:"principal"`
	Key       fsm.KeyID `json:"key"`
	Work      Work      `json:"work"`
	Last      int64     `json:"last"`
	// Replaced is when a key without an end last did the same work.
	Replaced int64 `json:"replaced,omitempty"`
	// PauseMs is the longest pause after which the expiring key returned although it was replaced. A second program
	// does the same work then, at that interval.
	PauseMs int64 `json:"pause_ms,omitempty"`
}

func (u Use) continues(now int64) bool {
	return u.Work != rotation && (u.Replaced < u.Last || now-u.Last < quietMs+u.PauseMs)
}

// isOver reports whether a use can be forgotten. The view of a node that starts may lack the key.
func (u Use) isOver(v *fsm.View, now int64) bool {
	key, known := v.Key(u.Key)
	return now-u.Last > lapseMs || (known && key.Until <= v.Height())
}

// A Tracker has the uses that one node has seen. The zero value is empty, and safe for concurrent use.
type Tracker struct {
	mu    sync.Mutex
	uses  map[string][]Use // by principal
	count int
}

// Applied records the commands of a log entry. v is the state after it.
func (t *Tracker) Applied(v *fsm.View, commands []*fsm.Command, outcomes []fsm.Outcome) {
	for i := range outcomes {
		if outcomes[i].Unconsumed { // anybody may have sent it
			continue
		}
		c, at := commands[i], outcomes[i].At
		if h := c.ThresholdHeader(); h != nil {
			at = min(at, h.IssuedAt) // the signatures may be older than the rotation
		}
		for _, id := range c.KeyIDs {
			switch key, known := v.Key(id); {
			case !known:
			case key.Until == fsm.NoEnd:
				t.replace(key, at, func(w Work) bool { return includes(c, w) })
			case key.LiveAt(v.Height()):
				t.record(key, workOf(c, &outcomes[i]), at)
			}
		}
	}
}

// Read records a request that a valid key has authenticated.
func (t *Tracker) Read(key *fsm.Key, work Work, now int64) {
	if key.Until == fsm.NoEnd {
		t.replace(key, now, func(w Work) bool { return w == work })
	} else {
		t.record(key, work, now)
	}
}

// workOf returns the work of a command. The first meter of a list stands for its gateway.
func workOf(c *fsm.Command, o *fsm.Outcome) Work {
	if o.Refusal != nil {
		return General
	}
	switch b := c.Body().(type) {
	case *fsm.RotateKey:
		return rotation
	case *fsm.SubmitReading:
		return Work(meterPrefix + b.Meter)
	case *fsm.SubmitReadings:
		return Work(meterPrefix + b.Readings[0].Meter)
	}
	return General
}

// includes reports whether a command has a reading of the work's meter.
func includes(c *fsm.Command, w Work) bool {
	meter, is := w.Meter()
	if !is {
		return false
	}
	switch b := c.Body().(type) {
	case *fsm.SubmitReading:
		return b.Meter == meter
	case *fsm.SubmitReadings:
		return slices.ContainsFunc(b.Readings, func(r fsm.ReadingRow) bool { return r.Meter == meter })
	}
	return false
}

// replace records that a key without an end has done some works.
func (t *Tracker) replace(key *fsm.Key, at int64, done func(Work) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	uses := t.uses[key.Principal]
	for i, u := range uses {
		if u.Work == General || done(u.Work) {
			uses[i].Replaced = max(u.Replaced, at)
		}
	}
}

// record records a work of an expiring key. Times never go back, because a node that starts applies its log again.
func (t *Tracker) record(key *fsm.Key, work Work, at int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	uses := t.uses[key.Principal]
	find := func(w Work) int {
		return slices.IndexFunc(uses, func(u Use) bool { return u.Key == key.ID && u.Work == w })
	}
	if i := find(rotation); i >= 0 && at < uses[i].Last+graceMs {
		return
	}
	i := find(work)
	if i < 0 {
		t.add(Use{Principal: key.Principal, Key: key.ID, Work: work, Last: at})
		return
	}
	u := &uses[i]
	if u.Replaced > u.Last {
		u.PauseMs = max(u.PauseMs, at-u.Last)
	}
	u.Last = max(u.Last, at)
}

// add adds a use if there is room. The caller holds the lock.
func (t *Tracker) add(u Use) {
	most := maxOfPrincipal
	if _, is := u.Work.Meter(); is {
		most = maxBeforeMeters
	}
	if t.count >= maxUses || len(t.uses[u.Principal]) >= most {
		return
	}
	if t.uses == nil {
		t.uses = map[string][]Use{}
	}
	t.uses[u.Principal] = append(t.uses[u.Principal], u)
	t.count++
}

// All forgets the uses that are over, and returns the others by principal.
func (t *Tracker) All(v *fsm.View, now int64) (all []Use) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for principal, uses := range t.uses {
		uses = slices.DeleteFunc(uses, func(u Use) bool { return u.isOver(v, now) })
		t.uses[principal] = uses
		if len(uses) == 0 {
			delete(t.uses, principal)
		}
		all = append(all, uses...)
	}
	t.count = len(all)
	slices.SortStableFunc(all, func(a, b Use) int { return strings.Compare(a.Principal, b.Principal) })
	return all
}

// Continuing returns the uses that no new key has taken over, by principal.
func (t *Tracker) Continuing(v *fsm.View, now int64) []Use {
	return slices.DeleteFunc(t.All(v, now), func(u Use) bool { return !u.continues(now) })
}

// Restore adds the result of [Tracker.All] from before a restart. Call it before the node runs.
func (t *Tracker) Restore(uses []Use) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range uses {
		t.add(u)
	}
}
