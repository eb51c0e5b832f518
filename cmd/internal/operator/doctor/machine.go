package doctor

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/tallyvault/tallyvault/cluster/diskspace"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/internal/testdisk"
	"github.com/tallyvault/tallyvault/transport/conditions"
)

// Limits for a healthy disk.
const (
	slowSync  = 50 * time.Millisecond
	deadSync  = 2 * time.Second
	syncTries = 16
	syncBytes = 4096
)

// maxFileProblems limits the files that are listed one by one.
const maxFileProblems = 5

// files checks that the node's user can use every file that the node opens. It reports false
// if this process cannot check that.
func (r *Report) files(c Config) bool {
	if me := access.Current(); me.UID != c.User.UID && me.UID != 0 {
		r.bad(Fail, "files", fmt.Sprintf("run the doctor with sudo or as user %s; if the node runs as %s: sudo chown -R %s %s", c.User, me, me, phrase.Quote(c.Dir)),
			"no permission to check: %s belongs to the node's user %s, and this is user %s", c.Dir, c.User, me)
		return false
	}
	count, problems, err := access.Check(c.User, c.Dir, c.Reads...)
	if err != nil {
		r.bad(Fail, "files", "run the doctor as the user that runs the node", "%v", err)
		return true
	}
	for _, p := range problems[:min(len(problems), maxFileProblems)] {
		r.bad(Fail, "files", p.Do, "%s", p.Seen)
	}
	if more := len(problems) - maxFileProblems; more > 0 {
		r.bad(Fail, "files", "mend the files above and run the doctor again", "%d more files cannot be used", more)
	}
	if len(problems) == 0 {
		r.ok("files", "user %s can use all %d files and directories of the node", c.User, count)
	}
	return true
}

// permissions checks who can use the keys. Anyone who can read them can act as the node.
func (r *Report) permissions(c Config) {
	if others, err := private.OthersAt(c.Dir); err == nil { // the opening reports an error
		others.Use = others.Change // the directory itself is no secret
		r.permission(c.Dir, others, Warn)
	}
	reader := c.User.Reader()
	for i, path := range nodedir.KeyPaths(c.Dir) {
		others, err := reader.SecretAt(path)
		if err != nil {
			continue
		}
		if isDirectory := i == 0; isDirectory && others.ReadOnly {
			others.Use = false // Kubernetes gives the directory of a secret mode 1777, but nobody can write there
		}
		if others.Use && others.Removable {
			r.bad(Warn, "permissions", others.Remedy+", or restart the node, which removes these permissions", "%s has %s: its group can use it", path, others.Reason)
			continue
		}
		r.permission(path, others, Fail)
	}
	if others, err := reader.SecretAt(c.TLSKey); err == nil && others.Use {
		r.permission(c.TLSKey, others, Warn)
	}
}

// permission reports the rights of others to one path, with the given state if they can use it.
func (r *Report) permission(path string, others private.Access, state State) {
	if !others.Use {
		r.ok("permissions", "%s has %s", path, others.Reason)
		return
	}
	r.bad(state, "permissions", others.Remedy+"; if other people use this machine, assume that they have read the keys", "%s has %s: others can use it", path, others.Reason)
}

// passphrase notes the keys of a production node that any copy of its directory reveals.
func (r *Report) passphrase(o Opening) {
	if o.Dir.Unencrypted && o.Genesis.Profile == genesis.ProfileProduction {
		r.bad(Warn, "passphrase", "tallyvault key set-passphrase --dir "+phrase.Quote(o.Dir.Path)+", then pass it to the service (runbooks/secrets.md)",
			"the node's keys have no passphrase: anyone with a copy of the disk can act as this node")
	}
}

// disk checks the file system, the free space and the sync time.
func (r *Report) disk(dir string) {
	space, err := diskspace.Of(dir)
	switch {
	case err != nil:
		r.bad(Fail, "disk", "check the mount and the permissions of the user that runs the node", "%v", err)
		return
	case space.Memory:
		r.bad(Fail, "disk", "move the directory to a disk", "%s is on a %s, in memory: a power failure deletes everything", dir, space.FileSystem)
	case space.Network:
		r.bad(Warn, "disk", "use a local disk if possible", "%s is on %s, a network file system: syncs depend on another machine", dir, space.FileSystem)
	default:
		r.ok("disk", "%s is on %s", dir, space.FileSystem)
	}
	r.room(space)
	r.sync(dir)
}

// room checks the free space, with the limits of the conditions that nodes report.
func (r *Report) room(space diskspace.Space) {
	if space.Total == 0 {
		return
	}
	free := space.Free * 100 / space.Total
	room := fmt.Sprintf("%s of %s are free (%d %%)", phrase.Bytes(space.Free), phrase.Bytes(space.Total), free)
	if _, given := testdisk.Free(); given {
		room += ", as " + testdisk.Variable + " says"
	}
	switch {
	case free < conditions.FullDisk:
		r.bad(Fail, "room", "free some space: a node stops when its disk is full", "%s", room)
	case free < conditions.LowDisk:
		r.bad(Warn, "room", "free some space soon", "%s", room)
	default:
		r.ok("room", "%s", room)
	}
}

// sync measures the sync time, which every commit waits for.
func (r *Report) sync(dir string) {
	median, worst, err := syncTimes(dir)
	seen := fmt.Sprintf("a sync of 4 kB takes %s (median), %s at worst, in %d attempts", median.Round(10*time.Microsecond), worst.Round(10*time.Microsecond), syncTries)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		r.ok("sync", "not measured: this file system cannot do it without a change of the directory")
	case errors.Is(err, syscall.ENOSPC):
		r.bad(Fail, "sync", "free some space, then start the node again: no acknowledged command is lost", "%v", err)
	case err != nil:
		r.bad(Fail, "sync", "the user that runs the node must be able to write there", "%v", err)
	case worst > deadSync:
		r.bad(Fail, "sync", "check the disk and the kernel log; a node stops when its disk hangs for 10 s", "%s", seen)
	case median > slowSync:
		r.bad(Warn, "sync", "use a faster disk: every command waits for the syncs of most nodes", "%s", seen)
	default:
		r.ok("sync", "%s", seen)
	}
}

func syncTimes(dir string) (median, worst time.Duration, err error) {
	f, err := createUnnamed(dir)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var times []time.Duration
	for range syncTries {
		before := time.Now()
		if _, err := f.Write(make([]byte, syncBytes)); err != nil {
			return 0, 0, err
		}
		if err := f.Sync(); err != nil {
			return 0, 0, err
		}
		times = append(times, time.Since(before))
	}
	slices.Sort(times)
	return times[len(times)/2], times[len(times)-1], nil
}
