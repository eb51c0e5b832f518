//go:build system && linux

package crashes

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
)

// A crash has all that remains if every node is killed just before one step.
type crash struct {
	phase, node, kind string
	files             files // of all nodes
	facts
}

// A phase is a part of a committee's life in which one node is watched.
type phase struct {
	name, node string
	// expected are the kinds of steps that the node must make. Each is a crash in this phase, also if an earlier one had it.
	expected []string
	large    bool // the directories are too large for a crash at every step
}

// A recorder sees all steps of a committee's nodes, one at a time, and makes crashes of them.
type recorder struct {
	t       *testing.T
	root    string      // has the directories of the nodes
	crashed func(crash) // must not block

	mu      sync.Mutex
	phase   phase
	facts   facts
	before  func(node, kind string) // if set, it runs before each step
	seen    map[string]bool         // the kinds of the watched node's steps in this phase
	known   map[string]bool         // the kinds of all phases that have a crash
	spare   map[string]crash        // for each kind that only other nodes than the watched one have made
	first   map[[2]string]crash     // by phase and expected kind
	renamed map[string]string       // the last change of a name in each directory since its sync
	last    files                   // of the watched node, in its last crash
}

func newRecorder(t *testing.T, root string, crashed func(crash)) *recorder {
	return &recorder{
		t: t, root: root, crashed: crashed,
		known: map[string]bool{}, spare: map[string]crash{}, first: map[[2]string]crash{}, renamed: map[string]string{},
	}
}

// variable matches the parts of names that differ between two steps of a kind.
var variable = regexp.MustCompile(`\d+-\d+-[0-9a-f]+|[0-9a-f]{16,}|\d{3,}|new-\w+`)

// hold lets a call proceed, after it has copied the directories if necessary.
func (r *recorder) hold(c call, proceed func()) {
	below, inside := strings.CutPrefix(c.path, r.root+"/")
	if !inside || c.inVain() {
		proceed()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	defer proceed()
	node, name, _ := strings.Cut(below, "/")
	kind := c.name + " " + variable.ReplaceAllString(path.Clean(name), "*")
	if c.isRename() {
		r.renamed[path.Dir(below)] = kind
	}
	if change, ok := r.renamed[below]; ok && c.name == fsync {
		delete(r.renamed, below)
		if exact := "sync after " + change; testrun.Full() || slices.Contains(r.phase.expected, exact) {
			kind = exact
		}
	}
	if r.before != nil {
		r.before(node, kind)
	}
	if node == r.phase.node {
		r.watchedStep(c, kind)
	} else if _, has := r.spare[kind]; !has && r.isNew(c, kind) {
		r.spare[kind] = r.crash(node, kind)
	}
}

// inVain reports whether a call tries to remove a missing file, or a directory with files.
func (c call) inVain() bool {
	if c.name != unlink {
		return false
	}
	entries, err := os.ReadDir(c.path)
	return len(entries) > 0 || errors.Is(err, fs.ErrNotExist)
}

func (c call) isRename() bool { return c.name == rename || c.name == exchange }

func (c call) isUnlinkRenameOrSync() bool {
	return c.name == unlink || c.isRename() || c.name == fsync
}

// isNew reports whether a kind of step still needs a crash. Only the full run has one for every kind of write too.
func (r *recorder) isNew(c call, kind string) bool {
	return !r.known[kind] && (c.isUnlinkRenameOrSync() || testrun.Full())
}

// watchedStep makes a crash before a step of a new or expected kind, and in the full run before every unlink, rename and
// sync. Steps between which the node's files stay the same share one.
func (r *recorder) watchedStep(c call, kind string) {
	expected := !r.seen[kind] && slices.Contains(r.phase.expected, kind)
	every := testrun.Full() && !r.phase.large && c.isUnlinkRenameOrSync()
	r.seen[kind] = true
	if !expected && !every && !r.isNew(c, kind) {
		return
	}
	r.known[kind] = true
	delete(r.spare, kind)
	now := r.crash(r.phase.node, kind)
	if expected {
		r.first[[2]string{now.phase, kind}] = now
	}
	if own := now.files.of(now.node); !maps.Equal(own, r.last) {
		r.last = own
		r.crashed(now)
	}
}

func (r *recorder) crash(node, kind string) crash {
	all, err := readSettled(r.root)
	if err != nil {
		r.t.Errorf("copying the directories before %s of %s: %v", kind, node, err)
	}
	return crash{r.phase.name, node, kind, all, r.facts}
}

// finish passes on the crashes of the kinds that no watched node has made.
func (r *recorder) finish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for kind, c := range r.spare {
		r.known[kind] = true
		r.crashed(c)
	}
	r.crashed = func(crash) {} // after a failure, a node may still run
}

// change changes the recorder between two steps.
func (r *recorder) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *recorder) begin(p phase) {
	r.t.Log(time.Now().Format(time.TimeOnly), p.name)
	r.change(func() {
		r.phase = p
		r.seen = map[string]bool{}
	})
}

// missing returns an error until the watched node has made the expected steps.
func (r *recorder) missing() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, kind := range r.phase.expected {
		if !r.seen[kind] {
			return fmt.Errorf("%s has made no step %q, only:\n%s", r.phase.node, kind, strings.Join(slices.Sorted(maps.Keys(r.seen)), "\n"))
		}
	}
	return nil
}
