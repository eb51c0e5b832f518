//go:build system

package transport_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
)

// A node reports the commands and reads that a key had no right to, and leaves out honest mistakes.
func TestSystemNodeReport(t *testing.T) {
	c := start(t, nil)
	c.World()
	s := &story{threeNodes: c, web: insecure(t)}
	build := func(who string, cmd any) envelope.Envelope {
		t.Helper()
		e, err := s.Signer(who).Build(cmd, "0", s.next(), time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	send := func(status int, lines ...[]byte) {
		t.Helper()
		path := "/v1/commands"
		if len(lines) > 1 {
			path += ":batch"
		}
		if response, text := s.do(t, http.MethodPost, s.Nodes[0].URL+path, "", bytes.Join(lines, []byte("\n"))); response.StatusCode != status {
			t.Errorf("%s: %s", response.Status, text)
		}
	}
	quality := fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}
	reading := func(meter string) *fsm.SubmitReading {
		return &fsm.SubmitReading{Market: energy, Meter: meter, Register: 1, MeasuredAt: base.UnixMilli(), Quality: quality}
	}

	// A signature that is not valid hides no others.
	hidden, err := s.Signer("windy").BuildThreshold(&fsm.Deposit{Account: "provider/windy", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: "mine"}, [16]byte{2}, time.Now(), time.Hour)
	if err == nil {
		hidden, err = s.Signer("ada").AddSignature(hidden)
	}
	if err != nil {
		t.Fatal(err)
	}
	hidden.Signatures = append(hidden.Signatures, envelope.Signature{KeyID: s.Signer("sunny").KeyID(), Sig: [64]byte{1}})
	send(403, hidden.JSON())

	byRole := build("ada", reading(meterA))
	send(403, byRole.JSON())
	send(200, byRole.JSON(), build("ada", &fsm.Veto{Reason: "no"}).JSON())
	send(422, build("windy", reading(meterA)).JSON())
	if response, _ := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/treasury/export", s.token(t, "windy"), nil); response.StatusCode != 403 {
		t.Errorf("the export for a provider: %s", response.Status)
	}
	send(200, build("sunny", &fsm.SubmitReadings{Market: energy, Quality: quality, Readings: []fsm.ReadingRow{
		{Meter: meterA, Register: 1, MeasuredAt: base.UnixMilli()}, {Meter: meterB, Register: 1, MeasuredAt: base.UnixMilli()},
	}}).JSON())
	draft := build("alice", &fsm.Propose{DisbursementBody: fsm.DisbursementBody{Title: "cable", Destination: "provider/sunny", Amount: fsm.Amount{Lo: 1}}})
	send(200, draft.JSON())
	logged := build("bob", &fsm.Open{Disbursement: draft.Identity()})
	send(403, logged.JSON())

	// Nobody can accuse others: these repeat a command, or lack the key.
	send(403, logged.JSON())
	forged := build("ada", reading(meterA))
	forged.Signatures[0].Sig[3] ^= 1
	send(403, forged.JSON())
	// Honest mistakes.
	send(422, build("windy", reading("unknown")).JSON())
	alone, err := s.Signer("alice").BuildThreshold(&fsm.Deposit{Account: "payer/city", Asset: "BLOCK", Amount: fsm.Amount{Lo: 1}, Reference: "alone"}, [16]byte{1}, time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	send(403, alone.JSON())
	if response, _ := s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/pending", s.token(t, "windy"), nil); response.StatusCode != 403 {
		t.Errorf("what waits for signatures, as a provider: %s", response.Status)
	}

	var report api.NodeReport
	s.get(t, "/v1/node-report", nil, &report)
	want := map[string]api.Violation{
		"ada":   {Command: "veto", Code: "Unauthorized", Count: 3},
		"windy": {Command: "treasury-export", Code: "Unauthorized", Count: 3},
		"sunny": {Command: "submit_readings", Code: "MeterMismatch", Count: 1},
		"bob":   {Command: "open", Code: "Unauthorized", Count: 1},
	}
	for _, got := range report.Violations.Newest {
		if w := want[got.Principal]; got.Command != w.Command || got.Code != w.Code || got.Count != w.Count || got.Key != s.Signer(got.Principal).KeyID().String() {
			t.Errorf("%+v, want %+v", got, w)
		}
	}
	if v := report.Violations; v.Count != 8 || len(v.Newest) != len(want) || v.Since != report.StartedAt {
		t.Errorf("%+v", v)
	}
	s.checkOwnReport(t, report)
}

// checkOwnReport checks the parts that do not depend on clients, and that another node counts its own clients.
func (s *story) checkOwnReport(t *testing.T, report api.NodeReport) {
	t.Helper()
	path, err := os.Executable()
	program, failed := os.ReadFile(path)
	if errors.Join(err, failed) != nil {
		t.Fatal(err, failed)
	}
	if sum := sha256.Sum256(program); report.Program != hex.EncodeToString(sum[:]) || report.Version != "test" || report.Node != s.Nodes[0].Name {
		t.Errorf("program %s, version %s of %s", report.Program, report.Version, report.Node)
	}
	s.Until("an audit of the ledger and a proven receipt", func() bool {
		s.do(t, http.MethodGet, s.Nodes[0].URL+"/v1/receipts/1.tlog-proof?wait=final", s.token(t, "ada"), nil)
		s.get(t, "/v1/node-report", nil, &report)
		return report.LedgerAudits.Balanced > 0 && report.ReceiptChecks.Proved > 0
	})
	if a := report.LedgerAudits; a.Failed != 0 || a.NewestAt < report.StartedAt || a.NewestAt > report.At || report.ReceiptChecks.Failed != 0 {
		t.Errorf("%+v, %+v", a, report.ReceiptChecks)
	}
	var other api.NodeReport
	if err := s.Client("ada", 1).Get(s.Context(), "/v1/node-report", nil, &other); err != nil || other.Violations.Count != 0 {
		t.Errorf("another node: %+v, %v", other.Violations, err)
	}
}
