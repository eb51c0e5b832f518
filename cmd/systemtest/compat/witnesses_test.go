//go:build system

package compat

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cluster/witness"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// startWitness starts a witness of the world's log, and returns the flag that names it.
func (w *world) startWitness(name string, mldsa bool) string {
	policy, err := proof.ParsePolicy([]byte(w.run(w.tv("policy get"))))
	must(w.t, err)
	seed := sha256.Sum256([]byte(name))
	s, err := witness.OpenServer(witness.ServerConfig{
		Dir: w.t.TempDir(), Name: name, Key: ed25519.NewKeyFromSeed(seed[:]), Clock: time.Now, Policies: []proof.PolicyFile{policy}, MLDSA: mldsa,
	})
	must(w.t, err)
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		lines, err := s.AddCheckpoint(body)
		if refusal, refused := errors.AsType[*witness.Refusal](err); refused {
			out.WriteHeader(refusal.Status)
			lines = fmt.Sprintln(refusal.Size)
		}
		_, _ = io.WriteString(out, lines)
	}))
	w.t.Cleanup(server.Close)
	return fmt.Sprintf(" --witness %s@%s", map[bool]string{false: s.Key(), true: s.MLDSAKey()}[mldsa], server.URL)
}

// usePostQuantumWitness requires two witnesses, of which the released programs can verify one.
func (w *world) usePostQuantumWitness() {
	w.run(w.tv("witness set --required 2" + w.startWitness("ed.example", false) + w.startWitness("pq.example", true) + admins))
}

// verifyWitnessed checks that the release demands the witness that it knows, in receipts that satisfy today's program too.
func (w *world) verifyWitnessed(released *world) {
	w.run(w.tv("policy get --only-witnesses --ml-dsa --out all-witnesses"))
	released.run(released.tv("policy get --only-witnesses --out witnesses"))
	released.run(released.tv("policy get --out witnessed.policy"))
	for _, file := range w.files("gate-*.tlog-proof") {
		w.expect("witness:ed.example, witness:pq.example", w.tv("receipt verify --genesis genesis.json --witnesses all-witnesses "+file))
		released.expect("witness:ed.example\n", released.tv("receipt verify --genesis genesis.json --witnesses witnesses "+file))
	}
	released.verifyInLibraries("--policy witnessed.policy", w.files("gate-*.tlog-proof"))
}
