//go:build system

package compat

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// surface returns one sorted line for each thing that programs can depend on, apart from the Go API.
// A test of the package transport keeps the page of metrics equal to what a node serves.
func surface(t *testing.T, source string) []string {
	t.Helper()
	metrics := "docs/metrics.md"
	if !exists(filepath.Join(source, metrics)) { // the first releases have the page among the runbooks
		metrics = "runbooks/metrics.md"
	}
	all := slices.Concat(
		commandSurface(t, source),
		routeSurface(t, fullDocument(t, source)),
		metricSurface(string(read(t, source, metrics))),
		librarySurface(t, source),
	)
	slices.Sort(all)
	return slices.Compact(all)
}

// commandSurface builds the program with one more file, which prints commands, flags and variables.
func commandSurface(t *testing.T, source string) []string {
	t.Helper()
	dir, text := "cmd/tallyvault", string(read(t, "testdata/commands.go"))
	if _, err := os.Stat(filepath.Join(source, "cmd/internal/cli")); err == nil { // the first releases have their commands in package main
		dir, text = "cmd/internal/cli", strings.NewReplacer("package main", "package cli", "newApp(", "NewApp(").Replace(text)
	}
	return lines(runWith(t, source, "./cmd/tallyvault", map[string]string{dir + "/printsurface.go": text}))
}

// fullDocument returns the OpenAPI document as it would be if no route and no member were hidden.
func fullDocument(t *testing.T, source string) []byte {
	t.Helper()
	files := map[string]string{
		"transport/printroutes.go": string(read(t, "testdata/routes.go")),
		"cmd/printroutes/main.go":  `package main; import "` + module + `/transport"; func main() { if err := transport.PrintRoutes(); err != nil { panic(err) } }`,
	}
	const newAPI = "humago.New(srv.mux, config)"
	reveal := strings.NewReplacer(newAPI, "revealing{"+newAPI+"}", ` hidden:"true"`, "")
	for _, pattern := range []string{"transport/*.go", "transport/api/*.go", "transport/internal/*/*.go"} {
		names, err := fs.Glob(os.DirFS(source), pattern)
		must(t, err)
		for _, name := range names {
			files[name] = reveal.Replace(string(read(t, source, name)))
		}
	}
	return []byte(runWith(t, source, "./cmd/printroutes", files))
}

// runWith builds a program as if the sources had these files, and returns its output. The sources stay untouched.
func runWith(t *testing.T, source, pkg string, files map[string]string) string {
	t.Helper()
	dir, replace := t.TempDir(), map[string]string{}
	for name, text := range files {
		replace[name] = filepath.Join(dir, name)
		write(t, replace[name], []byte(text))
	}
	overlay := filepath.Join(dir, "overlay.json")
	write(t, overlay, encode(map[string]any{"Replace": replace}))
	return run(t, ".", build(t, source, pkg, "-overlay", overlay))
}

var (
	metricRow   = regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\w+) \\|[^|]*\\|([^|]*)\\|")
	metricLabel = regexp.MustCompile("`(\\w+)`")
)

// metricSurface reads the page of metrics. Those of Go and of the process belong to a library.
func metricSurface(page string) (all []string) {
	for _, row := range metricRow.FindAllStringSubmatch(page, -1) {
		if strings.HasPrefix(row[1], "go_") || strings.HasPrefix(row[1], "process_") {
			continue
		}
		all = append(all, fmt.Sprintf("metric %s %s", row[1], row[2]))
		for _, label := range metricLabel.FindAllStringSubmatch(row[3], -1) {
			all = append(all, fmt.Sprintf("metric %s label %s", row[1], label[1]))
		}
	}
	return all
}

// librarySurface lists the names of the libraries in Python and Node.js. Each file has its own label, which begins its lines.
func librarySurface(t *testing.T, source string) []string {
	t.Helper()
	python, node := filepath.Join(source, "deploy/examples/python"), filepath.Join(source, "deploy/examples/nodejs")
	all := append(pythonSurface(t, "python", python, "tallyvault"), nodeSurface(t, "nodejs", filepath.Join(node, "tallyvault.mjs"))...)
	// Releases before v1.2.0 have no API clients.
	if exists(filepath.Join(python, "tallyvault_api.py")) {
		all = append(all, pythonSurface(t, "python-api", python, "tallyvault_api")...)
	}
	if file := filepath.Join(node, "api.mjs"); exists(file) {
		all = append(all, nodeSurface(t, "nodejs-api", file)...)
	}
	return all
}

// pythonSurface imports the library, so that names count wherever they are defined. A function that also
// accepts older arguments has an overload for them, or lists them in its attribute deprecated_arguments.
func pythonSurface(t *testing.T, label, dir, library string) []string {
	t.Helper()
	return lines(run(t, dir, "python3", "-B", "-W", "ignore", "-c", `
import importlib, inspect, sys, typing

label, library = sys.argv[1], importlib.import_module(sys.argv[2])

def foreign(value):
    origin = getattr(value, "__module__", None) if callable(value) else type(value).__module__
    return inspect.ismodule(value) or origin in ("__future__", "typing") or (
        callable(value) and (origin or "builtins").split(".")[0] in {*sys.stdlib_module_names, "cryptography"})

def show(name, value):
    print(label, name)
    value = getattr(value, "__func__", value)
    if inspect.isclass(value) and "." not in name:
        for base in reversed([b for b in value.__mro__ if not foreign(b)]):
            for member in {*inspect.get_annotations(base), *vars(base)}:
                if member in ("__init__", "__enter__", "__exit__") or not member.startswith("_"):
                    show(f"{name}.{member}", inspect.getattr_static(value, member, None))
    elif inspect.isfunction(value):
        for i, argument in enumerate(getattr(value, "deprecated_arguments", [])):
            print(label, name, f"argument {i}", argument)
        for form in (value, *typing.get_overloads(value)):
            for i, p in enumerate(inspect.signature(form).parameters.values()):
                if p.name not in ("self", "cls") and p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD):
                    print(label, name, "keyword" if p.kind == p.KEYWORD_ONLY else f"argument {i}", p.name)
                    if p.default is p.empty and form is value:
                        print(f"required {label} {name}.{p.name}")

for name in dir(library):
    if not name.startswith("_") and not foreign(getattr(library, name)):
        show(name, getattr(library, name))
`, label, library))
}

// nodeSurface lists the exports of the library, and the methods of its classes.
func nodeSurface(t *testing.T, label, file string) []string {
	t.Helper()
	return lines(run(t, ".", "node", "--input-type=module", "-e", fmt.Sprintf(`
import { pathToFileURL } from 'node:url';
const label = %q;
const builtIn = ['constructor', 'length', 'name', 'prototype'];
for (const [name, value] of Object.entries(await import(pathToFileURL(%q)))) {
  console.log(label, name);
  for (let c = value; typeof c === 'function' && /^class\b/.test(c); c = Object.getPrototypeOf(c)) {
    for (const member of [c, c.prototype].flatMap(Object.getOwnPropertyNames)) {
      if (!builtIn.includes(member) && !member.startsWith('_')) console.log(label, name + '.' + member);
    }
  }
}`, label, absolute(t, file))))
}
