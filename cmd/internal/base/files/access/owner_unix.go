//go:build unix

package access

import (
	"io/fs"
	"syscall"
)

func ownerOf(info fs.FileInfo) User {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Current()
	}
	return numbered(int(stat.Uid), int(stat.Gid))
}
