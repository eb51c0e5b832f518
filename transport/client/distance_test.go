package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/coding"
	"github.com/tallyvault/tallyvault/internal/slowlink"
	"github.com/tallyvault/tallyvault/internal/testrun/memnet"
	"github.com/tallyvault/tallyvault/internal/transfer"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

const farTrip = 600 * time.Millisecond

var (
	mobile    = slowlink.Shape{RoundTrip: farTrip, BitsPerSecond: 256_000}
	satellite = slowlink.Shape{RoundTrip: farTrip}
)

// farNodes is three servers with pins behind one link, in a bubble.
type farNodes struct {
	*slowlink.Link
	t       *testing.T
	genesis *genesis.Signed
	network memnet.Network
	urls    []string
	// shown are the certificates of the servers, and pinned those that their nodes have signed.
	shown, pinned [3]atomic.Pointer[tls.Certificate]
	names         [3]atomic.Value // in which the servers sign their pins
	requests      atomic.Int32    // other than for pins
	pinRequests   atomic.Int32
}

type farHandler func(node int, w http.ResponseWriter, r *http.Request)

func farAway(t *testing.T, shape slowlink.Shape, handle farHandler, test func(*testing.T, *farNodes)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &farNodes{Link: slowlink.New(shape), t: t}
		t.Cleanup(func() { <-time.After(time.Minute) }) // until the last bytes have arrived
		t.Cleanup(f.Cut)
		for node := range 3 {
			f.serve(node, handle)
		}
		f.genesis = foundedAt(t, f.urls)
		test(t, f)
	})
}

func (f *farNodes) renewCertificate(node int) {
	certificate := certificateOf(f.t, "node")
	f.shown[node].Store(&certificate)
	f.pinned[node].Store(&certificate)
}

func (f *farNodes) serve(node int, handle farHandler) {
	f.renewCertificate(node)
	f.names[node].Store(fmt.Sprintf("node-%c", 'a'+node))
	server := &http.Server{
		ErrorLog:  log.New(io.Discard, "", 0),
		TLSConfig: &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return f.shown[node].Load(), nil }},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set(api.HeaderPolicyChanges, "0")
			if r.URL.Path != "/v1/nodes" {
				f.requests.Add(1)
				handle(node, w, r)
				return
			}
			f.pinRequests.Add(1)
			name := f.names[node].Load().(string)
			pins := api.NewPins(f.genesis.Cluster, name, []api.Pin{api.PinOf(f.pinned[node].Load().Leaf)}, time.Now())
			fmt.Fprintf(w, `{"nodes":[{"node":%q,"pins":%s}]}`, name, pins.Sign(nodeKey(name)).JSON())
		}),
	}
	listener := f.network.Listen()
	f.urls = append(f.urls, "https://"+listener.Addr().String())
	go func() { _ = server.ServeTLS(listener, "", "") }()
	f.t.Cleanup(func() { _ = server.Close() })
}

func (f *farNodes) connections() *client.Connections {
	shared := &client.Connections{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		conn, err := f.Dial(ctx, func(ctx context.Context) (net.Conn, error) { return f.network.DialInMemory(ctx, address) })
		if err != nil {
			return nil, err
		}
		return memnet.WithSendQueue(conn), nil
	}}
	f.t.Cleanup(shared.Close)
	return shared
}

func (f *farNodes) client(config client.Config) *client.Client {
	config.Genesis = f.genesis
	if config.Connections == nil {
		config.Connections = f.connections()
	}
	c, err := client.Dial(config)
	if err != nil {
		f.t.Fatal(err)
	}
	return c
}

// read returns a document and the time that it took.
func (f *farNodes) read(c *client.Client, path string) ([]byte, time.Duration) {
	began := time.Now()
	body, err := c.GetBytes(f.t.Context(), path, nil)
	if err != nil {
		f.t.Error(err)
	}
	return body, time.Since(began)
}

// noise returns bytes that cannot be packed, the same in each run.
func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func namesItself(node int, w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, node) }

// drip sends a hundred bytes a second, for ever.
func drip(w http.ResponseWriter, r *http.Request) {
	for r.Context().Err() == nil {
		_, _ = w.Write(noise(100))
		_ = http.NewResponseController(w).Flush()
		<-time.After(time.Second)
	}
}

func TestRoundTripsOfTheFirstRequests(t *testing.T) {
	farAway(t, satellite, namesItself, func(t *testing.T, f *farNodes) {
		saved := client.Config{ChainFile: filepath.Join(t.TempDir(), "chain")}
		shared := saved
		shared.Connections = f.connections()
		for _, run := range []struct {
			name   string
			config client.Config
			trips  time.Duration
		}{{"without pins", saved, 4}, {"with saved pins", shared, 3}, {"another client of that program", shared, 1}} {
			c := f.client(run.config)
			f.requests.Store(0)
			var reads sync.WaitGroup
			for range 12 {
				reads.Go(func() {
					if _, took := f.read(c, "/doc"); took != run.trips*farTrip {
						t.Errorf("%s: a read took %v", run.name, took)
					}
				})
			}
			reads.Wait()
			<-time.After(time.Second * 5)
			// A handshake of more than a second starts one at the next node.
			if counts := f.TakeCounts(); counts.Connections > 2 || f.requests.Load() != 12 {
				t.Errorf("%s: %d connections, %d requests", run.name, counts.Connections, f.requests.Load())
			}
		}
	})
}

func TestSavedPinsAreVerified(t *testing.T) {
	farAway(t, slowlink.Shape{}, namesItself, func(t *testing.T, f *farNodes) {
		config := client.Config{ChainFile: filepath.Join(t.TempDir(), "chain"), NoRetry: true}
		file := config.ChainFile + ".pins"
		for _, step := range []struct {
			name     string
			change   func()
			requests int32
		}{
			{"no file", func() {}, 1},
			{"the same certificate", func() {}, 0},
			{"a new certificate", func() { f.renewCertificate(0) }, 1},
			{"a damaged file", func() { _ = os.WriteFile(file, []byte(`{"node-a":[`), 0o600) }, 1},
			{"expired pins", func() { <-time.After(api.PinsLife + time.Hour) }, 1},
			{"the renewed file", func() {}, 0},
		} {
			step.change()
			f.read(f.client(config), "/doc")
			if got := f.pinRequests.Swap(0); got != step.requests {
				t.Errorf("%s: %d requests for pins", step.name, got)
			}
		}

		// Whoever can write the file, but has no node key, gains nothing.
		impostor := certificateOf(t, "impostor")
		forged := api.NewPins(f.genesis.Cluster, "node-a", []api.Pin{api.PinOf(impostor.Leaf)}, time.Now()).Sign(nodeKey("impostor"))
		if err := os.WriteFile(file, fmt.Appendf(nil, `{"node-a":%s}`, forged.JSON()), 0o600); err != nil {
			t.Fatal(err)
		}
		f.shown[0].Store(&impostor)
		if body, _ := f.read(f.client(config), "/doc"); string(body) != "1" {
			t.Errorf("node %s has answered", body)
		}
	})
}

func TestOpenedTLSIsRefusedAtOnce(t *testing.T) {
	farAway(t, slowlink.Shape{}, namesItself, func(t *testing.T, f *farNodes) {
		scanner := certificateOf(t, "scanner")
		for node := range 3 {
			f.shown[node].Store(&scanner)
		}
		c, began := f.client(client.Config{}), time.Now()
		_, read := c.GetBytes(t.Context(), "/doc", nil)
		_, stream := c.GetStream(t.Context(), "/doc", nil)
		_, submit := c.Submit(t.Context(), oneReading(t))
		batch := c.SubmitBatch(t.Context(), []envelope.Envelope{oneReading(t)})[0].Err
		for _, err := range []error{read, stream, submit, batch} {
			if !errors.Is(err, client.ErrTLSOpened) || !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("%v", err)
			}
		}
		if took := time.Since(began); took != 0 || f.requests.Load() != 0 {
			t.Errorf("after %v, and %d requests have passed", took, f.requests.Load())
		}
	})
}

func TestASlowLinkCarriesEachAnswerOnce(t *testing.T) {
	for name, c := range map[string]struct {
		shape        slowlink.Shape
		reads, bytes int
	}{
		"one long answer":          {mobile, 1, 3 << 20},
		"answers side by side":     {mobile, 12, 200 << 10},
		"just above the least one": {slowlink.Shape{RoundTrip: farTrip, BitsPerSecond: 24_000}, 1, 300 << 10},
	} {
		document := noise(c.bytes)
		t.Run(name, func(t *testing.T) {
			farAway(t, c.shape, func(_ int, w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(document) }, func(t *testing.T, f *farNodes) {
				job, cancel := transfer.WithTimeout(t.Context(), 15*time.Second)
				defer cancel()
				node := f.client(client.Config{NoRetry: true})
				var reads sync.WaitGroup
				for range c.reads {
					reads.Go(func() {
						if body, err := node.GetBytes(job, "/doc", nil); err != nil || !bytes.Equal(body, document) {
							t.Errorf("%d bytes: %v", len(body), err)
						}
					})
				}
				reads.Wait()
				if down := f.TakeCounts().Down; int(f.requests.Load()) != c.reads || down > int64(c.reads*c.bytes*11/10) {
					t.Errorf("%d requests, %d bytes", f.requests.Load(), down)
				}
			})
		})
	}
}

// accepting accepts every command, and unpacks bodies as a node does.
func accepting(_ int, w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Accept-Encoding", coding.Accepted)
	body, _ := coding.NewReader(r.Header.Get("Content-Encoding"), r.Body, 8<<20)
	whole, err := io.ReadAll(body)
	if err != nil {
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(whole))
	answerCommands(func(id string) api.BatchLine { return api.BatchLine{Outcome: &api.Outcome{ID: id, Accepted: true}} })(w, r)
}

func bulkyCommands(t *testing.T, n int) (list []envelope.Envelope) {
	for payload := range slices.Chunk(noise(n*10_000), 10_000) {
		e := oneReading(t)
		e.Payload = payload
		list = append(list, e)
	}
	return list
}

func submitAll(t *testing.T, c *client.Client, list []envelope.Envelope) {
	t.Helper()
	job, cancel := transfer.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for i, r := range c.SubmitBatch(job, list) {
		if r.Err != nil {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
}

func TestASlowLinkCarriesAnUploadOnce(t *testing.T) {
	farAway(t, slowlink.Shape{RoundTrip: farTrip, BitsPerSecond: 64_000}, accepting, func(t *testing.T, f *farNodes) {
		c := f.client(client.Config{})
		submitAll(t, c, bulkyCommands(t, 1)) // its answer announces the codings
		f.TakeCounts()
		submitAll(t, c, bulkyCommands(t, 100))
		if up := f.TakeCounts().Up; f.requests.Load() != 2 || up > 1_250_000 {
			t.Errorf("%d requests, and %d bytes for 1.36 MB of base64", f.requests.Load(), up)
		}
	})
}

func TestABatchPassesALinkThatKeepsBreaking(t *testing.T) {
	farAway(t, mobile, accepting, func(t *testing.T, f *farNodes) {
		ticker := time.NewTicker(20 * time.Second)
		defer ticker.Stop()
		go func() {
			for {
				select {
				case <-ticker.C:
					f.Cut()
				case <-t.Context().Done():
					return
				}
			}
		}()
		submitAll(t, f.client(client.Config{}), bulkyCommands(t, 100))
	})
}

func TestASecondNodeIsAskedWhileTheFirstIsLate(t *testing.T) {
	for name, c := range map[string]struct {
		first http.HandlerFunc
		took  time.Duration
	}{
		"silent":         {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, time.Second},
		"below the rate": {drip, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			handle := func(node int, w http.ResponseWriter, r *http.Request) {
				if node == 0 {
					c.first(w, r)
				}
				namesItself(node, w, r)
			}
			farAway(t, slowlink.Shape{}, handle, func(t *testing.T, f *farNodes) {
				if body, took := f.read(f.client(client.Config{}), "/doc"); string(body) != "1" || took < time.Second || took > c.took {
					t.Errorf("node %.9q has answered after %v", body, took)
				}
			})
		})
	}
}

// Both nodes have the request when the first begins to answer. It breaks off, and the second is asked again.
func TestOnlyOneOfTwoLateAnswersIsReceived(t *testing.T) {
	document := noise(1 << 20)
	handle := func(node int, w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(8 * time.Second):
		case <-r.Context().Done():
			return
		}
		if node == 0 {
			_, _ = w.Write(document[:len(document)/2])
			panic(http.ErrAbortHandler)
		}
		_, _ = w.Write(document)
	}
	farAway(t, mobile, handle, func(t *testing.T, f *farNodes) {
		body, _ := f.read(f.client(client.Config{NoRetry: true}), "/doc")
		if down := f.TakeCounts().Down; !bytes.Equal(body, document) || down > int64(len(document)*16/10) {
			t.Errorf("%d bytes, after %d on the link", len(body), down)
		}
	})
}

// The first node answers every request without end, a little above the least rate.
func TestAnEndlessAnswerKeepsNoCommandFromTheOthers(t *testing.T) {
	for name, c := range map[string]struct {
		packed bool
		within time.Duration
	}{"as it travels": {false, 20 * time.Second}, "only when it is unpacked": {true, 5 * time.Second}} {
		handle := func(node int, w http.ResponseWriter, r *http.Request) {
			if node > 0 {
				accepting(node, w, r)
				return
			}
			piece := bytes.Repeat([]byte{' '}, 2500)
			if c.packed {
				w.Header().Set("Content-Encoding", coding.Gzip)
				piece = coding.Pack(coding.Gzip, piece)
			}
			for r.Context().Err() == nil {
				_, _ = w.Write(piece)
				_ = http.NewResponseController(w).Flush()
				<-time.After(time.Second)
			}
		}
		farAway(t, slowlink.Shape{}, handle, func(t *testing.T, f *farNodes) {
			began := time.Now()
			if _, err := f.client(client.Config{}).Submit(t.Context(), oneReading(t)); err != nil || time.Since(began) > c.within {
				t.Errorf("%s: after %v: %v", name, time.Since(began), err)
			}
		})
	}
}

func TestAHostileNodeCannotHoldARequest(t *testing.T) {
	bomb := coding.Pack(coding.Zstd, make([]byte, 65<<20))
	handle := func(_ int, w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/drip":
			drip(w, r)
		case "/bomb":
			w.Header().Set("Content-Encoding", coding.Zstd)
			_, _ = w.Write(bomb)
		case "/busy":
			_, _ = w.Write(noise(100 << 10))
		default:
			<-r.Context().Done()
		}
	}
	farAway(t, mobile, handle, func(t *testing.T, f *farNodes) {
		c := f.client(client.Config{URLs: f.urls[:1], NoRetry: true})
		fails := func(path, reason string) {
			began := time.Now()
			if _, err := c.GetBytes(t.Context(), path, nil); err == nil || !strings.Contains(err.Error(), reason) || time.Since(began) > time.Minute {
				t.Errorf("%s: after %v: %v", path, time.Since(began), err)
			}
		}
		fails("/drip", "below the minimum throughput of 16 kbit/s")
		fails("/bomb", "longer than")
		go func() {
			for t.Context().Err() == nil {
				_, _ = c.GetBytes(t.Context(), "/busy", nil)
			}
		}()
		fails("/withheld", "stood still")
	})
}

func TestDeadConnectionsAreReplaced(t *testing.T) {
	var leaf atomic.Int32
	handle := func(node int, w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == string(api.GetEvents) {
			fmt.Fprintf(w, "id: %d\ndata: {\"kind\":\"cut\"}\n\n", leaf.Add(1))
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
		namesItself(node, w, r)
	}
	farAway(t, mobile, handle, func(t *testing.T, f *farNodes) {
		c := f.client(client.Config{URLs: f.urls[:1], NoRetry: true})
		f.read(c, "/doc")
		f.Freeze()
		if _, took := f.read(c, "/doc"); took > 21*time.Second {
			t.Errorf("a read took %v", took)
		}
		var frozen time.Time
		for _, err := range c.Follow(t.Context(), client.EventFilter{}, 0) {
			if err != nil || !frozen.IsZero() {
				if err != nil || time.Since(frozen) > 21*time.Second {
					t.Errorf("the next event came after %v: %v", time.Since(frozen), err)
				}
				break
			}
			f.Freeze()
			frozen = time.Now()
		}
	})
}

func TestAStreamWaitsForItsReader(t *testing.T) {
	document := noise(1 << 20)
	farAway(t, mobile, func(_ int, w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(document) }, func(t *testing.T, f *farNodes) {
		stream, err := f.client(client.Config{}).GetStream(t.Context(), "/doc", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		<-time.After(5 * time.Minute)
		if body, err := io.ReadAll(stream); err != nil || !bytes.Equal(body, document) {
			t.Errorf("%d bytes: %v", len(body), err)
		}
	})
}

func TestTwoNodesAreReadSideBySide(t *testing.T) {
	farAway(t, satellite, namesItself, func(t *testing.T, f *farNodes) {
		c := f.client(client.Config{})
		c.Connect(t.Context())
		<-time.After(3 * farTrip)
		began := time.Now()
		both, err := client.ReadFromTwo(t.Context(), c, api.Route[int]("/doc"), nil)
		if took := time.Since(began); err != nil || fmt.Sprint(both) != "[0 2]" || took != farTrip {
			t.Errorf("%v after %v: %v", both, took, err)
		}
	})
}

func TestAnEmptyListIsNotPosted(t *testing.T) {
	farAway(t, satellite, namesItself, func(t *testing.T, f *farNodes) {
		if posted, err := f.client(client.Config{}).PostSeveral(t.Context(), nil); len(posted) > 0 || err != nil {
			t.Errorf("%v, %v", posted, err)
		}
	})
}

// The first node is behind, and holds a read that needs the leader's state.
func TestCatchUpAtADistance(t *testing.T) {
	handle := func(node int, w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != string(api.GetMarkets):
			namesItself(node, w, r)
		case node == 0:
			<-r.Context().Done()
		default:
			fmt.Fprint(w, "{}")
		}
	}
	for _, roundTrip := range []time.Duration{0, farTrip, 2 * farTrip} {
		farAway(t, slowlink.Shape{RoundTrip: roundTrip}, handle, func(t *testing.T, f *farNodes) {
			c := f.client(client.Config{URLs: f.urls})
			c.CatchUp(t.Context())
			if by, _ := f.read(c, "/doc"); string(by) == "0" {
				t.Errorf("at %v, the next read went to the node that is behind", roundTrip)
			}
		})
	}
}

// All reads leave with a token for the wrong time. The first refusal corrects the clock, and each read needs a new token.
func TestReadsSideBySideWithAWrongClock(t *testing.T) {
	var stale atomic.Value
	handle := func(node int, w http.ResponseWriter, r *http.Request) {
		stale.CompareAndSwap(nil, r.Header.Get("Authorization"))
		if stale.Load() != r.Header.Get("Authorization") {
			namesItself(node, w, r)
			return
		}
		w.WriteHeader(http.StatusUnauthorized)
		_ = json.NewEncoder(w).Encode(api.Problem{Code: "Expired", Fields: map[string]string{"now": fmt.Sprint(time.Now().UnixMilli())}})
	}
	for _, nodes := range []int{1, 3} {
		stale = atomic.Value{}
		farAway(t, satellite, handle, func(t *testing.T, f *farNodes) {
			behind := func() time.Time { return time.Now().Add(-time.Hour) }
			c := f.client(client.Config{URLs: f.urls[:nodes], Key: adminKey(1), Clock: behind, NoRetry: true})
			var reads sync.WaitGroup
			for range 8 {
				reads.Go(func() { f.read(c, "/doc") })
			}
			reads.Wait()
		})
	}
}
