package doctor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tallyvault/tallyvault/cluster/logstore"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestReadinessFromTheOpsPort(t *testing.T) {
	for _, c := range []struct {
		code int
		body string
		want State
		says string
	}{
		{http.StatusOK, "ready", OK, "is ready"},
		{http.StatusServiceUnavailable, "not ready: there is no leader", Fail, "not ready: there is no leader"},
		{http.StatusOK, "<html>", Warn, "unknown"},
	} {
		ops := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.code)
			_, _ = fmt.Fprintln(w, c.body)
		}))
		e := &examination{Report: &Report{}, config: Config{OpsAddress: ops.Listener.Addr().String()}}
		e.readiness(t.Context())
		ops.Close()
		if e.Worst() != c.want || !strings.Contains(e.Findings[0].Seen, c.says) {
			t.Errorf("%q: %+v", c.body, e.Findings)
		}
	}
	for _, address := range []string{"", "127.0.0.1:0"} {
		e := &examination{Report: &Report{}, config: Config{OpsAddress: address}}
		e.readiness(t.Context())
		if e.Worst() != Warn || e.Findings[0].Check != notChecked {
			t.Errorf("%q: %+v", address, e.Findings)
		}
	}
}

func TestOnlyOwnConditionsCount(t *testing.T) {
	e := &examination{Report: &Report{}, self: genesis.Node{Name: "north"}}
	e.conditions([]api.Condition{
		{Condition: "journal_unreadable", Severity: api.Critical, Object: "south"},
		{Condition: "storage_error", Severity: api.Warning, Object: "north"},
	})
	if e.Worst() != Warn {
		t.Errorf("%+v", e.Findings)
	}
	e.conditions([]api.Condition{{Condition: "journal_unreadable", Severity: api.Critical, Object: "north"}})
	if e.Worst() != Fail {
		t.Errorf("%+v", e.Findings)
	}
}

func TestLoggedDamageFails(t *testing.T) {
	var log startLog
	slog.New(&log).Error("a part of the journal cannot be read")
	var r Report
	r.directory(Opening{}, log.findings)
	if !r.Damaged || r.Count(Fail) != 1 || r.Count(OK) != 0 {
		t.Errorf("%+v", r)
	}
}

func TestChangingErrorsAreUnknown(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "raft", "log.db")
	if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), logstore.Create(path)); err != nil {
		t.Fatal(err)
	}
	held, err := logstore.Open(logstore.Config{Path: path, OnFailure: func(error) {}})
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	tries := 0
	o, _ := open(t.Context(), Config{Dir: dir, Open: func(context.Context, *slog.Logger) Opening {
		tries++
		return Opening{Failed: StepDirectory, Err: fmt.Errorf("file %d is gone", tries)}
	}})
	var r Report
	r.failure(o)
	if seen := r.Findings[0].Seen; r.Worst() != Warn || !strings.HasPrefix(seen, "unknown") || !strings.Contains(seen, "file 4 is gone") {
		t.Errorf("%+v", r.Findings)
	}
}

func TestTimeoutSuggestsAHungProcess(t *testing.T) {
	for cause, hangs := range map[error]bool{context.DeadlineExceeded: true, os.ErrDeadlineExceeded: true, syscall.ECONNREFUSED: false} {
		advice := silentAdvice(fmt.Errorf("connect: %w", cause), "check the address")
		first, last := "check the address", forwardAdvice
		if hangs {
			first, last = last, first
		}
		if !strings.HasPrefix(advice, first) || !strings.HasSuffix(advice, last) || strings.Contains(advice, "may hang") != hangs {
			t.Errorf("%v: %s", cause, advice)
		}
	}
}

func TestARefusingProxyIsNamed(t *testing.T) {
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer refusing.Close()
	for name, value := range map[string]string{"HTTPS_PROXY": refusing.URL, "NO_PROXY": ""} {
		t.Setenv(name, value)
		t.Setenv(strings.ToLower(name), value)
	}
	e := &examination{Report: &Report{Running: true}, self: genesis.Node{Name: "north", APIAddress: "https://north.test:7200"}}
	e.own(t.Context(), nil)
	f := e.Findings[0]
	if f.Check != "api port" || !strings.Contains(f.Seen, refusing.URL+" refuses") || !strings.Contains(f.Do, "proxy's administrator") {
		t.Errorf("%+v", f)
	}
}

// A peer that has never reached this node states no time, which must not read as a moment ago.
func TestANodeThatWasNeverReached(t *testing.T) {
	e := &examination{Report: &Report{Running: true}, self: genesis.Node{Name: "north"}}
	e.config.Status = func(context.Context, *genesis.Signed, string) (api.Status, error) {
		return api.Status{Peers: []api.Peer{{Node: "north"}}}, nil
	}
	e.status(t.Context(), api.Node{Node: "south"})
	if f := e.Findings[len(e.Findings)-1]; e.Worst() != Fail || strings.Contains(f.Seen, "0s") || !strings.HasPrefix(f.Do, forwardAdvice) {
		t.Errorf("%+v", f)
	}
}
