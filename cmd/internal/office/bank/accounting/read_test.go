package accounting

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/api"
)

// TestReadExport reads an export without its longest lists, and rejects truncated ones.
func TestReadExport(t *testing.T) {
	whole := exportOf(t, "2026-12-24", autumn()...)
	whole.Format = api.ExportFormat
	whole.Disbursements = make([]api.ExportedDisbursement, 3)
	whole.Withdrawals = make([]api.Withdrawal, 2)
	text, err := json.Marshal(whole)
	if err != nil {
		t.Fatal(err)
	}
	e, err := ReadExport(strings.NewReader(string(text)))
	if err != nil || len(e.Accounts) != len(whole.Accounts) || e.Leaves != whole.Leaves || e.Index != whole.Index || e.Disbursements != nil || e.Withdrawals != nil {
		t.Errorf("%+v, %v", e, err)
	}
	for n := range text {
		if _, err := ReadExport(strings.NewReader(string(text[:n]))); err == nil {
			t.Fatalf("the truncated export %s was accepted", text[:n])
		}
	}
	for _, bad := range []string{`[]`, `{"format":"another"}`, `{"disbursements":{}}`, `{"accounts":5}`, `null`} {
		if _, err := ReadExport(strings.NewReader(bad)); err == nil {
			t.Errorf("%s was accepted as an export", bad)
		}
	}
}

func TestExportOfNewerRelease(t *testing.T) {
	if _, err := ReadExport(strings.NewReader(`{"format": "tallyvault treasury export v2", "receipts": 7}`)); !format.IsNewer(err) {
		t.Errorf("got %v", err)
	}
}
