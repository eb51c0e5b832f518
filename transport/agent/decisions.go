package agent

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/gofrs/flock"

	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/private"
)

// Default and maximum sizes of a decision log.
const (
	defaultLogBytes = 64 << 20
	defaultLogFiles = 4
	maxLogLine      = 64 << 10
	mostLogFiles    = 1_000
)

// LogOptions limit the size of a decision log.
type LogOptions struct {
	Bytes int64 // size at which the next file is started; default 64 MiB
	Files int   // number of files kept; default 4
}

// normal applies the defaults and checks the limits.
func (o LogOptions) normal() (LogOptions, error) {
	o.Bytes, o.Files = cmp.Or(o.Bytes, defaultLogBytes), cmp.Or(o.Files, defaultLogFiles)
	if o.Bytes < 2*maxLogLine || o.Files < 2 || o.Files > mostLogFiles {
		return o, fmt.Errorf("a decision log needs 2 to %d files of at least %d bytes", mostLogFiles, 2*maxLogLine)
	}
	return o, nil
}

// Decisions is a log of votes in files of JSON lines. A decision is on disk before
// its vote is sent, so a restarted agent repeats the same vote.
//
// The file at the path is the newest. The one before it has the suffix .1, and so
// on. The first line of each file names the oracle and the cluster.
type Decisions struct {
	path    string
	options LogOptions
	lock    *flock.Flock
	hasPast bool // the files had a decision at their opening

	mu    sync.Mutex
	file  *os.File // nil before the replay, and after a failed rotation
	size  int64
	owner logHead
	// replaying is set while a replay reads the files of a log that is open for writing. They keep their names meanwhile.
	replaying bool
}

// logHead is the first line of each file, without the release that wrote it.
type logHead struct {
	Log     string `json:"log"`
	Version int    `json:"version"`
	Cluster string `json:"cluster"`
	Oracle  string `json:"oracle"`
}

const (
	logName    = "tallyvault oracle decisions"
	logVersion = 1
)

// errFound ends the reading of a log at its first decision.
var errFound = errors.New("the log has a decision")

// OpenDecisions opens or creates the log of one agent. A lock prevents a second
// agent from opening it, since the two could contradict each other. It reads only
// the beginning of the log; [Agent.Run] refuses damage further on.
func OpenDecisions(path string, o LogOptions) (*Decisions, error) {
	o, err := o.normal()
	if err != nil {
		return nil, err
	}
	if err := format.JSON(logVersion)(path); err != nil {
		return nil, err
	}
	d := &Decisions{path: path, options: o, lock: flock.New(path + ".lock")}
	free, err := d.lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("locking the decision log: %w", err)
	}
	if !free {
		return nil, fmt.Errorf("another agent has the decision log %s open; run only one agent for an oracle", path)
	}
	err = d.read(func(Decision) error { return errFound })
	if d.hasPast = errors.Is(err, errFound); err != nil && !d.hasPast {
		return nil, errors.Join(err, d.lock.Close())
	}
	return d, nil
}

// Close releases the log.
func (d *Decisions) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var err error
	if d.file != nil {
		err = d.file.Close()
	}
	return errors.Join(err, d.lock.Close())
}

// read reads the existing files. It cuts off an incomplete last line: the crash
// came before its vote was sent.
func (d *Decisions) read(yield func(Decision) error) error {
	torn, err := readLog(d.path, func(head logHead) error {
		if d.owner != (logHead{}) && d.owner != head {
			return fmt.Errorf("it belongs to oracle %s in cluster %s, but the older files belong to oracle %s in cluster %s", head.Oracle, head.Cluster, d.owner.Oracle, d.owner.Cluster)
		}
		d.owner = head
		return nil
	}, yield)
	if err != nil {
		return err
	}
	if torn >= 0 {
		if err := os.Truncate(d.path, torn); err != nil {
			return fmt.Errorf("removing the incomplete last line of %s: %w", d.path, err)
		}
	}
	return nil
}

// claim assigns the log to an oracle.
func (d *Decisions) claim(cluster, oracle string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	mine := logHead{logName, logVersion, cluster, oracle}
	if d.owner != (logHead{}) && d.owner != mine {
		return fmt.Errorf("the decision log %s belongs to oracle %s in cluster %s, not to %s in %s; check the key and the genesis, or give this agent a directory of its own",
			numbered(d.path, oldestFile(d.path)), d.owner.Oracle, d.owner.Cluster, oracle, cluster)
	}
	d.owner = mine
	return nil
}

// replay yields the decisions of a claimed log, oldest first. The first replay then opens the log for writing. During a
// later one, other markets go on appending.
func (d *Decisions) replay(yield func(Decision) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.file == nil {
		if err := d.read(yield); err != nil {
			return err
		}
		return d.open()
	}
	d.replaying = true
	d.mu.Unlock()
	err := ReadDecisions(d.path, yield)
	d.mu.Lock()
	d.replaying = false
	return err
}

// open opens the newest file, and writes the head if the file is empty.
func (d *Decisions) open() error {
	file, err := private.OpenFile(d.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("opening the decision log: %w", err)
	}
	info, err := file.Stat()
	if err != nil {
		return errors.Join(fmt.Errorf("opening the decision log: %w", err), file.Close())
	}
	d.file, d.size = file, info.Size()
	if d.size > 0 {
		return nil
	}
	head, err := json.Marshal(struct {
		logHead
		WrittenBy string `json:"written_by"`
	}{d.owner, format.Release()})
	if err != nil {
		return err
	}
	if err := d.write(append(head, '\n')); err != nil {
		d.file = nil // no decision may precede the head
		return errors.Join(err, file.Close())
	}
	return durable.SyncDir(filepath.Dir(d.path))
}

// append writes decisions to disk.
func (d *Decisions) append(decided []Decision) error {
	var lines bytes.Buffer
	out := json.NewEncoder(&lines)
	for _, one := range decided {
		if err := out.Encode(one); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.file == nil {
		if err := d.open(); err != nil {
			return err
		}
	}
	if d.size+int64(lines.Len()) > d.options.Bytes && !d.replaying {
		if err := d.rotate(); err != nil {
			return err
		}
	}
	return d.write(lines.Bytes())
}

func (d *Decisions) write(data []byte) error {
	_, err := d.file.Write(data)
	if err == nil {
		err = d.file.Sync()
	}
	if err != nil {
		// A partial write may have happened, so the file goes back to its last
		// known size. Windows cannot shorten a file through a handle that appends.
		return errors.Join(fmt.Errorf("writing the decision log: %w", err), os.Truncate(d.path, d.size))
	}
	d.size += int64(len(data))
	return nil
}

// rotate renames each file to the next number and starts a new one.
func (d *Decisions) rotate() error {
	err := d.file.Close()
	d.file = nil
	if err != nil {
		return fmt.Errorf("rotating the decision log: %w", err)
	}
	for n := d.options.Files - 1; n > 0; n-- {
		if err := durable.Move(numbered(d.path, n-1), numbered(d.path, n)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("rotating the decision log: %w", err)
		}
	}
	return d.open()
}

// numbered returns the name of a file of the log; 0 is the newest.
func numbered(path string, n int) string {
	if n == 0 {
		return path
	}
	return fmt.Sprintf("%s.%d", path, n)
}
