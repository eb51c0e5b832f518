package access

import (
	"errors"
	"io/fs"
)

var errNoNode = errors.New("a node does not run on Windows")

func hasRights(string, uint32) error { return errNoNode }

func asUser(User, func()) error { return errNoNode }

// ownerOf returns the current user, because accounts of Windows have no numbers.
func ownerOf(fs.FileInfo) User { return Current() }
