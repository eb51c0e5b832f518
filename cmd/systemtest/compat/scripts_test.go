//go:build system

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
)

const correctionsPage = "docs/releases/corrected-results.md"

// Each call in the scripts of a release that ended with 0 still does, and prints its JSON members. A refusal
// may end in any way; it runs because later lines can need its effects.
func TestReleasedScripts(t *testing.T) {
	t.Parallel()
	page := string(read(t, root, correctionsPage))
	commits := compatibleReleases(t)
	scripts := oldScripts(t, commits)
	checkAdaptedLines(t, scripts)
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			corrected := blocks(page, "corrected "+commit)
			unused := corrected
			for _, s := range scripts[commit] {
				unused = without(unused, s.ownLines(corrected))
				t.Run(s.name, func(t *testing.T) {
					t.Parallel()
					s.check(t, corrected)
				})
			}
			for _, entry := range unused {
				t.Error(needless(entry))
			}
		})
	}
}

func (s oldScript) check(t *testing.T, corrected []string) {
	released := lines(string(read(t, stored(s.commit, "members.txt"))))
	if !slices.Contains(released, s.name) {
		t.Fatalf("the members of this script are not recorded: make compat-add RELEASE=%s", s.commit)
	}
	calls, err := s.run(t, rig.Program())
	for _, problem := range s.problems(calls, released, corrected) {
		t.Error(problem)
	}
	if err != nil {
		t.Errorf("%v\nIf it depends on a reworded sentence or on a lifted refusal, adapt that line in rewrite_test.go.", err)
	}
	t.Logf("%d calls, %d members", len(calls), len(s.ownLines(released)))
}

// ownLines returns the lines of a list that are about this script.
func (s oldScript) ownLines(all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(line string) bool { return !strings.HasPrefix(line, s.name+":") })
}

// problems returns the changed results that are not listed as corrected, and the needless entries of that list.
func (s oldScript) problems(calls []recordedCall, released, corrected []string) (all []string) {
	var changed []string
	for _, c := range calls {
		changes := s.changes(c, released)
		changed = append(changed, changes...)
		if unlisted := without(changes, corrected); len(unlisted) > 0 {
			all = append(all, fmt.Sprintf("%s\nThe call: %s\n%.2000s%.2000s\nRestore its result. If that was wrong, list the change in a block %q in %s.",
				strings.Join(unlisted, "\n"), strings.Join(c.Args, " "), c.Stdout, c.Stderr, "corrected "+s.commit, correctionsPage))
		}
	}
	for _, entry := range without(s.ownLines(corrected), changed) {
		all = append(all, needless(entry))
	}
	return all
}

func needless(entry string) string {
	return fmt.Sprintf("needless: %s\nRemove this corrected result from %s.", entry, correctionsPage)
}

// changes compares a call with the release, and returns lines such as "sign:41 status 2" and "sign:43 member $.id".
func (s oldScript) changes(c recordedCall, released []string) (all []string) {
	place := s.place(c.Line)
	if c.Released == "0" && c.Status != 0 {
		return []string{fmt.Sprintf("%s status %d", place, c.Status)}
	}
	var printed []string
	for _, line := range released {
		if member, is := strings.CutPrefix(line, place+" "); is {
			printed = append(printed, member)
		}
	}
	for _, path := range lostMembers(printed, members(c.Stdout)) {
		if !isMomentary(place, c, path) {
			all = append(all, place+" member "+path)
		}
	}
	return all
}

// The script of a small release runs with today's program, and with wrappers that change its results.
func TestChangedCallsAreNoticed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, from := range map[string]string{"go.mod": root + "/go.mod", "go.sum": root + "/go.sum", "main_test.go": "testdata/harness.go"} {
		write(t, filepath.Join(dir, name), read(t, from))
	}
	s := oldScript{name: "small", dir: dir, harness: harnessOf(t, dir), text: `exec tallyvault version --json
stdout 'an earlier wording'
exits 2 tallyvault no-such-noun
exec tallyvault key new --principal ann --role admin --out ann.key
exists ann.key
follow help
`}
	calls, err := s.run(t, rig.Program())
	must(t, err)
	released := s.memberLines(calls)

	for _, c := range []struct{ verb, action, corrected, want string }{
		{"version", `exit 1`, "", "small:1 status 1"},
		{"version", `exit 1`, "small:1 status 1", ""},
		{"version", `today "$@"`, "small:1 status 1", "needless: small:1 status 1"},
		{"version", `today "$@" | sed 's/"version"/"name"/'`, "", "small:1 member $.version"},
		{"version", `today "$@" | sed 's/"version"/"name"/'`, "small:1 member $.version", ""},
		{"version", `today "$@" | sed 's/"version"/"new": 1, &/'`, "", ""},
		{"no-such-noun", `exit 0`, "", ""},
		{"no-such-noun", `exit 1`, "", ""},
		{"key", `exit 0`, "", "ended early"},
		{"help", `exit 1`, "", "small:6 status 1"},
	} {
		const text = "#!/bin/sh\ntoday() { '%s' \"$@\"; }\ncase $1 in %s) %s ;; *) today \"$@\" ;; esac\n"
		wrapper := filepath.Join(t.TempDir(), "wrapper")
		must(t, os.WriteFile(wrapper, fmt.Appendf(nil, text, rig.Program(), c.verb, c.action), 0o755))
		calls, err := s.run(t, wrapper)
		var got []string
		for _, problem := range s.problems(calls, released, lines(c.corrected)) {
			got = append(got, lines(problem)[0])
		}
		if err != nil {
			got = append(got, "ended early")
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s with %s: got %q, want %q", c.verb, c.action, got, c.want)
		}
	}
}
