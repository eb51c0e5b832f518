package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cluster/internal/storagewatch"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/testdisk"
)

// Raft's heartbeats come from separate goroutines. A leader whose disk hangs therefore
// stays leader, and nothing is committed. So the node watches its writes and syncs. If
// one does not return, the node closes its peer port, so that the others elect another
// leader, and ends.
const (
	// defaultDiskTimeout is how long one write or sync may take. A disk that is only slow
	// answers within a few seconds, even while it flushes its cache or a volume is
	// resized. The system gives up a lost request after 30 s at the earliest, which is
	// too long for a committee to stand still.
	defaultDiskTimeout = 10 * time.Second
	minDiskTimeout     = time.Second
	maxDiskTimeout     = 10 * time.Minute
	// hungChecks is how many checks one operation may last. Counting checks instead of
	// seconds excludes the time in which the whole process was stopped.
	hungChecks = 10
	// hungSyncChecks is the limit for one file in a sync of the journal. After a long
	// replay there may be much to write, and the leadership does not depend on it.
	hungSyncChecks = 6 * hungChecks
)

// A HungDiskError reports that a write or sync in the data directory did not return. Its
// thread cannot be ended, so Run returns this error without waiting for anything, and the
// process must end too.
type HungDiskError struct {
	Dir       string
	Operation string        // the operation that hangs
	For       time.Duration // at least; excludes time in which the process was stopped

	// Deprecated: use Operation.
	What string
}

func (e *HungDiskError) Error() string {
	return fmt.Sprintf("the disk of %s hangs: the operation %q has not returned for %s; this node disconnected from its peers, so that another can lead, and ends. "+
		"Check the disk and the kernel's messages, then start the node again with the same directory: no acknowledged command is lost. "+
		"If the disk cannot be used again, replace the node (the committee's threshold command replace_node, see runbooks/replace-node.md)", e.Dir, e.Operation, e.For)
}

// A diskWatch tracks the writes and syncs in progress.
type diskWatch struct {
	dir   string
	every time.Duration // between two checks

	mu   sync.Mutex
	work map[*diskWork]struct{}
}

// A diskWork is one operation, or several in a row.
type diskWork struct {
	watch     *diskWatch
	maxChecks int // limit for one step

	// The watch's lock guards these.
	operation string
	checks    int
}

func newDiskWatch(dir string, timeout time.Duration) *diskWatch {
	return &diskWatch{dir: dir, every: timeout / hungChecks, work: map[*diskWork]struct{}{}}
}

// begin records the start of a write or sync. The caller must call the returned function
// when the operation has returned.
func (w *diskWatch) begin(operation string) (end func()) {
	return w.start(operation, hungChecks).end
}

// beginSteps records the start of a sync with several steps.
func (w *diskWatch) beginSteps(operation string) *diskWork { return w.start(operation, hungSyncChecks) }

func (w *diskWatch) start(operation string, maxChecks int) *diskWork {
	d := &diskWork{watch: w, maxChecks: maxChecks, operation: operation}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.work[d] = struct{}{}
	return d
}

// step records that the previous step has returned and the next begins.
func (d *diskWork) step(operation string) {
	d.watch.mu.Lock()
	defer d.watch.mu.Unlock()
	d.operation, d.checks = operation, 0
}

func (d *diskWork) end() {
	d.watch.mu.Lock()
	defer d.watch.mu.Unlock()
	delete(d.watch.work, d)
}

// check must be called once in each interval. It returns an error if an operation hangs.
func (w *diskWatch) check() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for d := range w.work {
		if d.checks++; d.checks > d.maxChecks {
			return &HungDiskError{Dir: w.dir, Operation: d.operation, What: d.operation, For: time.Duration(d.maxChecks) * w.every}
		}
	}
	return nil
}

// spaceCheck is the time between two measurements of the free disk space, in proportion to Raft's timeout.
const spaceCheck = 3 * time.Second

// watchSpace measures the free space until ctx ends.
func (n *Node) watchSpace(ctx context.Context) {
	if _, given := testdisk.Free(); given {
		n.config.Logger.Warn("TALLYVAULT_TEST_FREE_SPACE replaces the free disk space, so this node does not notice a full disk")
	}
	for {
		space, err := diskspace.Of(n.config.Dir)
		if err == nil {
			n.space.Store(&space)
		}
		n.storage.Report(storagefault.Operation{Part: storagefault.DiskSpace}, err)
		if !pause(ctx, spaceCheck*n.config.timeScale()) {
			return
		}
	}
}

// Space returns the last measurement of the disk that has the node's directory. It never waits for the
// disk. Before the first measurement it returns the zero value.
func (n *Node) Space() diskspace.Space {
	if space := n.space.Load(); space != nil {
		return *space
	}
	return diskspace.Space{}
}

const (
	// storageCheck is the time between two attempts of an operation that has failed, in proportion to Raft's timeout.
	storageCheck = 2 * time.Second
	// snapshotPatience is the number of snapshot intervals after which a snapshot is overdue, and minSnapshotPatience
	// the least time. Raft tries after one or two intervals.
	snapshotPatience    = 10
	minSnapshotPatience = time.Minute
	// shortageShown is the time for which the status shows a snapshot without room. Raft offers it again sooner.
	shortageShown = time.Minute
)

// Storage returns the errors of storage that this node has survived. The servers around the node report theirs to it.
func (n *Node) Storage() *storagefault.Set { return n.storage }

// watchStorage looks for lost files and repeats the operations that have failed, until ctx ends.
func (n *Node) watchStorage(ctx context.Context) {
	every := storageCheck * n.config.timeScale()
	var all sync.WaitGroup
	all.Go(func() { n.storage.Run(ctx, every) })
	files := storagewatch.Files{List: n.neededFiles, Faults: n.storage}
	all.Go(func() { files.Run(ctx, every) })
	reads := storagewatch.Reads{Journal: n.journal, Faults: n.storage, Path: n.dir.unreadable()}
	reads.Run(ctx, every)
	all.Wait()
}

// neededFiles returns the files to which the node writes, and those that its next start needs.
func (n *Node) neededFiles() []storagefault.File {
	files := []storagefault.File{{Path: n.dir.identity()}, {Path: n.dir.signed()}}
	for _, path := range append([]string{n.dir.members(), n.dir.start()}, n.config.StartFiles...) {
		files = append(files, storagefault.File{Path: path, Optional: true})
	}
	return slices.Concat(files, n.raftStore.Files(), n.consensus.snapshots.needed(), n.journal.Files())
}

// watchSnapshots samples the entries that wait for a snapshot, until ctx ends.
func (n *Node) watchSnapshots(ctx context.Context) {
	for pause(ctx, storageCheck*n.config.timeScale()) {
		newest, _ := strconv.ParseUint(n.raft.Load().Stats()["last_snapshot_index"], 10, 64) // the library has it only as text
		s := n.ownStatus()
		n.snapshotBacklog.Add(storagewatch.Sample{
			Applied: s.AppliedIndex, Snapshot: newest, Threshold: n.config.SnapshotThreshold,
			Records: n.journal.Size() + n.journal.OutcomeCount(), CatchingUp: s.Behind || !s.ReceiptsReady,
		})
	}
}

// describeStorage adds the errors of storage and the state of snapshots to a status.
func (n *Node) describeStorage(s *Status) {
	s.Faults = n.storage.List()
	entries, due := n.snapshotBacklog.Size()
	s.SnapshotLag = entries
	if due > max(snapshotPatience*n.config.SnapshotInterval, minSnapshotPatience*n.config.timeScale()) {
		s.SnapshotOverdueMs = due.Milliseconds()
	}
	if n.consensus == nil { // in a dry run of a fresh directory
		return
	}
	// Free space cannot help with a snapshot that is longer than the whole disk.
	short := n.consensus.incoming.shortage.Load()
	if short != nil && time.Since(short.at) < shortageShown && short.length <= n.Space().Total {
		s.SnapshotOffered = short.length
		s.SnapshotRoom = short.room
	}
}
