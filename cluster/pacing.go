package cluster

import "time"

const (
	// loadSample is the time over which a leader measures its load.
	loadSample = 250 * time.Millisecond
	// maxRest is the longest time for which a leader is idle while commands wait.
	maxRest = 500 * time.Millisecond
	// cosigningLag is the replicated time by which a peer may lag and still cosign recent cuts.
	cosigningLag = time.Second
	// maxCatchUp is how long after a peer's return a leader rests for it.
	maxCatchUp = 10 * time.Minute
	// A peer has maxRests rests, and regains one after restRegained. So it cannot slow the leader much by returning often.
	maxRests     = 360
	restRegained = 20 * maxRest
)

// A pacer makes a saturated leader rest for up to half of the time. A follower applies entries no faster than the others,
// and would otherwise keep the lag with which it has returned.
type pacer struct {
	sampled time.Time     // start of the current sample
	busy    time.Duration // the leader's total at that time
	after   uint64        // the entry after which a rest begins, or 0
	resumes time.Time     // end of the last rest
}

// delay returns how long commands must wait. The caller checks again after each applied entry. busy is a running total of
// the leader's load, and grant is called before each rest.
func (p *pacer) delay(proposed, applied uint64, busy time.Duration, grant func() bool) time.Duration {
	now := time.Now()
	if passed := now.Sub(p.sampled); p.after == 0 && passed >= loadSample {
		if saturated := busy-p.busy > passed/2; saturated && grant() {
			p.after = proposed
		}
		p.sampled, p.busy = now, busy
	}
	if applied < p.after {
		return maxRest // the nodes are not idle yet
	}
	if p.after != 0 {
		resumes := now.Add(min(now.Sub(p.resumes), maxRest))
		*p = pacer{sampled: resumes, busy: busy, resumes: resumes}
	}
	return p.resumes.Sub(now)
}

// untilRested returns how much longer commands wait so that a follower can catch up.
func (l *leadership) untilRested() time.Duration {
	view := l.replica.view.Load()
	// Many clients fill the window. A few with large requests only occupy the state machine.
	busy := l.window.TimeFull() + l.replica.working.total()
	return l.pacer.delay(l.proposed.Load(), view.Number(), busy, func() bool { return l.monitor.grantRest(view.Now(), time.Now()) })
}

// grantRest reports whether a live member lags after its return and has a rest left. It charges each such member.
func (m *peerMonitor) grantRest(replicatedMs int64, now time.Time) (granted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, r := range m.peers {
		back := m.isActive(name) && now.Sub(r.at) < FreshStatus*m.timeScale && now.Sub(r.returned) < maxCatchUp
		lags := !r.status.ReceiptsReady || r.status.Now < replicatedMs-(cosigningLag*m.timeScale).Milliseconds()
		owed := max(r.restsRegained.Sub(now), 0) + restRegained
		if back && lags && owed <= maxRests*restRegained {
			r.restsRegained = now.Add(owed)
			m.peers[name] = r
			granted = true
		}
	}
	return granted
}
