package conditions

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/diskspace"
)

const (
	// noticedWithin is the time from a trouble to its alert.
	noticedWithin = 10 * time.Second
	// alertedWithin is the part of it that Prometheus needs, if it scrapes and evaluates every second.
	alertedWithin = 2 * time.Second
)

// A trouble that begins between two checks is seen in time, early or late in the interval.
func TestNoticedInTime(t *testing.T) {
	machine := newMachine(t)
	machine.Apply([]byte("rubbish"), nil) // its leaf needs a checkpoint
	view := machine.View()
	for name, trouble := range map[string]func(s *Sight, lasts time.Duration){
		"node_silent":               func(s *Sight, lasts time.Duration) { s.Status.Peers[0].Reached = lasts < cluster.FreshStatus },
		"one_more_failure_stops_us": func(s *Sight, lasts time.Duration) { s.Status.Peers[1].Reached = lasts < cluster.FreshStatus },
		"no_majority": func(s *Sight, lasts time.Duration) {
			s.Status.Peers[0].Reached, s.Status.Peers[1].Reached = lasts < cluster.FreshStatus, lasts < cluster.FreshStatus
		},
		"not_final": func(s *Sight, lasts time.Duration) { s.CheckpointAt = s.Clock.Add(-lasts).UnixMilli() },
		"clock_off": func(s *Sight, _ time.Duration) { s.ClockError = time.Minute },
		"disk_full": func(s *Sight, _ time.Duration) { s.Disk.Free = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			longest := time.Duration(0)
			for after := time.Duration(0); after < every; after += 100 * time.Millisecond {
				longest = max(longest, timeToNotice(t, name, every+after, func() *Sight {
					now := time.Now()
					return &Sight{
						View: view, Node: "node-a", Version: "v1", Clock: now, CheckpointAt: now.UnixMilli(), Disk: diskspace.Space{Total: 100, Free: 50},
						Status: cluster.Status{Leader: "node-b", Peers: []cluster.PeerStatus{{Name: "node-b", Seen: true, Reached: true}, {Name: "node-c", Seen: true, Reached: true}}},
					}
				}, trouble))
			}
			t.Logf("noticed after %v at most, and alerted after %v", longest, longest+alertedWithin)
			if longest+alertedWithin > noticedWithin {
				t.Errorf("that is more than %v", noticedWithin)
			}
		})
	}
}

// timeToNotice lets a trouble begin some time after the first check, and returns the time until its condition is raised.
func timeToNotice(t *testing.T, name string, after time.Duration, healthy func() *Sight, trouble func(*Sight, time.Duration)) (took time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		begins := time.Now().Add(after)
		w := NewWatcher(func() *Sight {
			s := healthy()
			if lasts := time.Since(begins); lasts >= 0 {
				trouble(s, lasts)
			}
			return s
		})
		go w.Run(t.Context())
		raised := func() bool {
			synctest.Wait()
			return slices.ContainsFunc(w.Latest().Found, func(f Found) bool { return f.Name == name })
		}
		<-time.After(after)
		for !raised() && time.Since(begins) < time.Minute {
			<-time.After(10 * time.Millisecond)
		}
		took = time.Since(begins)
	})
	return took
}
