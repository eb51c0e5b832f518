package cli

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Honest clusters seldom have two ids with the same beginning, so a server stands in for the node.
func TestWrongAnswersToShortIDsAreRefused(t *testing.T) {
	id := func(beginning string) string { return beginning + strings.Repeat("0", 64-len(beginning)) }
	both := "disbursement/" + id("aaaa1") + ", disbursement/" + id("aaaa2")
	answers := map[string]any{
		"aaaa": api.Problem{Status: 400, Code: "Malformed", Recovery: "Use one of these: " + both + ".", Fields: map[string]string{"objects": both}},
		"bbbb": api.Problem{Status: 404, Code: string(fsm.NotFound)},
		"cccc": api.Explanation{Kind: api.KindDisbursement, Object: "disbursement/" + id("dddd")},
		"dddd": api.Explanation{Kind: api.KindWithdrawal, Object: "withdrawal/" + id("dddd")},
		"eeee": api.Explanation{Kind: api.KindDisbursement, Object: "disbursement/eeee"},
	}
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := answers[path.Base(r.URL.Path)]
		switch a := answer.(type) {
		case nil:
			panic(http.ErrAbortHandler)
		case api.Problem:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(a.Status)
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer node.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", ca)
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	for _, test := range []struct {
		typed  string
		status int
		want   string
	}{
		{"aaaa", 2, both},
		{"BBBB", 1, "tallyvault treasury list"},
		{"cccc", 1, "which is not a disbursement that begins with cccc"},
		{"dddd", 1, "which is not a disbursement"},
		{"eeee", 1, "which is not a disbursement"},
		{"ffff --timeout 100ms", 1, "Offline, pass all 64 digits"},
		{"abc", 2, "at least the first 4"},
		{id("a") + "0", 2, "is not the ID"},
	} {
		var said strings.Builder
		status := Run(strings.Fields("tallyvault treasury rollback --reason r --api "+node.URL+" "+test.typed), strings.NewReader(""), &said, &said)
		if status != test.status || !strings.Contains(said.String(), test.want) {
			t.Errorf("%s: status %d, %s", test.typed, status, &said)
		}
	}
}
