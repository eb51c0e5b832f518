package client

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

func succeed[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestDeprecatedNames(t *testing.T) {
	text := succeed(keytext.FromSeed(keytext.Ed25519, [32]byte{1})).Text("sunny")
	path := filepath.Join(t.TempDir(), "sunny.key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	key := succeed(ReadKey(path))
	if !key.Equal(succeed(ParseKey(text))) {
		t.Error("ReadKey and ParseKey differ")
	}
	e := succeed(Signer{Key: key}.Reading(Reading{Market: "energy", Meter: "roof", MeasuredAt: time.Now()}, 1, time.Now(), time.Minute))
	if c, _ := fsm.FromEnvelope(e); c.Header().Lane != MeterLane("roof") {
		t.Errorf("the lane is %s", c.Header().Lane)
	}

	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/document":
			_, _ = io.WriteString(w, "text")
		case "/v1/policy":
			_ = json.NewEncoder(w).Encode(api.PolicyChain{Chain: string(proof.FormatChain(nil))})
		case "/silent":
			panic(http.ErrAbortHandler)
		default:
			_ = json.NewEncoder(w).Encode(api.Outcome{ID: e.Identity().String(), Accepted: true, Final: r.URL.Query().Get("wait") == "final"})
		}
	}))
	defer node.Close()
	config := Config{URLs: []string{node.URL}, CA: x509.NewCertPool(), OneRound: true}
	config.CA.AddCert(node.Certificate())
	c := succeed(Dial(config))
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := c.Open(ctx, "/silent", nil); !errors.Is(err, ErrUnavailable) || ctx.Err() != nil {
		t.Errorf("one round: %v", err)
	}
	document := succeed(c.Open(ctx, "/document", nil))
	defer document.Close()
	if got := string(succeed(io.ReadAll(document))); got != "text" || !succeed(c.Await(ctx, e.Identity())).Final {
		t.Errorf("read %q, or the outcome is not final", got)
	}

	const vectors = "../../deploy/examples/vectors/"
	c.config.Genesis = succeed(genesis.Parse(succeed(os.ReadFile(vectors + "genesis.json"))))
	var receipts struct{ Good, Bad []struct{ Name, File string } }
	if err := json.Unmarshal(succeed(os.ReadFile(vectors+"receipts.json")), &receipts); err != nil {
		t.Fatal(err)
	}
	for _, evidence := range []*Evidence{succeed(EvidenceOf(c.config.Genesis, "")), succeed(c.Evidence(ctx))} {
		p := succeed(evidence.Verify([]byte(receipts.Good[0].File)))
		if _, ok := p.Body.(*fsm.SettlementReceipt); !ok || p.Kind != fsm.KindSettlement || p.Leaf >= p.Size || len(p.Cosigners) != 2 {
			t.Errorf("proven: %+v", p)
		}
		for _, r := range append(receipts.Bad, receipts.Good...) {
			if _, err := evidence.Verify([]byte(r.File)); err == nil && (r.Name == "higher amount" || strings.Contains(r.Name, "header")) {
				t.Errorf("%s: verified", r.Name)
			}
		}
	}
}
