package witness

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/cluster/cosign"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

const origin = "cluster/0"

func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

func witnessNamed(name string) proof.Witness {
	return proof.Witness{Name: name, KeyName: name, Key: [32]byte(keyOf(name)[32:]), URL: "http://" + name}
}

// committee has one node.
func committee() proof.Policy {
	return proof.Policy{Origin: origin, LogKey: [32]byte(keyOf("log")[32:]), Witnesses: []proof.Witness{witnessNamed("node")}, K: 1}
}

// A history is the hashes of a tree with 1,000 leaves.
type history []tlog.Hash

// newHistory returns a history that differs from all others from the leaf fork on.
func newHistory(fork int64) (h history) {
	for i := range int64(1_000) {
		more, _ := tlog.StoredHashes(i, fmt.Append(nil, i, i >= fork), h) // h has all hashes
		h = append(h, more...)
	}
	return h
}

func (h history) ReadHashes(indexes []int64) (out []tlog.Hash, err error) {
	for _, i := range indexes {
		out = append(out, h[i])
	}
	return out, nil
}

func (h history) proveTree(size, old uint64) (tlog.TreeProof, error) {
	return tlog.ProveTree(int64(size), int64(old), h)
}

func (h history) final(size uint64) cosign.FinalCheckpoint {
	root, _ := tlog.TreeHash(int64(size), h)
	cp := proof.Checkpoint{Origin: origin, Size: size, Root: root}
	line, _ := proof.SignLog(origin, keyOf("log"), cp)
	return cosign.FinalCheckpoint{Checkpoint: cp, Note: proof.Assemble(cp, line, []proof.Cosignature{proof.Cosign("node", keyOf("node"), 1, cp)})}
}

func (h history) request(old, size uint64) string {
	r := request{old: old, note: h.final(size).Note}
	r.proof, _ = h.proveTree(size, old) // there is none for 0
	return string(r.format())
}

func openServer(t testing.TB, dir, name string) *Server {
	t.Helper()
	s, err := OpenServer(ServerConfig{Dir: dir, Name: name, Key: keyOf(name), Clock: time.Now, Policies: []proof.PolicyFile{committee().File()}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The server cosigns one history, also if it starts again before each request.
func TestServer(t *testing.T) {
	dir, one, other := t.TempDir(), newHistory(1_000), newHistory(15)
	withoutNode, _, _ := strings.Cut(one.request(20, 30), "— node")
	for _, c := range []struct {
		name, body string
		status     int
	}{
		{"a proof from nothing", strings.Replace(one.request(3, 10), "old 3", "old 0", 1), 422},
		{"the first checkpoint", one.request(0, 10), 200},
		{"the next one", one.request(10, 20), 200},
		{"the same for another node", one.request(20, 20), 200},
		{"another history from the beginning", other.request(0, 30), 409},
		{"another history from before the fork", other.request(10, 30), 409},
		{"another history of the same size", other.request(20, 20), 422},
		{"another, longer history", other.request(20, 30), 422},
		{"an older checkpoint", one.request(20, 10), 400},
		{"only the signature of the log", withoutNode, 403},
		{"another log", strings.ReplaceAll(one.request(20, 30), origin, "other/0"), 404},
		{"too many hashes", "old 20\n" + strings.Repeat(one[0].String()+"\n", maxHashes+1) + "\n" + string(one.final(30).Note), 400},
		{"nothing", "", 400},
		{"the first history again", one.request(20, 30), 200},
	} {
		line, err := openServer(t, dir, "w").AddCheckpoint([]byte(c.body))
		status := http.StatusOK
		if refusal, refused := errors.AsType[*Refusal](err); refused {
			status = refusal.Status
		}
		if status != c.status || (line != "") != (status == http.StatusOK) {
			t.Errorf("%s: %q, %v; want status %d", c.name, line, err, c.status)
		}
	}
}

func TestServerRefusesToStart(t *testing.T) {
	dir, policy := t.TempDir(), committee().File()
	s := openServer(t, dir, "w")
	if err := os.WriteFile(s.logs[originHash(origin)].path, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, config := range map[string]ServerConfig{
		"could cosign a second history": {Dir: dir, Name: "w", Policies: []proof.PolicyFile{policy}},
		"own journal":                   {Dir: t.TempDir(), Name: "cluster/node", Policies: []proof.PolicyFile{policy}},
		"two policies":                  {Dir: t.TempDir(), Name: "w", Policies: []proof.PolicyFile{policy, policy}},
	} {
		if _, err := OpenServer(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func FuzzParseRequest(f *testing.F) {
	f.Add([]byte(newHistory(0).request(3, 10)))
	f.Fuzz(func(t *testing.T, body []byte) {
		r, err := parseRequest(body)
		if err != nil {
			return
		}
		if again, err := parseRequest(r.format()); err != nil || string(again.format()) != string(r.format()) {
			t.Errorf("%q does not come back: %v", body, err)
		}
	})
}

// A network has witnesses in memory.
type network struct {
	mu      sync.Mutex
	servers map[string]*Server
	delays  map[string]time.Duration
	asked   map[string][]time.Time
}

func newNetwork(t *testing.T, delays map[string]time.Duration) *network {
	n := &network{servers: map[string]*Server{}, delays: delays, asked: map[string][]time.Time{}}
	for name := range delays {
		n.servers[name] = openServer(t, t.TempDir(), name)
	}
	return n
}

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	n.mu.Lock()
	n.asked[r.URL.Host] = append(n.asked[r.URL.Host], time.Now())
	server, delay := n.servers[r.URL.Host], n.delays[r.URL.Host]
	n.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	body, _ := io.ReadAll(r.Body)
	w := httptest.NewRecorder()
	line, err := server.AddCheckpoint(body)
	if refusal, refused := errors.AsType[*Refusal](err); refused {
		w.WriteHeader(refusal.Status)
		line = fmt.Sprintln(refusal.Size)
	}
	_, _ = w.WriteString(line)
	return w.Result(), nil
}

// A distant network is one from which each way takes some time.
type distant struct {
	*network
	way time.Duration
}

func (d distant) RoundTrip(r *http.Request) (*http.Response, error) {
	<-time.After(d.way)
	defer func() { <-time.After(d.way) }()
	return d.network.RoundTrip(r)
}

// A node has a collector, and checkpoints for it.
type node struct {
	*Collector
	history history
	stop    func()
}

func start(t *testing.T, n http.RoundTripper, h history, required int, names ...string) node {
	t.Helper()
	return setting{required: required, names: names}.start(t, n, h)
}

type setting struct {
	required, place int
	names           []string
	every           Intervals
	dir             string // of an earlier run
}

func (s setting) start(t *testing.T, n http.RoundTripper, h history) node {
	t.Helper()
	named, dir := proof.Outside{Required: s.required}, cmp.Or(s.dir, t.TempDir())
	for _, name := range s.names {
		named.Witnesses = append(named.Witnesses, witnessNamed(name))
	}
	final, err := cosign.OpenPublication(filepath.Join(dir, "checkpoint"), func(uint64) proof.Policy { return committee() })
	if err != nil {
		t.Fatal(err)
	}
	c, err := OpenCollector(CollectorConfig{
		Path: filepath.Join(dir, "witnessed"), Client: &http.Client{Transport: n}, Clock: time.Now, Log: slog.New(slog.DiscardHandler),
		Final: final, Named: func() proof.Outside { return named }, ProveTree: h.proveTree, Recheck: time.Minute, Every: s.every, Place: func() int { return s.place },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.Run(ctx) })
	stop := func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return node{c, h, stop}
}

// publish makes a checkpoint final on nodes, and lets time pass.
func publish(t *testing.T, size uint64, then time.Duration, nodes ...node) {
	t.Helper()
	for _, n := range nodes {
		if _, err := n.config.Final.Publish(n.history.final(size)); err != nil {
			t.Fatal(err)
		}
	}
	<-time.After(then)
	synctest.Wait()
}

// witnessedSize returns the size of the newest checkpoint, which must satisfy the policy.
func (n node) witnessedSize(t *testing.T) uint64 {
	t.Helper()
	w, _ := n.Newest()
	policy, err := proof.ParsePolicy(committee().FormatWith(n.config.Named().File()))
	if err == nil && w.Size > 0 {
		_, _, err = policy.VerifyCheckpoint(w.Note())
	}
	if err != nil {
		t.Fatal(err)
	}
	return w.Size
}

// Seven nodes at different distances share witnesses of different speeds while two checkpoints a second become final. One witness hangs.
func TestCollectUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t, map[string]time.Duration{"near": 10 * time.Millisecond, "far": 50 * time.Millisecond, "hung": time.Hour})
		var ways []http.RoundTripper
		for i := range 7 {
			ways = append(ways, distant{net, time.Duration(i) * 30 * time.Millisecond})
		}
		nodes := committeeOf(t, setting{required: 2, names: []string{"near", "far", "hung"}}, ways...)
		for size := uint64(2); size <= 40; size++ {
			publish(t, size, 500*time.Millisecond, nodes...)
			for i, n := range nodes {
				if behind := size - n.witnessedSize(t); behind > 10 {
					t.Fatalf("node %d is %d checkpoints behind %d", i, behind, size)
				}
			}
		}
		publish(t, 40, 30*time.Second, nodes...)
		for i, n := range nodes {
			if status := n.Statuses(); n.witnessedSize(t) != 40 || status[0].Failure != nil || !errors.Is(status[2].Failure, errNoAnswer) {
				t.Errorf("node %d has %d leaves: %+v", i, n.witnessedSize(t), status)
			}
		}
		net.checkSpacing(t, "near", time.Second, 15)
		net.checkSpacing(t, "far", time.Second, 15)
	})
}

// The checkpoint waits for a witness that is down, and gets its cosignature when it is back.
func TestWitnessComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t, map[string]time.Duration{"w": 0})
		n := start(t, net, newHistory(0), 1, "w")
		publish(t, 10, time.Second, n)
		for _, c := range []struct {
			delay time.Duration
			size  uint64
		}{{time.Hour, 10}, {0, 20}} {
			net.mu.Lock()
			net.delays["w"] = c.delay
			net.mu.Unlock()
			publish(t, 20, time.Minute, n)
			if got := n.witnessedSize(t); got != c.size || (n.Statuses()[0].Failure == nil) != (c.delay == 0) {
				t.Errorf("delay %s: %d leaves, %+v", c.delay, got, n.Statuses())
			}
		}
		again, err := OpenCollector(n.config)
		if before, _ := n.Newest(); err != nil || !reflect.DeepEqual(again.witnessed, before) {
			t.Errorf("after a restart: %+v, %v", again.witnessed, err)
		}
		if damaged := parseSaved(strings.Replace(again.witnessed.saved(), "— w ", "— v ", 1)); damaged.Size > 0 {
			t.Error("a damaged file counts")
		}
	})
}

func TestSecondHistoryIsNotWitnessed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t, map[string]time.Duration{"w": 0})
		publish(t, 20, time.Second, start(t, net, newHistory(1_000), 1, "w"))
		second := start(t, net, newHistory(15), 1, "w")
		for _, c := range []struct {
			size   uint64
			status int
		}{{18, http.StatusConflict}, {20, http.StatusUnprocessableEntity}, {30, http.StatusUnprocessableEntity}} {
			publish(t, c.size, time.Minute, second)
			if refusal, _ := errors.AsType[*Refusal](second.Statuses()[0].Failure); second.witnessedSize(t) > 0 || refusal == nil || refusal.Status != c.status {
				t.Errorf("%d leaves: %v", c.size, refusal)
			}
		}
	})
}

func TestFalseCosignatures(t *testing.T) {
	h := newHistory(0)
	s := submission{witness: witnessNamed("w"), checkpoint: h.final(10).Checkpoint}
	good, stranger := proof.Cosign("w", keyOf("w"), 1, s.checkpoint).Line(), proof.Cosign("w", keyOf("other"), 1, s.checkpoint).Line()
	for answer, want := range map[string]bool{
		good: true, stranger + good: true, stranger: false, "": false, proof.Cosign("w", keyOf("w"), 1, h.final(11).Checkpoint).Line(): false,
	} {
		if _, valid := cosignatureIn(answer, s.witness, s.checkpoint); valid != want {
			t.Errorf("%q: %t", answer, valid)
		}
	}
}
