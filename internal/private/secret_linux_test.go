package private

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// service is a reader with a primary and a supplementary group.
var service = Reader{UID: 4001, Groups: []int{4001, 4002}}

const stranger = 4009

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func fileWithMode(t *testing.T, path string, mode fs.FileMode) string {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600), os.Chmod(path, mode))
	return path
}

func ownedFile(t *testing.T, uid, gid int, mode fs.FileMode) string {
	t.Helper()
	path := fileWithMode(t, filepath.Join(t.TempDir(), "secret"), mode)
	if os.Geteuid() != 0 || os.Chown(path, uid, gid) != nil {
		t.Skip("SKIPPED: only root can give files to other users")
	}
	return path
}

type aclEntry struct {
	Tag, Rights uint16
	ID          uint32
}

// setACL sets an ACL with these entries, in the order of their tags, and a mask that allows reading.
func setACL(t *testing.T, path, attribute string, entries ...aclEntry) {
	t.Helper()
	all := append(append([]aclEntry{{0x01, 4, 0}}, entries...), aclEntry{0x10, 4, 0}, aclEntry{0x20, 0, 0})
	acl, err := binary.Append([]byte{2, 0, 0, 0}, binary.LittleEndian, all)
	must(t, err)
	if err = unix.Setxattr(path, attribute, acl, 0); errors.Is(err, unix.ENOTSUP) {
		t.Skip("SKIPPED: this file system has no ACLs")
	}
	must(t, err)
}

func accepts(t *testing.T, r Reader, path string) bool {
	t.Helper()
	others, err := r.SecretAt(path)
	must(t, err)
	return others.Refusal(path, false) == nil
}

func TestSecretByOwnerAndMode(t *testing.T) {
	for _, c := range []struct {
		uid, gid int
		mode     fs.FileMode
		want     bool
	}{
		{4001, 4001, 0o600, true},
		{stranger, stranger, 0o700, true},
		{0, 4001, 0o440, true},
		{0, 4002, 0o640, true},
		{0, stranger, 0o440, false},
		{0, 0, 0o440, false},
		{0, 4001, 0o660, false},
		{0, 4001, 0o450, false},
		{0, 4001, 0o444, false},
		{0, 4001, 0o441, false},
		{4001, 4001, 0o640, false},
		{stranger, 4001, 0o440, false},
	} {
		if got := accepts(t, service, ownedFile(t, c.uid, c.gid, c.mode)); got != c.want {
			t.Errorf("%d:%d with mode %04o: accepted is %v", c.uid, c.gid, c.mode, got)
		}
	}
}

func TestSecretWithACL(t *testing.T) {
	own, noGroup := aclEntry{tagUser, 4, 4001}, aclEntry{tagOwningGroup, 0, 0}
	for name, c := range map[string]struct {
		gid     int
		entries []aclEntry
		want    bool
	}{
		"as systemd writes it":        {0, []aclEntry{own, noGroup}, true},
		"a supplementary group":       {0, []aclEntry{noGroup, {tagGroup, 4, 4002}}, true},
		"another user without rights": {0, []aclEntry{own, {tagUser, 0, stranger}, noGroup}, true},
		"another user":                {0, []aclEntry{own, {tagUser, 4, stranger}, noGroup}, false},
		"another group":               {0, []aclEntry{own, noGroup, {tagGroup, 4, stranger}}, false},
		"another owning group":        {stranger, []aclEntry{own, {tagOwningGroup, 4, 0}}, false},
		"own group and another user":  {4001, []aclEntry{{tagUser, 4, stranger}, {tagOwningGroup, 4, 0}}, false},
	} {
		path := ownedFile(t, 0, c.gid, 0o400)
		setACL(t, path, aclAttribute, c.entries...)
		if got := accepts(t, service, path); got != c.want {
			t.Errorf("%s: accepted is %v", name, got)
		}
	}
}

func TestSecretAmongCredentials(t *testing.T) {
	t.Chdir(t.TempDir())
	top, err := os.Getwd()
	must(t, err)
	for path, mode := range map[string]fs.FileMode{"creds/in": 0o440, "creds/open": 0o444, "creds/written": 0o460, "creds-2/in": 0o440, "out": 0o440} {
		fileWithMode(t, path, mode)
	}
	must(t, os.Symlink("../out", "creds/leaves"), os.Symlink("creds", "link"), os.Symlink("../creds-2", "creds/away"), os.Mkdir("creds-2/deep", 0o700))
	dir := top + "/creds"
	for _, c := range []struct {
		dir, path string
		want      bool
	}{
		{dir, dir + "/in", true},
		{dir + "/", "creds/in", true},
		{top + "/link", "creds/in", true},
		{dir, "link/in", true},
		{dir, "creds/open", false},
		{dir, "creds/written", false},
		{dir, dir + "/../out", false},
		{dir, "creds/leaves", false},
		{dir, "creds/away/deep/../in", false},
		{dir, "creds-2/in", false},
		{"creds", "creds/in", false},
		{"", "out", false},
	} {
		t.Setenv("CREDENTIALS_DIRECTORY", c.dir)
		if got := accepts(t, Reader{UID: stranger, Groups: []int{stranger}}, c.path); got != c.want {
			t.Errorf("%s with the directory %q: accepted is %v", c.path, c.dir, got)
		}
	}
}

func TestRemoveGroupRights(t *testing.T) {
	for _, c := range []struct {
		reader        Reader
		before, after fs.FileMode
	}{
		{Process(), 0o660, 0o600},
		{Process(), 0o440, 0o400},
		{Process(), 0o664, 0o664},
		{Reader{UID: stranger, Groups: []int{stranger}}, 0o660, 0o660},
	} {
		path := fileWithMode(t, filepath.Join(t.TempDir(), "key"), c.before)
		changed := c.reader.RemoveGroupRights(path)
		info, err := os.Stat(path)
		must(t, err)
		if info.Mode() != c.after || changed != (c.before != c.after) {
			t.Errorf("mode %04o became %04o, and changed is %v", c.before, info.Mode(), changed)
		}
	}
}

func TestRemedyKeepsAFileReadable(t *testing.T) {
	others, err := service.SecretAt(fileWithMode(t, filepath.Join(t.TempDir(), "key"), 0o644))
	must(t, err)
	if !strings.HasPrefix(others.Remedy, "sudo chown 4001 ") || !strings.Contains(others.Remedy, " && sudo chmod 600 ") {
		t.Errorf("remedy: %s", others.Remedy)
	}
}

func TestExposureDoesNotOpenAPipe(t *testing.T) {
	dir := t.TempDir()
	must(t, unix.Mkfifo(dir+"/pipe", 0o666), Exposure(dir+"/pipe"), Exposure(dir+"/missing"), Exposure(""))
	if Exposure(fileWithMode(t, dir+"/login", 0o644)) == nil {
		t.Error("no warning of mode 0644")
	}
}

func TestCopyRights(t *testing.T) {
	withACL := ownedFile(t, 0, 0, 0o400)
	setACL(t, withACL, aclAttribute, aclEntry{tagUser, 4, 4001}, aclEntry{tagOwningGroup, 0, 0})
	dir := t.TempDir()
	setACL(t, dir, "system.posix_acl_default", aclEntry{tagUser, 4, stranger}, aclEntry{tagOwningGroup, 0, 0})
	for _, from := range []string{withACL, ownedFile(t, 0, 4002, 0o640), ownedFile(t, 4001, 4002, 0o400)} {
		to, err := os.CreateTemp(dir, "")
		must(t, err)
		must(t, CopyRights(from, to), to.Close())
		var want, got unix.Stat_t
		must(t, unix.Stat(from, &want), unix.Stat(to.Name(), &got))
		if got.Uid != want.Uid || got.Gid != want.Gid || got.Mode != want.Mode || !accepts(t, service, to.Name()) {
			t.Errorf("%d:%d with mode %o became %d:%d with mode %o, or is refused", want.Uid, want.Gid, want.Mode, got.Uid, got.Gid, got.Mode)
		}
	}
}

func TestKeyOnADriveWithoutPermissionsNeedsAPassphrase(t *testing.T) {
	stick := Access{Unknown: true}
	if err := stick.Refusal("ann.key", false); err == nil || !strings.Contains(err.Error(), "your own folder") {
		t.Errorf("without a passphrase: %v", err)
	}
	must(t, stick.Refusal("ann.key", true))
}
