//go:build system && linux

package faults

import (
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/transport/api"
)

// Each script builds a library's package from $SOURCE, and installs it in the current directory, without a registry.
// The example then finds no other copy of the library.
var installations = map[string]struct{ script, example, program string }{
	"python": {
		script: `/usr/bin/python3 -m build --no-isolation --outdir . "$SOURCE"
			/usr/bin/python3 -m venv --system-site-packages venv
			venv/bin/pip install --no-index tallyvault-*.whl
			venv/bin/python -c 'from tallyvault_api import connect'
			cp "$SOURCE/example.py" .`,
		example: "venv/bin/python example.py",
		program: "venv/bin/tallyvault-gateway",
	},
	"nodejs": {
		script: `export npm_config_cache="$SOURCE/cache" npm_config_offline=true
			npm init --yes
			npm install --no-audit --install-links "$SOURCE"
			node --input-type=module -e 'import { connect } from "tallyvault/api"'
			test -s node_modules/tallyvault/types/tallyvault.d.mts
			test -s node_modules/tallyvault/types/api.d.mts
			cp node_modules/tallyvault/example.mjs .`,
		example: "node example.mjs",
		program: "node_modules/.bin/tallyvault-gateway",
	},
}

// The example of each library delivers a reading through the installed package.
func TestInstalledLibraries(t *testing.T) {
	requireFull(t)
	if exec.Command("sh", "-c", `/usr/bin/python3 -c "import build, ensurepip, setuptools, wheel" && command -v npm`).Run() != nil {
		t.Skip("SKIPPED: no tools to build packages; step_libraries in .ci/steps lists them")
	}
	d := newDrill(t, 1)
	for _, p := range d.programs {
		t.Run(p.name, func(t *testing.T) {
			installation, source, project := installations[p.name], t.TempDir(), t.TempDir()
			if err := os.CopyFS(source, os.DirFS("../../../deploy/examples/"+p.name)); err != nil {
				t.Fatal(err)
			}
			run := func(script string, args ...string) string {
				t.Helper()
				cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
				cmd.Dir = project
				cmd.Env = append(cmd.Environ(), "SOURCE="+source, "PYTHONPATH=")
				out, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%s: %v\n%s", script, err, out)
				}
				return string(out)
			}
			run(installation.script + "\n" + `rm -r "$SOURCE"`)
			run(installation.example+` "$@"`, d.committee.File, p.key, p.meters[0], "1200000")
			if out := run(installation.program + " show"); !strings.Contains(out, "accepted") {
				t.Errorf("%s show: %s", filepath.Base(installation.program), out)
			}

			var list api.Readings
			if err := d.watchers[0].Get(t.Context(), string(api.GetReadings), url.Values{"market": {market}}, &list); err != nil {
				t.Fatal(err)
			}
			for _, r := range list.Readings {
				if r.Meter == p.meters[0] && r.Register != nil && *r.Register == 1200000 {
					return
				}
			}
			t.Errorf("the node lacks the reading of %s: %+v", p.meters[0], list.Readings)
		})
	}
}
