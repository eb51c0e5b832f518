package transport

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"
)

func TestStepDownRoute(t *testing.T) {
	calls := 0
	var failure error
	ops := OpsServer{StepDown: func(context.Context) (string, error) { calls++; return "node-b", failure }}
	for _, c := range []struct {
		from    string
		failure error
		status  int
		answer  string
		calls   int
	}{
		{"192.0.2.9:4000", nil, 403, "only a process on the same machine may transfer leadership\n", 0},
		{"127.0.0.1:4000", nil, 200, "node-b\n", 1},
		{"127.0.0.1:4000", errors.New("no other node leads"), 503, "no other node leads\n", 2},
	} {
		failure = c.failure
		r := httptest.NewRequest("POST", "/step-down", nil)
		r.RemoteAddr = c.from
		w := httptest.NewRecorder()
		ops.mux().ServeHTTP(w, r)
		if w.Code != c.status || w.Body.String() != c.answer || calls != c.calls {
			t.Errorf("from %s: %d %q after %d calls", c.from, w.Code, w.Body, calls)
		}
	}
}
