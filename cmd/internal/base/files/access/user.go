package access

import (
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/internal/private"
)

// A User is an account of this machine with its groups.
type User struct {
	Name   string // "" if the account has only a number
	UID    int
	groups []int // the first one is the user's own
}

// String returns the name, or the number of a user without a name.
func (u User) String() string {
	if u.Name == "" {
		return strconv.Itoa(u.UID)
	}
	return u.Name
}

// Reader returns the user as the reader of secret files. A process can have groups that its account lacks.
func (u User) Reader() private.Reader {
	if u.UID == os.Geteuid() {
		return private.Process()
	}
	return private.Reader{UID: u.UID, Groups: u.groups}
}

// Current returns the user who runs this process.
func Current() User { return numbered(os.Geteuid(), os.Getegid()) }

// Named returns a user by name or number. As for containers, "65532:65532" adds a group.
func Named(text string) (User, error) {
	if found, err := user.Lookup(text); err == nil {
		return account(found), nil
	}
	first, second, group := strings.Cut(text, ":")
	uid, err := strconv.ParseUint(first, 10, 31)
	gid := uid
	if err == nil && group {
		gid, err = strconv.ParseUint(second, 10, 31)
	}
	if err != nil {
		return User{}, fmt.Errorf("this machine has no user %q", text)
	}
	u := numbered(int(uid), int(gid))
	if group {
		u.groups = []int{int(gid)}
	}
	return u, nil
}

// numbered returns the account with a number. Containers often have no name for it.
func numbered(uid, gid int) User {
	if found, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return account(found)
	}
	return User{UID: uid, groups: []int{gid}}
}

func account(found *user.User) User {
	u := User{Name: found.Username}
	u.UID, _ = strconv.Atoi(found.Uid) // always a number on Unix
	ids, _ := found.GroupIds()         // without a group file, the own group is left
	for _, id := range append([]string{found.Gid}, ids...) {
		if gid, err := strconv.Atoi(id); err == nil {
			u.groups = append(u.groups, gid)
		}
	}
	return u
}

// Owner returns the owner of a file or directory.
func Owner(path string) (User, error) {
	info, err := os.Stat(path)
	if err != nil {
		return User{}, err
	}
	return ownerOf(info), nil
}

// Do runs f with the user's rights to files.
func (u User) Do(f func()) error {
	if u.UID == os.Geteuid() {
		f()
		return nil
	}
	return asUser(u, f)
}
