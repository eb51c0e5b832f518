package cluster

import (
	"fmt"
	"math"
	"math/bits"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
)

// Parameters of a simulated committee.
const (
	simWindow = 600    // blocks for which money is held
	simExpiry = 86_400 // blocks in which a reading may reach its quorum
	simQuorum = 2      // of three oracles
	// simMargin is how much shorter a window may be by the bubble's clock. One entry may
	// count that much, and the committee's time may be ahead by the allowance.
	simMargin = 30 * time.Second
)

// simInvariants checks the result of every entry on every node while the simulation runs.
// The first node that applies an entry sets the expected result.
type simInvariants struct {
	w *simWorld

	mu       sync.Mutex
	entries  map[uint64]simEntry
	accepted map[fsm.Identity]simPlace
	nonces   map[simLane]uint64
	oracles  map[fsm.KeyID]uint8
	votes    map[uint64]uint8     // oracles that accept a reading, one bit each
	settled  map[uint64]time.Time // when the money began to be held
	released int
	rules    simRules
}

// A simEntry is the result of an entry on one node.
type simEntry struct {
	root  tlog.Hash
	chain [32]byte
	node  int
}

// A simPlace is the position at which a command took effect.
type simPlace struct{ entry, leaf uint64 }

type simLane struct {
	key  fsm.KeyID
	lane string
}

func newSimInvariants(w *simWorld) *simInvariants {
	return &simInvariants{
		w: w, entries: map[uint64]simEntry{}, accepted: map[fsm.Identity]simPlace{}, nonces: map[simLane]uint64{},
		oracles: map[fsm.KeyID]uint8{}, votes: map[uint64]uint8{}, settled: map[uint64]time.Time{}, rules: simRules{reached: simReached{}},
	}
}

// placeOf returns where a command took effect.
func (s *simInvariants) placeOf(id fsm.Identity) simPlace {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.accepted[id]
}

// summary counts what has happened so far. Nodes apply ticks also when all clients have ended.
func (s *simInvariants) summary() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("%d entries, %d settled, %d released, %d cut, %d delayed",
		len(s.entries), len(s.settled), s.released, s.rules.reached["notice cut"], s.rules.reached["notice waiting"])
}

// checkEntry runs on Raft's goroutine of a node, also for replayed entries. at is the time of
// the application.
func (s *simInvariants) checkEntry(node int, a *appliedEntry, at time.Time) {
	have := simEntry{a.view.Root(), a.view.OutcomeChain(), node}
	number := a.result.Number
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.result.Refused { // a hostile leader logged rubbish, which adds a leaf and has no number of its own
		number = math.MaxUint64 - a.view.TreeSize()
	}
	first, known := s.entries[number]
	if !known && a.result.Refused {
		first = have
		s.entries[number] = have
	} else if !known {
		first = have
		s.entries[number] = have
		s.checkTime(a)
		s.checkOutcomes(a)
		s.checkReceipts(a.result, at)
		s.checkRules(a)
	}
	if first.root != have.root || first.chain != have.chain {
		s.w.errorf("entry %d has root %s on node %d and %s on node %d", number, have.root, node, first.root, first.node)
	}
	if alarms := a.view.Alarms(); len(alarms) > 0 {
		s.w.errorf("entry %d raises %v on node %d", number, alarms, node)
	}
}

// checkTime requires that replicated time is not ahead and that heights have not run
// faster than real time.
func (s *simInvariants) checkTime(a *appliedEntry) {
	g, now := a.view.Genesis(), time.Now()
	allowance := time.Duration(g.AllowanceMs)*time.Millisecond + time.Second
	if ahead := time.UnixMilli(a.view.Now()).Sub(now); ahead > allowance {
		s.w.errorf("entry %d: replicated time is %s ahead", a.result.Number, ahead)
	}
	went := time.Duration(a.view.Height()) * time.Duration(g.BlockMs) * time.Millisecond
	if most := now.Sub(simStart) + allowance + fsmMostCounted; went > most {
		s.w.errorf("entry %d: heights count %s, want at most %s", a.result.Number, went, most)
	}
}

// checkOutcomes requires that no command is accepted twice and that nonces rise.
func (s *simInvariants) checkOutcomes(a *appliedEntry) {
	for i := range a.result.Outcomes {
		o := &a.result.Outcomes[i]
		if o.Refusal != nil || o.Unconsumed {
			continue
		}
		c := a.entry.Commands[i]
		if was, twice := s.accepted[o.ID]; twice {
			s.w.errorf("%s is accepted in entry %d and again in entry %d", o.ID, was.entry, o.Entry)
		}
		s.accepted[o.ID] = simPlace{o.Entry, o.Leaf}
		if h := c.Header(); h != nil {
			lane := simLane{c.KeyIDs[0], h.Lane}
			if last := s.nonces[lane]; h.Nonce <= last {
				s.w.errorf("entry %d: nonce %d on lane %s after %d", o.Entry, h.Nonce, h.Lane, last)
			}
			s.nonces[lane] = h.Nonce
		}
		if body, ok := c.Body().(*fsm.Attest); ok {
			s.recordAttestation(c.KeyIDs[0], body)
		}
	}
}

func (s *simInvariants) recordAttestation(oracle fsm.KeyID, body *fsm.Attest) {
	bit, known := s.oracles[oracle]
	if !known {
		bit = 1 << len(s.oracles)
		s.oracles[oracle] = bit
	}
	for _, r := range body.Ranges {
		for n := r.From; n <= r.To; n++ {
			s.votes[n] |= bit
		}
	}
}

// checkReceipts requires a quorum for every closed reading. It also measures by the
// bubble's clock how long money was held, from the first application of the settlement on
// any node to that of the release.
func (s *simInvariants) checkReceipts(r *fsm.Result, at time.Time) {
	for _, receipt := range r.Receipts {
		switch body := receipt.Body.(type) {
		case *fsm.ReadingReceipt:
			if body.Status != "baseline" {
				s.w.errorf("reading %d closed as %s", body.Number, body.Status)
			}
			s.checkQuorum(body.Number)
		case *fsm.SettlementReceipt:
			s.checkQuorum(body.Readings.From)
			s.settled[body.Settlement] = at
		case *fsm.ReleaseReceipt:
			begun, ok := s.settled[body.Settlement]
			if held := at.Sub(begun); !ok || held < simWindow*time.Second-simMargin {
				s.w.errorf("settlement %d was released after %s", body.Settlement, held)
			}
			s.released++
		}
	}
}

func (s *simInvariants) checkQuorum(reading uint64) {
	if have := bits.OnesCount8(s.votes[reading]); have < simQuorum {
		s.w.errorf("reading %d closed with %d oracles", reading, have)
	}
}
