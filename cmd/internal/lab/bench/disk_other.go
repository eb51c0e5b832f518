//go:build !linux

package bench

// deviceWrites returns 0: only Linux tells what is written to a device.
func deviceWrites(string) int64 { return 0 }
