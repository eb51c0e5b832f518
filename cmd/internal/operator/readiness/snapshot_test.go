package readiness

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// nodeThat returns a node whose answers are those of a function.
func nodeThat(t *testing.T, answer http.HandlerFunc) *Node {
	t.Helper()
	server := httptest.NewTLSServer(answer)
	t.Cleanup(server.Close)
	authorities := x509.NewCertPool()
	authorities.AddCert(server.Certificate())
	c, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: authorities, NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &Node{Name: "node-b", URL: server.URL, API: c, Status: api.Status{Now: now}}
}

// Each page of a hostile node has a next one.
func TestListsWithoutEnd(t *testing.T) {
	n := nodeThat(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"next": "1", "markets": [], "disbursements": [{}], "disputes": [{}]}`)
	})
	n.read(t.Context(), &receipt.Verifier{})
	if n.Timelocked.Err == nil || n.Markets.Err == nil || !strings.Contains(reasonOf(n.Markets.Err), "does not end") {
		t.Errorf("%v, %v", n.Timelocked.Err, n.Markets.Err)
	}
}

// A caller who gives up stops waiting for a silent node, and an answer that is not JSON is an error.
func TestNoAnswers(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	silent := nodeThat(t, func(_ http.ResponseWriter, r *http.Request) {
		cancel() // the caller gives up while the node has its request
		<-r.Context().Done()
	})
	silent.read(ctx, &receipt.Verifier{})
	for _, err := range []error{silent.Cosigned.Err, silent.Treasury.Err, silent.Report.Err, silent.Markets.Err, silent.Governor.Err, silent.Proof.Err} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("a read of the silent node ended with %v", err)
		}
	}
	wrong := nodeThat(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") })
	wrong.read(t.Context(), &receipt.Verifier{})
	if wrong.Treasury.Err == nil || wrong.Report.Err == nil || wrong.Markets.Err == nil || wrong.Governor.Err == nil || wrong.Proof.Err == nil {
		t.Errorf("%+v", wrong)
	}
}

func TestExportsAtOneEntry(t *testing.T) {
	source := func(name string, texts ...string) ExportSource {
		round := 0
		return ExportSource{name, func(context.Context, uint64) (io.ReadCloser, error) {
			text := texts[min(round, len(texts)-1)]
			round++
			return io.NopCloser(strings.NewReader(text)), nil
		}}
	}
	at4, at5 := `{"format":"x","index":"4","money":1}`, `{"format":"x","index":"5","money":1}`
	if e := CompareExports(t.Context(), []ExportSource{source("a", at4, at5), source("b", at5)}); e.Why != "" || e.Entry != 5 || e.Sums[0].Sum != e.Sums[1].Sum {
		t.Errorf("%+v", e)
	}
	for what, text := range map[string]string{
		"another entry": at4, "an invented entry": `{"index":"18446744073709551615"}`, "no entry": `{}`, "none at all": ``, "entry 0": `{"index":"0"}`, "a long head": `{"x":"` + strings.Repeat("x", exportHead) + `","index":"5"}`,
	} {
		if e := CompareExports(t.Context(), []ExportSource{source("a", at5), source("b", text)}); e.Why == "" {
			t.Errorf("%s: %+v", what, e)
		}
	}
}

func TestDashboardsOfPrometheus(t *testing.T) {
	const three = `{"status": "success", "data": {"result": [{"value": [1, "1"]}, {"value": [1, "1"]}, {"value": [1, "1"]}]}}`
	answer, nodes := "", ""
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := answer
		if r.FormValue("query") == "tallyvault_build_info" {
			text = nodes
		}
		_, _ = io.WriteString(w, text)
	}))
	defer server.Close()
	for _, c := range []struct {
		answer, nodes string
		want          State
	}{
		{`{"status": "success", "data": {"result": [{"value": [1, "3"]}]}}`, three, Green},
		{`{"status": "success", "data": {"result": [{"value": [1, "NaN"]}]}}`, three, Red}, // every panel is empty
		{`{"status": "success", "data": {"result": [{"value": [1, "3"]}]}}`, `{"status": "success", "data": {"result": []}}`, Red},
		{`{"status": "success", "data": {"result": [{"value": [1, "3"]}]}}`, `<html>`, Grey},
		{`{"status": "error", "error": "parse error"}`, three, Red},
		{`<html>`, three, Grey},
	} {
		answer, nodes = c.answer, c.nodes
		s := good()
		if s.Dashboards = QueryDashboards(t.Context(), server.URL); dashboardsAnswer(s).State != c.want {
			t.Errorf("%s, nodes %s: %+v", c.answer, c.nodes, dashboardsAnswer(s))
		}
	}
}
