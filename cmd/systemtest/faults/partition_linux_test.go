//go:build system && linux

package faults

import (
	"errors"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

const (
	// cutLasts is how long a cut lasts after writes have continued.
	cutLasts = 6 * time.Second
	// slowResumeWithin is how soon writes continue if connections are cut in one
	// direction only, or if the network is bad.
	slowResumeWithin = 15 * time.Second
)

// partitions are the ways to cut the network between three nodes.
var partitions = []struct {
	name   string
	deaf   bool // the leader must step down
	bound  time.Duration
	divide func(r *testbed, leader *node)
}{
	{"leader alone", true, resumeWithin, func(r *testbed, leader *node) { r.isolate(leader, r.others(leader)...) }},
	{"follower alone", false, resumeWithin, func(r *testbed, leader *node) {
		f := r.others(leader)[0]
		r.isolate(f, r.others(f)...)
	}},
	{"leader cannot send", true, slowResumeWithin, func(r *testbed, leader *node) { r.block(leader, r.others(leader)...) }},
	{"leader cannot send to one", false, slowResumeWithin, func(r *testbed, leader *node) { r.block(leader, r.others(leader)[0]) }},
	{"leader receives nothing", true, slowResumeWithin, func(r *testbed, leader *node) {
		for _, f := range r.others(leader) {
			r.block(f, leader)
		}
	}},
	{"leader does not receive from one", false, slowResumeWithin, func(r *testbed, leader *node) { r.block(r.others(leader)[0], leader) }},
	{"leader connects the followers", false, resumeWithin, func(r *testbed, leader *node) {
		f := r.others(leader)
		r.isolate(f[0], f[1])
	}},
	{"a follower connects the others", false, slowResumeWithin, func(r *testbed, leader *node) { r.isolate(leader, r.others(leader)[0]) }},
}

// If the remaining nodes are a majority, writes continue for as long as the cut lasts. A
// minority acknowledges nothing; otherwise verify would miss its readings in the others'
// journals.
func TestPartitions(t *testing.T) {
	requireFull(t)
	r := newTestbedOn(t, nil, newNetwork(t))
	l := newLoad(r, 500)
	l.awaitWrites(time.Now(), resumeWithin, "the start")
	for _, p := range partitions {
		leader := r.leader()
		now := time.Now()
		p.divide(r, leader)
		took := l.awaitWrites(now, p.bound, p.name)
		if p.deaf {
			rig.AwaitWithin(t, slowResumeWithin, "the leader that was cut off steps down", func() error {
				s, err := r.status(r.port(leader) - 1)
				if err == nil && s.Role == "leader" {
					err = errors.New("it still reports that it leads")
				}
				return err
			})
		}
		sleep(cutLasts)
		l.awaitWrites(time.Now(), p.bound, p.name+", lasting")
		r.network.heal()
		l.awaitWrites(time.Now(), resumeWithin, "healing from: "+p.name)
		r.ready()
		t.Logf("%s: writes continued after %v", p.name, took.Round(time.Millisecond))
	}
	r.verify(l)
}

// Networks that lose and delay packets or fail every other second slow the committee
// down, but cause no other harm.
func TestBadNetworks(t *testing.T) {
	requireFull(t)
	r := newTestbedOn(t, nil, newNetwork(t))
	l := newLoad(r, 500)
	l.awaitWrites(time.Now(), resumeWithin, "the start")
	for _, w := range []struct {
		name string
		link link
	}{
		{"1 % of the packets lost", link{loss: 0.01}},
		{"5 % of the packets lost", link{loss: 0.05}},
		{"20 % of the packets lost", link{loss: 0.2}},
		{"round trips of 40 to 160 ms", link{delay: 50 * time.Millisecond, jitter: 30 * time.Millisecond}},
	} {
		r.setLinks(w.link)
		sleep(cutLasts)
		took := l.awaitWrites(time.Now(), slowResumeWithin, w.name)
		r.network.heal()
		r.ready()
		t.Logf("%s: a reading took %v", w.name, took.Round(time.Millisecond))
	}
	for range 8 {
		leader := r.leader()
		r.isolate(leader, r.others(leader)...)
		sleep(time.Second)
		r.network.heal()
		sleep(time.Second)
	}
	l.awaitWrites(time.Now(), slowResumeWithin, "flapping")
	r.verify(l)
}
