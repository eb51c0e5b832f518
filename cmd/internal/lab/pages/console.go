package pages

import (
	"fmt"
	"regexp"
	"strings"
)

// Console is a command of a console block, with the output that the page shows for it.
type Console struct {
	Typed  string      // as it is printed, with its line breaks and its here-document
	Output string      // the lines up to the next command
	First  bool        // in its block
	Block  []Directive // the directives above its block
}

// A Directive is a comment above a console block, which tells a test what the prose tells a reader:
//
//	<!-- test: NAME ARGUMENT -->
type Directive struct{ Name, Argument string }

const prompt = "$ "

var (
	directive    = regexp.MustCompile(`^\s*<!-- test: (\S+) (?:(.*) )?-->$`)
	hereDocument = regexp.MustCompile(`(?:^|[^<])<<\s*['"]?([A-Za-z_]+)`)
	// closed matches escapes, whole quotations and comments. A quote that remains without them is still open.
	closed = regexp.MustCompile(`(?s)\\.|'[^']*'|"(?:\\.|[^"\\])*"|\s#[^\n]*`)
	// refusal matches the lines with which the program reports that it failed.
	refusal = regexp.MustCompile(`(?m)^(refused\b|tallyvault( [a-z-]+)*: )`)
)

// Arguments returns the argument of each directive with this name.
func (c *Console) Arguments(name string) []string {
	var all []string
	for _, d := range c.Block {
		if d.Name == name {
			all = append(all, d.Argument)
		}
	}
	return all
}

// Has reports whether the block has a directive with this name.
func (c *Console) Has(name string) bool { return len(c.Arguments(name)) > 0 }

// Fails reports whether the page shows the command as refused or failed.
func (c *Console) Fails() bool { return c.Has("fails") || refusal.MatchString(c.Output) }

// ofConsole returns the commands of a console block, which are like e. The block may be indented, as in a list.
func ofConsole(e Example, block []string, directives []Directive) ([]Example, error) {
	indent, _, found := strings.Cut(strings.Join(block, "\n"), prompt)
	if !found || strings.Trim(indent, " ") != "" {
		return nil, fmt.Errorf("%s:%d: a console block must begin with %q and a command", e.Page, e.Line, prompt)
	}
	var lines []string
	for _, line := range block {
		lines = append(lines, strings.TrimPrefix(line, indent))
	}
	var all []Example
	first := e.Line
	for i := 0; i < len(lines); i++ {
		typed, isCommand := strings.CutPrefix(lines[i], prompt)
		if !isCommand {
			all[len(all)-1].Console.Output += lines[i] + "\n"
			continue
		}
		text, _ := Joined(lines, i)
		e.Line, e.Text = first+i, strings.TrimPrefix(text, prompt)
		for continues(typed) && i+1 < len(lines) {
			i++
			typed += "\n" + lines[i]
		}
		e.Console = &Console{Typed: typed, First: len(all) == 0, Block: directives}
		all = append(all, e)
	}
	return all, nil
}

// continues reports whether a shell would wait for another line of this command.
func continues(typed string) bool {
	if m := hereDocument.FindStringSubmatchIndex(typed); m != nil {
		_, rest, ended := strings.Cut(typed+"\n", "\n"+typed[m[2]:m[3]]+"\n")
		if !ended {
			return true
		}
		typed = typed[:m[0]] + " _ " + rest
	}
	bare := strings.TrimSpace(closed.ReplaceAllString(typed, "_"))
	for _, end := range []string{`\`, "|", "&&"} {
		if strings.HasSuffix(bare, end) {
			return true
		}
	}
	opened := strings.Count(bare, "{") + strings.Count(bare, "(")
	return strings.ContainsAny(bare, `'"`) || opened > strings.Count(bare, "}")+strings.Count(bare, ")")
}
