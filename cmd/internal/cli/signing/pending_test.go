package signing

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/terminal"
	"github.com/tallyvault/tallyvault/transport/client"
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
		text := pendingRow{Signed: tt.signed, Missing: p.Missing()}.text(p, client.Inbox{Reader: tt.reader, MaySign: true}, terminal.None)
		if !strings.Contains(text, tt.want) || strings.Contains(text, "Next: tallyvault command approve") != tt.next {
			t.Errorf("%s: %s", name, text)
		}
	}
}
