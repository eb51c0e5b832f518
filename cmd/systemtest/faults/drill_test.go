//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
)

const (
	// noticedWithin is how long a condition may take on a busy machine until a person can see it. On an idle
	// one it takes 10 s at most; package transport/conditions tests that with a fake clock.
	noticedWithin = 30 * time.Second
	// clearedWithin is how long it may stay after the trouble is over.
	clearedWithin = 20 * time.Second
)

// lookout looks at a committee from one node: through the screen, the API, and a Prometheus that
// scrapes only this node and has the rules of deploy/prometheus.
type lookout struct {
	*testbed
	node   int
	dir    string      // of the person who follows the runbooks, with genesis.json and her keys
	alerts *prometheus // nil without the program
	// units has what happens instead of a command to systemd.
	units map[string]func()
}

// drill runs one drill as a test of its own, so that the next one runs too if it fails.
func (l *lookout) drill(name string, do func(*lookout)) {
	l.t.Run(name, func(t *testing.T) {
		one, r := *l, *l.testbed
		r.t, one.testbed = t, &r
		do(&one)
	})
}

// lookout has the keys ann.key and ben.key, which are those of two admins. It looks at node i.
func (r *testbed) lookout(i int) *lookout {
	r.t.Helper()
	l := r.desk(i)
	l.alerts = newPrometheus(r.t, r.dir, r.nodes[i].Ops)
	return l
}

// desk is a lookout without Prometheus.
func (r *testbed) desk(i int) *lookout {
	r.t.Helper()
	l := &lookout{testbed: r, node: i, dir: filepath.Join(r.dir, fmt.Sprintf("lookout-%d", i))}
	if err := os.Mkdir(l.dir, 0o700); err != nil {
		r.t.Fatal(err)
	}
	genesis, err := os.ReadFile(r.committee.File)
	if err == nil {
		err = os.WriteFile(filepath.Join(l.dir, "genesis.json"), genesis, 0o600)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	for n, name := range []string{"ann", "ben"} {
		r.writeKey(filepath.Join(l.dir, name+".key"), r.committee.Admins[n])
	}
	l.must("tallyvault use --genesis genesis.json --key ann.key")
	return l
}

// condition returns a condition from the API of the lookout's node, or nil. An empty object stands
// for any.
func (l *lookout) condition(name, object string) (*api.Condition, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
	defer cancel()
	all, err := l.watchers[l.node].Conditions(ctx)
	for _, c := range all.Conditions {
		if c.Condition == name && (object == "" || c.Object == object) {
			return &c, err
		}
	}
	return nil, err
}

// screen returns the status screen of the lookout's node, without its line breaks.
func (l *lookout) screen() string {
	l.t.Helper()
	return strings.Join(strings.Fields(l.must("tallyvault status --api "+l.committee.URLs[l.node])), " ")
}

// raised waits until the API, the screen and an alert name a condition, and who can act.
func (l *lookout) raised(condition, object string) {
	l.t.Helper()
	var c *api.Condition
	began := time.Now()
	inAPI := rig.AwaitWithin(l.t, noticedWithin, condition+" is in the API", func() (err error) {
		if c, err = l.condition(condition, object); err == nil && c == nil {
			err = errors.New("it is not")
		}
		return err
	})
	if c.Actor == "" || c.Command == "" || c.Runbook == "" {
		l.t.Errorf("%s lacks who can act, the next command or the page: %+v", condition, c)
	}
	rig.AwaitWithin(l.t, noticedWithin-time.Since(began), condition+" is on the screen", func() error {
		want := fmt.Sprintf("Who can act: %s. Next: %s (%s)", c.Actor, c.Command, c.Runbook)
		if screen := l.screen(); !strings.Contains(screen, want) {
			return fmt.Errorf("no %q in %s", want, screen)
		}
		return nil
	})
	onScreen := time.Since(began)
	if l.alerts != nil {
		rig.AwaitWithin(l.t, noticedWithin-time.Since(began), condition+" is an alert", func() error { return l.alerts.firing(condition, c.Actor) })
	}
	l.t.Logf("NOTICED %s after watching for %.1f s (API %.1f s, screen %.1f s): %s", condition, time.Since(began).Seconds(), inAPI.Seconds(), onScreen.Seconds(), c.Sentence)
	l.next(c)
}

// next runs the command that a condition names.
func (l *lookout) next(c *api.Condition) {
	l.t.Helper()
	if !strings.HasPrefix(c.Command, "tallyvault ") || strings.Contains(c.Command, " FILE") {
		return
	}
	out, err := l.shell(l.bounded(strings.ReplaceAll(c.Command, "DIR", l.nodes[l.node].Dir)))
	if err != nil {
		l.t.Errorf("the next command of %s does not work: %s: %v\n%s", c.Condition, c.Command, err, out)
	}
}

// cleared waits until neither the API nor the screen nor an alert names a condition.
func (l *lookout) cleared(condition string) {
	l.t.Helper()
	took := rig.AwaitWithin(l.t, clearedWithin, condition+" is cleared", func() error {
		c, err := l.condition(condition, "")
		if err == nil && c != nil {
			err = errors.New(c.Sentence)
		}
		if err == nil && l.alerts != nil {
			err = l.alerts.silent(condition)
		}
		return err
	})
	var shown struct{ Conditions []api.Condition }
	l.read(&shown, "tallyvault status --json --api "+l.committee.URLs[l.node])
	for _, c := range shown.Conditions {
		if c.Condition == condition {
			l.t.Errorf("%s is still on the screen: %s", condition, c.Sentence)
		}
	}
	l.t.Logf("%s: cleared after %.1f s", condition, took.Seconds())
}
