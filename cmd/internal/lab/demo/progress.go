package demo

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
)

// Screen shows progress to people. Lines of steps stay. On a terminal, they are wrapped at its width, and
// the running figures are one line below them that is redrawn; elsewhere those are printed every few seconds.
type Screen struct {
	out io.Writer
	// width returns the present number of columns. It is 0 if out is no terminal, or one of unknown size.
	width func() int

	mu    sync.Mutex
	drawn bool
	last  time.Time
}

const (
	// plainPause is the time between two lines of figures where nothing can be redrawn.
	plainPause = 5 * time.Second
	margin     = "  "
	// figureSeparator stands between the parts of a line of figures. The most important part comes first.
	figureSeparator = " · "
)

// NewScreen returns a screen that writes to out.
func NewScreen(out io.Writer) *Screen {
	width := func() int {
		if os.Getenv("TERM") == "dumb" { // it cannot redraw
			return 0
		}
		return int(terminal.WidthOf(out))
	}
	return &Screen{out: out, width: width}
}

// Printf prints a line that stays.
func (s *Screen) Printf(format string, args ...any) {
	s.paragraph(margin + fmt.Sprintf(format, args...))
}

// Command prints a command to copy. It stays one line, which only the terminal may fold.
func (s *Screen) Command(line string) {
	s.write(margin + margin + line + "\n")
}

// paragraph prints a line, and wraps it below its own indent if it is too long.
func (s *Screen) paragraph(line string) {
	s.write(terminal.Width(s.width()).Fold(line) + "\n")
}

func (s *Screen) write(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replaceFigures(text)
}

// Show replaces the line of figures.
func (s *Screen) Show(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch width := s.width(); {
	case width > 0:
		// A line that reaches the last column can wrap, and each redraw would then leave a row behind.
		s.replaceFigures(fit(margin+line, width-1))
		s.drawn = true
	case time.Since(s.last) >= plainPause:
		s.last = time.Now()
		s.replaceFigures(margin + line + "\n")
	}
}

// Clear removes the line of figures, so that the shell's prompt or an error begins a line.
func (s *Screen) Clear() { s.write("") }

func (s *Screen) replaceFigures(text string) {
	if s.drawn {
		text = "\r\x1b[K" + text
		s.drawn = false
	}
	fmt.Fprint(s.out, text) //nolint:errcheck // words for people
}

// fit shortens a line of figures to a width. It drops parts from the end, and then words, so that it cuts no number.
func fit(line string, width int) string {
	for utf8.RuneCountInString(line) > width {
		end := strings.LastIndex(line, figureSeparator)
		if end < 0 {
			end = max(0, strings.LastIndex(line, " "))
		}
		line = line[:end]
	}
	return line
}
