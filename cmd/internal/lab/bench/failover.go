package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// failovers kills the leader with signal 9 several times. It measures how long it takes until another node acknowledges
// the next reading.
func (r rig) failovers(ctx context.Context, fail context.CancelCauseFunc) error {
	c, s := r.config, r.summary
	r.config.Meters, r.config.Batch = 1, 1
	p := r.newIngestPhase("f", "")
	if err := p.register(ctx); err != nil {
		return err
	}
	readings, err := p.fleet.signShare(ctx, r.signer, 0, 1, c.Failovers, 1)
	if err != nil {
		return err
	}
	leader := r.leader
	for _, reading := range readings {
		n := r.cluster.nodes[leader]
		began := time.Now()
		if err := n.kill(); err != nil {
			return err
		}
		r.sender.at.Store(int64(leader + 1))
		v, _, err := r.sender.post(ctx, reading, true)
		if err != nil || v.accepted != reading.n {
			return errors.Join(fmt.Errorf("a reading after the loss of %s was not accepted: refused %v, %s", n.name, v.refused, v.why), err)
		}
		s.Readings += v.accepted
		s.FailoverMs = append(s.FailoverMs, milliseconds(time.Since(began)))
		r.config.Progress.Printf("%s was killed; the next reading was accepted after %.0f ms", n.name, s.FailoverMs[len(s.FailoverMs)-1])
		if err := r.cluster.startNode(ctx, c, n, fail); err != nil {
			return err
		}
		if leader, err = r.cluster.ready(ctx, r.watchers); err != nil {
			return err
		}
	}
	return nil
}

// median returns the middle one of some values.
func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
