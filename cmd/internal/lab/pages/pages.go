// Package pages finds the examples in Markdown pages: commands and JSON texts. Tests check that they
// are right, and run them as a reader would.
//
// An indented line is an example if it calls one of the [Programs]. So is every line of a fence for a
// shell, and a command within a sentence. In a fence marked console, a command begins with "$ ", and the
// lines up to the next one are its output, which a [Matcher] compares with that of a run.
package pages

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Example is one command or one JSON text on a page.
type Example struct {
	Page    string // path from the root of the repository
	Line    int
	Heading string // of its section
	Step    int    // number of the last item of a numbered list in its section, or 0
	Text    string
	Schema  string // of a JSON text: the word after the fence
	JSON    bool
	Inline  bool     // within a sentence
	Console *Console // nil outside a console block

	// Unapproved marks a command with --post whose approval the page leaves to a link. See [Approval].
	Unapproved bool
}

func (e Example) String() string { return fmt.Sprintf("%s:%d: %s", e.Page, e.Line, e.Text) }

// Command returns the text without the comment behind it.
func (e Example) Command() string {
	text, _, _ := strings.Cut(e.Text, " #")
	return strings.TrimSpace(text)
}

// Programs lists the programs that examples call.
var Programs = []string{
	"tallyvault", "curl", "go", "make", "python3", "node", "export", "cd", "bash", "apt-get", "git", "systemctl", "journalctl", "install",
	"cp", "mkdir", "jq", "docker", "podman", "openssl", "scp", "ssh", "sudo", "chmod", "df", "echo", "timedatectl", "ip", "TALLYVAULT_PROOFS", "TALLYVAULT_TEST_FULL", "ls", "cat", "source",
	"systemd-ask-password",
}

var (
	heading = regexp.MustCompile(`^#+ (.+)$`)
	step    = regexp.MustCompile(`^(\d+)\. `)
	fence   = regexp.MustCompile("^\\s*```\\s*(\\S*)\\s*(\\S*)")
	span    = regexp.MustCompile("`((?:tallyvault|go test|go run|make) [^`]+)`")
)

// Read returns the examples of a page, which is named by its path from the root.
func Read(root, page string) ([]Example, error) {
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(text), "\n")
	var all []Example
	var directives []Directive
	section, number := "", 0
	for i := 0; i < len(lines); i++ {
		if s := step.FindStringSubmatch(lines[i]); s != nil {
			number, _ = strconv.Atoi(s[1]) // it has only digits
		}
		e := Example{Page: filepath.ToSlash(page), Line: i + 1, Heading: section, Step: number}
		if h := heading.FindStringSubmatch(lines[i]); h != nil {
			section, number = h[1], 0
			continue
		}
		if d := directive.FindStringSubmatch(lines[i]); d != nil {
			directives = append(directives, Directive{Name: d[1], Argument: d[2]})
			continue
		}
		if f := fence.FindStringSubmatch(lines[i]); f != nil {
			begin := i + 1
			for i++; i < len(lines) && fence.FindStringSubmatch(lines[i]) == nil; i++ {
				continue
			}
			e.Line, e.Schema = begin+1, f[2]
			found, err := ofFence(e, lines[begin:min(i, len(lines))], f[1], directives)
			if err != nil {
				return nil, err
			}
			all, directives = append(all, found...), nil
			continue
		}
		if !strings.HasPrefix(lines[i], "    ") {
			for _, m := range span.FindAllStringSubmatch(lines[i], -1) {
				e.Text, e.Inline = strings.ReplaceAll(m[1], `\|`, "|"), true
				all = append(all, e)
			}
			continue
		}
		e.Text, i = Joined(lines, i)
		e.JSON = strings.HasPrefix(e.Text, "{")
		if e.JSON || slices.Contains(Programs, FirstWord(e.Text)) {
			all = append(all, e)
		}
	}
	markUnapproved(all)
	return all, nil
}

// ofFence returns the examples of a fenced block, which are like e.
func ofFence(e Example, lines []string, language string, directives []Directive) ([]Example, error) {
	var all []Example
	switch language {
	case "json":
		e.Text, e.JSON = strings.Join(lines, "\n"), true
		return []Example{e}, nil
	case "console":
		return ofConsole(e, lines, directives)
	case "sh", "bash", "shell":
		first := e.Line
		for i := 0; i < len(lines); i++ {
			e.Line = first + i
			var text string
			if text, i = Joined(lines, i); text == "" || strings.HasPrefix(text, "#") {
				continue
			}
			e.Text, e.Schema = strings.TrimPrefix(text, "$ "), ""
			all = append(all, e)
		}
	}
	return all, nil
}

// Joined returns a line together with its continuation lines, and the index of the last.
func Joined(lines []string, i int) (string, int) {
	text := strings.TrimSpace(lines[i])
	for strings.HasSuffix(text, `\`) && i+1 < len(lines) {
		i++
		text = strings.TrimSpace(strings.TrimSuffix(text, `\`)) + " " + strings.TrimSpace(lines[i])
	}
	return text, i
}

// FirstWord returns the program that a command calls, or the variable that it sets.
func FirstWord(text string) string {
	word, _, _ := strings.Cut(text, " ")
	word, _, _ = strings.Cut(word, "=")
	return word
}
