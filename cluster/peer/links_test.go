package peer

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

const raftPatience = 10 * time.Second

// A buffered connection takes all writes at once, as a relay with a large buffer does.
type buffered struct {
	net.Conn
	queue chan []byte
	ctx   context.Context
	end   context.CancelFunc
}

func buffer(conn net.Conn) net.Conn {
	b := &buffered{Conn: conn, queue: make(chan []byte, 1<<12)}
	b.ctx, b.end = context.WithCancel(context.Background())
	go func() {
		for {
			select {
			case data := <-b.queue:
				_, _ = conn.Write(data)
			case <-b.ctx.Done():
				return
			}
		}
	}()
	return b
}

func (b *buffered) Write(data []byte) (int, error) {
	if b.ctx.Err() != nil {
		return 0, net.ErrClosed
	}
	b.queue <- bytes.Clone(data)
	return len(data), nil
}

func (b *buffered) Close() error {
	b.end()
	return b.Conn.Close()
}

func (b *buffered) SetDeadline(t time.Time) error    { return b.SetReadDeadline(t) }
func (b *buffered) SetWriteDeadline(time.Time) error { return nil }

// A farPair is two ports in a bubble. The near one dials the far one through a link.
type farPair struct {
	link      *slowlink.Link
	near, far *Port
	calls     *Client
	server    *http.Server
	raft      *raft.NetworkTransport
}

// newFarPair starts both ports. The far one answers Raft's messages, and the calls of serveSlowly.
func newFarPair(t *testing.T, shape slowlink.Shape, shares bool) *farPair {
	t.Cleanup(func() { <-time.After(time.Minute) }) // handlers and closing connections still wait
	p := &farPair{link: slowlink.New(shape)}
	accepted := newQueue("far")
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := p.link.Dial(ctx, func(context.Context) (net.Conn, error) {
			here, there := net.Pipe()
			if conn := (&Conn{Conn: buffer(there), port: new(Port)}); !accepted.deliver(conn) {
				_ = conn.Close()
			}
			return here, nil
		})
		if err != nil {
			return nil, err
		}
		return buffer(conn), nil
	}
	var members []Member
	keys := map[string]ed25519.PrivateKey{}
	for _, name := range []string{"near", "far"} {
		keys[name] = ed25519.NewKeyFromSeed([]byte(name + strings.Repeat(".", 32))[:32])
		members = append(members, Member{Name: name, Key: [32]byte(keys[name][32:])})
	}
	open := func(name string, listener net.Listener) (*Port, *raft.NetworkTransport) {
		port, err := New(Config{
			Cluster: cluster, Self: name, Key: keys[name], Members: members, Listener: listener, Dial: dial,
			OnRefused: func(string) {}, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		wire := raft.NewNetworkTransportWithLogger(port.Raft(), 3, raftPatience, hclog.NewNullLogger())
		t.Cleanup(func() {
			_ = wire.Close()
			p.link.Cut()
			port.Close()
		})
		return port, wire
	}
	var answering *raft.NetworkTransport
	p.near, p.raft = open("near", newQueue("near"))
	p.far, answering = open("far", accepted)
	server := &http.Server{Handler: http.HandlerFunc(serveSlowly), ConnContext: WithCaller, ReadTimeout: 30 * time.Second}
	p.server = server
	if shares {
		p.far.Share(server)
	}
	go func() { _ = p.far.Run() }()
	go func() { _ = server.Serve(p.far.Calls()) }()
	go answerAll(t.Context(), answering)
	p.calls = p.near.Client(func(r *http.Request) Traffic { return map[string]Traffic{"/load": Load, "/bulk": Bulk}[r.URL.Path] })
	return p
}

func answerAll(ctx context.Context, wire *raft.NetworkTransport) {
	for {
		select {
		case m := <-wire.Consumer():
			m.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
		case <-ctx.Done():
			return
		}
	}
}

// serveSlowly reads a request, waits, and answers with random bytes, as the query says.
func serveSlowly(w http.ResponseWriter, r *http.Request) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	wait, _ := time.ParseDuration(r.FormValue("wait"))
	select {
	case <-time.After(wait):
	case <-r.Context().Done():
	}
	length, _ := strconv.Atoi(r.FormValue("bytes"))
	_, _ = w.Write(noise(length))
}

func noise(length int) []byte {
	b := make([]byte, length)
	_, _ = rand.Read(b)
	return b
}

// call makes a call within a limit of package transfer.
func (p *farPair) call(limit time.Duration, path string, body []byte) error {
	ctx, cancel := transfer.WithTimeout(context.Background(), limit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://far"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := p.calls.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// append sends Raft a message with entries.
func (p *farPair) append(entries ...[]byte) error {
	return p.raft.AppendEntries("far", "far", messageOf(entries...), new(raft.AppendEntriesResponse))
}

func messageOf(entries ...[]byte) *raft.AppendEntriesRequest {
	m := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}
	for _, data := range entries {
		m.Entries = append(m.Entries, &raft.Log{Data: data})
	}
	return m
}

func timed(f func() error) (time.Duration, error) {
	began := time.Now()
	err := f()
	return time.Since(began), err
}

// atOnce runs f so many times side by side.
func atOnce(t *testing.T, times int, f func() error) {
	var all sync.WaitGroup
	for range times {
		all.Go(func() {
			if err := f(); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

// transfers each move 900 kB that cannot be packed.
var transfers = map[string]func(*farPair) error{
	"entries":  func(p *farPair) error { return p.append(noise(900_000)) },
	"upload":   func(p *farPair) error { return p.call(15*time.Second, "/load", noise(900_000)) },
	"download": func(p *farPair) error { return p.call(15*time.Second, "/bulk?bytes=900000", nil) },
	"pipeline": func(p *farPair) error {
		pipeline, err := p.raft.AppendEntriesPipeline("far", "far")
		if err != nil {
			return err
		}
		defer pipeline.Close()
		go func() {
			for range 2 {
				_, _ = pipeline.AppendEntries(messageOf(noise(450_000)), new(raft.AppendEntriesResponse))
			}
		}()
		if err := (<-pipeline.Consumer()).Error(); err != nil {
			return err
		}
		return (<-pipeline.Consumer()).Error()
	},
}

func TestATransferFailsOnlyBelowTheLeastRate(t *testing.T) {
	for name, move := range transfers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newFarPair(t, slowlink.Shape{RoundTrip: 800 * time.Millisecond, BitsPerSecond: 80_000}, true)
				if took, err := timed(func() error { return move(p) }); err != nil || took < 90*time.Second {
					t.Errorf("above the least rate: %v after %v", err, took)
				}
				p.link.Set(slowlink.Shape{BitsPerSecond: 24_000})
				if took, err := timed(func() error { return move(p) }); err == nil || took > time.Minute {
					t.Errorf("with a peer that drips: %v after %v", err, took)
				}
			})
		})
	}
}

func TestLongWritesArePacked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFarPair(t, slowlink.Shape{}, true)
		text := bytes.Repeat([]byte("meter 17 has delivered "), 40_000)
		if err := errors.Join(p.append(text), p.call(time.Second, "/load", text)); err != nil {
			t.Fatal(err)
		}
		if sent := p.link.TakeCounts().Up; sent > int64(len(text)/20) {
			t.Errorf("%d bytes for twice %d", sent, len(text))
		}
		for range packedAtOnce / len(text) {
			_ = p.append(text)
		}
		if sent := p.link.TakeCounts().Up; sent < int64(len(text)) {
			t.Errorf("a fast link spends more than its budget on packing: %d bytes", sent)
		}
	})
}

func TestCallsShareAConnection(t *testing.T) {
	for shares, most := range map[bool]int{true: 2, false: 2 + MaxPerMember/2} {
		synctest.Test(t, func(t *testing.T) {
			p := newFarPair(t, slowlink.Shape{RoundTrip: 250 * time.Millisecond}, shares)
			for range 3 {
				atOnce(t, 200, func() error { return p.call(time.Minute, "/load", noise(500)) })
			}
			if opened := p.link.TakeCounts().Connections; opened > most {
				t.Errorf("shares %t: %d connections", shares, opened)
			}
		})
	}
}

func TestAControlCallWaitsBehindNoOthers(t *testing.T) {
	for _, shares := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			p := newFarPair(t, slowlink.Shape{RoundTrip: 100 * time.Millisecond, BitsPerSecond: 4_000_000}, shares)
			var busy sync.WaitGroup
			defer busy.Wait()
			busy.Go(func() { _ = transfers["download"](p) })
			busy.Go(func() { atOnce(t, 70, func() error { return p.call(time.Minute, "/load?wait=20s", noise(40_000)) }) })
			for range 10 {
				if err := p.call(3*time.Second, "/status?wait=1s", nil); err != nil {
					t.Errorf("shares %t: %v", shares, err)
				}
			}
		})
	}
}

func TestACallThatGivesUpLeavesTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFarPair(t, slowlink.Shape{RoundTrip: 800 * time.Millisecond}, true)
		if _, unsent := errors.AsType[*UnreachableError](p.call(time.Second, "/", nil)); !unsent {
			t.Error("a call was sent before the handshake")
		}
		if p.call(3*time.Second, "/?wait=1m", nil) == nil {
			t.Error("the call has no limit")
		}
		if err := p.call(time.Minute, "/?wait=25s", nil); err != nil {
			t.Errorf("a long poll: %v", err)
		}
		if opened := p.link.TakeCounts().Connections; opened != 1 {
			t.Errorf("%d connections", opened)
		}
	})
}

func TestShutdownWaitsOnlyForCalls(t *testing.T) {
	for _, work := range []time.Duration{0, 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			p := newFarPair(t, slowlink.Shape{RoundTrip: 2 * time.Second}, true)
			answered := make(chan error)
			go func() { answered <- p.call(time.Minute, "/?bytes=9&wait="+work.String(), nil) }()
			<-time.After(5*time.Second + time.Millisecond) // the request has just arrived
			if took, err := timed(func() error { return p.server.Shutdown(t.Context()) }); err != nil || took > work+700*time.Millisecond {
				t.Errorf("%v after %v, with a call of %v", err, took, work)
			}
			if err := <-answered; err != nil {
				t.Error(err)
			}
		})
	}
}

// One timeout, of a call or of a message, ends all frozen connections.
func TestFrozenConnectionsCostOneTimeout(t *testing.T) {
	call := func(p *farPair) error { return p.call(time.Minute, "/", nil) }
	message := func(p *farPair) error { return p.append() }
	for limit, first := range map[time.Duration]func(*farPair) error{quietFor + probeFor: call, raftPatience: message} {
		synctest.Test(t, func(t *testing.T) {
			p := newFarPair(t, slowlink.Shape{RoundTrip: 300 * time.Millisecond}, true)
			atOnce(t, 3, func() error { return errors.Join(message(p), call(p)) })
			<-time.After(20 * time.Second)
			p.link.Freeze()
			if took, err := timed(func() error { return first(p) }); err == nil || took != limit {
				t.Errorf("%v after %v, want an error after %v", err, took, limit)
			}
			took, err := timed(func() (err error) {
				for err = message(p); errors.Is(err, ErrDropped); {
					err = message(p)
				}
				return errors.Join(err, call(p))
			})
			if err != nil || took > 2*time.Second {
				t.Errorf("afterwards: %v after %v", err, took)
			}
		})
	}
}

// The far side never learns that its frozen connections were closed.
func TestFrozenConnectionsDoNotKeepAMemberOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFarPair(t, slowlink.Shape{RoundTrip: 100 * time.Millisecond}, true)
		for range 2 + MaxPerMember/16 {
			atOnce(t, 16, func() error {
				conn, err := p.near.Raft().Dial("far", raftPatience)
				if err == nil {
					_, err = io.WriteString(conn, "\x00\x81\xa7Entries") // half a message
				}
				return err
			})
			<-time.After(time.Second)
			p.link.Freeze()
			<-time.After(messagePatience)
		}
		if open := len(p.far.connections()); open > 0 {
			t.Errorf("%d connections wait for the rest of a message", open)
		}
		for range MaxPerMember {
			if _, err := p.near.Raft().Dial("far", raftPatience); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(forgottenAfter)
		if err := p.append(); err != nil {
			t.Errorf("after idle connections: %v", err)
		}
	})
}

// A member of release 1.1.1 offers only the protocols without frames.
func TestProtocolsWithoutFramesAreServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFarPair(t, slowlink.Shape{}, true)
		for protocol, x := range map[string]struct{ request, answer string }{
			protocolCalls: {"GET / HTTP/1.1\r\nHost: far\r\n\r\n", "HTTP/1.1 200"},
			protocolRaft:  {"\x00\x80", "\xa0"},
		} {
			conn, err := p.near.connect(t.Context(), "far", protocol)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.WriteString(conn, x.request)
			answer := make([]byte, len(x.answer))
			if _, err := io.ReadFull(conn, answer); err != nil || string(answer) != x.answer {
				t.Errorf("%s: %q, %v", protocol, answer, err)
			}
		}
	})
}

// The limit on unanswered bytes counts them unpacked.
func TestPackedMessagesKeepTheirLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newFarPair(t, slowlink.Shape{}, true)
		p.near.packer.budget.SetBurst(1 << 30)
		p.near.packer.budget.SetLimit(1 << 30)
		<-time.After(time.Second)
		entries := slices.Repeat([][]byte{make([]byte, 1<<20)}, 50)
		if err := p.append(entries...); err == nil || p.link.TakeCounts().Up > 1<<20 {
			t.Errorf("50 MiB in a few packed bytes: %v", err)
		}
	})
}
