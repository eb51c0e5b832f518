//go:build system

package scripts

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// isoMessage matches the name of a message whose schema is among the public data. That of pain.002 is not.
var isoMessage = regexp.MustCompile(`urn:iso:std:iso:20022:tech:xsd:((?:pain\.001|camt\.05[34])[.\d]+)`)

// checkSchemas validates the files of ISO 20022 below a directory, and returns how many there are. Each script ends
// with it, for the files that it has brought and those that the program has written.
func checkSchemas(t *testing.T, dir string) (found int) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".xml") {
			return nil //nolint:nilerr // a script can leave directories that nobody may read
		}
		text, err := os.ReadFile(path)
		if name := isoMessage.FindSubmatch(text); name != nil {
			found++
			checkSchema(t, path, string(name[1]))
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	return found
}

func checkSchema(t *testing.T, path, message string) {
	t.Helper()
	folder := os.Getenv("TALLYVAULT_TESTDATA")
	if folder == "" {
		t.Logf("SKIPPED: TALLYVAULT_TESTDATA does not name the folder with the schema of %s", filepath.Base(path))
		return
	}
	if _, err := exec.LookPath("xmllint"); err != nil {
		t.Logf("SKIPPED: no xmllint here; %s was NOT validated", filepath.Base(path))
		return
	}
	schemas, _ := filepath.Glob(filepath.Join(folder, "iso20022", "*", message+".xsd"))
	if len(schemas) == 0 {
		t.Errorf("%s: there is no schema of %s", path, message)
		return
	}
	if said, err := exec.CommandContext(t.Context(), "xmllint", "--noout", "--nonet", "--schema", schemas[0], path).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, said)
	}
}

func TestSamplesOfBankFiles(t *testing.T) {
	if found := checkSchemas(t, repository+"/cmd/internal"); found < 2 {
		t.Errorf("found %d samples, want a statement and a file of transfers", found)
	}
}
