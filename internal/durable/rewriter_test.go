package durable

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Fatalf("%s has %q, %v; want %q", path, got, err, want)
	}
}

// rewrite writes each content, and reads it again.
func rewrite(t *testing.T, r *Rewriter, contents ...string) {
	t.Helper()
	for _, content := range contents {
		must(t, r.Write([]byte(content)))
		wantContent(t, r.path, content)
	}
}

// usedRewriter returns a rewriter whose file has the content "second".
func usedRewriter(t *testing.T) *Rewriter {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("only nodes use a Rewriter, and they do not run on Windows")
	}
	r := NewRewriter(filepath.Join(t.TempDir(), "file"))
	rewrite(t, r, "first", "second")
	return r
}

func TestRewriterChangesTheLength(t *testing.T) {
	rewrite(t, usedRewriter(t), "a much longer content", "x", "", "short", "longer again")
}

func TestRewriterSparesAnOpenFile(t *testing.T) {
	r := usedRewriter(t)
	reader, err := os.Open(r.path)
	must(t, err)
	defer reader.Close()
	rewrite(t, r, "third", "fourth", "fifth")
	if got, err := io.ReadAll(reader); err != nil || string(got) != "second" {
		t.Errorf("the slow reader has %q, %v", got, err)
	}
}

func TestRewriterSparesLinkedFiles(t *testing.T) {
	r, other := usedRewriter(t), filepath.Join(t.TempDir(), "copy")
	must(t, os.Link(r.path, other))
	rewrite(t, r, "third", "fourth", "fifth")
	wantContent(t, other, "second")
	for _, name := range []string{r.path, r.path + TempSuffix} {
		must(t, errors.Join(os.RemoveAll(name), os.Symlink(other, name)))
		rewrite(t, r, "sixth", "seventh", "eighth")
		wantContent(t, other, "second")
	}
}

func TestRewriterRestoresMissingFilesAndTheMode(t *testing.T) {
	r := usedRewriter(t)
	for _, name := range []string{r.path, r.path + TempSuffix} {
		must(t, os.RemoveAll(name))
		rewrite(t, r, "third", "fourth")
	}
	must(t, os.Chmod(r.path, 0o644))
	for range 3 {
		rewrite(t, r, "private")
		if info, err := os.Stat(r.path); err != nil || info.Mode() != Private {
			t.Errorf("%v, %v", info, err)
		}
	}
}

// An earlier release continues with Replace, and a later one with a Rewriter again.
func TestRewriterAlternatesWithReplace(t *testing.T) {
	r := usedRewriter(t)
	must(t, Replace(r.path, []byte("3"), Private))
	wantContent(t, r.path, "3")
	rewrite(t, NewRewriter(r.path), "fourth", "fifth", "sixth")
}

func TestFailedRewriteKeepsTheOldContent(t *testing.T) {
	r := usedRewriter(t)
	spare := r.path + TempSuffix
	must(t, errors.Join(os.RemoveAll(spare), os.MkdirAll(filepath.Join(spare, "obstacle"), 0o700)))
	if r.Write([]byte("third")) == nil || r.settled {
		t.Error("the write has no error, or the next one would trust the spare")
	}
	wantContent(t, r.path, "second")
	must(t, os.RemoveAll(spare))
	rewrite(t, r, "fourth")
}

func TestReadersSeeOnlyWholeContents(t *testing.T) {
	r := usedRewriter(t)
	// The first byte of a content determines all others, and the length.
	content := func(b byte) []byte { return bytes.Repeat([]byte{b}, 1+100*int(b)) }
	must(t, r.Write(content(0)))
	var readers sync.WaitGroup
	defer readers.Wait()
	done := make(chan struct{})
	defer close(done)
	readers.Go(func() {
		for {
			if got, err := os.ReadFile(r.path); err != nil || len(got) == 0 || !bytes.Equal(got, content(got[0])) {
				t.Errorf("read %d bytes that are no whole content: %v", len(got), err)
				return
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for i := range 100 {
		must(t, r.Write(content(byte(i*37))))
	}
}
