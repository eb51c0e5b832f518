//go:build unix

package nodedir

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/access"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
)

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func nodeWithPassphrase(t *testing.T, passphrase string) string {
	t.Helper()
	usual := keyfile.WorkFactor
	keyfile.WorkFactor = 4
	t.Cleanup(func() { keyfile.WorkFactor = usual })
	dir := filepath.Join(t.TempDir(), "node")
	_, _, err := Init(dir, addresses(1), passphrase, rand.Reader)
	succeed(t, err)
	return dir
}

func typed(passphrase string) func(string) (string, error) {
	return func(string) (string, error) { return passphrase, nil }
}

func chosen(passphrase string) func() (string, error) {
	return func() (string, error) { return passphrase, nil }
}

func permissionsOf(t *testing.T, path string) fs.FileMode {
	t.Helper()
	info, err := os.Stat(path)
	succeed(t, err)
	return info.Mode().Perm()
}

func TestOpenRemovesGroupRightsOfAVolume(t *testing.T) {
	dir := nodeWithPassphrase(t, "")
	paths := KeyPaths(dir)
	succeed(t, os.Chmod(paths[0], 0o770|fs.ModeSetgid), os.Chmod(paths[1], 0o660), os.Chmod(paths[3], 0o660))
	if _, err := OpenDry(dir, access.Current(), nil); err != nil || permissionsOf(t, paths[1]) != 0o660 {
		t.Fatalf("a dry run failed or changed the mode: %v", err)
	}
	d, err := Open(dir, nil)
	succeed(t, err)
	if len(d.Restricted) != 3 || permissionsOf(t, paths[0]) != 0o700 || permissionsOf(t, paths[3]) != 0o600 || !d.Unencrypted {
		t.Errorf("restricted %v, unencrypted %v", d.Restricted, d.Unencrypted)
	}
	succeed(t, os.Chmod(paths[2], 0o664))
	if _, err := Open(dir, nil); err == nil || !strings.HasSuffix(err.Error(), "chmod 600 "+paths[2]) {
		t.Errorf("a key that all can read: %v", err)
	}
}

// A crash leaves the last keys with the new passphrase. The same call must then complete the change.
func TestSetPassphraseResumes(t *testing.T) {
	for _, old := range []string{"", "old"} {
		for replaced := range 3 {
			dir := nodeWithPassphrase(t, old)
			for _, path := range KeyPaths(dir)[4-replaced:] {
				succeed(t, keyfile.SetPassphrase(path, typed(old), chosen("new")))
			}
			succeed(t, SetPassphrase(dir, typed(old), chosen("new")))
			prompts := 0
			d, err := Open(dir, func(string) (string, error) { prompts++; return "new", nil })
			if err != nil || d.Unencrypted || prompts != 1 {
				t.Errorf("old passphrase %q, %d keys replaced: %v after %d prompts", old, replaced, err, prompts)
			}
		}
	}
}

func TestSetPassphraseKeepsTheKeysAfterAMistake(t *testing.T) {
	dir := nodeWithPassphrase(t, "old")
	if err := SetPassphrase(dir, typed("odl"), chosen("new")); !errors.Is(err, keyfile.ErrPassphrase) {
		t.Errorf("a wrong passphrase: %v", err)
	}
	if SetPassphrase(dir, typed("old"), chosen("")) == nil {
		t.Error("an empty passphrase was accepted")
	}
	_, err := Open(dir, typed("old"))
	succeed(t, err)
}

func TestRootKeepsTheRightsOfANodesKeys(t *testing.T) {
	const user = 4001
	dir := nodeWithPassphrase(t, "")
	paths := KeyPaths(dir)
	if os.Geteuid() != 0 || os.Chown(dir, user, user) != nil {
		t.Skip("SKIPPED: only root can give files to other users")
	}
	succeed(t, os.Chown(paths[1], user, user), os.Chown(paths[2], 0, user), os.Chmod(paths[2], 0o640))
	succeed(t, SetPassphrase(dir, nil, chosen("new")))
	owner, err := access.Owner(paths[1])
	if err != nil || owner.UID != user || permissionsOf(t, paths[2]) != 0o640 {
		t.Errorf("owner %v, mode %04o, %v", owner, permissionsOf(t, paths[2]), err)
	}
	// In a directory of root, nothing shows whose key this is. Its reader must still keep the right.
	succeed(t, os.Chown(dir, 0, 0))
	if _, err := Open(dir, typed("new")); err == nil || permissionsOf(t, paths[2]) != 0o640 {
		t.Errorf("mode %04o, %v", permissionsOf(t, paths[2]), err)
	}
}
