//go:build system

package compat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// The gateways and verifiers of a release work unchanged with a cluster that today's program has founded.
// In world.sh, each of the three gateways sends readings and follows them until they are paid.
func TestReleasedClients(t *testing.T) {
	t.Parallel()
	for _, commit := range compatibleReleases(t) {
		t.Run(commit, func(t *testing.T) {
			released := toolsOf(t, commit)
			archive := filepath.Join(t.TempDir(), "world.tar.gz")
			toolset{released.source, rig.Program(), released.gateway}.script(t, clientPorts, "world.sh", archive)

			w := openWorld(t, archive, released)
			w.checkOutboxes()
			must(t, os.RemoveAll(w.path("config"))) // a verifier has none of the operator's settings
			w.checkReceipts()
		})
	}
}
