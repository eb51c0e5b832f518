package main

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tallyvault/tallyvault/internal/loopback"
)

// keyValue is an etcd member that serves puts, over real connections, and keeps them.
type keyValue struct {
	pb.UnimplementedKVServer
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer

	id     uint64
	leader uint64
	urls   map[uint64]string
	most   int // operations in a transaction

	mu   sync.Mutex
	held map[string]string
	txns []int
}

func (s *keyValue) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: &pb.ResponseHeader{MemberId: s.id}, Leader: s.leader, Version: "3.6.0"}, nil
}

func (s *keyValue) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	list := &pb.MemberListResponse{}
	for id, url := range s.urls {
		list.Members = append(list.Members, &pb.Member{ID: id, ClientURLs: []string{url}})
	}
	return list, nil
}

func (s *keyValue) Put(_ context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, twice := s.held[string(r.Key)]; twice {
		return nil, status.Errorf(codes.AlreadyExists, "%s was put before", r.Key)
	}
	s.held[string(r.Key)] = string(r.Value)
	return &pb.PutResponse{Header: &pb.ResponseHeader{}}, nil
}

func (s *keyValue) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if len(r.Success) > s.most {
		return nil, status.Error(codes.InvalidArgument, "etcdserver: too many operations in txn request")
	}
	for _, op := range r.Success {
		if _, err := s.Put(ctx, op.GetRequestPut()); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.txns = append(s.txns, len(r.Success))
	return &pb.TxnResponse{Header: &pb.ResponseHeader{}, Succeeded: true}, nil
}

// keyValues runs a follower and a leader, and returns them in this order.
func keyValues(t *testing.T) [2]*keyValue {
	t.Helper()
	var members [2]*keyValue
	urls := map[uint64]string{}
	for i := range members {
		members[i] = &keyValue{id: uint64(i + 1), leader: 2, urls: urls, most: 4, held: map[string]string{}}
		listener, err := net.Listen("tcp", loopback.Private())
		if err != nil {
			t.Fatal(err)
		}
		urls[members[i].id] = "http://" + listener.Addr().String()
		server := grpc.NewServer()
		pb.RegisterKVServer(server, members[i])
		pb.RegisterClusterServer(server, members[i])
		pb.RegisterMaintenanceServer(server, members[i])
		ended := make(chan error, 1)
		go func() { ended <- server.Serve(listener) }()
		t.Cleanup(func() {
			server.Stop()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	}
	return members
}

func TestPutsGoToTheLeader(t *testing.T) {
	for _, n := range []int{1, 4} {
		members := keyValues(t)
		const clients, requests = clientsPerConnection + 1, 3
		c, err := dial(t.Context(), []string{members[0].urls[1]}, leader, "run", clients)
		if err != nil {
			t.Fatal(err)
		}
		values := make([][]byte, n)
		for i := range values {
			values[i] = []byte("reading")
		}
		for client := range clients {
			for range requests {
				if err := c.Put(t.Context(), client, values); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := c.close(); err != nil {
			t.Error(err)
		}
		if want := clients * requests * n; len(members[1].held) != want || len(members[0].held) != 0 {
			t.Errorf("the leader has %d keys, the other one %d; want %d and none", len(members[1].held), len(members[0].held), want)
		}
		for key, value := range members[1].held {
			if value != "reading" {
				t.Errorf("%s has %q", key, value)
			}
		}
		if want := clients * requests; n > 1 && len(members[1].txns) != want || n == 1 && len(members[1].txns) != 0 {
			t.Errorf("%d transactions of %d", len(members[1].txns), n)
		}
		if c.members != 2 || c.version != "3.6.0" {
			t.Errorf("%d members of version %s", c.members, c.version)
		}
	}
}

func TestNoEtcd(t *testing.T) {
	listener, err := net.Listen("tcp", loopback.Private())
	if err != nil {
		t.Fatal(err)
	}
	url := "http://" + listener.Addr().String()
	if err := listener.Close(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := dial(ctx, []string{url}, leader, "run", 1); err == nil || !strings.Contains(err.Error(), url+": no answer") {
		t.Errorf("no etcd: %v", err)
	}
}

func TestEtcdRefuses(t *testing.T) {
	members := keyValues(t)
	c, err := dial(t.Context(), []string{members[0].urls[1]}, leader, "run", 1)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close() //nolint:errcheck // the test is over
	if err := c.Put(t.Context(), 0, make([][]byte, 5)); err == nil || !strings.Contains(err.Error(), "too many operations") {
		t.Errorf("a transaction that is too large: %v", err)
	}
}

func TestUsage(t *testing.T) {
	for _, args := range [][]string{
		{},
		{"http://127.0.0.1:2379"},
		{"-no-such-flag"},
		{"-dir", "d", "-rtt", "250ms", "http://127.0.0.1:2379"},
		{"-dir", "d", "-rtt", "250ms", "-bandwidth", "10MB"},
		{"-dir", "d", "-bandwidth", "10Mbit"},
	} {
		if got := run(t.Context(), args, io.Discard, io.Discard); got != 2 {
			t.Errorf("%q: exit status %d, want 2", args, got)
		}
	}
}
