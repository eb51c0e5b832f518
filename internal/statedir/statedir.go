// Package statedir names what a service's directory may contain before the service has stored anything of its own.
package statedir

import "strings"

// Chains is the folder in which every command that connects to a cluster remembers the changes of its committee.
const Chains = "committees"

// IsIncidental reports whether a directory counts as empty in spite of an entry with this name. A service's directory
// is often a file system of its own. It is also the service's home, so it may have hidden files, and the program keeps
// [Chains] in it: directly under systemd, and otherwise below .config.
func IsIncidental(name string) bool {
	return name == "lost+found" || name == Chains || strings.HasPrefix(name, ".")
}
