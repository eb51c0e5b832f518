package agent

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func reading(number uint64, register uint64, measuredAt int64, votes ...api.Vote) api.Reading {
	value := api.Uint64(register)
	id := identityOf(number)
	return api.Reading{
		Market: "energy", Meter: "m", Number: api.Uint64(number), Identity: id.String(), Register: &value,
		MeasuredAt: measuredAt, AcceptedAt: measuredAt, Votes: votes,
		Base: &api.Base{Register: 1000, MeasuredAt: 0},
	}
}

func watcherBy(p Policy) *marketVoter {
	offline, err := client.Dial(client.Config{URLs: []string{"https://localhost"}})
	if err != nil {
		panic(err)
	}
	a := &Agent{config: Config{Policy: p, Client: offline}, oracle: "me", metrics: newMetrics(nil)}
	return &marketVoter{agent: a, market: "energy", evaluator: NewEvaluator(p, nil), decided: map[uint64]ballot{}, log: slog.New(slog.DiscardHandler)}
}

func voterWith(limit uint64) *marketVoter {
	step := api.Uint64(limit)
	return watcherBy(Policy{Default: Abstain, Rules: []Rule{{Market: "energy", Meter: "*", MaxRegisterStep: &step}}})
}

func votesOf(ballots []ballot) string {
	text := ""
	for _, b := range ballots {
		text += decimal(b.number) + " " + string(b.vote) + ";"
	}
	return text
}

// Readings are compared in order of measuring, not of arrival, and an implausible
// register is not compared with later ones.
func TestVoteOnAPage(t *testing.T) {
	w := voterWith(10)
	got, waiting, decided := w.vote([]api.Reading{reading(5, 1020, 300), reading(6, 1010, 200), reading(7, 5000, 400), reading(8, 1025, 500)})
	if votesOf(got) != "5 accept;6 accept;7 reject;8 accept;" || len(waiting) != 0 || len(decided) != 4 {
		t.Errorf("votes %s, %d waiting, %d decided", votesOf(got), len(waiting), len(decided))
	}
	for i, n := range []api.Uint64{6, 5, 7, 8} {
		if decided[i].Number != n || decided[i].Explanation == "" || decided[i].Rule != 1 {
			t.Errorf("decision %+v", decided[i])
		}
	}
	if d := decided[2]; d.Reason != AboveStep || d.Value != "3980" || d.Limit != "10" || d.Earlier == nil || d.Earlier.Register != 1020 {
		t.Errorf("decision %+v", d)
	}
}

// An oracle never votes differently on a reading a second time. This holds after a
// restart, whether it finds its vote or its decision, and for a retried page after
// the meter's base has moved.
func TestVotesNeverChange(t *testing.T) {
	w := voterWith(10)
	page := []api.Reading{
		reading(1, 9000, 100, api.Vote{Oracle: "me", Vote: "accept"}),
		reading(2, 9005, 200, api.Vote{Oracle: "other", Vote: "accept"}),
		reading(3, 9999, 300, api.Vote{Oracle: "me", Vote: "reject"}),
	}
	// A register that it accepted before counts as plausible: 9,005 is near 9,000.
	if got, _, _ := w.vote(page); votesOf(got) != "2 accept;" {
		t.Errorf("votes %s", votesOf(got))
	}
	w = voterWith(10)
	far := reading(4, 2000, 100)
	got, _, decided := w.vote([]api.Reading{far})
	if votesOf(got) != "4 reject;" {
		t.Fatalf("votes %s", votesOf(got))
	}
	far.Base = &api.Base{Register: 1995, MeasuredAt: 50}
	if got, _, _ := w.vote([]api.Reading{far}); votesOf(got) != "4 reject;" {
		t.Errorf("the second opinion differs: %s", votesOf(got))
	}
	again := voterWith(10)
	again.restore(decided[0])
	if got, _, decided := again.vote([]api.Reading{far}); votesOf(got) != "4 reject;" || len(decided) != 0 {
		t.Errorf("after a restart the second opinion differs: %s", votesOf(got))
	}
	// Control: without that history the vote would be different.
	if got, _, _ := voterWith(10).vote([]api.Reading{far}); votesOf(got) != "4 accept;" {
		t.Errorf("votes %s", votesOf(got))
	}
	// The same number with another identity is another reading.
	far.Identity = identityOf(77).String()
	if got, _, _ := again.vote([]api.Reading{far}); votesOf(got) != "4 accept;" {
		t.Errorf("another reading was mistaken for the previous one: %s", votesOf(got))
	}
}

// One node states a base that makes a false register plausible. The agent does not vote while two
// nodes disagree and the vote depends on it.
func TestNoVoteOnADisputedBase(t *testing.T) {
	w := voterWith(10)
	near := reading(2, 9005, 200)
	near.Base = &api.Base{Register: 9000, MeasuredAt: 100}
	w.otherBases = map[uint64]*api.Base{1: {Register: 1001, MeasuredAt: 0}, 2: {Register: 1000, MeasuredAt: 0}}
	got, _, _ := w.vote([]api.Reading{reading(1, 1005, 50), near})
	if votesOf(got) != "1 accept;" || !errors.Is(w.dispute, client.ErrFalseAnswer) {
		t.Errorf("votes %s, dispute %v", votesOf(got), w.dispute)
	}
	delete(w.otherBases, 2)
	near.Base = &api.Base{Register: 1000, MeasuredAt: 0}
	if got, _, _ := w.vote([]api.Reading{near}); votesOf(got) != "2 reject;" || w.dispute != nil {
		t.Errorf("votes %s, dispute %v", votesOf(got), w.dispute)
	}
}

// One node states a base that contains a jump, so that the vote would not exclude it.
func TestNoVoteOnADisputedExclusion(t *testing.T) {
	w := voterWith(10)
	if got, _, _ := w.vote([]api.Reading{reading(1, 1005, 100), reading(2, 3000, 200)}); votesOf(got) != "1 accept;2 reject;" {
		t.Fatalf("votes %s", votesOf(got))
	}
	last := reading(3, 3005, 300)
	w.otherBases = map[uint64]*api.Base{3: last.Base}
	last.Base = &api.Base{Register: 3000, MeasuredAt: 200, Excluded: 1990}
	if got, _, _ := w.vote([]api.Reading{last}); votesOf(got) != "" || !errors.Is(w.dispute, client.ErrFalseAnswer) {
		t.Errorf("votes %s, dispute %v", votesOf(got), w.dispute)
	}
}

// A reading that waits is not requested again, so two nodes must agree about its base before.
func TestNoWaitingWithADisputedBase(t *testing.T) {
	w := watcherBy(Policy{
		Default: Abstain, References: map[string]Source{"grid": {File: "x"}},
		Rules: []Rule{{Market: "energy", Meter: "*", Reference: &Reference{Series: "grid", Wait: Duration(hourMs * 1e6), Report: true}}},
	})
	later := reading(1, 1010, w.agent.now().UnixMilli()-2000)
	w.otherBases = map[uint64]*api.Base{1: {Register: 1001, MeasuredAt: 0}}
	if _, waiting, _ := w.vote([]api.Reading{later}); len(waiting) != 0 || !errors.Is(w.dispute, client.ErrFalseAnswer) {
		t.Errorf("%d readings wait, dispute %v", len(waiting), w.dispute)
	}
	w.otherBases = nil
	if _, waiting, _ := w.vote([]api.Reading{later}); len(waiting) != 1 || w.dispute != nil {
		t.Errorf("%d readings wait, dispute %v", len(waiting), w.dispute)
	}
}

// A reading waits for its reference, and the meter's later readings wait for it.
func TestVotesWaitForReferences(t *testing.T) {
	p := Policy{
		Default: Abstain, References: map[string]Source{"grid": {File: "x"}},
		Rules: []Rule{{Market: "energy", Meter: "*", Reference: &Reference{Series: "grid", Wait: Duration(hourMs * 1e6), Report: true}}},
	}
	w := watcherBy(p)
	now := w.agent.now().UnixMilli()
	first, second, other := reading(1, 1010, now-2000), reading(2, 1020, now-1000), reading(3, 1010, now-1000)
	second.Base, other.Meter = nil, "n"
	late := reading(4, 1010, now-2000)
	late.Meter, late.AcceptedAt = "late", now-hourMs-1
	got, waiting, _ := w.vote([]api.Reading{first, second, other, late})
	if votesOf(got) != "" || len(waiting) != 3 {
		t.Fatalf("votes %s, %d waiting", votesOf(got), len(waiting))
	}
	w.evaluator.references = map[string]*Series{"grid": {rows: map[string][]Register{
		"m": {{500, 0}, {510, now - 2000}, {520, now - 1000}}, "n": {{500, 0}, {505, now - 1000}},
	}}}
	got, waiting, decided := w.vote(waiting)
	if votesOf(got) != "1 accept;2 accept;3 reject;" || len(waiting) != 0 || *got[0].observed != 1010 || *got[2].observed != 1005 {
		t.Errorf("votes %s, %d waiting: %+v", votesOf(got), len(waiting), decided)
	}
}

// Two of three nodes must agree on what is registered about a meter.
func TestFactsNeedTwoNodes(t *testing.T) {
	true1, false1 := Facts{Capacity: 5000, Unit: 1000}, Facts{Capacity: 1, Unit: 1000}
	answers := []map[string]Facts{{"m": false1, "ghost": true1}, {"m": true1}, {"m": true1}}
	for _, id := range []string{"m", "ghost"} {
		for n := range answers {
			if facts, ok := agreed(id, answers[:n]); ok {
				t.Errorf("one node was believed: %+v", facts)
			}
		}
	}
	if facts, ok := agreed("m", answers); !ok || *facts != true1 {
		t.Errorf("facts %+v", facts)
	}
	if facts, ok := agreed("ghost", answers); !ok || facts != nil {
		t.Errorf("facts %+v", facts)
	}
}
