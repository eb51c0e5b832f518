package signing

import (
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Equal payments that begin in the same millisecond are different commands, and live almost as long
// as requested.
func TestEqualPaymentsAreDistinct(t *testing.T) {
	h := command.Headers{Now: time.UnixMilli(1_764_000_000_000), Life: time.Hour}.Single("1", 1, nil)
	seen := map[fsm.Header]bool{}
	for range 100 {
		d := distinct(h)
		seen[d] = true
		if d.ExpiresAt > h.ExpiresAt || d.ExpiresAt < h.ExpiresAt-time.Minute.Milliseconds() {
			t.Errorf("it ends at %d instead of %d", d.ExpiresAt, h.ExpiresAt)
		}
	}
	if len(seen) < 50 {
		t.Errorf("100 payments are %d commands", len(seen))
	}
	h.ExpiresAt = h.IssuedAt + 1
	if distinct(h) != h {
		t.Error("a life of a millisecond changed")
	}
}

func TestOnlyAnOldCommandIsMadeAnew(t *testing.T) {
	fields := map[string]string{"issued_at": "1", "skew_ms": "300000"}
	for name, tt := range map[string]struct {
		answer error
		age    time.Duration
		want   bool
	}{
		"a slow reader":   {&client.Refused{Code: "TimestampSkew", Fields: fields}, 6 * time.Minute, true},
		"a wrong clock":   {&client.Refused{Code: "TimestampSkew", Fields: fields}, 10 * time.Second, false},
		"one node's word": {&client.Refused{Code: "TimestampSkew", Fields: fields, Unconfirmed: true}, 6 * time.Minute, false},
		"another refusal": {&client.Refused{Code: "Paused", Fields: fields}, 6 * time.Minute, false},
		"no answer":       {client.ErrUnknown, 6 * time.Minute, false},
	} {
		if got := hasAged(tt.answer, tt.age); got != tt.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestCommandsWithACommonSubjectGoInOrder(t *testing.T) {
	meters := [][]string{{"roof", "roof"}, {"barn"}, {"shed", "roof"}, {"barn"}}
	subjects := func(place int) []string { return meters[place] }
	for _, tt := range []struct {
		places   []int
		subjects func(int) []string
		want     int
	}{
		{[]int{0, 1, 2, 3}, subjects, 2},
		{[]int{2, 3}, subjects, 2},
		{[]int{1, 3}, subjects, 1},
		{[]int{0, 1}, nil, 1},
	} {
		if got := independent(tt.places, tt.subjects); got != tt.want {
			t.Errorf("of %v, %d go together, want %d", tt.places, got, tt.want)
		}
	}
}
