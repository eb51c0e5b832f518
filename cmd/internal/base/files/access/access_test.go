package access

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// nobody is a user without any files.
const nobody = "12345:12345"

// nodeDir returns a directory like that of a node that has run. It belongs to the user.
func nodeDir(t *testing.T, user User) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "node")
	for _, path := range []string{
		"node.json", "keys/node.key", "cluster.json", "raft/log.db", "raft/log.db.mark", "raft/snapshots/1/state.bin",
		"journal/mark", "journal/hashes", "journal/leaves/0000000000.plain", "evidence/one", "backfill.tmp",
	} {
		path = filepath.Join(dir, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, user.UID, user.groups[0]))
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Root examines the files of a node as the node's user. Every file that this user cannot use
// is found, with the command that mends it.
func TestCheckAsAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 || runtime.GOOS != "linux" {
		t.Skip("SKIPPED: only root on Linux can take the rights of another user")
	}
	user, err := Named(nobody)
	if err != nil {
		t.Fatal(err)
	}
	// The directories of the test above the node's must be open for the user.
	if err := os.Chmod(filepath.Dir(t.TempDir()), 0o755); err != nil {
		t.Fatal(err)
	}
	own := func(uid int) func(string) error { return func(path string) error { return os.Chown(path, uid, uid) } }
	mode := func(mode fs.FileMode) func(string) error {
		return func(path string) error { return os.Chmod(path, mode) }
	}
	for _, c := range []struct {
		path   string
		change func(path string) error
		do     string
	}{
		{"", nil, ""},
		{"evidence/one", own(0), ""}, // the node never opens it again
		{"cluster.json", mode(0o400), ""},
		{"journal/mark", own(0), "chown -R 12345 "},
		{"journal/hashes", own(0), "chown -R 12345 "},
		{"journal/leaves/0000000000.plain", mode(0o400), "chmod u+rw "},
		{"journal/leaves", mode(0o600), "chmod u+rwx "},
		{"raft/log.db", mode(0o000), "chmod u+rw "},
		{"raft/log.db.mark", own(0), "chown -R 12345 "},
		{"raft/snapshots/1", own(0), "chown -R 12345 "},
		{"keys/node.key", own(0), "chown -R 12345 "},
		{"evidence", own(0), "chown -R 12345 "},
		{"backfill.tmp", own(0), "chown -R 12345 "},
		{".", mode(0o600), "chmod u+rwx "},
		{".", own(0), "chown -R 12345 "},
		{".", own(54321), "as user 54321"},
	} {
		dir := nodeDir(t, user)
		if c.change != nil {
			if err := c.change(filepath.Join(dir, c.path)); err != nil {
				t.Fatal(err)
			}
		}
		_, problems, err := Check(user, dir)
		if err != nil {
			t.Fatal(err)
		}
		if c.do == "" {
			if len(problems) > 0 {
				t.Errorf("%s: %v", c.path, problems)
			}
			continue
		}
		if len(problems) != 1 || problems[0].Path != filepath.Join(dir, c.path) || !strings.Contains(problems[0].Error(), c.do) || !errors.Is(problems[0], fs.ErrPermission) {
			t.Errorf("%s: %v, want one with %q", c.path, problems, c.do)
		}
	}
	if file, err := os.Open(filepath.Join(nodeDir(t, user), "node.json")); err != nil {
		t.Errorf("this process has lost its own rights: %v", err)
	} else if err := file.Close(); err != nil {
		t.Error(err)
	}
}

// A certificate elsewhere must be readable.
func TestCheckFurtherFiles(t *testing.T) {
	if os.Geteuid() != 0 || runtime.GOOS != "linux" {
		t.Skip("SKIPPED: only root on Linux can take the rights of another user")
	}
	user, err := Named(nobody)
	if err != nil {
		t.Fatal(err)
	}
	key := filepath.Join(t.TempDir(), "tls.key")
	if err := errors.Join(os.Chmod(filepath.Dir(filepath.Dir(key)), 0o755), os.WriteFile(key, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	_, problems, err := Check(user, nodeDir(t, user), key, "")
	if err != nil || len(problems) != 1 || !strings.Contains(problems[0].Error(), "chown 12345 "+key) {
		t.Errorf("%v, %v", problems, err)
	}
}

// The unit names the user of its own directory only.
func TestUserOfNode(t *testing.T) {
	state, units := t.TempDir(), t.TempDir()
	dir, other := filepath.Join(state, "tallyvault"), filepath.Join(state, "other")
	override := filepath.Join(units, "tallyvault.service.d", "override.conf")
	if err := errors.Join(
		os.Mkdir(dir, 0o700), os.Mkdir(other, 0o700), os.Mkdir(filepath.Dir(override), 0o700),
		os.WriteFile(filepath.Join(units, "tallyvault.service"), []byte("[Service]\nUser=1111\nStateDirectory=tallyvault\n"), 0o600),
		os.WriteFile(override, []byte("[Service]\nUser = 2222\n"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]int{dir: 2222, other: os.Geteuid()} {
		if user, err := ofNode(path, state, []string{units}); err != nil || user.UID != want {
			t.Errorf("%s: user %d, %v; want %d", path, user.UID, err, want)
		}
	}
}

func TestUnitReads(t *testing.T) {
	units := t.TempDir()
	if unitReads("/etc/tallyvault/node.yaml", []string{units}) {
		t.Error("a unit that does not exist reads the file")
	}
	unit, err := os.ReadFile("../../../../../deploy/systemd/tallyvault.service")
	if err == nil {
		err = os.WriteFile(filepath.Join(units, "tallyvault.service"), unit, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if !unitReads("/etc/tallyvault/node.yaml", []string{units}) || unitReads("/etc/tallyvault/other.yaml", []string{units}) {
		t.Error("the unit reads /etc/tallyvault/node.yaml and no other file")
	}
}

func TestNamed(t *testing.T) {
	if u, err := Named("65532:100"); err != nil || u.UID != 65532 || u.groups[0] != 100 {
		t.Errorf("%+v, %v", u, err)
	}
	if u, err := Named("nobody-with-this-name"); err == nil {
		t.Errorf("%+v", u)
	}
}

func TestWrongTypeOfFile(t *testing.T) {
	link := func(target string) func(string) error {
		return func(path string) error { return os.Symlink(target, path) }
	}
	for _, c := range []struct {
		name   string
		create func(path string) error
		want   error
	}{
		{"refused", func(path string) error { return os.WriteFile(path, nil, 0o700) }, errNoDirectory},
		{"statements.db", func(path string) error { return os.Mkdir(path, 0o700) }, errNoFile},
		{"statements.db", link("../absent/index.db"), errBrokenLink},
		{"statements.db", link("../index.db"), nil},
	} {
		dir := filepath.Join(t.TempDir(), "node")
		if err := errors.Join(os.Mkdir(dir, 0o700), c.create(filepath.Join(dir, c.name))); err != nil {
			t.Fatal(err)
		}
		_, problems, err := Check(Current(), dir)
		for _, p := range problems {
			err = errors.Join(err, p)
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}
