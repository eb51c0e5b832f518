package bench

import (
	"errors"

	"github.com/prometheus/procfs"
)

// usage is the resources that a process has used so far.
type usage struct {
	cpuSeconds float64
	rss        int64 // resident memory now, in bytes
	anonymous  int64 // the part of it that no file backs
}

// usageOf reads the resources of a running process. It fails on a system without Linux's /proc.
func usageOf(pid int) (usage, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return usage{}, err
	}
	stat, statErr := process.Stat()
	status, err := process.NewStatus()
	return usage{stat.CPUTime(), int64(status.VmRSS), int64(status.RssAnon)}, errors.Join(statErr, err)
}

// mostMemory returns the anonymous memory of the largest process; zero where the system cannot tell.
func mostMemory(servers []*server) (most int64) {
	for _, s := range servers {
		if u, err := usageOf(s.process.Pid()); err == nil {
			most = max(most, u.anonymous)
		}
	}
	return most
}

// usage returns the resources of all nodes so far; zero where the system cannot tell.
func (p *phase) usage() []usage {
	out := make([]usage, len(p.cluster.nodes))
	for i, n := range p.cluster.nodes {
		if u, err := usageOf(n.process.Pid()); err == nil {
			out[i] = u
		}
	}
	return out
}

// nodes returns the resources that each node used while the clock ran.
func (p *phase) nodes() []Node {
	var out []Node
	for i, n := range p.cluster.nodes {
		out = append(out, Node{
			Node: n.name, Leader: i == p.leader,
			CPUSeconds: p.used[i].cpuSeconds, RSS: p.used[i].rss, Anonymous: p.used[i].anonymous,
		})
	}
	return out
}

// loadAverage returns the machine's load in the last minute, or 0 if the system cannot tell.
func loadAverage() float64 {
	if system, err := procfs.NewDefaultFS(); err == nil {
		if load, err := system.LoadAvg(); err == nil {
			return load.Load1
		}
	}
	return 0
}
