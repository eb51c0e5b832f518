package demo

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// Screen shows progress to people. Lines of steps stay. On a terminal, the running
// figures are one line below them that is redrawn; elsewhere they are printed every few
// seconds.
type Screen struct {
	Out      io.Writer
	Terminal bool

	mu    sync.Mutex
	drawn bool
	last  time.Time
}

// plainPause is the time between two lines of figures where nothing can be redrawn.
const plainPause = 5 * time.Second

// Printf prints a line that stays.
func (s *Screen) Printf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
	fmt.Fprintf(s.Out, "  "+format+"\n", args...) //nolint:errcheck // words for people
}

// Show replaces the line of figures.
func (s *Screen) Show(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.Terminal {
		if time.Since(s.last) >= plainPause {
			s.last = time.Now()
			fmt.Fprintf(s.Out, "  %s\n", line) //nolint:errcheck // words for people
		}
		return
	}
	s.clear()
	fmt.Fprint(s.Out, "  "+line) //nolint:errcheck // words for people
	s.drawn = true
}

func (s *Screen) clear() {
	if s.drawn {
		fmt.Fprint(s.Out, "\r\x1b[K") //nolint:errcheck // words for people
		s.drawn = false
	}
}
