//go:build system

package transport_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The time limit for receiving a request does not end a stream or a long poll whose
// request is complete. It does end one whose request never completes, which must not keep
// its slot.
func TestSystemRequestReadTimeout(t *testing.T) {
	new(threeNodes).inBubble(t, publicRecords, requestReadTimeout)
}

func requestReadTimeout(t *testing.T, s *story) {
	c := s.threeNodes
	// Requests must arrive within 1.6 s.
	h := c.another(t, transport.Config{ReadHeaderTimeout: 400 * time.Millisecond}, func(srv *transport.Server) {
		srv.SetEventTimes(20*time.Millisecond, time.Minute, time.Minute)
	})
	open := func() float64 { return h.gauge(t, "tallyvault_event_streams") }
	for _, http2 := range []bool{true, false} {
		s.web = c.webInMemory(t, http2)
		e := s.listenTo(t, h.events(), "", "")
		for begun := time.Now(); time.Since(begun) < 2*time.Second; {
			if _, ok := e.next(); !ok {
				t.Fatalf("HTTP/2 %v: the stream ended after %s", http2, time.Since(begun))
			}
		}
		e.hangUp()
		begun := time.Now()
		response, text := s.do(t, "GET", h.url+"/v1/readings?market=energy&wait=2", "", nil)
		if took := time.Since(begun); response.StatusCode != 200 || (response.ProtoMajor == 2) != http2 || took < 2*time.Second {
			t.Errorf("%s after %s: %d %s", response.Proto, took, response.StatusCode, text)
		}
	}
	c.Until("the streams to be over", func() bool { return open() == 0 })
	raw, err := c.memory.DialInMemory(t.Context(), strings.TrimPrefix(h.url, "https://"))
	if err != nil {
		t.Fatal(err)
	}
	conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true})
	defer conn.Close()
	if _, err := fmt.Fprintf(conn, "GET /v1/events HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	c.Until("the stream to begin", func() bool { return open() == 1 })
	if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a stream whose request never came in keeps its place: %v", err)
	}
	if err == nil && !strings.HasPrefix(line, "HTTP/1.1 200") {
		t.Errorf("answered %q", line)
	}
}

// A reader whose position is ahead of a node continues there once the node has caught up.
func TestSystemStreamFromTheFuture(t *testing.T) {
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	h := hurried(t, c, transport.Limits{}, time.Minute, time.Minute)
	var status api.Status
	s.get(t, "/v1/status", nil, &status)
	e := s.listenTo(t, h.events()+"?kind=reading_accepted,outcome", s.token(t, "ada"), fmt.Sprint(uint64(status.TreeSize)+3))
	for n := range uint64(4) {
		reading := c.Reading(n+1, n+1, base.Add(time.Duration(n)*time.Minute))
		if _, err := c.Client("").Submit(c.Context(), reading); err != nil {
			t.Fatal(err)
		}
	}
	events := e.until("an event", func(e streamBlock) bool { return e.Event != "" })
	if last := events[len(events)-1]; last.Data.Outcome == nil {
		t.Errorf("it was streamBlock %v", events)
	}
	e.hangUp()
}

// A reader that stops reading loses its connection but no events: it continues after the
// last complete one.
func TestSystemSlowReaderOfEvents(t *testing.T) {
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	// Far more than buffers can hold; most of these readings are refused.
	const commands = 1500
	for begun := 0; begun < commands; begun += 500 {
		var batch []byte
		for range 500 {
			n := s.next()
			batch = append(append(batch, s.Reading(n, n, base.Add(time.Duration(n)*time.Millisecond)).JSON()...), '\n')
		}
		if response, text := s.do(t, "POST", s.Nodes[0].URL+"/v1/commands:batch", "", batch); response.StatusCode != 200 {
			t.Fatalf("%d %.300s", response.StatusCode, text)
		}
	}
	// The limit also runs while this process waits for a processor. So it must outlast the same stalls as Raft's timeout.
	h := hurried(t, c, transport.Limits{}, raftTimeout, time.Minute)
	patient := hurried(t, c, transport.Limits{}, time.Minute, time.Minute) // on a busy machine every reader is slow
	token := s.token(t, "ada")
	for _, http2 := range []bool{true, false} {
		small := insecure(t)
		rt := small.Transport.(*http.Transport)
		rt.ForceAttemptHTTP2, rt.ReadBufferSize = http2, 1024
		rt.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}
		if !http2 {
			rt.TLSClientConfig.NextProtos = []string{"http/1.1"}
		}
		rt.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
			// In HTTP/2 the stream's window stops the server. A full socket would end the whole connection, as a dead one.
			if err == nil && !http2 {
				err = conn.(*net.TCPConn).SetReadBuffer(4096)
			}
			return conn, err
		}
		slow := &story{threeNodes: c, web: small}
		before := h.ended(t, "slow")
		e := slow.listenTo(t, h.events()+"?after=0", token, "")
		if major := e.response.ProtoMajor; major != map[bool]int{true: 2, false: 1}[http2] {
			t.Fatalf("HTTP/%d", major)
		}
		// The reader reads nothing until the server has given up.
		s.Until("the server to disconnect the slow reader", func() bool { return h.ended(t, "slow") > before })
		seen := map[string]int{}
		last := ""
		for {
			block, err := e.tryNext()
			if err != nil {
				break
			}
			if block.Data.Outcome != nil {
				seen[block.ID]++
			}
			last = block.ID
		}
		if len(seen) == 0 || len(seen) >= commands {
			t.Fatalf("%d events came to a reader who did not read", len(seen))
		}
		rest := s.listenTo(t, patient.events(), token, last).until("the last command", func(e streamBlock) bool {
			if e.Data.Outcome != nil {
				seen[e.ID]++
			}
			return len(seen) == commands+2
		})
		for id, times := range seen {
			if times != 1 {
				t.Errorf("event %s came %d times", id, times)
			}
		}
		t.Logf("HTTP/2 %v: %d events before the cut, %d after", http2, len(seen)-len(rest), len(rest))
	}
}

// Streams take turns reading leaves. A stream whose reader disconnects while it waits for
// its turn gives up its slot.
func TestSystemStreamsTakeTurns(t *testing.T) {
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	h := hurried(t, c, transport.Limits{}, time.Minute, time.Minute)
	giveBack := sync.OnceFunc(h.server.HoldTurns())
	t.Cleanup(giveBack)
	gone := s.listenTo(t, h.events()+"?after=0", "", "")
	gone.hangUp()
	s.Until("the reader's place", func() bool { return h.ended(t, "left") == 1 })

	e := s.listenTo(t, h.events()+"?after=0", "", "")
	if block, ok := e.next(); !ok || block.ID != "0" {
		t.Fatalf("a stream begins with %v", block)
	}
	var given atomic.Bool
	heard := make(chan bool, 1)
	go func() {
		_, err := e.tryNext()
		heard <- err == nil && given.Load()
	}()
	if _, err := c.Client("").Submit(s.Context(), c.Reading(1, 1, base)); err != nil {
		t.Fatal(err)
	}
	given.Store(true)
	giveBack()
	if !<-heard {
		t.Error("a stream streamBlock of leaves out of turn")
	}
}

// TestSystemEventStreamsEnd: each end has its reason, and its id is the position from which to
// continue.
func TestSystemEventStreamsEnd(t *testing.T) {
	clock := new(stoppableClock)
	c := &threeNodes{clock: clock.now}
	c.found(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	h := hurried(t, c, transport.Limits{StreamsPerAddress: 2}, time.Minute, 200*time.Millisecond)
	url := h.events()

	t.Run("a position that nobody has", func(t *testing.T) {
		events := s.listenTo(t, url, "", "999999999").until("the end", isEnd)
		if len(events) != 1 || events[0].ID != "999999999" || events[0].Data.Reason != "behind" {
			t.Errorf("events %v", events)
		}
	})
	t.Run("silence", func(t *testing.T) {
		e := s.listenTo(t, url+"?market=none&kind=settlement", s.token(t, "ada"), "1")
		begun := uint64(0)
		c.Until("an id that goes on by itself", func() bool {
			block, ok := e.next()
			id, err := strconv.ParseUint(block.ID, 10, 64)
			if !ok || err != nil || block.Event != "" || id < begun {
				t.Fatalf("block %v after %d", block, begun)
			}
			begun = id
			return id >= 4
		})
		e.hangUp()
	})
	t.Run("a token that expires", func(t *testing.T) {
		// The token was valid for a minute, which ended 28 s ago; clocks may differ by 30
		// s. The clocks stand until the stream is open.
		clock.limit.Store(new(time.Now()))
		defer clock.limit.Store(nil)
		token, err := api.SignToken(c.Key("ada"), c.Genesis.ClusterID(), time.Now().Add(-88*time.Second), time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		stream := s.listenTo(t, url, token, "")
		clock.limit.Store(nil)
		events := stream.until("the end", isEnd)
		if last := events[len(events)-1]; last.Data.Reason != "token_expired" {
			t.Errorf("events %v", events)
		}
	})
	t.Run("a key that is revoked", func(t *testing.T) {
		e := s.listenTo(t, url, s.token(t, "windy"), "")
		c.Threshold(&fsm.RevokePrincipalKey{Key: [16]byte(c.Signer("windy").KeyID())})
		events := e.until("the end", isEnd)
		if last := events[len(events)-1]; last.Data.Reason != "key_ended" || last.ID == "" {
			t.Errorf("events %v", events)
		}
	})
	t.Run("too many, and the end of the node", func(t *testing.T) {
		s.Until("the places of the streams before", func() bool { return h.ended(t, "left") == 1 })
		first, second := s.listenTo(t, url, "", ""), s.listenTo(t, url, "", "")
		response, text := s.do(t, "GET", url, "", nil)
		if p := decode[api.Problem](t, text); response.StatusCode != 429 || p.Code != "RateLimited" || response.Header.Get("Retry-After") == "" {
			t.Errorf("a third stream: %d %s", response.StatusCode, text)
		}
		go h.shut()
		for _, e := range []*eventReader{first, second} {
			events := e.until("the end", isEnd)
			if last := events[len(events)-1]; last.Data.Reason != "shutdown" {
				t.Errorf("events %v", events)
			}
		}
	})
}
