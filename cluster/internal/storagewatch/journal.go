// Package storagewatch reports the lost files of a node, and the errors of its journal and of its snapshots, to package
// storagefault. It observes the stores themselves, so their callers have nothing to report. One of those callers is
// the Raft library, which only logs such errors.
package storagewatch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/storagefault"
	"github.com/tallyvault/tallyvault/internal/wait"
)

// maxPlaces limits the failed reads that are repeated, and likewise the lost archived files.
const maxPlaces = 16

// Reads repeats the failed reads of a journal until they succeed. It keeps them in a file, because a restart does not
// repair damage, and nobody may read the place again for months.
type Reads struct {
	Journal *journal.Journal
	Faults  *storagefault.Set
	Path    string // of the file

	failed  map[string]journal.FailedRead // by place
	unsaved bool
}

// readsFile is the content of the file.
type readsFile struct {
	Reads []journal.FailedRead `json:"reads"`
}

// Run checks at an interval until ctx ends. Its last check saves a read that has ended the node.
func (r *Reads) Run(ctx context.Context, every time.Duration) {
	r.load()
	r.check()
	for ctx.Err() == nil {
		_ = wait.Sleep(ctx, every) // the loop ends with ctx
		r.check()
	}
}

// load continues with the reads of an earlier run. A damaged file counts as empty: the next read finds the place again.
func (r *Reads) load() {
	r.failed = map[string]journal.FailedRead{}
	var file readsFile
	data, err := limited.ReadSmall(r.Path)
	if err == nil {
		err = json.Unmarshal(data, &file)
	}
	if err != nil {
		r.unsaved = !errors.Is(err, fs.ErrNotExist)
		return
	}
	for _, read := range file.Reads {
		r.add(read)
	}
}

func (r *Reads) add(read journal.FailedRead) bool {
	if _, known := r.failed[read.Place()]; known || len(r.failed) == maxPlaces {
		return false
	}
	r.failed[read.Place()] = read
	return true
}

func (r *Reads) check() {
	for _, read := range r.Journal.TakeFailedReads() {
		if r.add(read) {
			r.unsaved = true
			r.report(read, read.Err)
		}
	}
	for place, read := range r.failed {
		done, err := r.repeat(read)
		if !done {
			continue
		}
		r.report(read, err)
		if err == nil {
			delete(r.failed, place)
			r.unsaved = true
		}
	}
	if r.unsaved {
		err := r.save()
		r.unsaved = err != nil
		r.Faults.Report(storagefault.Operation{Part: storagefault.Notes, Name: r.Path}, err)
	}
}

// repeat does a read again. It is not done if a crash has cut the place off, and Raft's log has yet to write it again.
func (r *Reads) repeat(read journal.FailedRead) (done bool, err error) {
	err = r.Journal.Repeat(read)
	if _, early := errors.AsType[*journal.RangeError](err); early {
		return false, nil
	}
	if errors.Is(err, journal.ErrUnknownRead) {
		return true, nil
	}
	return true, err
}

// StillFailing takes the place of Run in a dry run. It repeats the reads in the file once, and returns their errors.
// A node that runs repeats them itself, and may have more of the journal than a dry run sees. So each read in its file counts.
func (r *Reads) StillFailing(nodeRuns bool) (failures []error) {
	r.load()
	for _, place := range slices.Sorted(maps.Keys(r.failed)) {
		if _, err := r.repeat(r.failed[place]); err != nil {
			failures = append(failures, err)
		} else if nodeRuns {
			failures = append(failures, fmt.Errorf("a read of %s fails on the node, according to %s", place, r.Path))
		}
	}
	return failures
}

func (r *Reads) report(read journal.FailedRead, err error) {
	r.Faults.Report(storagefault.Operation{Part: storagefault.Journal, Name: read.Place()}, err)
}

// save writes the file, or removes it if no read fails.
func (r *Reads) save() error {
	if len(r.failed) == 0 {
		if err := os.Remove(r.Path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	reads := slices.SortedFunc(maps.Values(r.failed), func(a, b journal.FailedRead) int { return strings.Compare(a.Place(), b.Place()) })
	data, err := format.MarshalJSON(format.First, readsFile{reads})
	if err != nil {
		return err
	}
	return durable.Replace(r.Path, data, durable.Private)
}
