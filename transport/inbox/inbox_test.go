package inbox

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// A damaged file costs one command, which the other nodes have too.
func TestOpenLeavesOutDamage(t *testing.T) {
	dir, key := t.TempDir(), ed25519.NewKeyFromSeed(make([]byte, 32))
	signer := command.Signer{Key: key, Cluster: [16]byte{7}}
	e, err := signer.BuildThreshold(&fsm.Unpause{Scope: "all"}, [16]byte{1}, time.UnixMilli(1_800_000_000_000), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	parsed, refusal := fsm.FromEnvelope(e)
	if refusal != nil {
		t.Fatal(refusal)
	}
	declined := api.Declined{Cluster: [16]byte{7}, Command: e.Identity(), Reason: "not yet", At: 1}.Sign(key)
	whole := &item{poster: "ann", postedAt: 5, command: parsed, declined: []envelope.Envelope{declined}}
	if err := whole.write(dir); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(fileOf(dir, parsed.Identity()))
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"cut short": string(text[:len(text)/2]), "empty": "", "of another command": string(text),
		"unsigned": strings.Replace(string(text), `"signatures":[{`, `"signatures":[],"x":[{`, 1), "long": strings.Repeat(" ", maxFile+1),
	} {
		if err := os.WriteFile(filepath.Join(dir, name+suffix), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b, err := Open(dir, slog.New(slog.DiscardHandler))
	if err != nil || len(b.items) != 1 {
		t.Fatalf("%d commands, %v", len(b.items), err)
	}
	if read := b.items[parsed.Identity()]; read.poster != "ann" || read.postedAt != 5 || read.size() != whole.size() || len(read.declined) != 1 {
		t.Errorf("read %+v", read)
	}
	if faults := b.storage.List(); len(faults) != 1 || faults[0].Over {
		t.Errorf("faults: %+v", faults)
	}
}

func TestItemOfNewerRelease(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a"+suffix), []byte(`{"version": 2}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir, slog.New(slog.DiscardHandler)); !format.IsNewer(err) {
		t.Errorf("got %v", err)
	}
}
