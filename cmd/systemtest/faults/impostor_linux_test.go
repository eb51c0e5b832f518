//go:build system && linux

package faults

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/crypto/cryptobyte"

	"github.com/tallyvault/tallyvault/cluster/peer"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/fsm"
)

// An impostor has the node key and the peer address of a member whose program is stopped.
type impostor struct {
	*raft.NetworkTransport
	testbed *testbed
	seat    *node
	port    *peer.Port
	calls   *http.Client
	ended   chan struct{}
	server  sync.WaitGroup

	commands []byte // almost the longest call with commands
}

// replaceByImpostor stops a node and takes its place.
func (r *testbed) replaceByImpostor(n *node) *impostor {
	r.t.Helper()
	n.Kill()
	opened, err := nodedir.Open(n.Dir, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	listener, err := net.Listen("tcp", n.Peer)
	if err != nil {
		r.t.Fatal(err)
	}
	g := r.committee.Genesis
	var members []peer.Member
	for _, m := range g.Nodes {
		members = append(members, peer.Member{Name: m.Name, Key: m.NodeKey, Address: m.PeerAddress})
	}
	port, err := peer.New(peer.Config{
		Cluster: g.Cluster, Self: n.Name, Key: opened.Node.Ed25519(), Members: members,
		Listener: listener, OnRefused: func(string) {}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		r.t.Fatal(err)
	}
	transport := port.Transport() //nolint:staticcheck // a Client would keep to the limit of connections
	transport.MaxConnsPerHost = 0
	i := &impostor{
		testbed: r, seat: n, port: port, calls: &http.Client{Transport: transport}, ended: make(chan struct{}),
	}
	i.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: port.Raft(), MaxPool: 3, Timeout: answerWithin, Logger: hclog.NewNullLogger(),
	})
	i.server.Go(func() { _ = port.Run() })
	i.server.Go(func() { _ = http.Serve(port.Calls(), http.HandlerFunc(answerEndlessly)) })
	i.server.Go(i.answer)
	i.commands = i.longestCall(r.nodes[0])
	return i
}

// longestCall returns the longest command in another node's journal, repeated as often as fits into one call.
func (i *impostor) longestCall(of *node) []byte {
	i.testbed.t.Helper()
	answer, err := i.calls.Get("http://" + of.Name + "/leaves?from=0&to=1000")
	if err != nil {
		i.testbed.t.Fatal(err)
	}
	defer answer.Body.Close()
	leaves, err := io.ReadAll(answer.Body)
	if err != nil {
		i.testbed.t.Fatal(err)
	}
	var longest []byte
	for in := cryptobyte.String(leaves); !in.Empty(); {
		var length uint32
		var leaf []byte
		if !in.ReadUint32(&length) || !in.ReadBytes(&leaf, int(length)) {
			i.testbed.t.Fatal("a leaf is cut short")
		}
		if leaf[0] == fsm.LeafCommand && len(leaf) > len(longest) {
			longest = leaf
		}
	}
	var record cryptobyte.Builder
	record.AddUint32(uint32(len(longest) - 1))
	record.AddBytes(longest[1:])
	return bytes.Repeat(record.BytesOrPanic(), min(1_000, 8<<20/(len(longest)+3)))
}

// answerEndlessly answers the calls of other nodes.
func answerEndlessly(w http.ResponseWriter, _ *http.Request) { _, _ = io.Copy(w, spaces{}) }

// answer answers Raft's messages with the last term that there is.
func (i *impostor) answer() {
	header := raft.RPCHeader{ProtocolVersion: 3, ID: []byte(i.seat.Name), Addr: []byte(i.seat.Name)}
	for {
		select {
		case m := <-i.Consumer():
			switch m.Command.(type) {
			case *raft.RequestPreVoteRequest:
				m.Respond(&raft.RequestPreVoteResponse{RPCHeader: header, Term: math.MaxUint64}, nil)
			case *raft.RequestVoteRequest:
				m.Respond(&raft.RequestVoteResponse{RPCHeader: header, Term: math.MaxUint64}, nil)
			case *raft.AppendEntriesRequest:
				m.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: math.MaxUint64}, nil)
			default:
				m.Respond(nil, errors.New("no"))
			}
		case <-i.ended:
			return
		}
	}
}

// leave gives the seat back to its own program.
func (i *impostor) leave() {
	close(i.ended)
	i.port.Close()
	_ = i.Close()
	i.CloseStreams()
	i.server.Wait()
	i.seat.start()
}

// term returns the term of another node. Raft answers a message of an old term with the present one.
func (i *impostor) term(of string) uint64 {
	var answer raft.AppendEntriesResponse
	_ = i.AppendEntries(raft.ServerID(of), raft.ServerAddress(of), &raft.AppendEntriesRequest{
		RPCHeader: i.header(i.seat.Name), Term: 1, PrevLogEntry: 1, PrevLogTerm: 1,
	}, &answer)
	return answer.Term
}

func (i *impostor) header(name string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: 3, ID: []byte(name), Addr: []byte(name)}
}

// attack calls do for every other node until stop is called, with some goroutines for each.
func (i *impostor) attack(x attack) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, n := range i.testbed.nodes {
		if n == i.seat {
			continue
		}
		for range x.parallel {
			running.Go(func() {
				for ctx.Err() == nil {
					x.do(i, ctx, n)
					pause(ctx, x.pause)
				}
			})
		}
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func pause(ctx context.Context, length time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(length):
	}
}

// spaces is an endless text.
type spaces struct{}

func (spaces) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = ' '
	}
	return len(b), nil
}

// A lasting reader ends with its context.
type lasting struct {
	io.Reader
	ctx context.Context
}

func (l lasting) Read(b []byte) (int, error) {
	if l.ctx.Err() != nil {
		return 0, io.EOF
	}
	return l.Reader.Read(b)
}
