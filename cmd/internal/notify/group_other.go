//go:build !unix

package notify

import "os/exec"

// endWithChildren does nothing, since this system has no process groups.
func endWithChildren(*exec.Cmd) {}
