package transport

import (
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

func TestLinksExpire(t *testing.T) {
	start := time.UnixMilli(1_764_000_000_000)
	for age, valid := range map[time.Duration]bool{5*time.Minute - 1: true, 5*time.Minute + 1: false} {
		l, now := newSessions(), start.Add(age)
		link, _ := l.link(envelope.KeyID{1}, "ada", start)
		if named := l.linked(link, now) == "ada"; named != valid {
			t.Errorf("after %s, the link names its owner: %v", age, named)
		}
		cookie, opened := l.open(link, now)
		s, found := l.find(cookie)
		if opened != valid || found != valid {
			t.Errorf("after %s, the link opens: %v, and its session exists: %v", age, opened, found)
		}
		if valid && !s.until.Equal(now.Add(8*time.Hour)) {
			t.Errorf("the session lasts for %s", s.until.Sub(now))
		}
	}
}

// A principal with too many sessions loses its oldest one, and cannot end those of others.
func TestSessionsAreLimited(t *testing.T) {
	all, now := map[string]session{}, time.UnixMilli(1_764_000_000_000)
	expired := add(all, session{principal: "bob", until: now.Add(-time.Second)}, now)
	other := add(all, session{principal: "alice", until: now.Add(time.Second)}, now)
	var own []string
	for i := range sessionsPerPrincipal + 1 {
		own = append(own, add(all, session{principal: "ada", until: now.Add(time.Duration(i+1) * time.Minute)}, now))
	}
	for secret, want := range map[string]bool{expired: false, other: true, own[0]: false, own[1]: true} {
		if s, kept := all[secret]; kept != want {
			t.Errorf("%+v is kept: %v; all: %v", s, kept, all)
		}
	}
}
