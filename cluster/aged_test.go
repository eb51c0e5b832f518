package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/fsm"
)

// An agedCommittee has a history of many short segments, of which its snapshots need only the last.
type agedCommittee struct {
	*committee
	executed []*fsm.Command

	liar    string   // sends false records; set it before any node needs some
	starved sync.Map // the names of nodes whose requests for records fail
}

func newAgedCommittee(t *testing.T, nodes int) *agedCommittee {
	t.Helper()
	a := &agedCommittee{committee: newCommitteeOfSlowBlocks(t, nodes, func(c *Config) {
		calmRaft(c)
		c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval, c.shortSegments = 4, 2, 2*time.Second, true
	})}
	a.prepare = func(_ int, n *Node) { n.calls.client.Transport = a.meddle(n.Name(), n.calls.client.Transport) }
	a.startAll()
	a.executed = a.deposits("old", 400)
	a.must(a.leader(), a.executed...)
	end := a.members[a.leader()].View().TreeSize()
	for i := range nodes {
		a.eventuallyIn(5*time.Minute, "the old segments are sealed, and no snapshot needs them", func() error {
			if from, _ := a.members[i].newestTail(); from <= end {
				a.must(a.leader(), a.deposit(time.Now().String()))
				sleepInBubble(time.Second)
				return fmt.Errorf("the tail begins at %d", from)
			}
			_, err := os.Stat(a.segment(i, journal.PartOutcomes, 5))
			return err
		})
	}
	return a
}

// meddle changes the records that a node fetches. The liar's are well-formed, but each has another last byte.
func (a *agedCommittee) meddle(self string, honest http.RoundTripper) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path != pathLeaves && r.URL.Path != pathOutcomes {
			return honest.RoundTrip(r)
		}
		if _, starved := a.starved.Load(self); starved {
			return nil, errors.New("the test withholds the records")
		}
		response, err := honest.RoundTrip(r)
		if err != nil || r.URL.Host != a.liar || response.StatusCode != http.StatusOK {
			return response, err
		}
		defer func(body io.Closer) { _ = body.Close() }(response.Body)
		var forged bytes.Buffer
		for record, err := readRecord(response.Body); err == nil; record, err = readRecord(response.Body) {
			record[len(record)-1] ^= 1
			_ = writeRecord(&forged, record)
		}
		response.Body = io.NopCloser(&forged)
		return response, nil
	})
}

func (a *agedCommittee) journalFile(i int, name ...string) string {
	return filepath.Join(dataDir(a.nodeDir(i)).journal(), filepath.Join(name...))
}

func (a *agedCommittee) segment(i int, kind journal.PartKind, number uint64) string {
	return a.journalFile(i, string(kind), fmt.Sprintf("%010d.sealed", number))
}

func (a *agedCommittee) read(path string) []byte {
	a.t.Helper()
	data, err := os.ReadFile(path)
	mustSucceed(a.t, err)
	return data
}

// awaitIntact waits until a node has no damage, whether it knows of it or not, and is ready.
func (a *agedCommittee) awaitIntact(i int) {
	a.t.Helper()
	a.eventuallyIn(10*time.Minute, fmt.Sprintf("node %d has repaired its journal", i), func() error {
		err := a.members[i].Ready()
		if err == nil {
			err = a.verifyFiles(i)
		}
		if err != nil {
			sleepInBubble(5 * time.Second)
		}
		return err
	})
}

// verifyFiles reads a node's journal as its next start would find it. It uses no function of the running node, whose
// failed reads would point the scrub to the damage.
func (a *agedCommittee) verifyFiles(i int) error {
	j, err := journal.OpenForNode(a.journalFile(i), journal.NodeOptions{DryRun: true, ShortSegments: true})
	if err != nil {
		return err
	}
	err = j.Verify(nil)
	if repairs := j.TakeRepairs(); len(repairs) > 0 {
		err = fmt.Errorf("a start would repair %v", repairs)
	}
	return errors.Join(err, j.Close())
}

// resend submits an executed command again. It fails the test if that is refused.
func (a *agedCommittee) resend(i int, command *fsm.Command) Answer {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(a.t.Context(), patience)
	defer cancel()
	answers, err := a.members[i].Submit(ctx, []*fsm.Command{reparse(a.t, command)})
	mustSucceed(a.t, err)
	if got := answers[0]; got.Refusal != nil || (got.Outcome != nil && got.Outcome.Refusal != nil) {
		a.t.Errorf("node %d refuses an executed command: %v, %+v", i, got.Refusal, got.Outcome)
	}
	return answers[0]
}

// mustFinalize requires that a new deposit becomes final on a node.
func (a *agedCommittee) mustFinalize(i int) {
	a.t.Helper()
	a.leader()
	a.awaitFinal(i, a.must(i, a.deposit(time.Now().String()))[0].Outcome.Receipts[0]+1)
}

// replace stops a node for good, and starts one in its place that gets no records yet.
func (a *agedCommittee) replace(old int) (newcomer int) {
	a.t.Helper()
	a.stop(old)
	var joined []int
	for _, i := range a.runningNodes() {
		if a.joins[i] != nil {
			joined = append(joined, i)
		}
	}
	newcomer, command := a.addReplacement(a.name(old), joined...)
	a.starved.Store(a.name(newcomer), true)
	a.start(newcomer)
	a.must(a.leader(), command)
	return newcomer
}
