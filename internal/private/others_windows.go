package private

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

const (
	changeRights = windows.FILE_WRITE_DATA | windows.FILE_APPEND_DATA | windows.WRITE_DAC | windows.WRITE_OWNER |
		windows.GENERIC_WRITE | windows.GENERIC_ALL
	useRights = changeRights | windows.FILE_READ_DATA | windows.GENERIC_READ

	// allowedOnCondition is ACCESS_ALLOWED_CALLBACK_ACE_TYPE. Such an entry begins like a plain one.
	allowedOnCondition = 9
)

// Others returns the rights of other users to an open file.
func Others(file *os.File) (Access, error) {
	handle := windows.Handle(file.Fd())
	if lacksAccessLists(handle) {
		return Access{Unknown: true}, nil
	}
	descriptor, err := windows.GetSecurityInfo(handle, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return Access{}, &fs.PathError{Op: "read the permissions of", Path: file.Name(), Err: err}
	}
	return othersIn(descriptor, file.Name())
}

// Secret applies the rule for secret files to an open file. On Windows it has no exceptions.
func (Reader) Secret(file *os.File) (Access, error) { return Others(file) }

// RemoveGroupRights changes nothing on Windows, where no node runs.
func (Reader) RemoveGroupRights(string) bool { return false }

// CopyRights leaves a new file as it is on Windows: private to the user.
func CopyRights(string, *os.File) error { return nil }

// lacksAccessLists reports whether a file is on a drive such as FAT or exFAT.
func lacksAccessLists(file windows.Handle) bool {
	var features uint32
	err := windows.GetVolumeInformationByHandle(file, nil, 0, nil, nil, &features, nil, 0)
	return err == nil && features&windows.FILE_PERSISTENT_ACLS == 0
}

// othersIn reads an access list. It ignores entries that deny a right, so it errs on the safe side.
func othersIn(descriptor *windows.SECURITY_DESCRIPTOR, path string) (Access, error) {
	user, err := currentUser()
	if err != nil {
		return Access{}, err
	}
	others := Access{Remedy: commandLine("icacls", path, "/inheritance:r", "/grant:r", "*"+user.String()+":F")}
	list, _, _ := descriptor.DACL() // without a list, everybody has all rights
	if list == nil {
		others.Use, others.Change, others.Reason = true, true, "it has no access list"
		return others, nil
	}
	var names []string
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(list, i, &entry); err != nil {
			return Access{}, &fs.PathError{Op: "read the permissions of", Path: path, Err: err}
		}
		account := (*windows.SID)(unsafe.Pointer(&entry.SidStart))
		if !allowsUse(entry) || account.Equals(user) || isTrusted(account) {
			continue
		}
		others.Use = true
		others.Change = others.Change || entry.Mask&changeRights != 0
		if name := nameOf(account); !slices.Contains(names, name) {
			names = append(names, name)
			others.Remedy += " " + commandLine("/remove:g", "*"+account.String())
		}
	}
	others.Reason = strings.Join(names, ", ")
	return others, nil
}

func allowsUse(entry *windows.ACCESS_ALLOWED_ACE) bool {
	allows := entry.Header.AceType == windows.ACCESS_ALLOWED_ACE_TYPE || entry.Header.AceType == allowedOnCondition
	return allows && entry.Header.AceFlags&windows.INHERIT_ONLY_ACE == 0 && entry.Mask&useRights != 0
}

// isTrusted reports whether an account can take all rights to a file anyway.
func isTrusted(account *windows.SID) bool {
	trusted := []windows.WELL_KNOWN_SID_TYPE{windows.WinLocalSystemSid, windows.WinBuiltinAdministratorsSid, windows.WinCreatorOwnerRightsSid}
	return slices.ContainsFunc(trusted, account.IsWellKnown)
}

func nameOf(account *windows.SID) string {
	name, _, _, err := account.LookupAccount("")
	if err != nil {
		return account.String()
	}
	return name
}
