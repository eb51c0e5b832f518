package bench

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/tallyvault/tallyvault/internal/limited"
)

// deviceWrites returns the bytes that all processes have written to the device of a directory, with those of the file
// system itself. It is 0 if the system does not tell. A process's own counter would add whole folios, of up to 2 MiB.
func deviceWrites(dir string) int64 {
	var of unix.Stat_t
	if unix.Sync(); unix.Stat(dir, &of) != nil {
		return 0
	}
	text, _ := limited.ReadSmall(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(of.Dev), unix.Minor(of.Dev)))
	fields := strings.Fields(string(text))
	if len(fields) < 7 {
		return 0
	}
	sectors, _ := strconv.ParseInt(fields[6], 10, 64)
	return sectors * 512
}
