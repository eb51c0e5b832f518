package words

import (
	"errors"
	"syscall"

	"golang.org/x/sys/windows"
)

const (
	listPorts      = "netstat -ano"
	nextPermission = "If another program, such as Excel, has the file open, close it there. Otherwise look at Security in the file's properties."
)

// systemReasons has the errors that only Windows has. They come before [reasons].
var systemReasons = []knownError{
	{is(windows.ERROR_SHARING_VIOLATION, windows.ERROR_LOCK_VIOLATION), "another program has this file open", "Close it there, then run the same command again."},
	{is(windows.ERROR_PATH_NOT_FOUND), "no such file or directory", nextPath}, // Go takes it for ENOTDIR
	{is(windows.ERROR_INVALID_NAME), "a file on Windows cannot have this name", "Check the path. Name each file, because Windows does not expand a *."},
	{is(windows.WSAEACCES), "a firewall or a reservation of Windows forbids this port", "Allow this program in the firewall, or choose another port."},
}

// unixErrors maps errors of Windows and Winsock to those of Unix. Go defines the latter here too, but no call returns them.
var unixErrors = map[syscall.Errno]error{
	windows.WSAECONNREFUSED:           syscall.ECONNREFUSED,
	windows.ERROR_CONNECTION_REFUSED:  syscall.ECONNREFUSED,
	windows.WSAEHOSTUNREACH:           syscall.EHOSTUNREACH,
	windows.ERROR_HOST_UNREACHABLE:    syscall.EHOSTUNREACH,
	windows.WSAENETUNREACH:            syscall.ENETUNREACH,
	windows.ERROR_NETWORK_UNREACHABLE: syscall.ENETUNREACH,
	windows.WSAEADDRINUSE:             syscall.EADDRINUSE,
	windows.WSAEADDRNOTAVAIL:          syscall.EADDRNOTAVAIL,
	windows.WSAECONNRESET:             syscall.ECONNRESET,
	windows.WSAECONNABORTED:           syscall.ECONNRESET,
	windows.ERROR_NETNAME_DELETED:     syscall.ECONNRESET,
	windows.WSAETIMEDOUT:              syscall.ETIMEDOUT,
	windows.ERROR_DISK_FULL:           syscall.ENOSPC,
	windows.ERROR_HANDLE_DISK_FULL:    syscall.ENOSPC,
	windows.ERROR_WRITE_PROTECT:       syscall.EROFS,
	windows.ERROR_DIRECTORY:           syscall.ENOTDIR,
}

// isSame is [errors.Is] for a target that may be an error of Unix.
func isSame(err, target error) bool {
	number, _ := errors.AsType[syscall.Errno](err)
	return errors.Is(err, target) || errors.Is(unixErrors[number], target)
}
