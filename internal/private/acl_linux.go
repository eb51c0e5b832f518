package private

import (
	"encoding/binary"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// The format of a POSIX ACL in its extended attribute: a version, then entries of a tag, rights and an ID.
const (
	aclAttribute  = "system.posix_acl_access"
	aclHeaderSize = 4
	aclEntrySize  = 8
	attributeSize = 64 << 10 // the kernel's limit

	tagUser        = 0x02
	tagOwningGroup = 0x04
	tagGroup       = 0x08
)

// readACL returns the ACL of a file, or nil if it has none.
func readACL(file *os.File) ([]byte, error) {
	acl := make([]byte, attributeSize)
	size, err := unix.Fgetxattr(int(file.Fd()), aclAttribute, acl)
	if errors.Is(err, unix.ENODATA) || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	if err != nil {
		return nil, os.NewSyscallError("fgetxattr", err)
	}
	return acl[:size], nil
}

// grantees returns the users and groups that have rights to a file through the group's part of its mode.
func grantees(file *os.File, owningGroup int) (users, groups []int, err error) {
	acl, err := readACL(file)
	if acl == nil {
		return nil, []int{owningGroup}, err
	}
	for at := aclHeaderSize; at+aclEntrySize <= len(acl); at += aclEntrySize {
		tag := binary.LittleEndian.Uint16(acl[at:])
		rights := binary.LittleEndian.Uint16(acl[at+2:])
		id := int(binary.LittleEndian.Uint32(acl[at+4:]))
		switch {
		case rights == 0:
		case tag == tagUser:
			users = append(users, id)
		case tag == tagOwningGroup:
			groups = append(groups, owningGroup)
		case tag == tagGroup:
			groups = append(groups, id)
		}
	}
	return users, groups, nil
}

// copyACL gives a file the ACL of another one. It also removes an ACL that the file has inherited from its directory.
func copyACL(from, to *os.File) error {
	acl, err := readACL(from)
	if err != nil {
		return err
	}
	if acl != nil {
		return os.NewSyscallError("fsetxattr", unix.Fsetxattr(int(to.Fd()), aclAttribute, acl, 0))
	}
	if inherited, err := readACL(to); inherited == nil {
		return err
	}
	return os.NewSyscallError("fremovexattr", unix.Fremovexattr(int(to.Fd()), aclAttribute))
}

// isReadOnly reports whether a file is on a read-only mount.
func isReadOnly(file *os.File) bool {
	var mount unix.Statfs_t
	return unix.Fstatfs(int(file.Fd()), &mount) == nil && mount.Flags&unix.ST_RDONLY != 0
}
