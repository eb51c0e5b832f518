package bench

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
)

// memory keeps values by client. It refuses requests of more than four values.
type memory struct {
	mu     sync.Mutex
	values map[int][]string
}

func (m *memory) Put(_ context.Context, client int, values [][]byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(values) > 4 {
		return errors.New("too many operations")
	}
	for _, v := range values {
		m.values[client] = append(m.values[client], string(v))
	}
	return nil
}

// loads are requests of so many clients, each with n values.
func loads(clients, requests, n int) [][]request {
	out := make([][]request, clients)
	for c := range out {
		for r := range requests {
			var body strings.Builder
			for i := range n {
				fmt.Fprintf(&body, "reading %d %d %d\n", c, r, i)
			}
			out[c] = append(out[c], request{body: []byte(body.String()), n: n, each: 1})
		}
	}
	return out
}

func TestComparisonPutsTheSameBytes(t *testing.T) {
	const clients, requests = 9, 3
	for _, n := range []int{1, 4} {
		to := &memory{values: map[int][]string{}}
		c := &comparison{to: to}
		for range 2 {
			if err := c.turn(t.Context(), loads(clients, requests, n)); err != nil {
				t.Fatal(err)
			}
		}
		s := c.summary()
		if want := 2 * clients * requests * n; s.Puts != want || len(to.values) != clients {
			t.Errorf("%d puts by %d clients, want %d by %d", s.Puts, len(to.values), want, clients)
		}
		if got := to.values[8]; len(got) != 2*requests*n || got[0] != "reading 8 0 0" || s.PutBytes != float64(len(got[0])) {
			t.Errorf("client 8 put %q; %v bytes each", got, s.PutBytes)
		}
		if len(s.Turns) != 2 || s.PutsPerS <= 0 || s.P99Ms <= 0 || int(c.latency.total) != 2*clients*requests {
			t.Errorf("%+v", s)
		}
	}
}

func TestComparisonFailsWithThePutter(t *testing.T) {
	c := &comparison{to: &memory{values: map[int][]string{}}}
	if err := c.turn(t.Context(), loads(1, 1, 5)); err == nil || !strings.Contains(err.Error(), "too many operations") {
		t.Errorf("a request that is too large: %v", err)
	}
}

func TestSharedSignaturesBecomeAPutForEachReading(t *testing.T) {
	to := &memory{values: map[int][]string{}}
	c := &comparison{to: to}
	if err := c.turn(t.Context(), [][]request{{{body: []byte("aabbccc\ndd\n"), n: 4, each: 3}}}); err != nil {
		t.Fatal(err)
	}
	if got, s := strings.Join(to.values[0], " "), c.summary(); got != "aa bb ccc dd" || s.Puts != 4 || s.PutBytes != 2.25 {
		t.Errorf("put %q; %+v", got, s)
	}
}
