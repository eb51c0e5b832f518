package archtest

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// recipes are the steps of .ci/steps and the targets of the Makefile. They are read to find each call of "go test".
// A call in a form that is not understood counts for nothing, so its tests are reported.
type recipes struct {
	gate      []string
	steps     map[string]string
	targets   map[string]string
	variables *strings.Replacer
}

var (
	shellComment = regexp.MustCompile(`(?m)(^|[ \t])#.*$`)
	stepFunction = regexp.MustCompile(`(?ms)^step_([\w-]+)\(\) \{(.*?)^\}`)
	makeTarget   = regexp.MustCompile(`(?m)^([a-z-]+):(.*\n(?:\t.*\n)*)`)
	makeVariable = regexp.MustCompile(`(?m)^([A-Z_]+) *[:?]?= *(.*)$`)
	defaultSteps = regexp.MustCompile(`\|\| set --(?: --resume)?([\w \t-]*)`)
	makeCall     = regexp.MustCompile(`((?:\w+=\S+ )*)\bmake ([a-z -]+)`)
	defaultValue = regexp.MustCompile(`\$\{1:-([^}]*)\}`)
	goTest       = regexp.MustCompile(`\b(?:cd (\S+) && )?go (?:-C (\S+) )?test\b(.*)`)

	// abbreviations writes the calls of .ci/steps out, as they are without a selection.
	abbreviations = strings.NewReplacer(
		"\tfaults ", "\tgo test -tags system ./cmd/systemtest/faults -full -run ",
		"\tsystem ", "\tgo test -tags system ",
		"GOTEST=.ci/gotest", "",
		".ci/gotest ", "go test ",
		`"${packages[@]}"`, "./...",
		"'", "", `"`, "", "$$", "$",
	)
)

// makeSystem is the effect of "make system", whose recipe computes its packages. It leaves out the guards, which
// "make compat" runs.
const makeSystem = `
	go test -tags system ./... -run ^(Test|Fuzz)System
	go test -tags system ./cmd/systemtest/...`

const guardsPackage = "cmd/systemtest/compat"

func readRecipes(t *testing.T) recipes {
	t.Helper()
	r := parseRecipes(readFile(t, ".ci/steps"), readFile(t, "Makefile"))
	r.gate = strings.Fields(readFile(t, "cmd/internal/operator/readiness/steps.txt"))
	r.targets["system"] = makeSystem
	return r
}

func parseRecipes(steps, makefile string) recipes {
	r := recipes{steps: map[string]string{}, targets: map[string]string{}}
	for _, step := range stepFunction.FindAllStringSubmatch(commandLines(steps), -1) {
		r.steps[step[1]] = step[2]
	}
	for _, target := range makeTarget.FindAllStringSubmatch(commandLines(makefile), -1) {
		r.targets[target[1]] += "make" + target[2] // its prerequisites, then its commands
	}
	var values []string
	for _, variable := range makeVariable.FindAllStringSubmatch(commandLines(makefile), -1) {
		values = append(values, "$("+variable[1]+")", variable[2])
	}
	r.variables = strings.NewReplacer(values...)
	return r
}

// commandLines returns a script without its comments, and with each command on one line.
func commandLines(script string) string {
	return strings.ReplaceAll(shellComment.ReplaceAllString(script, ""), "\\\n", " ")
}

// stepsOf returns the steps that the script of a run names.
func (r recipes) stepsOf(script string) (steps []string) {
	for _, call := range defaultSteps.FindAllStringSubmatch(commandLines(script), -1) {
		for name := range strings.FieldsSeq(call[1]) {
			if name == "gate" {
				steps = append(steps, r.gate...)
			} else {
				steps = append(steps, name)
			}
		}
	}
	return steps
}

// calls returns the calls of "go test" that these steps and targets reach.
func (r recipes) calls(steps []string, targets ...string) []testCall {
	script := "make " + strings.Join(targets, " ")
	for _, name := range steps {
		script += "\n" + r.steps[name]
	}
	return r.callsIn(script, "", nil)
}

// callsIn reads a script that inherits variables, and that runs within the recipes of some targets.
func (r recipes) callsIn(script, inherited string, within []string) (calls []testCall) {
	script = r.variables.Replace(r.variables.Replace(script)) // a variable may contain others
	script = abbreviations.Replace(defaultValue.ReplaceAllString(script, "$1"))
	for line := range strings.Lines(script) {
		if call := goTest.FindStringSubmatch(line); call != nil {
			calls = append(calls, testCall{dir: path.Clean(call[1] + call[2]), args: strings.Fields(call[3]), line: inherited + line})
		} else if call := makeCall.FindStringSubmatch(line); call != nil {
			for target := range strings.FieldsSeq(call[2]) {
				if !slices.Contains(within, target) {
					calls = append(calls, r.callsIn(r.targets[target], inherited+call[1], append(within, target))...)
				}
			}
		}
	}
	return calls
}

// A testCall is one call of "go test".
type testCall struct {
	dir  string
	args []string
	line string // with its variables
}

func (c testCall) runs(test foundTest) bool {
	if slices.Contains(c.args, "-c") || !c.hasPackage(test) || !c.builds(test) || !c.selects(test.name) {
		return false
	}
	for _, need := range test.needs {
		if !slices.Contains(c.args, need) && !strings.Contains(c.line, need+"=") {
			return false
		}
	}
	return true
}

// value returns the value of a flag, or nothing.
func (c testCall) value(flag string) string {
	if i := slices.Index(c.args, flag); i >= 0 && i+1 < len(c.args) {
		return c.args[i+1]
	}
	return ""
}

func (c testCall) hasPackage(test foundTest) bool {
	patterns := slices.DeleteFunc(slices.Clone(c.args), func(arg string) bool { return !strings.HasPrefix(arg, "./") })
	if len(patterns) == 0 {
		return test.pkg == c.dir
	}
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		pattern = path.Join(c.dir, pattern)
		if tree, all := strings.CutSuffix(pattern, "..."); all {
			return test.module == c.dir && test.pkg != guardsPackage && strings.HasPrefix(test.pkg+"/", tree)
		}
		return test.pkg == pattern
	})
}

func (c testCall) builds(test foundTest) bool {
	tags := append(strings.Split(c.value("-tags"), ","), "linux", "unix")
	return test.tags == nil || test.tags.Eval(func(tag string) bool { return slices.Contains(tags, tag) })
}

func (c testCall) selects(name string) bool {
	matches := func(pattern string) bool {
		matched, err := regexp.MatchString(pattern, name)
		return err == nil && matched
	}
	if skip := c.value("-skip"); skip != "" && matches(skip) {
		return false
	}
	return matches(c.value("-run"))
}
