package pages

import (
	"os"
	"path/filepath"
	"testing"
)

func readText(t *testing.T, text string) ([]Example, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "page.md"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Read(dir, "page.md")
}

func TestCommandsEndWhereAShellEndsThem(t *testing.T) {
	for _, typed := range []string{
		"ls # Ann's files",
		"ls \\\n  -l",
		"ls |\n  cat",
		"cat > f <<'EOF'\n$ it's {\nEOF",
		"A=$(cat <<EOF\nx\nEOF\n)",
		"cat <<< word",
		"f() {\n  echo \"}\"\n}",
		"echo 'a\nb'",
	} {
		all, err := readText(t, "```console\n$ "+typed+"\n    tallyvault output\n$ next\n```\n")
		if err != nil || len(all) != 2 {
			t.Fatalf("%q: %v, %v", typed, all, err)
		}
		if c := all[0].Console; c.Typed != typed || c.Output != "    tallyvault output\n" {
			t.Errorf("%q: %+v", typed, c)
		}
	}
}

func TestDirectivesBelongToTheNextBlock(t *testing.T) {
	all, err := readText(t, "<!-- test: retry -->\n```console\n$ a\n```\n   ```console\n   $ b\n   refused: no\n   ```\n")
	if err != nil || len(all) != 2 {
		t.Fatal(all, err)
	}
	if a := all[0].Console; !a.Has("retry") || a.Fails() {
		t.Errorf("%+v", a)
	}
	if b := all[1].Console; b.Has("retry") || !b.Fails() {
		t.Errorf("%+v", b)
	}
}

func TestOutputNeedsACommand(t *testing.T) {
	if _, err := readText(t, "```console\noutput\n```\n"); err == nil {
		t.Error("an output that no test can compare is accepted")
	}
}
