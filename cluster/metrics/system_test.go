//go:build system

package metrics

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// measured finds the keys in the source of the Raft library. Keys that end with a variable belong to names that
// this program has switched off.
var measured = regexp.MustCompile(`(?:metrics\.(?:IncrCounter|SetGauge|AddSample|MeasureSince)(?:WithLabels)?|newSaturationMetric)\(\[\]string\{((?:"\w+"(?:, )?)+)\}`)

// The list of the Raft library's metrics is that of the version in use.
func TestSystemRaftMetrics(t *testing.T) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/hashicorp/raft").Output()
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no source in %s: %v", dir, err)
	}
	want := map[string]bool{"raft.leader.oldestLogAge": true} // put together from two parts
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range measured.FindAllSubmatch(source, -1) {
			want[strings.NewReplacer(`"`, "", ", ", ".").Replace(string(key[1]))] = true
		}
	}
	listed := maps.Clone(raftMetrics.counters)
	maps.Copy(listed, raftMetrics.gauges)
	maps.Copy(listed, raftMetrics.samples)
	if got, want := slices.Sorted(maps.Keys(listed)), slices.Sorted(maps.Keys(want)); !slices.Equal(got, want) {
		t.Errorf("the list has\n%v\nand the library\n%v", got, want)
	}
}
