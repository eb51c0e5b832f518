//go:build unix

package words

import "errors"

const (
	listPorts      = "ss -ltnp"
	nextPermission = "Run the command as the owner (ls -l shows who that is), or change the permissions."
)

// systemReasons is empty, because [reasons] has the errors of Unix.
var systemReasons []knownError

func isSame(err, target error) bool { return errors.Is(err, target) }
