package witness

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	formats "github.com/transparency-dev/formats/note"
	"golang.org/x/mod/sumdb/note"
)

// litewitness signs only with Ed25519. So the signer and the verifier of transparency-dev/formats, whose ML-DSA is
// not circl's, stand in for a post-quantum witness.
func TestMLDSA(t *testing.T) {
	if *program == "" {
		t.Skip("SKIPPED: -program names no binary")
	}
	r := rig{t, t.TempDir()}
	addresses := r.addresses(6)
	logSigner, logKey, err := note.GenerateKey(nil, "log.example")
	r.check(err)
	r.check(os.WriteFile(r.path("other.policy"), []byte("log "+logKey+"\nquorum none\n"), 0o600))
	r.startCluster(addresses, "--witness-for other.policy --witness-ml-dsa")
	r.checkTheirCosignature()

	// Now the node is the witness.
	var list struct {
		AsWitness struct {
			URL string
			Key string `json:"ml_dsa_key"`
		} `json:"as_witness"`
	}
	r.check(json.Unmarshal(r.run("witness list --json --genesis genesis.json"), &list))
	signer, err := note.NewSigner(logSigner)
	r.check(err)
	signed, err := note.Sign(&note.Note{Text: "log.example\n7\nCsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=\n"}, signer)
	r.check(err)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} //nolint:gosec // the answers are signed
	lines := r.body(client.Post(list.AsWitness.URL+"/add-checkpoint", "", strings.NewReader("old 0\n\n"+string(signed))))
	shown := r.body(client.Get(fmt.Sprintf("%s/%x/checkpoint", list.AsWitness.URL, sha256.Sum256([]byte("log.example")))))
	verifier, err := formats.NewMLDSAVerifier(list.AsWitness.Key)
	r.check(err)
	if _, err := note.Open(shown, note.VerifierList(verifier)); err != nil || !bytes.Equal(shown, append(signed, lines...)) {
		t.Errorf("%v\n%s", err, shown)
	}
}

func (r rig) body(answer *http.Response, err error) []byte {
	r.Helper()
	r.check(err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		r.Fatalf("%s: %s %v", answer.Status, body, err)
	}
	return body
}

// checkTheirCosignature lets the cluster require a witness that signs with the other library, and verifies a receipt.
func (r rig) checkTheirCosignature() {
	private, public, err := formats.GenerateMLDSAKey("pq.example")
	r.check(err)
	signer, err := formats.NewMLDSASigner(private)
	r.check(err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		text := strings.Split(string(body), "\n\n")[1] + "\n"
		signed, _ := note.Sign(&note.Note{Text: text}, signer)
		_, _ = w.Write(bytes.TrimPrefix(signed, []byte(text+"\n")))
	}))
	r.Cleanup(server.Close)
	r.run("rules raise --submit --yes" + asAdmin)
	r.eventually(func() error {
		return r.command(*program, fmt.Sprintf("witness set --witness %s@%s --required 1 --submit --yes", public, server.URL)+asAdmin).Run()
	})
	var deposit struct{ Receipts []json.Number }
	r.check(json.Unmarshal(r.run("deposit --account treasury --amount 1.00 --reference one --submit --yes --json"+asAdmin), &deposit))
	r.run("receipt get --out r.tlog-proof " + deposit.Receipts[0].String() + asAdmin)
	r.check(os.WriteFile(r.path("witnesses"), []byte("witness pq "+public+"\nquorum pq\n"), 0o600))
	if out := r.run("receipt verify r.tlog-proof --genesis genesis.json --witnesses witnesses"); !bytes.Contains(out, []byte(", pq\n")) {
		r.Errorf("%s", out)
	}
}
