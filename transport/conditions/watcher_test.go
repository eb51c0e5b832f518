package conditions

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
)

// During a stall the conditions are unknown. Soon after it, new trouble is seen again.
func TestAStallDoesNotSilenceANode(t *testing.T) {
	view := newMachine(t).View()
	synctest.Test(t, func(t *testing.T) {
		const stallFrom, stallUntil, fullFrom = 3 * time.Second, 30 * time.Second, 31 * time.Second
		began := time.Now()
		w := NewWatcher(func() *Sight {
			s := &Sight{View: view, Node: "node-a", Clock: time.Now(), Disk: diskspace.Space{Total: 100, Free: 50}}
			if time.Since(began) >= fullFrom {
				s.Disk.Free = 1
			}
			if time.Since(began) >= stallFrom {
				<-time.After(stallUntil - time.Since(began))
			}
			return s
		})
		go w.Run(t.Context())
		for _, step := range []struct {
			at          time.Duration
			stale, full bool
		}{{10 * time.Second, false, false}, {20 * time.Second, true, false}, {35 * time.Second, false, true}} {
			<-time.After(step.at - time.Since(began))
			found := w.Latest().Found
			has := func(name string) bool {
				return slices.ContainsFunc(found, func(f Found) bool { return f.Name == name })
			}
			if has(Stale) != step.stale || has("disk_full") != step.full {
				t.Errorf("after %s: stale %t, disk full %t", step.at, has(Stale), has("disk_full"))
			}
		}
	})
}

func TestOnlyVeryManyRecordsSlowTheWalks(t *testing.T) {
	if slowSchedule.at(usualRecords) != slowSchedule || quickSchedule.at(4*usualRecords) != quickSchedule {
		t.Error("a schedule has changed")
	}
	if got := slowSchedule.at(4 * usualRecords); got.longestPause != 2*time.Minute || got.staleAfter != 8*time.Minute {
		t.Errorf("got %+v", got)
	}
}
