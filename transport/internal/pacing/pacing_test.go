package pacing

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/transfer"
)

var limits = Limits{Upload: 40 * time.Second, Work: time.Minute, Answer: time.Minute}

// A site is a paced server behind a link. Its ends of the connections have no buffers, as those of a node have small ones.
type site struct {
	link     *slowlink.Link
	client   *http.Client
	arriving chan net.Conn
	closed   chan struct{}
	open     atomic.Int32 // connections
}

func (s *site) Accept() (net.Conn, error) {
	select {
	case conn := <-s.arriving:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *site) Close() error   { close(s.closed); return nil }
func (s *site) Addr() net.Addr { return &net.TCPAddr{} }

func (s *site) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	conn, err := s.link.Dial(ctx, func(context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		s.arriving <- far
		return near, nil
	})
	if err != nil {
		return nil, err
	}
	q := queued{conn, make(chan []byte, 4096)}
	go func() {
		for {
			select {
			case p := <-q.unsent:
				_, _ = conn.Write(p) // a failure also shows in the reads
			case <-s.closed:
				return
			}
		}
	}()
	return q, nil
}

// queued is the connection of a client whose kernel takes all writes at once. So one upload can wait behind the others.
type queued struct {
	net.Conn
	unsent chan []byte
}

func (q queued) Write(p []byte) (int, error) {
	q.unsent <- bytes.Clone(p)
	return len(p), nil
}

func (s *site) count(_ net.Conn, state http.ConnState) {
	s.open.Add(map[http.ConnState]int32{http.StateNew: 1, http.StateClosed: -1}[state])
}

// shape is a far link that carries so many times the least rate, and the overhead of the protocols.
func shape(timesLeast float64) slowlink.Shape {
	return slowlink.Shape{RoundTrip: 600 * time.Millisecond, BitsPerSecond: int64(timesLeast * transfer.ClientRate * 8 * 1.02)}
}

func newSite(t *testing.T, http2 bool, link slowlink.Shape, handler http.HandlerFunc) *site {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	certificate, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), public, private)
	if err != nil {
		t.Fatal(err)
	}
	s := &site{link: slowlink.New(link), arriving: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r = r.Clone(r.Context())
			answer := limits.Begin(w, r)
			defer answer.Finish()
			handler(answer, r)
		}),
		TLSConfig:         &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}}},
		ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Hour, ConnState: s.count, ErrorLog: log.New(io.Discard, "", 0),
	}
	limits.Configure(server)
	go func() { _ = server.ServeTLS(s, "", "") }()
	s.client = &http.Client{Transport: &http.Transport{
		DialContext: s.dial, ForceAttemptHTTP2: http2, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
	}}
	t.Cleanup(func() {
		s.link.Cut()
		_ = server.Close()
		<-time.After(time.Hour) // for bytes in flight
	})
	return s
}

// exchange sends so many bytes, and returns the answer.
func (s *site) exchange(upload int) ([]byte, error) {
	response, err := s.client.Post("https://node/", "text/plain", bytes.NewReader(make([]byte, upload)))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

func inBothProtocols(t *testing.T, test func(t *testing.T, http2 bool)) {
	for _, http2 := range []bool{false, true} {
		t.Run(fmt.Sprint("http2=", http2), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, http2) }) })
	}
}

// long bytes take over three minutes at the least rate.
const long = 200 * transfer.ClientRate

// answerLong reads the request, works almost as long as it may, and sends a long answer. It reports the first error.
func answerLong(ended chan<- error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, err := io.Copy(io.Discard, r.Body)
		if err == nil {
			<-time.After(limits.Work * 3 / 4)
			err = r.Context().Err()
		}
		if err == nil {
			_, err = w.Write(make([]byte, long))
		}
		ended <- err
	}
}

func TestExchangesAtTheLeastRateAreNeverCut(t *testing.T) {
	for _, together := range []int{1, 16} {
		inBothProtocols(t, func(t *testing.T, http2 bool) {
			s := newSite(t, http2, shape(float64(together)), answerLong(make(chan error, together)))
			var all sync.WaitGroup
			for range together {
				all.Go(func() {
					if got, err := s.exchange(long); err != nil || len(got) != long {
						t.Errorf("one of %d got %d bytes: %v", together, len(got), err)
					}
				})
			}
			all.Wait()
		})
	}
}

func TestExchangesThatStopOrCrawlAreCut(t *testing.T) {
	stop := func(link *slowlink.Link) { link.Stall(10 * time.Minute) }
	crawl := func(link *slowlink.Link) { link.Set(shape(0.4)) }
	for name, c := range map[string]struct {
		upload int
		fault  func(*slowlink.Link)
		within time.Duration
	}{
		"upload stops":  {long, stop, limits.Upload + 5*time.Second},
		"upload crawls": {long, crawl, 2 * limits.Upload},
		"answer stops":  {0, stop, limits.Answer + 5*time.Second},
		"answer crawls": {0, crawl, 3 * limits.Answer},
	} {
		inBothProtocols(t, func(t *testing.T, http2 bool) {
			ended := make(chan error, 1)
			s := newSite(t, http2, shape(2), answerLong(ended))
			go func() { _, _ = s.exchange(c.upload) }()
			<-time.After(time.Minute)
			c.fault(s.link)
			begun := time.Now()
			if err := <-ended; err == nil || time.Since(begun) > c.within {
				t.Errorf("%s: after %v: %v", name, time.Since(begun), err)
			}
		})
	}
}

// With HTTP/2 the client still answers pings, so the connection stays alive.
func TestAnAnswerThatNobodyReadsIsCut(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, http2 bool) {
		ended := make(chan error, 1)
		s := newSite(t, http2, slowlink.Shape{}, func(w http.ResponseWriter, _ *http.Request) {
			var err error
			for err == nil {
				_, err = w.Write(make([]byte, long))
			}
			ended <- err
		})
		response, err := s.client.Get("https://node/")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		begun := time.Now()
		<-ended
		if late := time.Since(begun) - limits.Answer; late < 0 || late > 5*time.Second { // TLS waits that long to close
			t.Errorf("cut after %v", time.Since(begun))
		}
	})
}

func TestAFixedAnswerHasOnlyItsPatience(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, http2 bool) {
		s := newSite(t, http2, shape(2), func(w http.ResponseWriter, _ *http.Request) {
			w.(*Answer).Fix()
			_, _ = w.Write(make([]byte, long))
		})
		if got, err := s.exchange(0); err == nil || len(got) < long/4 {
			t.Errorf("got %d bytes: %v", len(got), err)
		}
	})
}

// beat writes a few bytes after each pause, until it has written so many or the client has gone.
func beat(pause time.Duration, beats int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		for range beats {
			if _, err := io.WriteString(w, "."); err != nil || http.NewResponseController(w).Flush() != nil {
				return
			}
			select {
			case <-time.After(pause):
			case <-r.Context().Done():
				return
			}
		}
	}
}

func TestPausesOfTheServerDoNotCount(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, http2 bool) {
		s := newSite(t, http2, shape(1), beat(3*limits.Answer, 20))
		if got, err := s.exchange(0); err != nil || len(got) != 20 {
			t.Errorf("got %q: %v", got, err)
		}
	})
}

// The few bytes of a quiet stream never block, so only a ping shows that nobody receives them.
func TestADeadConnectionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, true, shape(100), beat(10*time.Second, 1000))
		go func() { _, _ = s.exchange(0) }()
		<-time.After(10 * time.Minute)
		if s.open.Load() != 1 {
			t.Fatal("a live connection was closed")
		}
		s.link.Freeze()
		<-time.After(pingAfter + limits.Answer + time.Second)
		if s.open.Load() != 0 {
			t.Error("the dead connection is still open")
		}
	})
}
