package agent

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// faultyReadings returns the readings of a step. The first roof is sound, the second has spikes, the third stops, the
// fourth jumps, and the base of the fifth is stuck.
func (n *stubNode) faultyReadings(market string, step int) []api.Reading {
	page := n.roofReadings(market, n.meters, step)
	if step%17 == 0 {
		*page[1].Register += 50_000
	}
	if step > 118 && step < 175 {
		*page[2].Register, page[2].Base = roofRegister(118).Register, new(roofRegister(118))
	}
	if step > 142 {
		*page[3].Register += 90_000
		page[3].Base = new(roofRegister(142))
	}
	if step > 100 {
		page[4].Base = new(roofRegister(100))
	}
	return page
}

// restarted returns the voters of a new agent with a log, before their first step.
func (n *stubNode) restarted(t *testing.T, path string) map[string]*marketVoter {
	t.Helper()
	a := n.agent(t, path)
	a.oracle, a.blockMs = "me", 1000
	voters := a.prepareVoters(t.Context(), nil)
	if err := a.restore(t.Context(), voters); err != nil || len(voters) != len(n.markets) {
		t.Fatalf("%d voters: %v", len(voters), err)
	}
	return voters
}

func withoutTimes(decided []Decision) []Decision {
	for i := range decided {
		decided[i].At = 0
	}
	return decided
}

// The log has two markets, several files and a torn last line.
func TestARestartedAgentDecidesLikeOneThatNeverStopped(t *testing.T) {
	const stopped = 3 * 48
	node, path := newStubNode(t, 5, "energy", "solar"), filepath.Join(t.TempDir(), "decisions")
	running := map[string]*marketVoter{"energy": node.voter(t, path, "energy"), "solar": node.voter(t, path+"-other", "solar")}
	log := running["energy"].agent.config.Decisions
	log.options.Bytes = 2 * maxLogLine
	for market, w := range running {
		w.agent.config.Decisions = nil
		var decided []Decision
		for step := range stopped {
			if decided = append(decided, decideOn(t, w, node.faultyReadings(market, step))...); step%48 == 47 {
				if err := log.append(decided); err != nil {
					t.Fatal(err)
				}
				decided = nil
			}
		}
	}
	if err := log.write([]byte(`{"at":17`)); err != nil || !exists(numbered(path, 2)) {
		t.Fatalf("the log has too few files, or: %v", err)
	}
	log.Close()

	reasons := map[Reason]bool{}
	for market, w := range node.restarted(t, path) {
		if w.agent.config.Decisions = nil; len(w.decided) > 0 {
			t.Errorf("%d votes on closed readings are kept", len(w.decided))
		}
		for step := stopped; step < stopped+2*48; step++ {
			page := node.faultyReadings(market, step)
			got, want := withoutTimes(decideOn(t, w, page)), withoutTimes(decideOn(t, running[market], page))
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("step %d of %s:\n got %+v\nwant %+v", step, market, got, want)
			}
			for _, d := range got {
				reasons[d.Reason] = true
			}
		}
	}
	if len(reasons) < 4 {
		t.Errorf("the comparison covers only %v", reasons)
	}
}

// Only the numbers decide, however old a reading is. After a recovery the log has a number twice.
func TestARestartKeepsTheVotesOnOpenReadings(t *testing.T) {
	node, path := newStubNode(t, 1, "energy", "solar"), filepath.Join(t.TempDir(), "decisions")
	var pages [][]api.Reading
	for step := range 4 {
		pages = append(pages, node.roofReadings("energy", node.meters, step*48), node.roofReadings("solar", node.meters, step*48))
	}
	open := pages[2][0]
	sign(&open)
	node.open = []api.Reading{open}
	log := node.voter(t, path, "energy").agent.config.Decisions
	var past []Decision
	for _, r := range slices.Concat(pages...) {
		past = append(past, decisionOn(&r, Verdict{Vote: Accept}, r.AcceptedAt))
	}
	past = slices.Insert(past, 5, decisionOn(&open, Verdict{Vote: Reject}, open.AcceptedAt))
	if err := log.append(past); err != nil {
		t.Fatal(err)
	}
	log.Close()

	voters := node.restarted(t, path)
	if kept := slices.Sorted(maps.Keys(voters["energy"].decided)); !slices.Equal(kept, []uint64{2, 3, 4}) || len(voters["solar"].decided) > 0 {
		t.Errorf("the votes on %v are kept, and %d in the market that is closed", kept, len(voters["solar"].decided))
	}
	if got, _, decided := voters["energy"].vote(node.open); votesOf(got) != "2 reject;" || len(decided) > 0 {
		t.Errorf("votes %s, %d new decisions", votesOf(got), len(decided))
	}
}

// longLog returns a log with more lines than a reader has in memory.
func (n *stubNode) longLog(t *testing.T) (path string) {
	path = filepath.Join(t.TempDir(), "decisions")
	w := n.voter(t, path, "energy")
	for step := range 4 {
		decideOn(t, w, n.roofReadings("energy", n.meters, step))
	}
	log := w.agent.config.Decisions
	if log.Close(); log.size < batchesAhead*batchBytes {
		t.Fatalf("the log has only %d bytes", log.size)
	}
	return path
}

func TestAnAgentRefusesADamagedLine(t *testing.T) {
	node := newStubNode(t, 1000, "energy")
	path := node.longLog(t)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const damaged = 3900
	lines := slices.Collect(bytes.Lines(text))
	lines[damaged-1][0] = 0
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("decision log %s: line %d: ", path, damaged)
	if err := node.agent(t, path).Run(t.Context()); err == nil || !strings.HasPrefix(err.Error(), want) || !strings.HasSuffix(err.Error(), repairAdvice) {
		t.Errorf("the agent ended with %v", err)
	}
	read := 0
	err = ReadDecisions(path, func(d Decision) error {
		if read++; int(d.Number) != read {
			t.Fatalf("decision %d has number %d", read, d.Number)
		}
		return nil
	})
	if read != damaged-2 || err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("after %d decisions: %v", read, err)
	}
}

func TestAMissingMarketDelaysNoOther(t *testing.T) {
	node := newStubNode(t, 1000, "later", "energy")
	path := node.longLog(t)
	all := node.markets
	node.markets = all[1:]
	node.open = slices.Concat(node.roofReadings("energy", node.meters[:1], 4), node.roofReadings("later", node.meters[:1], 4))
	stop := node.run(t, path)
	<-node.voted
	node.mu.Lock()
	node.markets = all
	node.mu.Unlock()
	<-node.voted
	if err := stop(); err != nil {
		t.Error(err)
	}
}

func TestANewLogOfAKeyThatHasVotedGetsAWarning(t *testing.T) {
	for _, c := range []struct {
		atStart api.Uint64 // the lane's last nonce
		hasPast bool
		want    int
	}{{0, false, 0}, {7, true, 0}, {7, false, 1}} {
		node := newStubNode(t, 1, "energy")
		w := node.voter(t, filepath.Join(t.TempDir(), "decisions"), "energy")
		var logged strings.Builder
		w.lane, w.log, w.agent.config.Decisions.hasPast = "0", slog.New(slog.NewTextHandler(&logged, nil)), c.hasPast
		for _, last := range []api.Uint64{c.atStart, c.atStart + 1} { // the second is the agent's own vote
			node.lanes, w.nonce = []api.Lane{{Lane: "0", LastNonce: last}}, 0
			if err := w.needNonce(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got := strings.Count(logged.String(), "this key has voted before"); got != c.want {
			t.Errorf("%+v: %d warnings", c, got)
		}
	}
}

func TestTheRefusalNamesTheFileOfAnotherOracle(t *testing.T) {
	node := newStubNode(t, 1000, "energy")
	path := node.longLog(t)
	own, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path+".1", bytes.Replace(own, []byte(`"me"`), []byte(`"omar"`), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := node.agent(t, path).Run(t.Context()); err == nil || !strings.Contains(err.Error(), path+".1 belongs to oracle omar") {
		t.Errorf("the agent ended with %v", err)
	}
}
