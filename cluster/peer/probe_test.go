package peer

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun"
)

// Probe returns the reason why a member's port cannot be used.
func TestProbe(t *testing.T) {
	r := newRig(t, "north", "south", "stranger")
	r.port("north", cluster, r.members[:2])
	north, impostor, nobody := r.members[0], r.members[0], r.members[1]
	impostor.Key = r.members[1].Key
	if err := r.listens["south"].Close(); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		cluster [16]byte
		self    string
		to      Member
		want    string // "" if the port can be used
	}{
		"a member":           {cluster, "south", north, ""},
		"unknown there":      {cluster, "stranger", north, "refuses this node"},
		"of another cluster": {[16]byte{9}, "south", north, "bad certificate"},
		"not who it is":      {cluster, "south", impostor, "does not hold the node key"},
		"nobody there":       {cluster, "south", nobody, "refused"},
	} {
		err := Probe(t.Context(), c.cluster, c.self, r.keys[c.self], c.to)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// The round trip does not include the handshakes, and a refusal is noticed although it takes long to arrive.
func TestMeasureAtADistance(t *testing.T) {
	t.Parallel()
	const roundTrip = 600 * time.Millisecond
	r := newRig(t, "north", "south", "stranger")
	r.port("north", cluster, r.members[:2])
	far := r.members[0]
	go slowlink.New(slowlink.Shape{RoundTrip: roundTrip}).Relay(t.Context(), r.listens["south"], slowlink.To(far.Address))
	far.Address = r.members[1].Address
	refused := make(chan error, 1)
	go func() { refused <- Probe(t.Context(), cluster, "stranger", r.keys["stranger"], far) }()
	took, err := Measure(t.Context(), cluster, "south", r.keys["south"], far)
	if err != nil || took < roundTrip || testrun.TooSlow(took, roundTrip*3/2) {
		t.Errorf("the round trip is %s: %v", took, err)
	}
	if err := <-refused; err == nil || !strings.Contains(err.Error(), "refuses this node") {
		t.Errorf("a stranger: %v", err)
	}
}
