package cluster

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// A member that sends Raft more than an honest one is named, although the peer port ends the connection before Raft gets
// the message.
func TestOversizedMessagesAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		c := newCommitteeInMemory(t, 5, func(config *Config) {
			if strings.HasSuffix(config.Dir, "n0") {
				config.Registry = registry
			}
		}).startAll()
		a := c.attacker()
		conn, err := a.port.Raft().Dial(raft.ServerAddress(c.members[0].Name()), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, "\x00\x81\xa7Entries\xdd\xff\xff\xff\xff") // four billion entries
		_, _ = io.Copy(io.Discard, conn)
		_ = conn.Close()
		if suspects := c.members[0].alarms.suspects(); !slices.Equal(suspects, []string{c.hostile}) {
			t.Errorf("it suspects %v", suspects)
		}
		if got := misconduct(t, registry, c.hostile); got != 1 {
			t.Errorf("%v messages are counted", got)
		}
	})
}
