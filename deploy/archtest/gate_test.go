package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var (
	systemTag    = regexp.MustCompile(`^//go:build system\b`)
	declaredTest = regexp.MustCompile(`(?m)^func (Test\w+)\(t `)
)

// "make system" runs all tests below cmd/systemtest, and elsewhere those whose names begin with TestSystem. Any other
// test behind the tag would never run.
func TestTaggedTestsAreRun(t *testing.T) {
	for _, name := range files(t) {
		if !isTestFile(name) {
			continue
		}
		text := readFile(t, name)
		tagged := systemTag.MatchString(text)
		if strings.HasPrefix(name, "cmd/systemtest/") {
			if !tagged {
				t.Errorf("%s lacks the build tag system", name)
			}
			continue
		}
		for _, test := range declaredTest.FindAllStringSubmatch(text, -1) {
			if strings.HasPrefix(test[1], "TestSystem") != tagged {
				t.Errorf("%s: %s: a name begins with TestSystem exactly if its file has the build tag system", name, test[1])
			}
		}
	}
}
