package witness

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

func judge(note []byte) (final cosign.FinalCheckpoint, err error) {
	final.Checkpoint, final.Note, err = committee().File().VerifiedNote(note)
	return final, err
}

// connect lets each node fetch the reports of the others, in the order of their places.
func connect(t *testing.T, nodes ...node) {
	for i, n := range nodes {
		for k, peer := range nodes {
			if i == k {
				continue
			}
			go func() {
				for number := uint64(0); t.Context().Err() == nil; {
					report := peer.Report(t.Context(), number)
					number = report.Number
					n.Learn(report, k < i, judge)
				}
			}()
		}
	}
}

type answering func(*http.Request) (*http.Response, error)

func (a answering) RoundTrip(r *http.Request) (*http.Response, error) { return a(r) }

// cutOff is a network that fails while down is set.
func cutOff(n *network, down *atomic.Bool) answering {
	return func(r *http.Request) (*http.Response, error) {
		if down.Load() {
			return nil, errors.New("no route")
		}
		return n.RoundTrip(r)
	}
}

// committeeOf starts connected nodes, each with its own way to the witnesses.
func committeeOf(t *testing.T, s setting, ways ...http.RoundTripper) (nodes []node) {
	h := newHistory(0)
	for s.place = range ways {
		nodes = append(nodes, s.start(t, ways[s.place], h))
	}
	connect(t, nodes...)
	return nodes
}

// checkSpacing checks the times between the requests that a witness has got.
func (n *network) checkSpacing(t *testing.T, name string, least time.Duration, count int) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	asked := n.asked[name]
	for i := 1; i < len(asked); i++ {
		if gap := asked[i].Sub(asked[i-1]); gap < least {
			t.Errorf("request %d came to %s %s after the one before", i, name, gap)
		}
	}
	if len(asked) < count {
		t.Errorf("%s got %d requests, want at least %d", name, len(asked), count)
	}
}

func checkAllHave(t *testing.T, size uint64, nodes ...node) {
	t.Helper()
	for i, n := range nodes {
		if got := n.witnessedSize(t); got < size {
			t.Fatalf("node %d has %d leaves, want %d: %+v", i, got, size, n.Statuses())
		}
	}
}

// One node asks, and all have the cosignatures. When it loses its way to the witness, the next one takes over and stays.
func TestOneNodeAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		net := newNetwork(t, map[string]time.Duration{"w": 20 * time.Millisecond})
		nodes := committeeOf(t, setting{required: 1, names: []string{"w"}}, cutOff(net, &down), net, net)
		for size := uint64(1); size <= 180; size++ {
			down.Store(size > 60 && size <= 120)
			publish(t, size, 250*time.Millisecond, nodes...)
			behind := uint64(5)
			if size > 60 && size < 100 {
				behind = 35 // two turns of 3 s, and the interval
			}
			checkAllHave(t, size-min(size, behind), nodes...)
		}
		net.checkSpacing(t, "w", time.Second, 35)
		if status := nodes[0].Statuses()[0]; status.Failure != nil || len(nodes[1].Report(t.Context(), 0).Obtained) != 1 {
			t.Errorf("%+v", status)
		}
	})
}

// Each of two nodes reaches only one of two required witnesses.
func TestWitnessesOfDifferentNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t, map[string]time.Duration{"v": 10 * time.Millisecond, "w": 30 * time.Millisecond})
		only := func(name string) answering {
			return func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != name {
					return nil, errors.New("no route")
				}
				return net.RoundTrip(r)
			}
		}
		nodes := committeeOf(t, setting{required: 2, names: []string{"v", "w"}}, only("v"), only("w"))
		for size := uint64(1); size <= 120; size++ {
			publish(t, size, 500*time.Millisecond, nodes...)
			checkAllHave(t, size-min(size, 30), nodes...)
		}
		publish(t, 120, 15*time.Second, nodes...)
		checkAllHave(t, 120, nodes...)
		net.checkSpacing(t, "v", time.Second, 5)
		net.checkSpacing(t, "w", time.Second, 5)
	})
}

// A slow witness delays no other one, and a restart does not shorten its interval.
func TestIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t, map[string]time.Duration{"quick": 0, "hourly": 0})
		s := setting{required: 1, names: []string{"quick", "hourly"}, every: Intervals{"hourly": time.Hour}}
		nodes := committeeOf(t, s, net, net, net)
		for size := uint64(1); size <= 200; size++ {
			publish(t, size, time.Minute, nodes...)
			checkAllHave(t, size, nodes...)
		}
		net.checkSpacing(t, "hourly", time.Hour, 4)
	})
	for required := 1; required <= 2; required++ {
		synctest.Test(t, func(t *testing.T) {
			net := newNetwork(t, map[string]time.Duration{"quick": 0, "hourly": 0})
			s := setting{required: required, names: []string{"quick", "hourly"}, every: Intervals{"hourly": time.Hour}, dir: t.TempDir()}
			for size := uint64(1); size <= 14; size++ {
				n := s.start(t, net, newHistory(0))
				publish(t, size, 10*time.Minute, n)
				checkAllHave(t, size-min(size, 6), n)
				n.stop()
			}
			net.mu.Lock()
			net.asked["hourly"] = slices.CompactFunc(net.asked["hourly"], time.Time.Equal) // it first states its size
			net.mu.Unlock()
			net.checkSpacing(t, "hourly", time.Hour, 3)
		})
	}
}

func TestShortOutageOfASlowWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		way := cutOff(newNetwork(t, map[string]time.Duration{"w": 0}), &down)
		nodes := committeeOf(t, setting{required: 1, names: []string{"w"}, every: Intervals{"": time.Hour}}, way, way, way)
		down.Store(true)
		publish(t, 5, 15*time.Second, nodes...)
		down.Store(false)
		publish(t, 5, time.Minute, nodes...)
		checkAllHave(t, 5, nodes...)
	})
}

// A request that fails after another node has had success is no failure of the witness.
func TestLateFailureIsNoAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hanging := answering(func(r *http.Request) (*http.Response, error) { <-r.Context().Done(); return nil, r.Context().Err() })
		nodes := committeeOf(t, setting{required: 1, names: []string{"w"}}, hanging, newNetwork(t, map[string]time.Duration{"w": 500 * time.Millisecond}))
		publish(t, 5, time.Minute, nodes...)
		if checkAllHave(t, 5, nodes...); nodes[0].Statuses()[0].Failure != nil {
			t.Errorf("%+v", nodes[0].Statuses())
		}
	})
}

func TestParseIntervals(t *testing.T) {
	got, err := ParseIntervals([]string{"1m", "w.example/a=b=1h"})
	if err != nil || got.Of(witnessNamed("w.example/a=b")) != time.Hour || got.Of(witnessNamed("cluster/w.example/a=b")) != time.Hour || got.Of(witnessNamed("other")) != time.Minute {
		t.Errorf("%v, %v", got, err)
	}
	if unused := got.unused([]proof.Witness{witnessNamed("other")}); !slices.Equal(unused, []string{"w.example/a=b"}) || len(got.unused([]proof.Witness{witnessNamed("w.example/a=b")})) > 0 {
		t.Errorf("the names without a witness are %q", unused)
	}
	for _, bad := range []string{"", "60", "999ms", "25h", "w=", "w+1a2b3c4d+key=1h", "1m 2m", "w=1m w=2m"} {
		if _, err := ParseIntervals(strings.Split(bad, " ")); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func answerWith(status int, header http.Header, count *atomic.Int32) answering {
	return func(*http.Request) (*http.Response, error) {
		count.Add(1)
		answer := httptest.NewRecorder().Result()
		answer.StatusCode, answer.Header = status, header
		return answer, nil
	}
}

func TestRetryAfter(t *testing.T) {
	for name, header := range map[string]http.Header{
		"seconds":                       {"Retry-After": {"60"}},
		"a date, by a clock of its own": {"Retry-After": {"Wed, 21 Oct 2015 07:29:00 GMT"}, "Date": {"Wed, 21 Oct 2015 07:28:00 GMT"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var count atomic.Int32
			n := start(t, answerWith(http.StatusTooManyRequests, header, &count), newHistory(0), 1, "w")
			for size := uint64(1); size < 60; size++ {
				publish(t, size, time.Second, n)
			}
			before, failure := count.Load(), n.Statuses()[0].Failure
			if publish(t, 60, 2*time.Second, n); before != 1 || count.Load() != 2 || !strings.Contains(failure.Error(), "asks for a pause of 60 s") {
				t.Errorf("%s: %d requests, then %d: %v", name, before, count.Load(), failure)
			}
		})
	}
}

func TestEmptyConflict(t *testing.T) {
	h, count := newHistory(0), new(atomic.Int32)
	s := submission{client: &http.Client{Transport: answerWith(http.StatusConflict, nil, count)}, witness: witnessNamed("w"), checkpoint: h.final(10).Checkpoint, proveTree: h.proveTree}
	if _, _, err := s.run(context.Background()); !errors.Is(err, errNoSize) {
		t.Errorf("for another size: %v", err)
	}
	s.old = 10
	_, _, err := s.run(context.Background())
	if refusal, _ := errors.AsType[*Refusal](err); refusal == nil || refusal.Status != http.StatusUnprocessableEntity {
		t.Errorf("for the same size: %v", err)
	}
}

// A peer can neither invent cosignatures, nor add lines to a note, nor keep a node from its only witness with old checkpoints.
func TestFalseReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, h := newNetwork(t, map[string]time.Duration{"w": 0}), newHistory(0)
		n := setting{required: 1, names: []string{"w"}, place: 1}.start(t, net, h)
		report := func(size, signed uint64, more string) {
			note := string(h.final(size).Note) + proof.Cosign("w", keyOf("w"), 1, h.final(signed).Checkpoint).Line() + more
			n.Learn(Report{Obtained: []string{note}, Witnessed: note}, true, judge)
			synctest.Wait()
		}
		publish(t, 100, 0, n)
		if report(100, 99, ""); n.witnessedSize(t) > 0 {
			t.Error("a false cosignature counts")
		}
		report(1, 1, proof.Cosign("stranger", keyOf("stranger"), 1, h.final(2).Checkpoint).Line())
		if w, _ := n.Newest(); w.Size != 1 || strings.Contains(string(w.Note()), "stranger") {
			t.Errorf("%s", w.Note())
		}
		// For 8 s the reports come faster than rounds may begin, and none at the moment of this node's turn.
		for size := uint64(2); size < 12; size++ {
			<-time.After(800 * time.Millisecond)
			report(size, size, "")
		}
		checkAllHave(t, 100, n)
	})
}

// An honest peer can lag. Its round still has time for the witness that this node asks.
func TestRoundOfLaggingPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, h := newNetwork(t, map[string]time.Duration{"a": 0, "b": 0}), newHistory(0)
		n := setting{required: 2, names: []string{"a", "b"}, place: 1}.start(t, net, h)
		report := func(size uint64, then time.Duration) {
			note := string(h.final(size).Note) + proof.Cosign("a", keyOf("a"), 1, h.final(size).Checkpoint).Line()
			n.Learn(Report{Obtained: []string{note}}, true, judge)
			<-time.After(then)
			synctest.Wait()
		}
		publish(t, 100, 0, n)
		report(1, 2*takeOverAfter-500*time.Millisecond) // until just before this node's turn for b
		report(2, time.Second)
		if size := n.witnessedSize(t); size != 2 {
			t.Errorf("%d leaves are witnessed, want the peer's 2", size)
		}
	})
}

// The server shows its newest note with all its cosignatures, and without lines of strangers.
func TestNewestCosignedNote(t *testing.T) {
	config, h := ServerConfig{Dir: t.TempDir(), Name: "w", Key: keyOf("w"), Clock: time.Now, Policies: []proof.PolicyFile{committee().File()}, MLDSA: true}, newHistory(0)
	s, err := OpenServer(config)
	if err != nil || s.Checkpoint(originHash(origin)) != nil || s.Checkpoint("unknown") != nil {
		t.Fatal(err)
	}
	lines, err := s.AddCheckpoint([]byte(h.request(0, 10) + proof.Cosign("w", keyOf("w"), 1, h.final(11).Checkpoint).Line()))
	if got := string(s.Checkpoint(originHash(origin))); err != nil || got != string(h.final(10).Note)+lines {
		t.Errorf("%s, %v", got, err)
	}
	for _, stored := range [][]byte{s.Checkpoint(originHash(origin)), h.final(10).Note} { // dbe36273 stored the request's note
		if err := os.WriteFile(s.logs[originHash(origin)].path, stored, 0o600); err != nil {
			t.Fatal(err)
		}
		again, err := OpenServer(config)
		if err != nil {
			t.Fatal(err)
		}
		both, err := proof.ParseWitnesses([]byte("witness ed " + s.Key() + "\nwitness pq " + s.MLDSAKey() + "\ngroup both all ed pq\nquorum both\n"))
		if _, names, failed := both.VerifyCheckpoint(again.Checkpoint(originHash(origin))); err != nil || failed != nil || !slices.Equal(names, []string{"ed", "pq"}) {
			t.Errorf("%v, %v, %v", names, err, failed)
		}
	}
}

// A node that comes back first listens to the one that has taken over.
func TestFirstNodeComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, h := newNetwork(t, map[string]time.Duration{"w": 0}), newHistory(0)
		s := setting{required: 1, names: []string{"w"}, every: Intervals{"": time.Hour}, dir: t.TempDir()}
		first, second := s.start(t, net, h), setting{required: 1, names: s.names, every: s.every, place: 1}.start(t, net, h)
		publish(t, 1, time.Second, first)
		first.stop()
		<-time.After(2 * time.Hour)
		publish(t, 2, time.Minute, second)
		first = s.start(t, net, h)
		publish(t, 3, time.Second, first, second)
		connect(t, first, second)
		publish(t, 3, time.Minute, first, second)
		if a, b := first.Statuses()[0], second.Statuses()[0]; a.Size != 2 || a.Asks || !b.Asks {
			t.Errorf("%+v and %+v", a, b)
		}
	})
}

// Peers obey a Retry-After that one node reports, for two minutes at most.
func TestPeersKeepAPause(t *testing.T) {
	for seconds, want := range map[string][2]int32{"20": {6, 40}, "3600": {1, 3}} { // in 110 s, and in 10 min
		synctest.Test(t, func(t *testing.T) {
			var count atomic.Int32
			way := answerWith(http.StatusTooManyRequests, http.Header{"Retry-After": {seconds}}, &count)
			nodes := committeeOf(t, setting{required: 1, names: []string{"w"}}, way, way, way)
			publish(t, 1, 110*time.Second, nodes...)
			early, failure := count.Load(), nodes[2].Statuses()[0].Failure
			if publish(t, 1, 490*time.Second, nodes...); early != want[0] || count.Load() > want[1] || count.Load() < 3 || failure == nil {
				t.Errorf("a pause of %s s: %d requests, then %d; %v", seconds, early, count.Load(), failure)
			}
		})
	}
}
