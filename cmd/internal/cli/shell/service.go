package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Service has the log and the metrics of a long-running client of the cluster, such as an agent or a gateway.
type Service struct {
	Log      *slog.Logger
	Registry *prometheus.Registry
	level    *slog.LevelVar
	key      *keyWatch // set by Dial
}

// NewService reads the flags of [LogFlags].
func NewService(c *cli.Context) (Service, error) {
	log, level, err := Logger(c)
	if err != nil {
		return Service{}, err
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return Service{Log: log, Registry: registry, level: level}, nil
}

// Dial returns a client that logs when it reaches no node. [Service.Run] then warns when the key expires.
func (s *Service) Dial(c *cli.Context, key *keyfile.Signer) (*client.Client, error) {
	noMember := WhenNoMember(func(reason error) {
		_, next := words.Cause(reason)
		s.Log.Warn("no node of the committee responds", "error", reason, "next", next)
	})
	node, err := DialWith(c, client.Config{URLs: c.StringSlice("api"), OnNoMember: noMember}, key)
	if err != nil {
		return nil, err
	}
	s.key = &keyWatch{node: node, id: envelope.KeyID(key.ID()).String(), log: s.Log}
	return node, nil
}

// Run runs the work until it ends or the program is stopped, and serves health checks and metrics at --ops-addr.
func (s *Service) Run(c *cli.Context, work func(context.Context) error, ready func() error) error {
	var listener net.Listener
	if address := c.String("ops-addr"); address != "" {
		var err error
		if listener, err = net.Listen("tcp", address); err != nil {
			return fmt.Errorf("--ops-addr: %w", err)
		}
		if err := Printf(c, "ops http://%s\n", listener.Addr()); err != nil {
			return errors.Join(err, listener.Close())
		}
	}
	ctx, stop := context.WithCancel(c.Context)
	defer stop()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer stop()
		return work(ctx)
	})
	group.Go(func() error {
		s.key.run(ctx)
		return nil
	})
	if listener != nil {
		canWork := func() error { return cmp.Or(s.key.ready(), ready()) }
		ops := transport.OpsServer{Ready: canWork, Gatherer: s.Registry, Logger: s.Log, Level: s.level, Hosts: OpsHosts(c)}
		group.Go(func() error { return ops.Run(ctx, listener) })
	}
	if err := group.Wait(); err != nil && c.Context.Err() == nil {
		return err
	}
	s.Log.Info("stopped in order")
	return nil
}
