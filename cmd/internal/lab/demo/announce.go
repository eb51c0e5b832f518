package demo

import (
	"bytes"
	"encoding/json"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// targetsFile lists the nodes' metrics in the format of Prometheus' file_sd_configs.
const targetsFile = "targets.json"

// target is one entry of targetsFile.
type target struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// announce shows the addresses of the nodes, and writes those of their metrics to a file.
func (c *committee) announce(config Config) error {
	config.Progress.Printf("three nodes are running:")
	var targets []target
	for _, m := range c.members {
		address := m.ops.Addr().String()
		config.Progress.Printf("  %s: API %s, metrics http://%s/metrics", m.name, m.url(), address)
		targets = append(targets, target{Targets: []string{address}, Labels: map[string]string{"instance": m.name}})
	}
	if config.Stay {
		config.Progress.Printf("look at them:")
		config.Progress.Command(c.asAdmin("tallyvault status"))
	}
	text, err := json.Marshal(targets)
	if err != nil {
		return err
	}
	return smallfile.Create(filepath.Join(c.dir, targetsFile), bytes.NewReader(text))
}

// asAdmin returns a command to copy, with the flags with which an admin reads the cluster.
func (c *committee) asAdmin(command string) string {
	return command + " --key " + phrase.Quote(filepath.Join(c.dir, "keys", admins[0]+".key")) + " --genesis " + phrase.Quote(c.File)
}
