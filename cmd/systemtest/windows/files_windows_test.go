//go:build system

package windows

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/windows"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/internal/filename"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// tempDir is t.TempDir without its check of the removal: Wine 8 lacks a call that os.RemoveAll needs.
func tempDir(t *testing.T) string {
	dir := private.TempPath("tallyvault-test-*")
	must(t, private.MkdirAll(dir))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// share gives everybody some rights, in the notation SDDL, to a file or to a folder with its future content.
func share(t *testing.T, path, rights string) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	must(t, err)
	descriptor, err := windows.SecurityDescriptorFromString(fmt.Sprintf("D:(A;OICI;FA;;;%s)(A;OICI;%s;;;WD)", user.User.Sid, rights))
	must(t, err)
	list, _, err := descriptor.DACL()
	must(t, err)
	must(t, windows.SetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION, nil, nil, list, nil))
}

func othersAt(t *testing.T, path string) private.Access {
	others, err := private.OthersAt(path)
	must(t, err)
	return others
}

func TestFilesArePrivateInASharedFolder(t *testing.T) {
	t.Chdir(tempDir(t))
	share(t, ".", "FA")
	must(t, smallfile.Create("public", strings.NewReader("text")))
	must(t, smallfile.Replace("replaced", strings.NewReader("text"), 0o600))
	must(t, private.WriteFile("written", []byte("text")))
	must(t, private.MkdirAll("outer/inner"))
	for _, name := range []string{"public", "replaced", "written", "outer", "outer/inner"} {
		if others := othersAt(t, name); others.Use != (name == "public") {
			t.Errorf("%s: %+v", name, others)
		}
	}
	if err := private.WriteFile("written", nil); !errors.Is(err, fs.ErrExist) {
		t.Errorf("writing a file again: %v", err)
	}
}

func TestSharedFolderBecomesPrivate(t *testing.T) {
	dir := filepath.Join(tempDir(t), "mirror")
	must(t, os.Mkdir(dir, 0o777))
	share(t, dir, "FR")
	before := othersAt(t, dir)
	must(t, private.RestrictDir(dir))
	if after := othersAt(t, dir); !before.Use || after.Use {
		t.Errorf("from %+v to %+v", before, after)
	}
}

func TestSharedKeyIsRefused(t *testing.T) {
	path := filepath.Join(tempDir(t), "ann.key")
	key, err := keyfile.Generate(keyfile.Ed25519, rand.Reader)
	must(t, err)
	must(t, keyfile.Write(path, key, ""))
	_, err = keyfile.Read(path, nil)
	must(t, err)
	for rights, change := range map[string]bool{"FR": false, "FA": true} {
		share(t, path, rights)
		if _, err := keyfile.Read(path, nil); err == nil || !strings.Contains(err.Error(), "/remove:g '*S-1-1-0'") {
			t.Errorf("with %s: %v", rights, err)
		}
		if _, err := keytext.ReadSigningKey(path); err != nil {
			t.Errorf("with %s, a program of an earlier release loses its key: %v", rights, err)
		}
		if others := othersAt(t, path); others.Change != change {
			t.Errorf("with %s: %+v", rights, others)
		}
	}
}

func TestOpenFileIsKeptAndReplacedLater(t *testing.T) {
	path := filepath.Join(tempDir(t), "sheet")
	holds := func(want string) {
		t.Helper()
		files, _ := os.ReadDir(filepath.Dir(path))
		if got, _ := os.ReadFile(path); string(got) != want || len(files) != 1 {
			t.Fatalf("got %q and the files %v, want only %q", got, files, want)
		}
	}
	must(t, smallfile.Create(path, strings.NewReader("old")))
	reader, err := os.Open(path)
	must(t, err)
	err = smallfile.Replace(path, strings.NewReader("new"), 0o600)
	holds("old")
	if text, next := words.Cause(err); !strings.Contains(text+next, "another program") {
		t.Errorf("%s. %s", text, next)
	}
	must(t, reader.Close())
	must(t, smallfile.Replace(path, strings.NewReader("new"), 0o600))
	holds("new")
}

func TestForbiddenNames(t *testing.T) {
	t.Chdir(tempDir(t))
	for _, name := range []string{"nul", "CON.key", "com1.a.b", "ann:key", "ann.", "a?"} {
		if err := private.WriteFile(name, nil); !errors.Is(err, filename.ErrForbidden) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, id := range []string{"aux", "aux.ltd", "acme", "acme.", "console"} {
		must(t, private.WriteFile(filename.OfID(id), nil))
	}
}

func TestJournalHasOneWriter(t *testing.T) {
	dir := tempDir(t)
	for range 2 {
		first, err := journal.Open(dir)
		must(t, err)
		if _, err := journal.Open(dir); !errors.Is(err, journal.ErrLocked) {
			t.Errorf("a second writer: %v", err)
		}
		must(t, first.Close())
	}
}

// Windows closes the handles of a killed process, so closing alone must remove the file.
func TestScratchEndsWithItsHandle(t *testing.T) {
	path := filepath.Join(tempDir(t), "scratch")
	file, err := private.CreateScratch(path)
	must(t, err)
	_, err = file.WriteString("readings")
	must(t, errors.Join(err, file.Close()))
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file is left: %v", err)
	}
}
