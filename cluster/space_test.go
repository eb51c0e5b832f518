package cluster

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// A node takes the free space that a test gives it, and warns of that.
func TestGivenFreeSpaceIsLogged(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for percent, given := range map[string]bool{"7": true, "": false} {
		t.Setenv(testdisk.Variable, percent)
		var log strings.Builder
		n := &Node{config: Config{Dir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(&log, nil))}}
		n.watchSpace(ended)
		if strings.Contains(log.String(), testdisk.Variable) != given {
			t.Errorf("with %q percent the log is %q", percent, log.String())
		}
		if given && n.Space().Free != 7<<30 {
			t.Errorf("the node has %+v", n.Space())
		}
	}
}
