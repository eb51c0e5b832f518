//go:build system

package examples

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A node that joined after genesis proves its membership with the policy chain. A client waits as
// long as the node requests, and sends nothing to a node without a valid chain.
func TestSystemNewcomer(t *testing.T) {
	languages(t, func(t *testing.T, dir, interpreter string) {
		read(t, dir)
		file := map[string]string{"python": "tallyvault.py", "nodejs": "tallyvault.mjs"}[dir]
		key := filepath.Join(t.TempDir(), "sunny.key")
		if err := os.WriteFile(key, []byte(vectorKey(t, "sunny").File), 0o600); err != nil {
			t.Fatal(err)
		}
		get := func(n *newcomer) (string, int) {
			cmd := exec.Command(interpreter, filepath.Join(dir, file), "get", "/v1/meters",
				"--genesis", "vectors/genesis.json", "--key", key, "--node", n.server.URL)
			cmd.Env = append(cmd.Environ(), "PYTHONDONTWRITEBYTECODE=1")
			out, _ := cmd.CombinedOutput() // the caller checks the status
			return string(out), cmd.ProcessState.ExitCode()
		}
		joined := newNewcomer(t, "node-d", vectorKey(t, "node-d").Seed)
		if out, status := get(joined); status != 0 || !strings.Contains(out, `"meters"`) {
			t.Errorf("reading from node-d: status %d: %s", status, out)
		}
		if len(joined.requests) != 2 || joined.requests[1].Sub(joined.requests[0]) < retryAfter {
			t.Errorf("node-d got requests at %v, though it required a pause of %v", joined.requests, retryAfter)
		}
		stranger := newNewcomer(t, "node-x", vectorKey(t, "windy").Seed)
		if out, status := get(stranger); status != 3 || !strings.Contains(out, "node-x") || len(stranger.requests) > 0 {
			t.Errorf("node-x got %d requests, status %d: %s", len(stranger.requests), status, out)
		}
	})
}

const retryAfter = time.Second

// newcomer serves the documents that the examples read from a node. Its TLS key is signed with its
// node key.
type newcomer struct {
	server   *httptest.Server
	mu       sync.Mutex
	requests []time.Time // that need a token
}

func newNewcomer(t *testing.T, name, seed string) *newcomer {
	t.Helper()
	n := &newcomer{}
	g, err := genesis.Parse(vector(t, "genesis.json"))
	if err != nil {
		t.Fatal(err)
	}
	raw, err := hex.DecodeString(seed)
	if err != nil {
		t.Fatal(err)
	}
	var chain struct {
		Chain string `json:"chain"`
	}
	if err := json.Unmarshal(vector(t, "chain.json"), &chain); err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/policy", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(chain) })
	mux.HandleFunc("/v1/meters", n.meters)
	n.server = httptest.NewTLSServer(mux)
	t.Cleanup(n.server.Close)
	pins := api.NewPins(g.Cluster, name, []api.Pin{api.PinOf(n.server.Certificate())}, time.Now()).Sign(ed25519.NewKeyFromSeed(raw))
	mux.HandleFunc("/v1/nodes", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"nodes":[{"node":%q,"this":true,"pins":%s}]}`, name, pins.JSON())
	})
	return n
}

// meters refuses the first request with Retry-After.
func (n *newcomer) meters(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests = append(n.requests, time.Now())
	if len(n.requests) == 1 {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = w.Write([]byte(`{"code":"RateLimited","detail":"too many"}`))
		return
	}
	if !strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ") {
		w.WriteHeader(http.StatusUnauthorized)
	}
	_, _ = w.Write([]byte(`{"meters":[]}`))
}

func vector(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("vectors", name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// keyVector has the members of keys.json that the test uses.
type keyVector struct {
	Name string `json:"name"`
	Seed string `json:"seed"`
	File string `json:"key_file"`
}

func vectorKey(t *testing.T, name string) keyVector {
	t.Helper()
	var keys struct {
		Good []keyVector `json:"good"`
	}
	if err := json.Unmarshal(vector(t, "keys.json"), &keys); err != nil {
		t.Fatal(err)
	}
	for _, k := range keys.Good {
		if k.Name == name {
			return k
		}
	}
	t.Fatalf("keys.json has no key of %s", name)
	return keyVector{}
}
