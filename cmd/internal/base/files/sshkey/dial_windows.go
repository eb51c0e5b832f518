package sshkey

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/windows"
)

const (
	pipePrefix  = `\\.\pipe\`
	usualSocket = pipePrefix + "openssh-ssh-agent"
	startAgent  = `start the service "OpenSSH Authentication Agent", or set ` + SocketEnv + " to the named pipe of another agent"
)

// dial connects to a named pipe or to a Unix socket.
func dial(ctx context.Context, socket string) (io.ReadWriteCloser, error) {
	path := filepath.FromSlash(socket)
	if !strings.HasPrefix(strings.ToLower(path), pipePrefix) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	// Closing an overlapped handle ends a read that waits. The agent may identify the user, but not act as her.
	const flags = windows.FILE_FLAG_OVERLAPPED | windows.SECURITY_SQOS_PRESENT | windows.SECURITY_IDENTIFICATION
	for {
		pipe, err := windows.CreateFile(name, windows.GENERIC_READ|windows.GENERIC_WRITE, 0, nil, windows.OPEN_EXISTING, flags, 0)
		if err == nil {
			return os.NewFile(uintptr(pipe), path), nil
		}
		if !errors.Is(err, windows.ERROR_PIPE_BUSY) {
			return nil, err
		}
		select { // the agent is accepting another program
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
	}
}
