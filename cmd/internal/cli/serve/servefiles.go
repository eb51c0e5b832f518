package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

// checkFiles returns an error if this user cannot use a file that the node needs. Found later,
// a missing right would look like damage. The doctor makes the same check first, and lists all such files.
func (s *nodeProcess) checkFiles(c *cli.Context) error {
	if s.dry != nil {
		return nil
	}
	dir, me := c.String("dir"), access.Current()
	_, problems, err := access.Check(me, dir, readByNode(c)...)
	if err != nil {
		return err
	}
	if len(problems) > 0 {
		more := ""
		if n := len(problems) - 1; n > 0 {
			more = fmt.Sprintf(" (%d more such files: see tallyvault node doctor)", n)
		}
		return shell.WithAdvice(fmt.Errorf("%s%s", problems[0].Seen, more), "%s", problems[0].Do)
	}
	if owner, err := access.Owner(dir); err == nil && me.UID == 0 && owner.UID != 0 {
		s.log.Warn("the node runs as root in the directory of another user, who will not be able to use the files that it creates", "owner", owner.String(), "dir", dir)
	}
	return nil
}

// withDiskAdvice adds the next step to an error of the disk.
func withDiskAdvice(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return shell.WithAdvice(err, "The disk is full. Free some space, then start the node again with the same directory: no acknowledged command is lost.")
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.EIO):
		return shell.WithAdvice(err, "The disk failed. Read the kernel's messages and repair it, then start the node again with the same directory (runbooks/node-down.md).")
	case isDamage(err) && errors.Is(err, fs.ErrNotExist): // the usual advice would be to correct a path
		return shell.WithAdvice(err, "If a part of the directory is on another disk, check first that this is mounted.")
	}
	return err
}

func isDamage(err error) bool {
	_, inJournal := errors.AsType[*journal.DamagedError](err)
	_, inSnapshot := errors.AsType[*cluster.DamagedSnapshotError](err)
	return inJournal || inSnapshot
}
