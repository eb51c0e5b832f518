package status

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Escape sequences: move the cursor to the upper left corner, clear the rest of the line,
// clear the screen below the cursor.
const (
	toTop      = "\x1b[H"
	clearRight = "\x1b[K"
	clearBelow = "\x1b[J"
)

// draw replaces the previous screen. Without a terminal it appends.
func (p *statusPoller) draw(out clusterStatus, first bool) error {
	if p.c.Bool("json") {
		line, err := json.Marshal(out)
		if err != nil {
			return fmt.Errorf("writing the result: %w", err)
		}
		return shell.Printf(p.c, "%s\n", line)
	}
	now := time.Now()
	width, height, onTerminal := terminal.Size(p.c.App.Writer)
	if !onTerminal {
		text := out.screen(now, terminal.None)
		if !first {
			text = "\n" + text
		}
		return shell.Printf(p.c, "%s", text)
	}
	footer := fmt.Sprintf("every %s, last %s; stop with Ctrl-C", p.c.Duration("every"), now.UTC().Format("15:04:05 UTC"))
	if first {
		if err := shell.WriteResult(p.c, toTop+clearBelow); err != nil {
			return err
		}
	}
	layout := func(w terminal.Width) string {
		return w.Fold(phrase.Escape(shell.ForOutput(p.c, out.screen(now, w)) + "\n" + footer))
	}
	text := layout(width)
	if strings.Count(text, "\n")+1 >= height { // folded lines would push the nodes off the screen
		text = layout(terminal.None)
	}
	return shell.WriteResult(p.c, frame(text, int(width), height))
}

// frame makes text overwrite the previous frame. It truncates lines at the width of the
// terminal, because a wrapped line would shift the rest.
func frame(text string, width, height int) string {
	lines := strings.Split(text, "\n")
	if len(lines) >= height && height > 1 {
		lines = lines[:height-1]
	}
	var b strings.Builder
	b.WriteString(toTop)
	for _, line := range lines {
		b.WriteString(cut(line, width) + clearRight + "\n")
	}
	b.WriteString(clearBelow)
	return b.String()
}

func cut(line string, width int) string {
	if width < 1 || utf8.RuneCountInString(line) <= width {
		return line
	}
	return string([]rune(line)[:width-1]) + "…"
}
