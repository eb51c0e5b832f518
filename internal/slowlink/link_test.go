package slowlink

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// echo dials a server in memory that returns all bytes.
func echo(context.Context) (net.Conn, error) {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(far, far) }()
	return near, nil
}

// exchange sends n bytes and reads them again.
func exchange(conn net.Conn, n int) error {
	go func() { _, _ = conn.Write(make([]byte, n)) }()
	_, err := io.CopyN(io.Discard, conn, int64(n))
	return err
}

func dial(t *testing.T, l *Link) net.Conn {
	conn, err := l.Dial(t.Context(), echo)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Cut)
	return conn
}

func TestConnectionsShareDelayAndBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(Shape{RoundTrip: 300 * time.Millisecond, BitsPerSecond: 800_000})
		began := time.Now()
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				if err := exchange(dial(t, l), 500_000); err != nil {
					t.Error(err)
				}
			})
		}
		both.Wait()
		if took := time.Since(began); took < 10600*time.Millisecond || took > 10700*time.Millisecond {
			t.Errorf("took %v, want two round trips and 10 s", took)
		}
		if c := l.TakeCounts(); c.Connections != 2 || c.Up != 1e6 || c.Down != 1e6 {
			t.Errorf("counts %+v", c)
		}
	})
}

func TestFaults(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*Link)
		err   error
		took  time.Duration
	}{
		"stall":  {func(l *Link) { l.Stall(3 * time.Second) }, nil, 4 * time.Second},
		"freeze": {(*Link).Freeze, os.ErrDeadlineExceeded, time.Minute},
		"cut":    {func(l *Link) { l.CutAfter(10) }, io.EOF, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := New(Shape{RoundTrip: time.Second})
				conn := dial(t, l)
				began := time.Now()
				_ = conn.SetDeadline(began.Add(time.Minute))
				c.fault(l)
				if err := exchange(conn, 100); !errors.Is(err, c.err) || time.Since(began) != c.took {
					t.Errorf("%v after %v", err, time.Since(began))
				}
				if err := exchange(dial(t, l), 100); err != nil {
					t.Errorf("a new connection: %v", err)
				}
			})
		})
	}
}

func TestRelayCarriesSockets(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var relay sync.WaitGroup
	t.Cleanup(relay.Wait)
	relay.Go(func() { new(Link).Relay(t.Context(), listener, echo) })
	conn, err := To(listener.Addr().String())(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := exchange(conn, 1<<20); err != nil {
		t.Error(err)
	}
}
