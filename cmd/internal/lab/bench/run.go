package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/trial"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// How long the nodes may take to elect a leader and serve: the bench's own, and those of
// a running cluster.
const (
	readyWithin  = 10 * time.Minute // the nodes of a large fleet first restore their state
	targetWithin = 10 * time.Second
)

// Run measures a cluster. The summary is complete only if the error is nil; Clean reports
// whether its figures are valid.
func Run(ctx context.Context, c Config) (s Summary, err error) {
	if err := c.Validate(); err != nil {
		return s, err
	}
	s = Summary{
		Nodes: c.Nodes, Batch: c.Batch, Signed: c.PerSignature, Clients: c.Clients, Meters: c.Meters, Refused: map[string]int{}, Resent: map[string]int{},
		Version: c.Version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH,
		CPUs: runtime.NumCPU(), Load: loadAverage(),
	}
	if len(c.Target) > 0 {
		s.Nodes = len(c.Genesis.Nodes)
		return s, measure(ctx, c, &cluster{Committee: &trial.Committee{Genesis: c.Genesis, URLs: c.Target, Signers: c.Admins}}, nil, &s)
	}
	if s.FileSystem, err = prepareDir(c.Dir); err != nil {
		return s, err
	}
	if c.Life {
		return s, life(ctx, c, &s)
	}
	if c.Fleet {
		return s, runFleet(ctx, c, &s)
	}
	own, err := newCluster(c)
	if err != nil {
		return s, fmt.Errorf("bootstrapping a cluster in %s: %w", c.Dir, err)
	}
	if c.hasLinks() {
		disconnect, err := own.connect(ctx, c.Link)
		if err != nil {
			return s, err
		}
		defer disconnect()
	}
	err = own.running(ctx, c, func(ctx context.Context, fail context.CancelCauseFunc) error { return measure(ctx, c, own, fail, &s) })
	for i, n := range s.NodeUsage {
		if n.RSS == 0 { // the system does not report on a running process
			s.NodeUsage[i].CPUSeconds = own.nodes[i].process.CPU().Seconds()
		}
	}
	return s, err
}

// running calls do while the nodes run. Its context ends if one of them does.
func (s *cluster) running(ctx context.Context, c Config, do func(context.Context, context.CancelCauseFunc) error) error {
	running, fail := context.WithCancelCause(ctx)
	err := s.start(running, c, fail)
	if err == nil {
		err = do(running, fail)
	}
	if cause := context.Cause(running); cause != nil && ctx.Err() == nil {
		err = cause
	}
	fail(context.Canceled) // nodes that end from here on were stopped
	return errors.Join(err, stopAll(s.nodes))
}

// measure runs the phases on a cluster that is starting or running. If one of the bench's own nodes ends, fail is
// called.
func measure(ctx context.Context, c Config, on *cluster, fail context.CancelCauseFunc, s *Summary) error {
	watchers, err := on.NodeClients()
	if err != nil {
		return err
	}
	for _, w := range watchers {
		defer w.Close()
	}
	leader, err := on.ready(ctx, watchers)
	if err != nil {
		return err
	}
	sender, err := newSender(ctx, on, watchers)
	if err != nil {
		return err
	}
	defer sender.links.close()
	// Requests go to the leader directly, which orders them in any case.
	sender.at.Store(int64(leader))

	who, err := on.setUp(ctx, watchers[leader], c)
	if err != nil {
		return err
	}
	base := rig{
		config: c, summary: s, cluster: on, parties: who, sender: sender, watchers: watchers, leader: leader,
		signer: command.Signer{Key: who.Key, Cluster: on.Genesis.Cluster},
	}
	if c.Failovers > 0 {
		return base.failovers(ctx, fail)
	}
	if c.Life {
		return base.pace(ctx, fail)
	}
	if c.hasLinks() {
		return base.distance(ctx)
	}
	if err := base.ingest(ctx); err != nil {
		return fmt.Errorf("phase ingest: %w", err)
	}
	if !on.ownsNodes() {
		return nil
	}
	if err := base.settle(ctx); err != nil {
		return fmt.Errorf("phase settle: %w", err)
	}
	if c.Agreements {
		a, err := client.Read(ctx, watchers[leader], api.GetAgreement.Of(who.Payer, who.Provider), nil)
		if err != nil {
			return fmt.Errorf("reading the agreement: %w", err)
		}
		s.AgreementUsed = a.Used
	}
	if c.Leaves == 0 {
		return nil
	}
	if err := base.ingestAgain(ctx); err != nil {
		return fmt.Errorf("phase ingest, repeated: %w", err)
	}
	return nil
}

// ready waits for all nodes and returns the index of the leader.
func (s *cluster) ready(ctx context.Context, watchers []*client.Client) (leader int, err error) {
	within := readyWithin
	if !s.ownsNodes() {
		within = targetWithin
	}
	ctx, cancel := context.WithTimeoutCause(ctx, within, fmt.Errorf("not ready within %v", within))
	defer cancel()
	for i, w := range watchers {
		err := poll(ctx, 50*time.Millisecond, func() (bool, error) {
			status, err := w.Status(ctx)
			if err != nil {
				return false, err
			}
			if status.Role == "leader" {
				leader = i
			}
			return status.Ready && status.Leader != "", fmt.Errorf("not ready: %v", status.Reasons)
		})
		if err != nil {
			return 0, fmt.Errorf("waiting for %s: %w", s.URLs[i], err)
		}
	}
	return leader, nil
}
