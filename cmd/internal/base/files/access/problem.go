package access

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Causes of a problem that no permission mends.
var (
	errNoDirectory = errors.New("it is not a directory")
	errNoFile      = errors.New("it is not a regular file")
	errBrokenLink  = errors.New("it is a link into a missing directory")
)

// A Problem is a file or directory that the user of a node cannot use.
type Problem struct {
	Path  string
	Seen  string // user, path and cause
	Do    string // the next step
	cause error
}

// Error returns the cause and the next step.
func (p *Problem) Error() string { return p.Seen + ". " + p.Do }

// Unwrap returns the error of the operating system.
func (p *Problem) Unwrap() error { return p.cause }

// newProblem explains an error. dir is the node's directory, or "" for a file elsewhere that
// the node only reads.
func newProblem(user User, path string, err error, dir string) *Problem {
	if inner, ok := errors.AsType[*fs.PathError](err); ok {
		err = inner.Err
	}
	p := &Problem{Path: path, cause: err, Seen: fmt.Sprintf("user %s cannot use %s: %s", user, path, err)}
	info, statErr := os.Stat(path)
	if statErr == nil {
		p.Seen += fmt.Sprintf(" (it belongs to %s and has mode %04o)", ownerOf(info), info.Mode().Perm())
	}
	switch {
	case errors.Is(err, errNoDirectory):
		p.Do = "The node needs a directory at this path. If the file is there by mistake, move it away"
	case errors.Is(err, errNoFile):
		p.Do = "Move it away, and the node makes the file again"
	case errors.Is(err, errBrokenLink):
		p.Do = "Mount the disk to which it leads. If that is gone, remove the link, and the node makes the file again"
	case errors.Is(err, syscall.EROFS):
		p.Do = "Its file system is read-only: look for disk errors in the kernel's messages, then mount it for writing"
	case !errors.Is(err, fs.ErrPermission):
		p.Do = "Check the disk and the limits of this machine"
	case statErr != nil:
		p.Do = fmt.Sprintf("Give this user permission to enter the directories above it; to see their owners and modes: namei -l %s", phrase.Quote(path))
	case dir == "":
		p.Do = fmt.Sprintf("Give this user permission to read it, for example: sudo chown %s %s", user, phrase.Quote(path))
	case ownerOf(info).UID != user.UID:
		p.Do = giveBack(user, dir)
	case info.IsDir():
		p.Do = "Correct the permissions: chmod u+rwx " + phrase.Quote(path)
	case info.Mode().Perm()&0o600 != 0o600:
		p.Do = "Correct the permissions: chmod u+rw " + phrase.Quote(path)
	default:
		p.Do = "Its owner and permissions are right, so look at its attributes (lsattr), access control list (getfacl) and the rules of the unit"
	}
	return p
}

// giveBack returns the command that gives a node's directory to its user. If the whole
// directory is another user's, this user may be the wrong one.
func giveBack(user User, dir string) string {
	step := fmt.Sprintf("sudo chown -R %s %s", user, phrase.Quote(dir))
	if info, err := os.Stat(dir); err == nil {
		if owner := ownerOf(info); owner.UID != user.UID && owner.UID != 0 {
			return fmt.Sprintf("Run this command as user %s, the owner of %s, or give the directory to %s: %s", owner, dir, user, step)
		}
	}
	return "Give the node's user permission for all its files: " + step
}
