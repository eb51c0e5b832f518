package shell

import "testing"

func TestHeapGetsRoomOnlyUnderLoad(t *testing.T) {
	for _, c := range []struct{ liveMiB, perSecond, want uint64 }{{0, 0, 40}, {300, 5, 40}, {200, 25, 100}, {20, 200, 200}, {256, 200, 200}, {4000, 200, 100}, {4000, 30, 60}, {4000, 5, 40}} {
		if got := gcPercent(c.liveMiB<<20, c.perSecond<<20); uint64(got) != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}
