package status

import (
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Scripts find the leader with awk '$2 == "leader"'. The names of the nodes decide where a sentence is folded.
func TestNoSentenceReadsAsTheRowOfALeader(t *testing.T) {
	for _, ending := range []string{"2 nodes and a leader are needed.", "there is no leader", "the leader is not ready yet"} {
		for length := range 110 {
			sentence := strings.Repeat("n", length+1) + " " + ending
			s := clusterOf([]*nodeStatus{answered("node-a", 3, cutOff)}, false)
			s.Worries, s.Conditions = []string{sentence}, []api.Condition{{Sentence: sentence}}
			text := s.screen(time.UnixMilli(0), terminal.None)
			for line := range strings.Lines(text) {
				if fields := strings.Fields(line); len(fields) > 1 && fields[1] == "leader" {
					t.Fatalf("%q reads as a row in:\n%s", line, text)
				}
			}
			if strings.Count(strings.Join(strings.Fields(text), " "), sentence) != 2 {
				t.Fatalf("%q has changed in:\n%s", sentence, text)
			}
		}
	}
}
