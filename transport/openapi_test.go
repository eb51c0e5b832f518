package transport

import (
	"bytes"
	"encoding/json"
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/explain"
	"github.com/tallyvault/tallyvault/treasury"
)

var update = flag.Bool("update", false, "rewrite deploy/openapi.json, deploy/schemas and docs/metrics.md")

const documentFile = "../deploy/openapi.json"

// unconnected is a server without a node, which can still describe its API.
func unconnected() *Server {
	return newServer(Config{
		Limits: Limits{}.withDefaults(), Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry(),
	})
}

// Users generate clients from the committed document, so a change of the API must be
// visible in a review.
func TestOpenAPIIsCommitted(t *testing.T) {
	srv := unconnected()
	got, err := srv.Document()
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(documentFile, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(documentFile)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s differs from the code: run go test ./transport -run OpenAPI -update and look at the difference", documentFile)
	}
	var document struct {
		OpenAPI string `json:"openapi"`
		Paths   map[string]map[string]struct {
			OperationID string           `json:"operationId"`
			Responses   map[string]any   `json:"responses"`
			Security    []map[string]any `json:"security"`
		} `json:"paths"`
	}
	if err := json.Unmarshal(got, &document); err != nil {
		t.Fatal(err)
	}
	if document.OpenAPI != "3.1.0" {
		t.Errorf("openapi is %q", document.OpenAPI)
	}
	public := map[string]bool{
		"submit": true, "submit-batch": true, "nodes": true, "receipt": true, "receipt-proof": true, "proofs": true,
		"checkpoint": true, "tile": true, "policy": true, "genesis": true, "index": true, "openapi": true, "schemas": true, "schema": true, "reference": true,
		"events": true, "conditions": true, "asset": true, "receipt-list": true, "reader": true,
		"final-checkpoint": true, "witnesses": true, "add-checkpoint": true, "witnessed-checkpoint": true,
		"disbursement-submit": true, "disbursement-amend": true, "disbursement-open": true, "disbursement-vote": true, "disbursement-queue": true,
		"disbursement-execute": true, "disbursement-rollback": true, "disbursement-cancel": true, "disbursement-veto": true,
	}
	for path, methods := range document.Paths {
		for method, op := range methods {
			if _, ok := op.Responses["default"]; !ok {
				t.Errorf("%s %s documents no problem", method, path)
			}
			// An empty requirement means that no token is needed.
			free := slices.ContainsFunc(op.Security, func(r map[string]any) bool { return len(r) == 0 })
			if len(op.Security) == 0 || free != public[op.OperationID] {
				t.Errorf("%s %s (%s): security is %v", method, path, op.OperationID, op.Security)
			}
		}
	}
}

// The values listed in the document are exactly those that the code uses.
func TestOpenAPISetsAreComplete(t *testing.T) {
	receipts := []string{}
	for _, f := range fsm.ReceiptSpecs() {
		if f.Kind != api.KindReading { // its events are reading_closed and reading_rejected
			receipts = append(receipts, f.Kind)
		}
	}
	events := append([]string{api.EventAccepted, api.EventClosed, api.EventRejected, api.EventOutcome, api.EventUndecodable, api.EventCheckpoint}, receipts...)
	waits := []string{
		treasury.WaitOpening, treasury.WaitVotes, treasury.WaitFunds, treasury.WaitDependencies, treasury.WaitTimelock, treasury.WaitConfirmation,
		treasury.WaitWindow, treasury.WaitExecutor, treasury.WaitUnpause, treasury.WaitRetry,
		api.WaitQuorum, api.WaitSettlement, api.WaitEarlier, api.WaitReading, api.WaitFunds, api.WaitWindow, api.WaitFinality, api.WaitPayout, api.WaitDispute, api.WaitReadmission,
		api.WaitCeiling, api.WaitDelay, api.WaitPrices,
	}
	schemas := unconnected().api.OpenAPI().Components.Schemas.Map()
	documented := func(name, member string) (values []string) {
		for _, v := range schemas[name].Properties[member].Enum {
			values = append(values, v.(string))
		}
		return values
	}
	for name, c := range map[string]struct{ listed, made []string }{
		"kinds that are explained": {documented("Explanation", "kind"), explain.Kinds()},
		"reasons for waiting":      {documented("Wait", "for"), waits},
		"kinds of events":          {api.EventKinds(), events},
	} {
		listed, made := slices.Sorted(slices.Values(c.listed)), slices.Compact(slices.Sorted(slices.Values(c.made)))
		if !slices.Equal(listed, made) {
			t.Errorf("%s: the document lists\n%v\nthe code uses\n%v", name, listed, made)
		}
	}
}

const schemasDir = "../deploy/schemas"

// The schemas are committed too: one file each, and no outdated files.
func TestOpenAPISchemasAreCommitted(t *testing.T) {
	schemas, err := unconnected().Schemas()
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.RemoveAll(schemasDir); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(schemasDir, 0o755); err != nil {
			t.Fatal(err)
		}
		for name, text := range schemas {
			if err := os.WriteFile(filepath.Join(schemasDir, name+".json"), text, 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	const remedy = "run go test ./transport -run OpenAPI -update and look at the difference"
	files, err := os.ReadDir(schemasDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if _, known := schemas[strings.TrimSuffix(f.Name(), ".json")]; !known {
			t.Errorf("%s/%s is the schema of nothing: %s", schemasDir, f.Name(), remedy)
		}
	}
	for name, want := range schemas {
		got, err := os.ReadFile(filepath.Join(schemasDir, name+".json"))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s/%s.json differs from the code (%v): %s", schemasDir, name, err, remedy)
		}
	}
}
