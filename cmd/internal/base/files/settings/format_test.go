package settings

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/internal/format"
)

func TestFormats(t *testing.T) {
	t.Setenv(DirVariable, t.TempDir())
	if names, err := FormatNames(); err != nil || len(names) > 0 {
		t.Errorf("before the first one: %v, %v", names, err)
	}
	if _, err := ReadFormat("city"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a format that is not there: %v", err)
	}
	for _, text := range []string{"tz UTC\n", "tz Europe/Berlin\n"} {
		path, err := WriteFormat("city", text)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the file: %v, %v", info, err)
		}
		if got, err := ReadFormat("city"); err != nil || !strings.HasSuffix(got, "\n"+text) {
			t.Errorf("read %q, %v", got, err)
		}
	}
	if names, err := FormatNames(); err != nil || !slices.Equal(names, []string{"city"}) {
		t.Errorf("the list is %v, %v", names, err)
	}
	for _, name := range []string{"", "../key", "City", "a b", strings.Repeat("a", 33)} {
		if _, err := WriteFormat(name, "x"); err == nil {
			t.Errorf("the name %q was accepted", name)
		}
	}
}

func TestFormatsOfBanksAndMetersAreApart(t *testing.T) {
	t.Setenv(DirVariable, t.TempDir())
	if _, err := WriteBankFormat("city", "decimal comma\n"); err != nil {
		t.Fatal(err)
	}
	if text, err := ReadBankFormat("city"); err != nil || !strings.HasSuffix(text, "\ndecimal comma\n") {
		t.Errorf("read %q, %v", text, err)
	}
	if names, err := FormatNames(); err != nil || len(names) > 0 {
		t.Errorf("the formats of meter files are %v, %v", names, err)
	}
}

func TestFormatOfNewerReleaseIsKept(t *testing.T) {
	t.Setenv(DirVariable, t.TempDir())
	path, err := WriteFormat("city", "tz UTC\n")
	if err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(path)
	newer := strings.Replace(string(text), "format 1", "format 2", 1)
	if err := os.WriteFile(path, []byte(newer), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = WriteFormat("city", "unit kwh\n")
	if left, _ := os.ReadFile(path); !format.IsNewer(err) || string(left) != newer {
		t.Errorf("got %v, and the file has %q", err, left)
	}
}
