package signing

import (
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// The list names the next step, and takes none itself.
func TestPendingText(t *testing.T) {
	for name, tt := range map[string]struct {
		reader string
		signed []string
		want   string
		next   bool
	}{
		"one is missing":         {"ben", []string{"ann"}, "waits for 1 more admin", true},
		"the reader has signed":  {"ann", []string{"ann"}, "waits for 1 more admin", false},
		"complete":               {"ann", []string{"ann", "ben"}, "has all signatures", true},
		"complete, and declined": {"cleo", []string{"ann", "ben"}, "has all signatures", false},
	} {
		p := client.Pending{Signers: tt.signed, Required: 2, Declined: []client.Declined{{Principal: "cleo"}}, Expires: time.Now().Add(time.Hour)}
		text := pendingRow{Signed: tt.signed, Missing: p.Missing()}.text([]client.Pending{p}, client.Inbox{Reader: tt.reader, MaySign: true}, terminal.None)
		if !strings.Contains(text, tt.want) || strings.Contains(text, "Next: tallyvault command approve") != tt.next {
			t.Errorf("%s: %s", name, text)
		}
	}
}

// postedMeters returns a registration that one admin has signed, as a node has it.
func postedMeters(t *testing.T, meters int, issued time.Time) api.PendingCommand {
	b := &fsm.RegisterMeters{Market: "energy"}
	for i := range meters {
		b.Meters = append(b.Meters, fsm.MeterRow{Meter: fmt.Sprintf("roof-%03d", i), Provider: "pv", Payer: "city", Capacity: 1000, IntervalMs: 900_000})
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	e, err := command.Signer{Key: key}.BuildThreshold(b, [16]byte{byte(meters)}, issued, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	text := api.EnvelopeOf(e)
	return api.PendingCommand{
		ID: e.Identity().String(), Name: "register_meters", PayloadType: text.PayloadType, Payload: text.Payload, Size: uint32(len(e.Payload)),
		IssuedAt: issued.UnixMilli(), ExpiresAt: issued.Add(time.Hour).UnixMilli(), Required: 2,
		Signed: []api.Approval{{Signature: text.Signatures[0], Principal: "ann", PublicKey: hex.EncodeToString(key[ed25519.SeedSize:])}},
	}
}

func TestReadGroupsLeavesLongPayloadsAtTheNode(t *testing.T) {
	short := postedMeters(t, 20, time.Now().Add(-time.Minute))
	long := postedMeters(t, 200, time.Now())
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page := api.PendingCommands{Reader: "ben", MaySign: true, Commands: []api.PendingCommand{short}}
		if r.URL.Query().Has("max_payload") {
			page.Commands = append(page.Commands, long)
			page.Commands[0].Payload = ""
			page.Commands[1].Payload = ""
		} else if r.URL.Path == string(api.GetPending) && r.URL.Query().Get("id") != short.ID {
			t.Errorf("the request %s", r.URL)
		}
		_ = json.NewEncoder(w).Encode(page)
	}))
	defer server.Close()
	authority := x509.NewCertPool()
	authority.AddCert(server.Certificate())
	node, err := client.Dial(client.Config{URLs: []string{server.URL}, CA: authority, NoRetry: true})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	groups, failed, err := ReadGroups(t.Context(), node, words.Describer{})
	if err != nil || len(failed) > 0 || len(groups) != 2 {
		t.Fatalf("%+v, %v, %v", groups, failed, err)
	}
	for i, want := range []struct{ id, does string }{{short.ID, "20 meters"}, {long.ID, "1 command with "}} {
		if g := groups[i]; g.ID != want.id || !g.Waits || !strings.Contains(strings.Join(g.Does, " "), want.does) {
			t.Errorf("want %+v, got %+v", want, g)
		}
	}
}
