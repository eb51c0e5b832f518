package compat

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// surface returns one sorted line for each thing that programs can depend on, apart from the Go API.
// Other tests keep the two documents equal to what a node serves.
func surface(t *testing.T, source string) []string {
	t.Helper()
	all := slices.Concat(
		commandSurface(t, source),
		routeSurface(t, read(t, source, "deploy/openapi.json")),
		metricSurface(string(read(t, source, "runbooks/metrics.md"))),
		pythonSurface(t, filepath.Join(source, "deploy/examples/python")),
		nodeSurface(t, filepath.Join(source, "deploy/examples/nodejs/tallyvault.mjs")),
	)
	slices.Sort(all)
	return slices.Compact(all)
}

// commandSurface builds the program with one more file, which prints commands, flags and variables.
func commandSurface(t *testing.T, source string) []string {
	t.Helper()
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{
		"cmd/tallyvault/printsurface.go": absolute(t, "testdata/commands.go"),
	}})
	must(t, err)
	path := filepath.Join(t.TempDir(), "overlay.json")
	write(t, path, overlay)
	return lines(run(t, ".", build(t, source, "./cmd/tallyvault", "-overlay", path)))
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

// pythonSurface imports the library, so that names count wherever they are defined.
func pythonSurface(t *testing.T, dir string) []string {
	t.Helper()
	return lines(run(t, dir, "python3", "-B", "-W", "ignore", "-c", `
import inspect, sys, tallyvault, typing

def foreign(value):
    origin = getattr(value, "__module__", None) if callable(value) else type(value).__module__
    return inspect.ismodule(value) or origin in ("__future__", "typing") or (
        callable(value) and (origin or "builtins").split(".")[0] in {*sys.stdlib_module_names, "cryptography"})

def show(name, value):
    print("python", name)
    value = getattr(value, "__func__", value)
    if inspect.isclass(value) and "." not in name:
        for base in reversed([b for b in value.__mro__ if not foreign(b)]):
            for member in {*inspect.get_annotations(base), *vars(base)}:
                if member == "__init__" or not member.startswith("_"):
                    show(f"{name}.{member}", inspect.getattr_static(value, member, None))
    elif inspect.isfunction(value):
        for form in (value, *typing.get_overloads(value)):
            for i, p in enumerate(inspect.signature(form).parameters.values()):
                if p.name not in ("self", "cls") and p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD):
                    print("python", name, "keyword" if p.kind == p.KEYWORD_ONLY else f"argument {i}", p.name)
                    if p.default is p.empty and form is value:
                        print(f"required python {name}.{p.name}")

for name in dir(tallyvault):
    if not name.startswith("_") and not foreign(getattr(tallyvault, name)):
        show(name, getattr(tallyvault, name))
`))
}

// nodeSurface lists the exports of the library, and the methods of its classes.
func nodeSurface(t *testing.T, file string) []string {
	t.Helper()
	return lines(run(t, ".", "node", "--input-type=module", "-e", fmt.Sprintf(`
import { pathToFileURL } from 'node:url';
const builtIn = ['constructor', 'length', 'name', 'prototype'];
for (const [name, value] of Object.entries(await import(pathToFileURL(%q)))) {
  console.log('nodejs', name);
  for (let c = value; typeof c === 'function' && /^class\b/.test(c); c = Object.getPrototypeOf(c)) {
    for (const member of [c, c.prototype].flatMap(Object.getOwnPropertyNames)) {
      if (!builtIn.includes(member) && !member.startsWith('_')) console.log('nodejs', name + '.' + member);
    }
  }
}`, absolute(t, file))))
}
