package cluster

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// The other nodes name a hostile member within a moment, and stay ready.
func TestHostileMemberIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		c := newCommitteeInMemory(t, 5, func(config *Config) {
			if strings.HasSuffix(config.Dir, "n0") {
				config.Registry = registry
			}
		})
		c.startAll()
		c.must(0, c.deposit("before"))
		a := c.attacker()
		if named := c.members[0].Status().Suspects; len(named) > 0 {
			t.Errorf("%v are suspected before the attack", named)
		}
		a.eachOther(func(id raft.ServerID, _ uint64) { a.requestVote(id, math.MaxUint64, true) })
		sleepInBubble(time.Second) // for the status of the peers
		s := c.members[0].Status()
		reports := []Status{s}
		for _, p := range s.Peers {
			if p.Name != c.hostile {
				reports = append(reports, p.Status)
			}
		}
		for _, r := range reports {
			if !slices.Equal(r.Suspects, []string{c.hostile}) || !slices.Contains(r.LocalAlarms, AlarmHostile) {
				t.Errorf("%s suspects %v, with the alarms %v", r.Node, r.Suspects, r.LocalAlarms)
			}
		}
		if got := misconduct(t, registry, c.hostile); got != 1 {
			t.Errorf("%v messages are counted", got)
		}
		if err := c.members[0].Ready(); err != nil {
			t.Error(err)
		}
	})
}

// A lineCounter counts the lines of a log.
type lineCounter struct{ atomic.Int64 }

func (c *lineCounter) Write(line []byte) (int, error) {
	c.Add(1)
	return len(line), nil
}

// misconduct returns the metric of a member's hostile messages.
func misconduct(t *testing.T, registry *prometheus.Registry, member string) (count float64) {
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if l := m.GetLabel(); f.GetName() == "tallyvault_raft_refused_total" && l[0].GetValue() == "true" && l[1].GetValue() == member {
				count += m.GetCounter().GetValue()
			}
		}
	}
	return count
}

// The alarm ends ten minutes after a member's last misconduct.
func TestSuspicionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a localAlarms
		a.suspect("node-d")
		sleepInBubble(hostileAlarmFor / 2)
		a.suspect("node-e")
		a.suspect("node-d")
		sleepInBubble(hostileAlarmFor)
		if got := a.suspects(); !slices.Equal(got, []string{"node-d", "node-e"}) || !slices.Contains(a.list(), AlarmHostile) {
			t.Errorf("%v are suspected, with the alarms %v", got, a.list())
		}
		sleepInBubble(1)
		if got := a.suspects(); len(got)+len(a.list()) > 0 {
			t.Errorf("%v are still suspected, with the alarms %v", got, a.list())
		}
	})
}
