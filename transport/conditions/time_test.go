package conditions

import (
	"crypto/sha256"
	"slices"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
)

// tickAt applies a tick in which all nodes state a time.
func tickAt(t *testing.T, m *fsm.Machine, at time.Time) {
	t.Helper()
	v := m.View()
	e := &fsm.Entry{Number: v.Number() + 1, At: at.UnixMilli()}
	for _, member := range v.Members() {
		seed := sha256.Sum256([]byte(member.Name))
		s := fsm.ClockStatement{Node: member.Seat, At: e.At, Rules: 1}
		copy(s.Sig[:], ed25519.Sign(ed25519.NewKeyFromSeed(seed[:]), fsm.ClockStatementMessage(v.Cluster(), v.Era(), v.Tick()+1, s.At, s.Rules)))
		e.ClockStatements = append(e.ClockStatements, s)
	}
	if m.Apply(e.Encode(), e).Refused {
		t.Fatal("the tick is refused")
	}
}

func TestTimeAhead(t *testing.T) {
	m, step := newMachine(t), time.Date(2027, 2, 1, 12, 0, 0, 0, time.UTC)
	tickAt(t, m, step)
	tickAt(t, m, step.Add(-aheadTolerance))
	if found := (&Sight{View: m.View(), Node: "node-a"}).timeAhead(); found != nil {
		t.Errorf("within the tolerance: %+v", found)
	}
	tickAt(t, m, step.Add(-30*day))
	const want = "On node-a, the committee's time is 30 days ahead of the nodes' clocks. No window ends, and commands may be refused, until the clocks reach 2027-02-01T12:00:00Z."
	if found := (&Sight{View: m.View(), Node: "node-a"}).timeAhead(); len(found) != 1 || found[0].Object != "node-a" || found[0].Sentence != want {
		t.Errorf("found %+v", found)
	}
}

func TestDoubtNamesContradictingNode(t *testing.T) {
	s := &Sight{Node: "node-a", Clock: time.Date(2027, 2, 1, 12, 0, 0, 0, time.UTC), ClockDoubt: cluster.ClockDoubt{
		Step: 3 * time.Hour, Waited: time.Minute, Left: 5 * time.Minute, ContradictedBy: "node-c",
	}}
	const want = "The clock of node-a shows 2027-02-01T12:00:00Z. That is 3 h after the last time that the node knows, " +
		"and node-c states that it stayed up and knows an earlier time. If the clock is wrong, set it within 5 min. " +
		"If it is right, wait that long, or restart one node with --confirm-time."
	if found := s.doubtedTime(); len(found) != 1 || found[0].Object != "node-a" || found[0].Sentence != want {
		t.Errorf("found %+v", found)
	}
}

// The CLI gives up during no_majority. So the brief wait after a restart does not raise it, and a long wait does.
func TestConditionsWhileClocksAreDoubted(t *testing.T) {
	view, now := newMachine(t).View(), time.UnixMilli(1_800_000_000_000)
	for name, c := range map[string]struct {
		doubt  cluster.ClockDoubt
		leader string
		want   []string
	}{
		"early in the brief wait": {cluster.ClockDoubt{Brief: true, Waited: 19 * time.Second, Left: 11 * time.Second}, "node-b", nil},
		"late in the brief wait":  {cluster.ClockDoubt{Brief: true, Waited: 20 * time.Second, Left: 10 * time.Second}, "node-b", []string{"time_doubted"}},
		"without a leader":        {cluster.ClockDoubt{Brief: true, Waited: 5 * time.Second, Left: 25 * time.Second}, "", []string{"no_majority"}},
		"in a long wait":          {cluster.ClockDoubt{Waited: time.Minute, Left: time.Hour}, "node-b", []string{"no_majority", "time_doubted"}},
	} {
		waiting := cluster.Status{Leader: c.leader, NotReady: []string{"no recent clock tick"}}
		s := &Sight{View: view, FinalSize: view.TreeSize(), Node: "node-a", Clock: now, CheckpointAt: now.UnixMilli(), Status: waiting, ClockDoubt: c.doubt}
		for _, peer := range []string{"node-b", "node-c"} {
			s.Status.Peers = append(s.Status.Peers, cluster.PeerStatus{Name: peer, Seen: true, Reached: true, Status: waiting})
		}
		var got []string
		for _, f := range checkTwice(t, s) {
			got = append(got, f.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: found %v, want %v", name, got, c.want)
		}
	}
}
