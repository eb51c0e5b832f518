package gateway

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/cloudflare/circl/sign/ed25519"
	"go.etcd.io/bbolt"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/device"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
	"github.com/tallyvault/tallyvault/transport/client/outbox"
)

func TestMain(m *testing.M) { testrun.Isolated(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withoutCluster returns the configuration of a gateway for the roof, whose only node fails.
func withoutCluster(t *testing.T) Config {
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Cleanup(down.Close)
	node, err := client.Dial(client.Config{URLs: []string{"https://" + down.Listener.Addr().String()}, NoRetry: true})
	must(t, err)
	t.Cleanup(func() { node.Close() })
	return Config{
		Market: "energy", Meters: []Meter{{ID: "roof", Endpoint: device.Endpoint{Address: device.Stdin}, Unit: "Wh"}},
		Client: node, Signer: command.Signer{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))},
		Outbox: filepath.Join(testrun.FastDir(t), "outbox"), Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler),
		Advise: func(string) {},
	}
}

func TestADayWithoutTheCluster(t *testing.T) {
	config := withoutCluster(t)
	if _, err := Open(t.Context(), config); err == nil || !strings.Contains(err.Error(), "needs the cluster to start") {
		t.Fatalf("a first start: %v", err)
	}
	state, err := openState(config.Outbox)
	must(t, err)
	must(t, errors.Join(state.save([]*track{newRoof()}), state.db.Close()))

	// The gateway starts anew every hour. The device reports each minute, and is reset in the last hour but one.
	var g *Gateway
	counter := uint64(5000)
	for hour := 1; hour <= 24; hour++ {
		g, err = Open(t.Context(), config)
		must(t, err)
		if hour == 23 {
			counter = 0
		}
		for i := range 60 {
			counter += 7
			g.take(event{meter: "roof", at: time.UnixMilli(int64(60*hour+i) * minute), numbers: []string{unit.Plain(counter, 0) + ".9"}})
			must(t, g.commit())
		}
		if hour < 24 {
			must(t, g.Close())
		}
	}
	defer g.Close()
	unsent, oldest, err := g.box.Unsent("roof")
	must(t, err)
	if f := g.meters["roof"].fall; unsent != 22*6 || oldest.Register != 5007 || f == nil || len(f.Held) != 2*6 || f.Held[0].Register != 7 {
		t.Errorf("%d readings from %+v, and the fall %+v", unsent, oldest, f)
	}
}

func TestHeldValuesOfAnotherOutboxAreNotAbandoned(t *testing.T) {
	config := withoutCluster(t)
	state, err := openState(config.Outbox)
	must(t, err)
	roof := newRoof()
	play(roof, "20=3")
	must(t, errors.Join(state.save([]*track{roof}), state.db.Close()))
	want := config.Outbox + " holds values of meter roof"
	config.Outbox += "-2"
	if _, err := Open(t.Context(), config); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}

func TestEachSourceHasItsOwnState(t *testing.T) {
	config := withoutCluster(t)
	state, err := openState(config.Outbox)
	must(t, err)
	tracks := []*track{newRoof()}
	for _, id := range []string{"a", "b"} {
		config.Meters = append(config.Meters, Meter{ID: id, Endpoint: device.Endpoint{Address: "http://127.0.0.1/rpc?id=" + id}, Unit: "Wh"})
		tracks = append(tracks, newRoof())
		tracks[len(tracks)-1].terms.Meter = id
	}
	must(t, errors.Join(state.save(tracks), state.db.Close()))
	g, err := Open(t.Context(), config)
	must(t, err)
	defer g.Close()
	for i, failure := range []error{nil, errors.New("unplugged"), nil} {
		g.take(event{source: g.feeds[i].source, isState: true, failure: failure})
	}
	if err := g.Ready(); err == nil || !strings.Contains(err.Error(), "unplugged") {
		t.Error(err)
	}
}

func TestStateOfANewerReleaseIsRefused(t *testing.T) {
	config := withoutCluster(t)
	state, err := openState(config.Outbox)
	must(t, err)
	must(t, state.db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketMeta).Put(keyFormat, []byte(`{"version":2,"written_by":"v9.0.0"}`))
	}))
	must(t, state.db.Close())
	if _, err := Open(t.Context(), config); !format.IsNewer(err) {
		t.Error(err)
	}
}

func TestTimeoutDoesNotCountWhileReadingsAreAccepted(t *testing.T) {
	p := patience{timeout: time.Minute, until: minute}
	for _, step := range []struct {
		seconds int64
		unsent  int
		over    bool
	}{{1, 300, false}, {50, 280, false}, {100, 260, false}, {160, 260, false}, {161, 261, true}} {
		if p.isOver(1000*step.seconds, step.unsent) != step.over {
			t.Errorf("%+v", step)
		}
	}
}

func TestRegisterIsExact(t *testing.T) {
	for _, c := range []struct {
		number, unit, market string
		decimals             uint8
		want                 uint64
	}{
		{"1234.567", "kWh", "kWh", 3, 1234567},
		{"1234.5679", "kWh", "kWh", 3, 1234567},
		{"1234.56", "Wh", "kWh", 3, 1234},
		{"1234.56", "wh", "MWh", 7, 12345},
		{"7259", "Wmin", "kWh", 3, 120},
		{"7259", "wmin", "kWh", 6, 120983},
		{"1.5", "MWh", "kWh", 3, 1500000},
		{"8.07", "m3", "m3", 2, 807},
		{"9007199254740.993", "kWh", "kWh", 3, 9007199254740993},
	} {
		m, terms := Meter{Unit: c.unit}, api.Meter{Unit: c.market, Decimals: c.decimals}
		if got, wrong := m.register(exact([]string{c.number})[0], terms); got != c.want || wrong != nil || m.checkTerms(terms, "") != nil {
			t.Errorf("%+v: %d, %v", c, got, wrong)
		}
	}
	if _, wrong := (Meter{Unit: "GWh"}).register(exact([]string{"99999999999"})[0], roofTerms()); wrong == nil {
		t.Error("a register beyond 64 bits passes")
	}
	for _, wrong := range []string{"W", "kW", "mWh", "Ws", "m3"} {
		if (Meter{Unit: wrong}).checkTerms(roofTerms(), "energy") == nil {
			t.Errorf("%s passes for kWh", wrong)
		}
	}
}

// withSavedRoof is [withoutCluster] for a gateway that has run before.
func withSavedRoof(t *testing.T) Config {
	config := withoutCluster(t)
	state, err := openState(config.Outbox)
	must(t, err)
	must(t, errors.Join(state.save([]*track{newRoof()}), state.db.Close()))
	return config
}

func TestNotReadyWhileValuesCannotBeStored(t *testing.T) {
	g, err := Open(t.Context(), withSavedRoof(t))
	must(t, err)
	defer g.Close()
	g.take(event{source: g.feeds[0].source, isState: true})
	must(t, g.Ready())

	g.dropping = outbox.ErrFull
	if g.tick(); !errors.Is(g.Ready(), outbox.ErrFull) {
		t.Errorf("with a full outbox: %v", g.Ready())
	}
	g.take(event{meter: "roof", at: time.Now().Add(-time.Hour), numbers: []string{"5010"}})
	must(t, g.commit())
	g.tick()
	must(t, g.Ready())

	g.take(event{meter: "roof", at: time.Now().Add(2 * time.Hour), numbers: []string{"5020"}})
	if g.tick(); g.Ready() == nil || !strings.Contains(g.Ready().Error(), "check the clock") {
		t.Errorf("with a reading in the future: %v", g.Ready())
	}
}

// A meter is silent after two of its intervals, which count from the gateway's start until the first value.
func TestSilentMetersAreCounted(t *testing.T) {
	g, err := Open(t.Context(), withSavedRoof(t))
	must(t, err)
	defer g.Close()
	expect := func(when string, want float64) {
		t.Helper()
		g.tick()
		var gauge dto.Metric
		must(t, g.metrics.silent.Write(&gauge))
		if got := gauge.GetGauge().GetValue(); got != want {
			t.Errorf("%s: %v silent meters, want %v", when, got, want)
		}
	}
	roof := g.meters["roof"]
	interval := time.Duration(roof.terms.IntervalMs) * time.Millisecond
	expect("at the start", 0)
	roof.lastValueAt = time.Now().Add(-interval)
	expect("after one interval", 0)
	roof.lastValueAt = time.Now().Add(-2*interval - time.Second)
	expect("after two intervals", 1)
	g.take(event{meter: "roof", at: time.Now(), numbers: []string{"5010"}})
	expect("after a value", 0)
}
