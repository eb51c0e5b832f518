package client

import (
	"errors"
	"testing"
)

func TestCommonLeaves(t *testing.T) {
	one, rival, two := Recovery{"1-a", 50}, Recovery{"1-b", 40}, Recovery{"2-a", 90}
	for _, c := range []struct {
		a, b []Recovery
		want uint64 // 0 if they do not differ
	}{
		{nil, nil, 0},
		{[]Recovery{one}, []Recovery{one}, 0},
		{nil, []Recovery{one, two}, 50},
		{[]Recovery{one}, []Recovery{one, two}, 90},
		{[]Recovery{rival}, []Recovery{one, two}, 40},
	} {
		if got, differ := CommonLeaves(c.a, c.b); differ != (c.want != 0) || differ && got != c.want {
			t.Errorf("%v and %v: %d, %v", c.a, c.b, got, differ)
		}
	}
}

// A follower continues in a new era only if the era has kept its position.
func TestFollowerEntersEra(t *testing.T) {
	for last, lost := range map[string]bool{"": false, "49": false, "50": true} {
		s := follower{client: &Client{committee: &committee{}}, last: last, final: 60}
		if err := s.enterEra(); err != nil {
			t.Fatal(err)
		}
		s.client.committee.recoveries = []Recovery{{"1-a", 50}}
		err := s.enterEra()
		if e, is := errors.AsType[*LostEventsError](err); is != lost || lost && e.Kept != 50 || !lost && s.final != 50 {
			t.Errorf("after leaf %q: %v, final %d", last, err, s.final)
		}
	}
}
