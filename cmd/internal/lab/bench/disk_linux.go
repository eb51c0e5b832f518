package bench

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/tallyvault/tallyvault/internal/limited"
)

// deviceWrites returns the bytes that all processes have written to the devices of the nodes, with those of the file
// system itself. It is 0 if the system does not tell. A process's own counter would add whole folios, of up to 2 MiB.
func deviceWrites(nodes []*server) (total int64) {
	unix.Sync()
	counted := map[uint64]bool{}
	for _, n := range nodes {
		var of unix.Stat_t
		if unix.Stat(n.dir, &of) == nil && !counted[of.Dev] {
			counted[of.Dev] = true
			total += writtenTo(of.Dev)
		}
	}
	return total
}

// writtenTo returns the bytes that a block device has received, or 0.
func writtenTo(device uint64) int64 {
	text, _ := limited.ReadSmall(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device)))
	fields := strings.Fields(string(text))
	if len(fields) < 7 {
		return 0
	}
	sectors, _ := strconv.ParseInt(fields[6], 10, 64)
	return sectors * 512
}
