package bench

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// The first profile has the name that v1.3.0 gave it. The last one is cut short by the end of the work, and still arrives.
func TestProfilesLastUntilTheEnd(t *testing.T) {
	names := []string{"node-a.pprof", "node-a-2.pprof", "node-a-3.pprof"}
	var asked atomic.Int64
	inLast := make(chan struct{})
	ops := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) == int64(len(names)) {
			close(inLast)
			<-r.Context().Done()
		}
		_, _ = io.WriteString(w, "samples")
	}))
	defer ops.Close()
	dir := t.TempDir()
	end, err := startProfiles(t.Context(), dir, []*server{{name: "node-a", ops: ops.Listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	<-inLast
	if err := end(); err != nil || asked.Load() != int64(len(names)) {
		t.Fatalf("%d profiles: %v", asked.Load(), err)
	}
	for _, name := range names {
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != "samples" {
			t.Errorf("%s has %q: %v", name, got, err)
		}
	}
}
