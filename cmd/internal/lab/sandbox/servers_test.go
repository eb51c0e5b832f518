package sandbox

import (
	"strings"
	"testing"
)

func TestEachFailedServerIsNamed(t *testing.T) {
	var servers Servers
	err := servers.notStarted([]*server{{name: "olga"}, {name: "omar"}})
	if err == nil || !strings.Contains(err.Error(), "logs/olga.log") || !strings.Contains(err.Error(), "logs/omar.log") {
		t.Error(err)
	}
	if err := servers.notStarted(nil); err != nil {
		t.Error(err)
	}
}
