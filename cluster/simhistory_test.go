package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// TestSimulationOfAgeing lets disks rot, loses segments, and replaces nodes before they have the journal. Among five
// nodes, one serves false segments all the time. It checks these invariants:
//
//  1. No node stores or returns a record that differs from the original.
//  2. Only sealed and derived files are repaired.
//  3. No look-up says "none", and no resend is refused, because data is missing.
//  4. Each cosignature of a node continues its last one, also across restarts.
//  5. Replacements leave at most one member without the journal.
func TestSimulationOfAgeing(t *testing.T) {
	skipIfShort(t)
	first := firstSeed(t)
	for k := range uint64(testrun.Size(1, max(6, *simHistories))) {
		seed := first + k
		nodes := 3 + 2*int(seed%2)
		t.Run(fmt.Sprintf("%d nodes/seed %d", nodes, seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newSimAgeing(t, nodes, seed)
				defer s.tell()
				for range testrun.Size(1, 8) {
					s.rot()
				}
				s.replaceTwo()
				s.rot()
				s.refuseUnrepairable()
			})
		})
	}
}

type simAgeing struct {
	*agedCommittee
	draw     *rand.Rand
	story    []string
	original map[journal.Part][]byte // the old sealed files
	outcomes []*fsm.Outcome          // of the executed commands
	leaves   [][]byte                // the old ones
	signed   map[int]proof.Checkpoint
}

// simOldSegments is the number of sealed segments that each sequence has at least.
const simOldSegments = 6

func newSimAgeing(t *testing.T, nodes int, seed uint64) *simAgeing {
	s := &simAgeing{
		agedCommittee: newAgedCommittee(t, nodes), draw: rand.New(rand.NewPCG(seed, seed)),
		original: map[journal.Part][]byte{}, signed: map[int]proof.Checkpoint{},
	}
	if s.genesis.Faulty > 0 {
		s.liar = s.name(0) // the first in every list of peers
	}
	for number := range uint64(simOldSegments) {
		for _, kind := range []journal.PartKind{journal.PartLeaves, journal.PartOutcomes} {
			s.original[journal.Part{Kind: kind, Number: number}] = s.read(s.segment(0, kind, number))
		}
	}
	for _, command := range s.executed {
		o, _, err := s.members[0].Outcome(command.Identity())
		mustSucceed(t, err)
		s.outcomes = append(s.outcomes, o)
	}
	mustSucceed(t, s.members[0].journal.Leaves(0, s.members[0].journal.Size(), func(_ uint64, leaf []byte) error {
		s.leaves = append(s.leaves, leaf)
		return nil
	}))
	return s
}

func (s *simAgeing) note(format string, args ...any) {
	s.story = append(s.story, time.Now().Format(time.TimeOnly)+" "+fmt.Sprintf(format, args...))
}

func (s *simAgeing) tell() {
	if s.t.Failed() {
		s.t.Log("what happened:\n" + strings.Join(s.story, "\n"))
	}
}

// rot damages all nodes, each in other segments and some while they are down, and waits for the repairs.
func (s *simAgeing) rot() {
	numbers, nodes := s.draw.Perm(simOldSegments), s.runningNodes()
	for k, i := range nodes {
		down := s.draw.IntN(3) == 0
		if down {
			s.note("node %d crashes", i)
			s.kill(i)
		}
		s.damage(i, s.segment(i, journal.PartLeaves, uint64(numbers[k])), true)
		s.damage(i, s.segment(i, journal.PartOutcomes, uint64(numbers[k])), true)
		s.damage(i, s.journalFile(i, "hashes"), false)
		runs, _ := filepath.Glob(s.journalFile(i, "index", "*.run"))
		if len(runs) > 0 && s.draw.IntN(2) == 0 {
			s.damage(i, runs[s.draw.IntN(len(runs))], true)
		}
		if down {
			s.start(i)
		}
	}
	s.observe(20 * time.Second)
	for _, i := range nodes {
		s.awaitIntact(i)
		for p, whole := range s.original {
			if !bytes.Equal(s.read(s.segment(i, p.Kind, p.Number)), whole) {
				s.t.Errorf("invariant 1: node %d has stored another %s", i, p)
			}
		}
		if alarms := s.members[i].Status().LocalAlarms; len(alarms) > 0 {
			s.t.Errorf("node %d has the alarms %v", i, alarms)
		}
	}
	s.mustFinalize(nodes[0])
}

// damage flips a bit of a file, zeroes a range of it, or perhaps removes it.
func (s *simAgeing) damage(i int, path string, mayRemove bool) {
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return // a merge has removed the run
	}
	mustSucceed(s.t, err)
	at := s.draw.IntN(len(data))
	if filepath.Base(path) == "hashes" {
		at = s.draw.IntN(len(s.leaves) * tlog.HashSize) // no node writes there any more
	}
	name, _ := filepath.Rel(s.journalFile(i), path)
	switch kind := s.draw.IntN(3); {
	case kind == 0 && mayRemove:
		s.note("node %d loses %s", i, name)
		mustSucceed(s.t, os.Remove(path))
	case kind == 1:
		s.note("%s of node %d has zeros from %d on", name, i, at)
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		mustSucceed(s.t, err)
		_, err = f.WriteAt(make([]byte, min(512, len(data)-at)), int64(at))
		mustSucceed(s.t, errors.Join(err, f.Close()))
	default:
		s.note("%s of node %d has a flipped bit at %d", name, i, at)
		flip(s.t, path, at)
	}
}

// observe reads, resends and writes for a while, and checks the invariants.
func (s *simAgeing) observe(lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end); sleepInBubble(time.Second) {
		nodes := s.runningNodes()
		for _, i := range nodes {
			s.checkLookUps(i)
			s.checkSignature(i)
		}
		s.checkCopies()
		s.resend(nodes[s.draw.IntN(len(nodes))], s.executed[s.draw.IntN(len(s.executed))])
		_, err := s.members[nodes[0]].Submit(s.t.Context(), s.deposits(time.Now().String(), 2))
		mustSucceed(s.t, err)
	}
}

func (s *simAgeing) checkLookUps(i int) {
	m, want := s.members[i], s.outcomes[s.draw.IntN(len(s.outcomes))]
	if m.View().Number() < want.Entry {
		return // it has not applied the command since its start
	}
	if o, _, err := m.Outcome(want.ID); err == nil && o == nil {
		s.t.Errorf("invariant 3: node %d has no outcome %d", i, want.Ordinal)
	} else if err == nil && !bytes.Equal(o.Record(), want.Record()) {
		s.t.Errorf("invariant 1: node %d returns another outcome %d", i, want.Ordinal)
	}
	receipt := want.Receipts[0]
	if leaf, err := m.Leaf(receipt); errors.Is(err, ErrNoLeaf) || (err == nil && !bytes.Equal(leaf, s.leaves[receipt])) {
		s.t.Errorf("invariant 1 or 3: node %d returns another leaf %d: %v", i, receipt, err)
	}
	_, body, err := fsm.ParseReceipt(s.leaves[receipt])
	mustSucceed(s.t, err)
	for _, ref := range fsm.RefsOf(body) {
		if leaves, err := m.Refs(ref.Kind, ref.Key); err == nil && !slices.Contains(leaves, receipt) {
			s.t.Errorf("invariant 3: node %d omits receipt %d of %c %s", i, receipt, ref.Kind, ref.Key)
		}
	}
}

// checkSignature compares a node's last signature with the one before, and with the trees of the other nodes.
func (s *simAgeing) checkSignature(i int) {
	last := s.members[i].finality.signer.Last()
	if last.Size < s.signed[i].Size {
		s.t.Errorf("invariant 4: node %d has signed %d leaves after %d", i, last.Size, s.signed[i].Size)
	}
	s.signed[i] = last
	for _, other := range s.runningExcept(i) {
		if root, err := s.members[other].journal.ProvenTree().Root(last.Size); last.Size > 0 && err == nil && root != last.Root {
			s.t.Errorf("invariant 4: node %d has signed another root of %d leaves than node %d has", i, last.Size, other)
		}
	}
}

func (s *simAgeing) checkCopies() {
	var without []string
	for _, i := range s.runningNodes() {
		m := s.members[i]
		if member, known := m.View().MemberNamed(m.Name()); known && member.Standing() == fsm.Active && !m.replica.journalComplete() && s.joins[i] != nil {
			without = append(without, m.Name())
		}
	}
	if len(without) > 1 {
		s.t.Errorf("invariant 5: %v are members without the journal", without)
	}
}

// replaceTwo replaces a node, and then another before the first has any record.
func (s *simAgeing) replaceTwo() {
	old := s.runningExcept(0)
	s.draw.Shuffle(len(old), func(i, j int) { old[i], old[j] = old[j], old[i] })
	s.note("node %d is replaced", old[0])
	first := s.replace(old[0])
	s.awaitVoters(s.runningNodes()...)
	s.observe(5 * time.Second)
	s.note("node %d crashes", first)
	s.kill(first)
	s.start(first)
	s.observe(10 * time.Second)
	s.note("node %d is replaced", old[1])
	s.stop(old[1])
	s.awaitLeaderAmong(s.runningExcept(first)...)
	s.mustFinalize(s.leader())
	s.replace(old[1])
	s.observe(20 * time.Second)
	if _, pending := s.members[first].View().Pending(); !pending {
		s.t.Error("invariant 5: the second replacement has taken effect")
	}
	s.note("the new nodes get records")
	s.starved.Clear()
	s.observe(10 * time.Second)
	for _, i := range s.runningNodes() {
		s.awaitIntact(i)
	}
	s.awaitVoters(s.runningNodes()...)
}

// refuseUnrepairable requires that a node with a corrupt signed.json or mark neither starts nor changes the file.
func (s *simAgeing) refuseUnrepairable() {
	i := s.runningNodes()[0]
	s.stop(i)
	for _, path := range []string{dataDir(s.nodeDir(i)).signed(), s.journalFile(i, "mark")} {
		flip(s.t, path, 40)
		before := s.read(path)
		config := s.config(i)
		config.PeerListener = noListener{}
		if node, err := New(config); err == nil {
			s.t.Errorf("invariant 2: the node opens with a corrupt %s: %v", path, node.Close())
		}
		if !bytes.Equal(before, s.read(path)) {
			s.t.Errorf("invariant 2: %s has changed", path)
		}
		flip(s.t, path, 40)
	}
}
