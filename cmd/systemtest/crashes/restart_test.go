//go:build system && linux

package crashes

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// restartsAtOnce is how many committees restart side by side. They mostly wait for an election.
const restartsAtOnce = 6

// restarts runs a subtest for each crash.
type restarts struct {
	t         *testing.T
	committee *trial.Committee
	count     int
	turns     chan struct{} // has a value for each further restart that may run now
	running   sync.WaitGroup
}

func newRestarts(t *testing.T) *restarts {
	return &restarts{t: t, turns: make(chan struct{}, restartsAtOnce)}
}

func (r *restarts) add(c crash) {
	r.count++
	r.running.Go(func() {
		<-r.turns
		defer func() { r.turns <- struct{}{} }()
		r.t.Run(strings.ReplaceAll(c.String(), "/", ":"), func(t *testing.T) {
			s := newSite(t)
			s.committee = r.committee
			s.restart(c)
		})
	})
}

// allow lets so many more restarts run side by side.
func (r *restarts) allow(more int) {
	for range more {
		r.turns <- struct{}{}
	}
}

func (c crash) String() string { return fmt.Sprintf("%s, %s before %s", c.phase, c.node, c.kind) }

// restart starts all nodes from the files of a crash, and checks that the committee continues with nothing lost.
func (s *site) restart(c crash) {
	defer func() {
		if s.t.Failed() {
			s.t.Logf("the files of the crash:\n%s", c.files.of(c.node))
		}
	}()
	must(s.t, c.files.writeTo(s.root))
	members := c.members()
	if testrun.Full() && slices.Contains(members, c.node) {
		s.checkDoctor(c)
	}
	for _, name := range members {
		s.start(name, c.facts)
	}
	if c.join != "" {
		s.start(nodeC, c.facts)
		s.awaitLeaving(s.release(nodeC))
	}
	s.awaitReady(members...)
	after := s.submit(nodeA, trial.Deposit("treasury", 1, "after "+c.phase))
	for _, name := range members {
		s.checkKept(name, after)
		if c.last.ID != "" {
			s.checkKept(name, c.last)
		}
		if c.payer != "" {
			s.checkStatement(name, c.facts)
		}
		s.checkNoRemains(name, c.files)
	}
	s.awaitEqualStates(members)
}

// unrelatedFailure matches the findings that no crash causes: the directory is in memory, and the other nodes do not run yet.
var unrelatedFailure = regexp.MustCompile(`(?m)^fail +(disk|peer port|api of) `)

// checkDoctor checks that the doctor takes the remains of a crash for no damage, and leaves them alone.
func (s *site) checkDoctor(c crash) {
	s.t.Helper()
	before, err := readFiles(s.root)
	must(s.t, err)
	out, err := rig.Shell{TB: s.t}.Command(s.t.Context(), "node doctor", s.settings(c.node, c.facts)...).CombinedOutput()
	rest := unrelatedFailure.ReplaceAll(out, nil)
	if rig.Lacks(string(out), `(?m)^ok +directory`) != nil || bytes.Contains(rest, []byte("\nfail ")) {
		s.t.Errorf("the doctor ends with %v:\n%s", err, out)
	}
	after, err := readFiles(s.root)
	must(s.t, err)
	if !maps.Equal(after, before) {
		s.t.Errorf("the doctor has changed the files to:\n%s", after.of(c.node))
	}
}

// checkKept waits until a node has a command as final, in the place that its client was told. The journal is a chain,
// so the node then has all earlier commands too.
func (s *site) checkKept(name string, told client.Outcome) {
	s.t.Helper()
	id, err := envelope.ParseIdentity(told.ID)
	must(s.t, err)
	s.await(name+" has command "+told.ID, func(ctx context.Context) error {
		o, err := s.client(name).Outcome(ctx, id)
		if err != nil {
			return err
		}
		if o.Entry != told.Entry || o.Leaf != told.Leaf || o.At != told.At {
			s.t.Fatalf("%s has the outcome %+v, but the client was told %+v", name, o, told)
		}
		if !o.Final {
			return fmt.Errorf("leaf %d is not final", o.Leaf)
		}
		return nil
	})
}

// checkStatement waits until a node's index shows each acknowledged deposit once. One more may have been under way.
func (s *site) checkStatement(name string, f facts) {
	s.t.Helper()
	s.await(name+" has all deposits in its statement", func(ctx context.Context) error {
		statement, err := client.Read(ctx, s.client(name), api.GetStatement.Of(f.payer), nil)
		if err != nil {
			return err
		}
		total, err := strconv.Atoi(statement.Closing.Total)
		if err == nil && total != f.deposits && total != f.deposits+1 {
			return fmt.Errorf("it has %d of %d", total, f.deposits)
		}
		return err
	})
}

// temporary matches the files that a node would never use or replace again after a crash.
var temporary = regexp.MustCompile(`/(raft/snapshots/[^/]+|offered|arriving-\d+)\.tmp$`)

// checkNoRemains checks that a crash costs no disk space for good.
func (s *site) checkNoRemains(name string, before files) {
	s.t.Helper()
	for path := range before.of(name) {
		if !temporary.MatchString(path) {
			continue
		}
		s.await(path+" is removed", func(context.Context) error {
			if _, err := os.Stat(s.path(path)); err == nil {
				return fs.ErrExist
			}
			return nil
		})
	}
}
