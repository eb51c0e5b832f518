package private

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/tallyvault/tallyvault/internal/filename"
)

// Flags of an entry of an access list, in the notation SDDL.
const (
	onlyItself  = ""
	withContent = "OICI" // files and directories inside inherit the entry
)

// OpenFile is [os.OpenFile]. A file that it creates is private if the mode gives others no right.
func OpenFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	if flag&os.O_CREATE == 0 {
		return os.OpenFile(path, flag, mode)
	}
	if err := filename.Check(path); err != nil {
		return nil, err
	}
	if mode&0o077 != 0 {
		return os.OpenFile(path, flag, mode)
	}
	created, err := createFile(path, windows.GENERIC_READ, 0)
	switch {
	case err == nil:
		// While this handle is open, nobody can put another file at the path.
		defer windows.CloseHandle(created) //nolint:errcheck // nothing is written through it
	case flag&os.O_EXCL != 0 || !errors.Is(err, fs.ErrExist):
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.OpenFile(path, flag&^(os.O_CREATE|os.O_EXCL), mode)
}

// CreateScratch creates a private file that the system removes when it is closed, or when the process dies.
func CreateScratch(path string) (*os.File, error) {
	created, err := createFile(path, windows.GENERIC_READ|windows.GENERIC_WRITE, windows.FILE_FLAG_DELETE_ON_CLOSE)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(created), path), nil
}

func createFile(path string, access, flags uint32) (windows.Handle, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return 0, err
	}
	rights, err := ownRights(onlyItself)
	if err != nil {
		return 0, err
	}
	const sharing = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE
	const followNoLink = windows.FILE_ATTRIBUTE_NORMAL | windows.FILE_FLAG_OPEN_REPARSE_POINT
	return windows.CreateFile(name, access, sharing, rights, windows.CREATE_NEW, followNoLink|flags, 0)
}

// MkdirAll creates a private directory and its missing parents. It does not change one that exists.
func MkdirAll(path string) error {
	path = filepath.Clean(path)
	if isDir(path) {
		return nil
	}
	if parent := filepath.Dir(path); parent != path {
		if err := MkdirAll(parent); err != nil {
			return err
		}
	}
	if err := createDir(path); err != nil && !isDir(path) { // another process may have been faster
		return &fs.PathError{Op: "mkdir", Path: path, Err: err}
	}
	return nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func createDir(path string) error {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return err
	}
	rights, err := ownRights(withContent)
	if err != nil {
		return err
	}
	return windows.CreateDirectory(name, rights)
}

// RestrictDir makes an existing directory private.
func RestrictDir(path string) error {
	if others, err := OthersAt(path); err != nil || !others.Use {
		return err
	}
	rights, err := ownRights(withContent)
	if err != nil {
		return err
	}
	list, _, err := rights.SecurityDescriptor.DACL()
	if err != nil {
		return err
	}
	const protectedList = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
	if err := windows.SetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, protectedList, nil, nil, list, nil); err != nil {
		return &fs.PathError{Op: "restrict", Path: path, Err: err}
	}
	return nil
}

// ownRights returns a protected access list that gives all rights to the user and to the system.
func ownRights(inheritance string) (*windows.SecurityAttributes, error) {
	user, err := currentUser()
	if err != nil {
		return nil, err
	}
	descriptor, err := windows.SecurityDescriptorFromString(fmt.Sprintf("D:P(A;%[1]s;FA;;;%[2]s)(A;%[1]s;FA;;;SY)", inheritance, user))
	if err != nil {
		return nil, err
	}
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: descriptor}, nil
}

func currentUser() (*windows.SID, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, fmt.Errorf("finding the user of this process: %w", err)
	}
	return user.User.Sid, nil
}
