package logqueue

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A stream keeps what it takes. Before each write it calls take, which returns how many bytes it accepts.
type stream struct {
	take func(offered int) int

	mu    sync.Mutex
	taken strings.Builder
}

func (s *stream) Write(p []byte) (int, error) {
	n := s.take(len(p))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken.Write(p[:n])
	if n < len(p) {
		return n, syscall.EPIPE
	}
	return n, nil
}

func (s *stream) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.taken.String()
}

func all(offered int) int { return offered }

func notice(dropped uint64) []byte { return fmt.Appendf(nil, "dropped %d\n", dropped) }

const lineBytes = 1024

// numbered returns the lines with the numbers from first up to end.
func numbered(first, end int) string {
	var text strings.Builder
	for i := first; i < end; i++ {
		fmt.Fprintf(&text, "%0*d\n", lineBytes-1, i)
	}
	return text.String()
}

// writeLines writes line by line, from one buffer as package slog does.
func writeLines(t *testing.T, w io.Writer, text string) {
	t.Helper()
	var buffer []byte
	for line := range strings.Lines(text) {
		buffer = append(buffer[:0], line...)
		if n, err := w.Write(buffer); n != len(line) || err != nil {
			t.Errorf("wrote %d of %d bytes: %v", n, len(line), err)
		}
	}
}

func TestLineIsWrittenWhenWriteReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stream{take: all}
		q := New(s, notice)
		for i := range 10 {
			writeLines(t, q, numbered(i, i+1))
			if s.String() != numbered(0, i+1) {
				t.Fatalf("the stream lacks line %d", i)
			}
		}
	})
}

func TestConcurrentWritersKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const writers, each = 4, 500
		s := &stream{take: all}
		q := New(s, notice)
		var group sync.WaitGroup
		for w := range writers {
			group.Go(func() { writeLines(t, q, numbered(w*each, (w+1)*each)) })
		}
		group.Wait()
		q.Flush()
		var next [writers]int
		for line := range strings.Lines(s.String()) {
			var number int
			if _, err := fmt.Sscanf(line, "%d", &number); err != nil || number%each != next[number/each] {
				t.Fatalf("line %d is out of order: %v", number, err)
			}
			next[number/each]++
		}
		if len(s.String()) != writers*each*lineBytes || q.Dropped() != 0 {
			t.Errorf("the writers have reached %v, and %d lines were dropped", next, q.Dropped())
		}
	})
}

func TestStalledStream(t *testing.T) {
	const fitting = 1 + maxBytes/lineBytes // the stream holds the first line
	for _, c := range []struct{ lines, dropped int }{{fitting, 0}, {fitting + 10, fitting/2 + 1}} {
		synctest.Test(t, func(t *testing.T) {
			back := make(chan struct{})
			s := &stream{take: func(offered int) int { <-back; return offered }}
			q, began := New(s, notice), time.Now()
			writeLines(t, q, numbered(0, c.lines))
			if waited := time.Since(began); waited != patience || q.Dropped() != uint64(c.dropped) {
				t.Errorf("%d lines took %v, and %d were dropped", c.lines, waited, q.Dropped())
			}
			close(back)
			synctest.Wait()
			want := numbered(0, c.lines)
			if c.dropped > 0 {
				want = numbered(0, 1) + string(notice(uint64(c.dropped))) + numbered(1+c.dropped, c.lines)
			}
			if got := s.String(); got != want {
				t.Errorf("of %d lines, the stream has %d other bytes than the %d wanted", c.lines, len(got), len(want))
			}
		})
	}
}

func TestFailingStream(t *testing.T) {
	for want, format := range map[string]func(uint64) []byte{
		"first\nse\ndropped 3\nfifth\nsixth\n": notice,
		"first\nse\nfifth\nsixth\n":            nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			room := len("first\nse")
			s := &stream{take: func(offered int) int {
				n := min(offered, room)
				room -= n
				return n
			}}
			q := New(s, format)
			writeLines(t, q, "first\nsecond\n")
			fmt.Fprint(q, "third\nfourth\n")
			room = 100
			writeLines(t, q, "fifth\nsixth\n")
			if s.String() != want || q.Dropped() != 3 {
				t.Errorf("%d lines were dropped, and the stream has %q", q.Dropped(), s)
			}
		})
	}
}

func TestFlushGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := make(chan struct{})
		defer close(back)
		q := New(&stream{take: func(offered int) int { <-back; return offered }}, notice)
		writeLines(t, q, numbered(0, 3))
		began := time.Now()
		q.Flush()
		if waited := time.Since(began); waited != flushLimit {
			t.Errorf("it took %v", waited)
		}
	})
}

func TestFlushPrefersTheLastLines(t *testing.T) {
	for lines, drops := range map[int]bool{20: false, 1000: true} {
		synctest.Test(t, func(t *testing.T) {
			s := &stream{take: func(offered int) int { <-time.After(30 * time.Millisecond); return offered }}
			q := New(s, notice)
			writeLines(t, q, numbered(0, lines))
			q.Flush()
			want := numbered(0, lines)
			if drops {
				last := lines - lastBytes/lineBytes
				want = numbered(0, last-int(q.Dropped())) + string(notice(q.Dropped())) + numbered(last, lines)
			}
			if got := s.String(); got != want {
				t.Errorf("of %d lines, %d were dropped, and the stream has %d bytes instead of %d", lines, q.Dropped(), len(got), len(want))
			}
		})
	}
}
