package outbox

import "testing"

func TestNewestAndUnsentKeepToTheirMeter(t *testing.T) {
	box := mustOpen(t, configFor(t, newCommittee(t, 1)))
	if _, has, err := box.Newest("roof"); has || err != nil {
		t.Fatalf("an empty outbox: %t, %v", has, err)
	}
	for meter, minutes := range map[string][]int{"roof": {2, 1}, "roof-1": {5, 3, 4}, "shed": {7}} {
		for _, minute := range minutes {
			m := measurement(0, minute)
			m.Meter = meter
			if err := box.Store(m); err != nil {
				t.Fatal(err)
			}
		}
	}
	for meter, want := range map[string][3]uint64{"roof": {1002, 2, 1001}, "roof-1": {1005, 3, 1003}, "shed": {1007, 1, 1007}, "a": {}, "roo": {}, "z": {}} {
		newest, has, err := box.Newest(meter)
		if err != nil {
			t.Fatal(err)
		}
		count, oldest, err := box.Unsent(meter)
		if got := [3]uint64{newest.Register, uint64(count), oldest.Register}; err != nil || got != want || has != (count > 0) {
			t.Errorf("%s: newest, count and oldest are %v, want %v: %v", meter, got, want, err)
		}
	}
}
