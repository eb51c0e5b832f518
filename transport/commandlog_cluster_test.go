//go:build system

package transport_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport"
)

// logLines receives the lines of a log.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// commandLog: each line about a command names it, also the line about its request.
func (s *story) commandLog(t *testing.T) {
	lines := make(logLines, 100)
	log := slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelDebug}))
	u := s.another(t, transport.Config{Logger: log}, nil).url
	for len(lines) > 0 {
		<-lines // about the opening
	}
	for _, c := range []struct {
		command any
		first   string
	}{
		{&fsm.Propose{DisbursementBody: fsm.DisbursementBody{Title: "log", Destination: "provider/sunny", Amount: fsm.Amount{Lo: 1}}}, "executed a command"},
		{&fsm.Veto{Reason: "no such payment"}, "refused a command"},
	} {
		body, id := s.sign(t, "alice", "9", c.command)
		s.do(t, http.MethodPost, u+"/v1/commands", "", body)
		for _, message := range []string{c.first, "request"} {
			if line := <-lines; !strings.Contains(line, message) || !strings.Contains(line, " identity="+id+" method=") {
				t.Errorf("%T: want %q about %s: %s", c.command, message, id, line)
			}
		}
	}
}
