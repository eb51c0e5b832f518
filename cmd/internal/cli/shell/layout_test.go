package shell

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
)

func TestALayoutFitsTheTerminalWithWholeSamples(t *testing.T) {
	samples := []string{"2026-06-01 10:00:00", "2026-06-01 11:00:00", "2026-06-01 12:00:00"}
	screen := doubt.Screen{Layout: doubt.Layout{Columns: []doubt.Column{{Title: "Start of the interval", Role: "time", Samples: samples}}}}
	for _, width := range []terminal.Width{80, 120} {
		if text := layoutText(screen, width); !width.Fits(text) || !strings.Contains(text, strings.Join(samples, " | ")) {
			t.Errorf("%d columns:%s", width, text)
		}
	}
}
