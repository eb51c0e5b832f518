//go:build unix

package private

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// Parts of a mode. If a file has an ACL, the group's part is the upper bound for all users and groups that the ACL names.
const (
	groupRights fs.FileMode = 0o070
	groupRead   fs.FileMode = 0o040
	groupEnter  fs.FileMode = 0o010
	worldRights fs.FileMode = 0o007
)

// Secret applies the rule for secret files, which the package's documentation states, to an open file or directory.
func (r Reader) Secret(file *os.File) (Access, error) {
	others, err := Others(file)
	if err != nil || !others.Use {
		return others, err
	}
	info, err := file.Stat()
	if err != nil {
		return Access{}, err
	}
	uid, gid := ownerOf(info)
	if onlyGroupReads(info) {
		provided := uid == 0 && r.isOnlyGrantee(file, gid)
		others.Use = !provided && !isCredential(file.Name(), info)
	}
	switch {
	case isReadOnly(file):
		others.ReadOnly = true
		others.Remedy = fmt.Sprintf("it is on a read-only mount, so provide it with mode 0400 and owner %d, or with mode 0440, owner root and group %d "+
			"(in Kubernetes, set defaultMode and fsGroup; see runbooks/secrets.md)", r.UID, r.Groups[0])
	case uid == r.UID:
		// Root may have provided the file to a service of another group, which must keep its right.
		forService := uid == 0 && others.Use && onlyGroupReads(info)
		others.Removable = info.Mode()&worldRights == 0 && !forService
	case r.UID != 0: // after chmod alone, the reader could not open the file
		chown := commandLine("sudo", "chown", fmt.Sprint(r.UID), file.Name())
		others.Remedy = chown + " && " + commandLine("sudo", "chmod", privateMode(info), file.Name())
	}
	return others, nil
}

// RemoveGroupRights removes the rights of the group and of an ACL, if [Access.Removable] holds for a file or directory.
// It reports whether it changed the mode. After a failure the rights stay, and the caller's check finds them.
func (r Reader) RemoveGroupRights(path string) bool {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would wait for its writer
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // nothing is written
	if others, err := r.Secret(file); err != nil || !others.Removable {
		return false
	}
	info, err := file.Stat()
	return err == nil && file.Chmod(info.Mode()&^groupRights) == nil
}

// CopyRights gives a new file the owner, group, mode and ACL of the file at a path.
func CopyRights(from string, to *os.File) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // nothing is written
	info, err := file.Stat()
	if err != nil {
		return err
	}
	uid, gid := ownerOf(info)
	if uid != os.Geteuid() || info.Mode()&groupRights != 0 { // an owner may be unable to set a group that has no rights anyway
		if err := to.Chown(uid, gid); err != nil {
			return err
		}
	}
	if err := copyACL(file, to); err != nil {
		return err
	}
	return to.Chmod(info.Mode().Perm())
}

// privateMode returns the argument of chmod that leaves rights only to the owner.
func privateMode(info fs.FileInfo) string {
	if info.IsDir() {
		return "700"
	}
	return "600"
}

func ownerOf(info fs.FileInfo) (uid, gid int) {
	stat, known := info.Sys().(*syscall.Stat_t)
	if !known {
		return -1, -1
	}
	return int(stat.Uid), int(stat.Gid)
}

func onlyGroupReads(info fs.FileInfo) bool {
	rights := info.Mode() & (groupRights | worldRights)
	if info.IsDir() {
		rights &^= groupEnter
	}
	return rights&^groupRead == 0
}

// isOnlyGrantee reports whether the group rights of a file reach no user but the reader, and no group but the reader's.
func (r Reader) isOnlyGrantee(file *os.File, gid int) bool {
	users, groups, err := grantees(file, gid)
	otherUser := slices.ContainsFunc(users, func(uid int) bool { return uid != r.UID && uid != 0 })
	otherGroup := slices.ContainsFunc(groups, func(gid int) bool { return !slices.Contains(r.Groups, gid) })
	return err == nil && !otherUser && !otherGroup
}

// isCredential reports whether an opened file is inside the directory in which systemd passes credentials to a service.
func isCredential(path string, opened fs.FileInfo) bool {
	dir := os.Getenv("CREDENTIALS_DIRECTORY")
	if !filepath.IsAbs(dir) {
		return false
	}
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	if path, err = filepath.Abs(path); err != nil {
		return false
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return false
	}
	if inside, err := filepath.Rel(dir, path); err != nil || !filepath.IsLocal(inside) {
		return false
	}
	found, err := os.Lstat(path)
	return err == nil && os.SameFile(opened, found)
}
