//go:build !linux

package journal

// uncache does nothing, because other systems cannot remove a file from their cache. Old files seldom stay there.
func uncache(string, int64, int64) {}
