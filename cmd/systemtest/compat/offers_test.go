//go:build system

package compat

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const exceptionsPage = "docs/releases/migrate.md"

// Everything that a release offered to programs is still there, apart from its listed exceptions.
func TestOffers(t *testing.T) {
	t.Parallel()
	today, api := surface(t, root), exportAPI(t, root)
	page, err := os.ReadFile(filepath.Join(root, exceptionsPage))
	if err != nil {
		t.Error(err)
	}
	for _, commit := range releases(t) {
		t.Run(commit, func(t *testing.T) {
			released, offered := surfaceOf(t, commit), today
			if commit == needsMigration {
				offered = withOldSchemaNames(released, today)
			}
			inGo := apiBreaks(t, stored(commit, "api.zip.zst"), api)
			breaks := append(surfaceBreaks(released, offered), sortedKeys(inGo)...)
			allowed := blocks(string(page), "exceptions "+commit)
			if commit != needsMigration && len(allowed) > 0 {
				t.Fatalf("%s lists exceptions for %s, but only %s may have any", exceptionsPage, commit, needsMigration)
			}
			if unlisted := without(breaks, allowed); len(unlisted) > 0 {
				t.Errorf("programs of %s break: these things are gone, changed or newly required. %s\n%s",
					commit, advice(commit), strings.Join(unlisted, "\n"))
				for _, line := range unlisted {
					if strings.HasPrefix(line, "go ") && strings.HasSuffix(line, " changed") {
						t.Log("apidiff", strings.ReplaceAll(inGo[line], module+"/", ""))
					}
				}
			}
			if needless := without(allowed, breaks); len(needless) > 0 {
				t.Errorf("these exceptions for %s are not needed; remove them from %s:\n%s", commit, exceptionsPage, strings.Join(needless, "\n"))
			}
			t.Logf("%d lines of surface, %d exceptions", len(released), len(allowed))
		})
	}
}

func advice(commit string) string {
	if commit == needsMigration {
		return "Restore them. If that is impossible, add the lines to a block \"exceptions " + commit + "\" in " + exceptionsPage + ":"
	}
	return "Restore them:"
}

// surfaceBreaks returns the released lines that are gone, and the new requirements of things that existed.
// A line that only continues another lost one, such as an argument of a function, is left out.
func surfaceBreaks(released, today []string) (breaks []string) {
	for _, line := range without(released, today) {
		continues := slices.ContainsFunc(breaks, func(lost string) bool { return strings.HasPrefix(line, lost+" ") })
		if !continues && !strings.HasPrefix(line, "required ") { // a member may become optional
			breaks = append(breaks, line)
		}
	}
	existed := map[string]bool{}
	for _, line := range released {
		existed[strings.Join(strings.Fields(line)[:2], " ")] = true
	}
	for _, line := range without(today, released) {
		if member, is := strings.CutPrefix(line, "required "); is && existed[member[:strings.LastIndex(member, ".")]] {
			breaks = append(breaks, line)
		}
	}
	return breaks
}

// blocks returns the lines in all blocks of a page that begin with three backticks and a title.
func blocks(page, title string) (all []string) {
	inside := false
	for _, line := range lines(page) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "```") {
			inside = line == "```"+title
		} else if inside && line != "" {
			all = append(all, line)
		}
	}
	return all
}

// without returns the lines of all that some lacks, sorted.
func without(all, some []string) []string {
	rest := map[string]bool{}
	for _, line := range all {
		rest[line] = true
	}
	for _, line := range some {
		delete(rest, line)
	}
	return sortedKeys(rest)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func TestExceptionsAreRead(t *testing.T) {
	page := "prose\n```exceptions aaaa\ngo a.B removed\n\n```\nprose\n```sh\nls\n```\n```exceptions bbbb\nroute x\n```\n  ```exceptions aaaa\n  metric m gauge\n  ```\n"
	if got, want := blocks(page, "exceptions aaaa"), []string{"go a.B removed", "metric m gauge"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func expectBreaks(t *testing.T, released, today []string, want ...string) {
	t.Helper()
	if got := surfaceBreaks(released, today); !slices.Equal(got, want) {
		t.Errorf("got the breaks %q, want %q", got, want)
	}
}

func TestRemovedFlagIsNoticed(t *testing.T) {
	released := lines(string(read(t, stored("dbe36273", "surface.txt"))))
	expectBreaks(t, released, append(slices.Clone(released), "flag tallyvault serve --new value"))
	for _, line := range []string{
		"flag tallyvault serve --raft-timeout value",
		"flag tallyvault deposit --amount amount",
		"flag tallyvault energy import --market value", // a hidden flag
		"command tallyvault man",                       // a hidden command
		"variable tallyvault serve TALLYVAULT_OPS_ADDR",
		"variable TALLYVAULT_PASSPHRASE",
	} {
		expectBreaks(t, released, without(released, []string{line}), line)
	}
}

func TestChangedRoutesAreNoticed(t *testing.T) {
	const document = `{"paths": {"/v1/a": {"get": {"parameters": [{"name": "limit", "schema": {"type": "integer"}}]}}},
		"components": {"schemas": {"A": {"type": "object", "additionalProperties": false, "required": ["id"],
		"properties": {"id": {"type": "string"}, "state": {"type": "string", "enum": ["open", "paid"]}}}}}}`
	for _, c := range []struct {
		from, to string
		want     []string
	}{
		{`"state":`, `"status":`, []string{"field A.state string", "word A.state open", "word A.state paid"}},
		{`"id": {"type": "string"}`, `"id": {"type": "integer"}`, []string{"field A.id string"}},
		{`"paid"`, `"sent"`, []string{"word A.state paid"}},
		{`"get"`, `"post"`, []string{"field GET:/v1/a.limit integer", "route GET:/v1/a"}},
		{`["id"]`, `["id", "state"]`, []string{"required field A.state"}},
		{`"name": "limit"`, `"name": "limit", "required": true`, []string{"required route GET:/v1/a.limit"}},
		{`["id"]`, `[]`, nil},
		{`"state":`, `"note": {"type": "string"}, "state":`, nil},
	} {
		expectBreaks(t, routeSurface(t, []byte(document)), routeSurface(t, []byte(strings.Replace(document, c.from, c.to, 1))), c.want...)
	}
}

// A client that was generated from the OpenAPI document names the types of answers.
func TestAnswerOfAnotherSchemaIsNoticed(t *testing.T) {
	released := []string{"field A object", "field A.id string", "field POST:/v1/a:200 A"}
	today := []string{"field A object", "field A.id string", "field B object", "field B.id string", "field POST:/v1/a:200 B"}
	expectBreaks(t, released, today, "field POST:/v1/a:200 A")
}

// Among the exceptions for v0.1.0, a schema with a new name is one break, as long as it has all members.
func TestRenamedSchemaIsNoticed(t *testing.T) {
	released := []string{"field A object", "field A.b B", "field B object", "field B.c C", "field C object", "field C.d string", "field C.e string"}
	today := []string{"field A object", "field A.b X", "field X object", "field X.c Y", "field Y object", "field Y.d string"}
	expectBreaks(t, released, withOldSchemaNames(released, today), "field B object", "field C object", "field C.e string")
}

func TestChangedMetricsAreNoticed(t *testing.T) {
	expectBreaks(t,
		metricSurface("| `a_total` | counter |  | `market`, `reason` | A. |\n| `b` | gauge | bytes |  | B. |\n| `go_threads` | gauge |  |  | C. |\n"),
		metricSurface("| `a_total` | counter |  | `market` | A. |\n| `b` | counter | bytes |  | B. |\n"),
		"metric a_total label reason", "metric b gauge")
}

func TestChangedLibrariesAreNoticed(t *testing.T) {
	t.Parallel()
	names := func(python, node string) []string {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "tallyvault.py"), []byte(python))
		write(t, filepath.Join(dir, "tallyvault.mjs"), []byte(node))
		return append(pythonSurface(t, "python", dir, "tallyvault"), nodeSurface(t, "nodejs", filepath.Join(dir, "tallyvault.mjs"))...)
	}
	expectBreaks(t,
		names("from os import getcwd\nLIMIT = 1\ndef gone(a): pass\ndef _own(): pass\nclass C:\n def f(self, a, *, b=1): pass\n",
			"export const LIMIT = 1; export class C { f() {} static parse() {} }"),
		names("class C:\n def f(self, a, c, d=1): pass\n", "export class C { f() {} g() {} }"),
		"nodejs C.parse", "nodejs LIMIT", "python C.f keyword b", "python LIMIT", "python gone", "required python C.f.c")
}

func TestChangedAPIClientsAreNoticed(t *testing.T) {
	t.Parallel()
	source := t.TempDir()
	rename := strings.NewReplacer("get_bytes", "fetch_bytes", "getBytes", "fetchBytes", "def receipt(self, leaf", "def receipt(self, index")
	for _, name := range []string{"python/tallyvault.py", "python/tallyvault_api.py", "nodejs/tallyvault.mjs", "nodejs/api.mjs"} {
		name = filepath.Join("deploy/examples", name)
		write(t, filepath.Join(source, name), []byte(rename.Replace(string(read(t, root, name)))))
	}
	released := slices.DeleteFunc(surfaceOf(t, firstAPIClients), func(line string) bool {
		return !strings.Contains(line, "python-api ") && !strings.HasPrefix(line, "nodejs-api ")
	})
	expectBreaks(t, released, librarySurface(t, source),
		"nodejs-api ApiClient.getBytes", "python-api ApiClient.get_bytes",
		"python-api ApiClient.receipt argument 1 leaf", "required python-api ApiClient.receipt.index")
}
