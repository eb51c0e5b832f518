package serve

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/transport"
)

// hungDiskTimeout bounds the shutdown of a node whose disk hangs. Its servers give running
// requests three seconds.
const hungDiskTimeout = 5 * time.Second

// run runs the node until ctx ends or one of its parts fails. The API server stops first,
// because its running requests still need the node.
func (s *nodeProcess) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	group, ctx := errgroup.WithContext(ctx)
	hung := make(chan error, 1)
	nodeCtx, stopNode := context.WithCancel(context.Background())
	defer stopNode()
	group.Go(func() error {
		defer stopNode()
		return s.server.Run(ctx, s.api)
	})
	group.Go(func() error {
		err := s.node.Run(nodeCtx)
		if err == nil && ctx.Err() == nil {
			err = errors.New("the node stopped unexpectedly")
		}
		if _, hangs := errors.AsType[*cluster.HungDiskError](err); hangs {
			hung <- err
		}
		return err
	})
	if s.ops != nil {
		ops := transport.OpsServer{Ready: s.node.Ready, StepDown: s.node.StepDown, Gatherer: s.registry, Logger: s.log, Level: s.level, Hosts: s.opsHosts}
		group.Go(func() error { return ops.Run(ctx, s.ops) })
	}
	group.Go(func() error {
		s.hangups.Handle(ctx, s.reload, stop)
		return nil
	})
	ended := make(chan error, 1)
	go func() { ended <- group.Wait() }()
	select {
	case err := <-ended:
		if err == nil {
			s.log.Info("stopped in order")
		}
		return err
	case err := <-hung:
		return s.leave(err, ended)
	}
}

// leave ends a node whose disk hangs. It first tries to close the listeners: the kernel
// keeps the sockets of a process open while one of its threads waits for the disk. The
// servers may wait for the disk themselves, so this has a time limit.
func (s *nodeProcess) leave(hung error, ended <-chan error) error {
	s.log.Error("the node ends", "error", hung)
	select {
	case err := <-ended:
		return err
	case <-time.After(hungDiskTimeout):
		return hung
	}
}

// reload reads the certificate of the API again.
func (s *nodeProcess) reload() {
	if err := s.server.ReloadCertificate(); err != nil {
		s.log.Warn("SIGHUP: reloading the certificate failed; the old one stays in use", "error", err)
		return
	}
	s.log.Info("SIGHUP: the certificate was read again")
}
