package bench

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestProfilesLastUntilTheEnd(t *testing.T) {
	const pieces = 3
	asked := make(chan struct{})
	ops := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-asked
		_, _ = io.WriteString(w, "samples")
	}))
	defer ops.Close()
	dir := t.TempDir()
	end, err := startProfiles(t.Context(), dir, []*server{{name: "agent", ops: ops.Listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	for range pieces {
		asked <- struct{}{}
	}
	close(asked)
	if err := end(); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"agent.cpu-001.pprof", "agent.cpu-002.pprof", "agent.cpu-003.pprof"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != "samples" {
			t.Errorf("%s has %q: %v", name, got, err)
		}
	}
}
