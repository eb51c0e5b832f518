package demo

import (
	"strings"
	"testing"
	"unicode/utf8"
)

const figures = "readings: 12345 sent, 12340 accepted, 5 refused · settled 12000 · height 600 · leader node-b"

// One screen gets all widths, as a window does that is resized.
func TestFiguresFitEveryWidth(t *testing.T) {
	var out strings.Builder
	width := 0
	screen := &Screen{out: &out, width: func() int { return width }}
	for width = 1; width < 200; width++ {
		out.Reset()
		screen.Show(figures)
		line := strings.TrimPrefix(out.String(), "\r\x1b[K")
		wholeWords := strings.HasPrefix(margin+figures+" ", line+" ")
		if utf8.RuneCountInString(line) >= width || !wholeWords || width >= 80 && !strings.Contains(line, "settled 12000") {
			t.Errorf("in %d columns: %q", width, line)
		}
	}
}

func TestScreenWrapsTextAndNoCommand(t *testing.T) {
	for width, want := range map[int]string{
		20: "  three nodes are\n    running now\n    tallyvault status --key 'a  b.key'\n",
		0:  "  three nodes are running now\n    tallyvault status --key 'a  b.key'\n",
	} {
		var out strings.Builder
		screen := &Screen{out: &out, width: func() int { return width }}
		screen.Printf("three nodes are running now")
		screen.Command("tallyvault status --key 'a  b.key'")
		if out.String() != want {
			t.Errorf("in %d columns: %q, want %q", width, out.String(), want)
		}
	}
}
