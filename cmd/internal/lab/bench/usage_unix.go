//go:build unix

package bench

import (
	"syscall"
	"time"
)

// ownCPUSeconds returns the processor time of this process so far.
func ownCPUSeconds() float64 {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
		return 0
	}
	return float64(r.Utime.Nano()+r.Stime.Nano()) / float64(time.Second)
}
