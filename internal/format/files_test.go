package format

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckHeader(t *testing.T) {
	for text, want := range map[string]string{
		"mark 2\n":                         "",
		"mark \n":                          "",
		"other 3\n":                        "",
		"3\n":                              "",
		"mark 99999999999\n":               "",
		"mark 03\x00":                      "a newer release in format version 3",
		"mark 10 x\n# written_by v2.0.0\n": "release v2.0.0 in format version 10",
		Header("mark ", 3):                 "release " + Release(),
	} {
		err := CheckHeader("f", []byte(text), "mark ", 2)
		if IsNewer(err) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestMarshalJSON(t *testing.T) {
	stamp := "{\n  \"version\": 2,\n  \"written_by\": \"" + Release() + "\""
	for want, object := range map[string]any{"\n}\n": struct{}{}, ",\n  \"A\": 7\n}\n": struct{ A int }{7}} {
		if got, err := MarshalJSON(2, object); err != nil || string(got) != stamp+want {
			t.Errorf("got %s, %v", got, err)
		}
	}
}

func TestDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "[a]*") // no pattern
	files := Files{"*.json", JSON(First)}
	if err := CheckDir(dir, files); err != nil {
		t.Errorf("a missing directory: %v", err)
	}
	write := func(path string, data []byte) error { return os.WriteFile(path, data, 0o600) }
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ file, text, want string }{
		{"a.json", "damaged", ""},
		{"a.json", `{"version": 2}`, "a.json was written by a newer release"},
		{DirFile, `{"version": 2, "written_by": "v3.0.0"}`, DirFile + " was written by release v3.0.0"},
		{DirFile, `{"version`, "remove just this file"},
	} {
		if err := write(filepath.Join(dir, c.file), []byte(c.text)); err != nil {
			t.Fatal(err)
		}
		if err := StampDir(dir, 0o600); err != nil { // it must not replace a stamp
			t.Fatal(err)
		}
		if err := CheckDir(dir, files); (err != nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %s: got %v, want %q", c.file, c.text, err, c.want)
		}
	}
}
