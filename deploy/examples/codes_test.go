package examples

import (
	"bytes"
	"os"
	"regexp"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// A code that a library lacks would never be final there.
func TestLibrariesKnowAllCodes(t *testing.T) {
	for _, name := range []string{"python/tallyvault.py", "nodejs/tallyvault.mjs"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		list := regexp.MustCompile(`CODES = [^}\]]*`).Find(text)
		for _, code := range fsm.Codes() {
			if !bytes.Contains(list, []byte(`"`+code+`"`)) {
				t.Errorf("CODES in %s lacks %s", name, code)
			}
		}
	}
}
