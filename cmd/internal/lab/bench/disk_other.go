//go:build !linux

package bench

// deviceWrites returns 0: only Linux tells what is written to a device.
func deviceWrites([]*server) int64 { return 0 }
