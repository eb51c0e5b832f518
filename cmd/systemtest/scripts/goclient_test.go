//go:build system

package scripts

import (
	"bytes"
	"fmt"
	"go/doc"
	"go/format"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

// goExamples are the Go examples that need a cluster, in the order in which they run.
var goExamples = []struct {
	name, output string
	endless      bool
}{
	{"client.ExampleClient_SignAndSend", " is cosigned", false},
	{"client.ExampleClient_Send", "accepted: withdraw", false},
	{"client.ExampleClient_Follow", `settlement {"kind":"settlement"`, true},
	{"outbox.Example", "roof-1 1004000 accepted", true},
}

// examplePrograms returns the source of a program for each example of the Go library that go test only compiles.
func examplePrograms(t *testing.T) map[string][]byte {
	t.Helper()
	programs, fset := map[string][]byte{}, token.NewFileSet()
	err := filepath.WalkDir(filepath.Join(repository, "transport/client"), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		for _, example := range doc.Examples(file) {
			if example.Output != "" {
				continue
			}
			var source bytes.Buffer
			if err := format.Node(&source, fset, example.Play); err != nil {
				return err
			}
			programs[filepath.Base(filepath.Dir(path))+".Example"+example.Name] = source.Bytes()
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return programs
}

// The page's example makes a module that uses the clone. The examples of the package documentation run in that module.
func TestLibraryForGo(t *testing.T) {
	t.Parallel()
	r := newReader(t, "go")
	r.enterSandboxWithClone()
	r.must("unset GOWORK; export CGO_ENABLED=0") // as in rig.Build, whose compiled packages it reuses
	r.follow(clientsPage, "Go")

	programs := examplePrograms(t)
	for _, example := range goExamples {
		r.buildExample(example.name, programs[example.name])
		delete(programs, example.name)
		r.runExample("bin/"+example.name, example.output, example.endless)
	}
	for name := range programs {
		t.Errorf("no test runs %s: give it an Output comment, or add it to goExamples", name)
	}

	r.must("go build -o bin/gateway github.com/tallyvault/tallyvault/deploy/examples/go")
	r.must(`echo "roof-1,1005000,$(date -u -d '2 seconds' +%FT%TZ)" > measurements.csv`)
	r.runExample("bin/gateway --key sunny.key --provider sunny < measurements.csv", `"settled"`, true)
}

func (r *reader) buildExample(name string, source []byte) {
	r.t.Helper()
	file := filepath.Join(r.t.TempDir(), "main.go")
	if err := os.WriteFile(file, source, 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.must("go build -o bin/" + name + " " + file)
}

// runExample runs a program until its output contains a text. Only an endless one needs Ctrl-C.
func (r *reader) runExample(command, text string, endless bool) {
	r.t.Helper()
	if !endless {
		if out := r.must(command); !strings.Contains(out, text) {
			r.t.Errorf("%s: want %q, got:\n%s", command, text, out)
		}
		return
	}
	term := r.newTerminal(command)
	rig.Await(r.t, command, func() error {
		term.MustRun(r.t)
		if out := term.Output(); !strings.Contains(out, text) {
			return fmt.Errorf("want %q, got:\n%s", text, out)
		}
		return nil
	})
	term.Interrupt(r.t) // an example need not handle the signal
}
