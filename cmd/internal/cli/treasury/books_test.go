//go:build system

package treasury

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/demo"
	"github.com/tallyvault/tallyvault/cmd/internal/office/bank/accounting"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

type quiet struct{}

func (quiet) Printf(string, ...any) {}
func (quiet) Show(string)           {}
func (quiet) Command(string)        {}

// committeeWithPast returns an admin's client of a committee with a week of readings, disputes and payments. It
// completes config.
func committeeWithPast(t *testing.T, config *client.Config) *client.Client {
	ahead := testrun.Size(time.Until(time.Date(2026, time.June, 10, 11, 30, 0, 0, time.UTC)), 0)
	config.Clock = func() time.Time { return time.Now().Add(ahead) }
	dir, ended := t.TempDir(), make(chan error, 1)
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		_, err := demo.Run(ctx, demo.Config{Dir: dir, For: time.Hour, Stay: true, Days: demo.MinDays, Households: 3, PV: 2, Progress: quiet{}, Ahead: ahead})
		ended <- errors.Join(err, errors.New("the demo has ended"))
	}()
	t.Cleanup(func() { stop(); <-ended })
	for end := time.Now().Add(5 * time.Minute); len(ended) == 0 && time.Now().Before(end); <-time.After(100 * time.Millisecond) {
		g, err := shell.ReadGenesisFile(filepath.Join(dir, "genesis.json"))
		key, unread := keyfile.Read(filepath.Join(dir, "keys", "admin-ann.key"), nil)
		if err != nil || unread != nil {
			continue
		}
		config.Genesis, config.Key = g, key.Ed25519()
		node, err := client.Dial(*config)
		if err != nil {
			t.Fatal(err)
		}
		if s, err := node.Status(ctx); err == nil && config.Clock().Sub(time.UnixMilli(s.Now)) < time.Minute {
			t.Cleanup(node.Close)
			return node
		}
		node.Close()
	}
	t.Fatal("the demo does not reach the present")
	return nil
}

// without returns a client of the first node, behind a proxy that does not know a route.
func without(t *testing.T, config client.Config, route string) *client.Client {
	target, err := url.Parse(config.Genesis.Nodes[0].APIAddress)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != route {
			proxy.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", api.ProblemContentType)
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(api.Problem{Status: http.StatusNotFound, Code: string(fsm.NotFound)})
	}))
	t.Cleanup(server.Close)
	config.URLs, config.CA, config.Cluster, config.Genesis = []string{server.URL}, x509.NewCertPool(), config.Genesis.ClusterID(), nil
	config.CA.AddCert(server.Certificate())
	node, err := client.Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	return node
}

// The books of a period are the same from the index as from all receipts, and need only a part of those.
func TestSystemBooksFromTheIndex(t *testing.T) {
	answers := 0
	config := client.Config{OnAnswer: func() { answers++ }}
	node := committeeWithPast(t, &config)
	export, err := client.Read(t.Context(), node, api.GetTreasuryExport, nil)
	if err != nil {
		t.Fatal(err)
	}
	books := func(period accounting.Period, read func(*bookReader) error) (text string, cost int) {
		r, before := &bookReader{node: node, export: export, progress: new(shell.Progress)}, answers
		if r.books, err = accounting.New(export, phrase.Money{Symbol: "EUR", Decimals: 2}, period); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		if err := errors.Join(read(r), r.books.Finish(), r.books.WriteJournal(&out), r.books.WriteBalances(&out)); err != nil {
			t.Fatalf("%v: %v", period, err)
		}
		return out.String(), answers - before
	}
	day := func(ago int) time.Time {
		return time.UnixMilli(export.Now).UTC().Truncate(24*time.Hour).AddDate(0, 0, -ago)
	}
	periods := []accounting.Period{{From: day(0)}, {From: day(2)}, {From: day(1), Until: day(0)}, {Until: day(5)}, {From: day(30), Until: day(20)}}
	for ago := 2; ago <= demo.MinDays; ago++ {
		periods = append(periods, accounting.Period{From: day(ago), Until: day(ago - 1)})
	}
	for _, period := range periods {
		want, all := books(period, func(r *bookReader) error { return r.follow(t.Context(), 0) })
		got, few := books(period, func(r *bookReader) error { return r.read(t.Context(), period, true) })
		if got != want || few > all*3/4 {
			t.Errorf("%v, with %d answers instead of %d:\n%.3000s\nwant\n%.3000s", period, few, all, got, want)
		}
		books(period, func(r *bookReader) error { return r.read(t.Context(), period, false) }) // they add up too
	}
	// During an upgrade, each request can reach a node that has no index.
	want, _ := books(periods[2], func(r *bookReader) error { return r.follow(t.Context(), 0) })
	for _, route := range []string{string(api.GetPaymentReceipts), string(api.GetOpening)} {
		node = without(t, config, route)
		if got, _ := books(periods[2], func(r *bookReader) error { return r.read(t.Context(), periods[2], true) }); got != want {
			t.Errorf("without %s:\n%.3000s\nwant\n%.3000s", route, got, want)
		}
	}
}
