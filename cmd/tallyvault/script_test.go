//go:build system

package main

import (
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallyvault/tallyvault/cmd/internal/lab/script"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/testdisk"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/explorer"
)

// The scripts that start nodes or need other programs are in cmd/systemtest/scripts.
func TestSystemScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                script.With(script.Commands{"swallower": swallower, "vectors": vectors, "older": older}),
		Setup: func(e *testscript.Env) error {
			e.Setenv("XDG_CONFIG_HOME", e.WorkDir+"/.config")
			e.Setenv("HOME", e.WorkDir) // macOS has the configuration directory there
			e.Vars = testdisk.PassOn(e.Vars)
			return nil
		},
	})
}

// vectors: writes files of deploy/examples/vectors for receipt verify, and sets $HASH to the
// hash of their genesis. broken.json is a policy chain that ends with another policy.
func vectors(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: vectors")
	}
	read := func(name string) []byte {
		text, err := os.ReadFile(filepath.Join(repository, "deploy/examples/vectors", name))
		ts.Check(err)
		return text
	}
	write := func(name, text string) { ts.Check(os.WriteFile(ts.MkAbs(name), []byte(text), 0o644)) }
	var receipts struct{ Good []struct{ File string } }
	ts.Check(json.Unmarshal(read("receipts.json"), &receipts))
	write("settlement.tlog-proof", receipts.Good[0].File)
	write("baseline.tlog-proof", receipts.Good[1].File)
	policy := string(read("policy"))
	write("policy", policy)
	g, err := genesis.Parse(read("genesis.json"))
	ts.Check(err)
	chain := api.PolicyChain{Genesis: g.Envelope.JSON(), Hash: hex.EncodeToString(g.Hash[:]), Chain: string(proof.FormatChain(nil)), Policy: policy}
	for name, policy := range map[string]string{"chain.json": policy, "broken.json": strings.Replace(policy, "committee 2", "committee 1", 1)} {
		chain.Policy = policy
		text, err := json.Marshal(chain)
		ts.Check(err)
		write(name, string(text))
	}
	ts.Setenv("HASH", chain.Hash)
	page, err := explorer.Paper{Cluster: "demo", Leaf: "16", Proof: receipts.Good[0].File, Policy: "another policy", Symbol: "EUR", Digits: 2}.HTML()
	ts.Check(err)
	write("settlement.html", string(page))
}

// older: copies the stored files of release e62c18a4 into the directory old.
func older(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: older")
	}
	ts.Check(os.CopyFS(ts.MkAbs("old"), os.DirFS(filepath.Join(repository, "internal/e62c18a4/testdata"))))
}

// swallower NAME: sets a variable to the URL of a server that reads commands and never
// answers. Programs started by the script trust its certificate.
func swallower(ts *testscript.TestScript, neg bool, args []string) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	ts.Defer(server.Close)
	ca := filepath.Join(ts.MkAbs("."), "ca.pem")
	block := &pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}
	ts.Check(os.WriteFile(ca, pem.EncodeToMemory(block), 0o644))
	ts.Setenv("SSL_CERT_FILE", ca)
	ts.Setenv(args[0], server.URL)
}
