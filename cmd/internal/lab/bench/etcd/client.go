package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// clientsPerConnection share one connection to etcd. Its own benchmark puts fewer on one.
const clientsPerConnection = 8

// findWithin bounds the search for the cluster's leader.
const findWithin = 5 * time.Second

// A role selects the member of a cluster that gets the puts.
type role int

const (
	leader role = iota
	follower
)

// cluster is one member of an etcd cluster, with connections to it.
type cluster struct {
	version  string
	members  int
	leaderID uint64 // at the time of the dial

	prefix      string // of this run's keys
	connections []*clientv3.Client
	sent        []int // requests so far, by client
}

// dial finds a member of the cluster that these URLs belong to, and connects so many
// clients with it.
func dial(ctx context.Context, urls []string, at role, prefix string, clients int) (*cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, findWithin)
	defer cancel()
	config := clientv3.Config{Endpoints: urls, DialTimeout: findWithin, Logger: zap.NewNop()}
	first, err := clientv3.New(config)
	if err != nil {
		return nil, fmt.Errorf("etcd at %v: %w", urls, err)
	}
	defer first.Close() //nolint:errcheck // it has only read
	status, err := first.Status(ctx, urls[0])
	if err != nil {
		if ctx.Err() != nil {
			err = fmt.Errorf("no answer: %w", err)
		}
		return nil, fmt.Errorf("reading the status of etcd at %s: %w", urls[0], err)
	}
	list, err := first.MemberList(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the members of etcd at %s: %w", urls[0], err)
	}
	for _, m := range list.Members {
		if (m.ID == status.Leader) == (at == leader) {
			config.Endpoints = m.ClientURLs
		}
	}
	c := &cluster{version: status.Version, members: len(list.Members), leaderID: status.Leader, prefix: prefix, sent: make([]int, clients)}
	for range (clients + clientsPerConnection - 1) / clientsPerConnection {
		connection, err := clientv3.New(config)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("connecting with etcd at %v: %w", config.Endpoints, err), c.close())
		}
		c.connections = append(c.connections, connection)
	}
	return c, nil
}

// leaderChanged reports whether another member leads than at the dial.
func (c *cluster) leaderChanged(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, findWithin)
	defer cancel()
	member := c.connections[0]
	status, err := member.Status(ctx, member.Endpoints()[0])
	if err != nil {
		return false, fmt.Errorf("reading the status of etcd: %w", err)
	}
	return status.Leader != c.leaderID, nil
}

func (c *cluster) close() error {
	var errs []error
	for _, connection := range c.connections {
		errs = append(errs, connection.Close())
	}
	return errors.Join(errs...)
}

// Put stores one value as a put and several as one transaction. A key is never put
// twice, as a reading is never accepted twice.
func (c *cluster) Put(ctx context.Context, client int, values [][]byte) error {
	c.sent[client]++
	ops := make([]clientv3.Op, len(values))
	for i, value := range values {
		ops[i] = clientv3.OpPut(fmt.Sprintf("%s/%d/%d/%d", c.prefix, client, c.sent[client], i), string(value))
	}
	to := c.connections[client/clientsPerConnection]
	if len(ops) == 1 {
		_, err := to.Do(ctx, ops[0])
		return err
	}
	_, err := to.Txn(ctx).Then(ops...).Commit()
	return err
}
