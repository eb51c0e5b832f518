package status

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// A condition is reported once when it is raised, and once when two looks have shown that it is over.
// Silence shows nothing.
func TestConditionSet(t *testing.T) {
	disk := api.Condition{Condition: "disk_low", Object: "node-b", Since: 1, Sentence: "The disk of node-b has 12 % left."}
	payer := api.Condition{Condition: "payer_low", Object: "city", Since: 1}
	// committee returns the answers of node-a, which reports conditions at a log entry, and of others.
	committee := func(index api.Uint64, now []api.Condition, others ...*nodeStatus) []*nodeStatus {
		return append(others, answered("node-a", 3, func(n *nodeStatus) { n.Status.Index, n.Conditions = index, now }))
	}
	b, c := answered("node-b", 3, nil), answered("node-c", 3, nil)
	none := []*nodeStatus{silent("node-a"), silent("node-b"), silent("node-c")}
	full := api.Condition{Condition: "disk_full", Object: "node-b", Since: 1, Sentence: "The disk of node-b has 3 % left."}
	spare := api.Condition{Condition: noSpareNode, Object: "committee", Since: 1}
	more := api.Condition{Condition: "payer_low", Object: "committee"}
	set := conditionSet{}
	for i, step := range []struct {
		nodes []*nodeStatus
		want  string
	}{
		{committee(200, []api.Condition{disk}, b, c), "raised disk_low "},
		{committee(200, []api.Condition{disk, payer}, b, c), "raised payer_low "},
		{committee(200, []api.Condition{payer}, b, c), ""},
		{committee(200, []api.Condition{disk, payer}, b, c), ""},
		{committee(200, []api.Condition{payer}, silent("node-b"), c), ""},
		{committee(200, []api.Condition{payer}, silent("node-b"), c), ""},
		{none, "raised no_answer "},
		{none, ""},
		{none, ""},
		{committee(150, nil, b, c), ""}, // has yet to read its log
		{committee(150, nil, b, c), "cleared no_answer "},
		{committee(201, nil, b, c), ""},
		{committee(201, nil, b, c), "cleared disk_low cleared payer_low "},
		{committee(201, nil, b, c), ""},
		{committee(201, []api.Condition{disk}, b, c), "raised disk_low "},
		{committee(201, []api.Condition{full}, b, c), "raised disk_full "}, // worse, not over
		{committee(201, []api.Condition{full}, b, c), ""},
		{committee(201, nil, b, c), ""},
		{committee(201, nil, b, c), "cleared disk_full cleared disk_low "},
		{committee(201, []api.Condition{payer}, b, c), "raised payer_low "},
		{committee(201, []api.Condition{more}, b, c), "raised payer_low "}, // among those that the node only counts
		{committee(201, []api.Condition{more}, b, c), ""},
		{committee(201, nil, b, c), ""},
		{committee(201, nil, b, c), "cleared payer_low cleared payer_low "},
		{committee(201, []api.Condition{spare}, silent("node-b"), c), "raised one_more_failure_stops_us "},
		{committee(201, nil, silent("node-b"), silent("node-c")), ""},
		{committee(201, nil, silent("node-b"), silent("node-c")), ""},
		{committee(201, nil, b, c), ""},
		{committee(201, nil, b, c), "cleared one_more_failure_stops_us "},
	} {
		got := ""
		for _, e := range set.next(committeeOf(step.nodes)) {
			got += e.Event + " " + e.Condition.Condition + " "
			if told := strings.HasPrefix(e.Sentence, "Over. The last report was: "); told != (e.Event == "cleared") {
				t.Errorf("look %d: %s: %s", i, e.Event, e.Sentence)
			}
		}
		if got != step.want {
			t.Errorf("look %d: %q, want %q", i, got, step.want)
		}
	}
}

// A lasting condition of a meter hides neither a further loss nor another remedy.
func TestFurtherLossIsReported(t *testing.T) {
	set := conditionSet{}
	for i, step := range []struct {
		later             bool
		sentence, command string
		want              int
	}{
		{false, "5 kWh", "explain", 2},
		{false, "6 kWh", "explain", 0},
		{true, "6 kWh", "explain", 1},
		{false, "it fell", "exchange", 1},
		{true, "it fell", "exchange", 0},
	} {
		for _, known := range set {
			if step.later {
				known.raised.At -= repeatAfter.Milliseconds()
			}
		}
		events := set.next(committeeStatus{Conditions: []api.Condition{
			{Condition: api.MeterNotCounting, Object: "roof", Sentence: step.sentence, Command: step.command},
			{Condition: "payer_low", Object: "city", Sentence: step.sentence, Command: step.command},
		}})
		if len(events) != step.want {
			t.Errorf("look %d: %+v", i, events)
		}
	}
}
