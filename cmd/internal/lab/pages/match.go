package pages

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// gap stands for left-out lines if it is alone in its line, and otherwise for a part of the line.
const gap = "..."

// A Matcher compares the outputs that one page shows with those of one run. The zero value is ready for use.
//
// Words, amounts and punctuation must be equal, and so must all numbers that forms.go does not list. The width of spaces
// and the places of line breaks may differ, since they depend on the lengths of values.
type Matcher struct {
	actual map[string]string // the values of this run, by the examples that stand for them
}

// Match returns an error unless the output is the one that the page shows. It remembers ids for [Matcher.Fill].
// Each of varying is a regular expression for further values that differ between runs. If it has a group, only that varies.
func (m *Matcher) Match(shown, output string, varying ...string) error {
	var own []form
	for _, expression := range varying {
		f, err := formOf(expression)
		if err != nil {
			return err
		}
		own = append(own, f)
	}
	all := slices.Concat(own, forms)
	output = compact(output)
	p := patternOf(compact(shown), all)
	found := regexp.MustCompile(p.text + `\z`).FindStringSubmatch(output)
	if found == nil {
		return firstDifference(compact(shown), output, all)
	}
	return m.remember(p.examples, found[1:])
}

// remember stores the actual value of each example, or none of them if one id would have two values.
func (m *Matcher) remember(examples, values []string) error {
	actual := map[string]string{}
	maps.Copy(actual, m.actual)
	for i, example := range examples {
		if before, known := actual[example]; known && before != values[i] && isID(example) {
			return fmt.Errorf("the page shows %s for two different ids, %s and %s", example, before, values[i])
		}
		actual[example] = values[i]
	}
	m.actual = actual
	return nil
}

// Fill replaces the examples of earlier outputs in a command by the values of this run. An id may be shortened.
func (m *Matcher) Fill(command string) string {
	actual := map[string]string{}
	for example, value := range m.actual {
		actual[example] = value
		for n := shortestID; isID(example) && n < min(len(example), len(value)); n++ {
			actual[example[:n]] = value[:n]
		}
	}
	// A word or amount that merely contains an example is the longer match, and stays.
	choices := []string{`\d+(?:[.,]\d+)+`, `\w+(?:-\w+)*`}
	for example := range actual {
		choices = append(choices, regexp.QuoteMeta(example))
	}
	words := regexp.MustCompile(strings.Join(choices, "|"))
	words.Longest()
	return words.ReplaceAllStringFunc(command, func(word string) string {
		if value, known := actual[word]; known {
			return value
		}
		return word
	})
}

// compact removes empty lines and repeated spaces.
func compact(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			out.WriteString(strings.Join(words, " ") + "\n")
		}
	}
	return out.String()
}

// firstDifference names the first line of the page that the output lacks.
func firstDifference(shown, output string, all []form) error {
	beginning := ""
	for line := range strings.Lines(shown) {
		beginning += line
		text := strings.TrimSuffix(patternOf(beginning, all).text, `\n`)
		if !regexp.MustCompile(text).MatchString(output) {
			return fmt.Errorf("the output lacks this line, or has others before it: %s", strings.TrimSpace(line))
		}
	}
	return fmt.Errorf("the output goes on behind the last line of the page; %q stands for what is left out", gap)
}

// A pattern is a regular expression for an output. It has one group for each of its examples.
type pattern struct {
	text     string
	examples []string
}

var gapLine = regexp.MustCompile(`(?m)^\.\.\.\n`)

func patternOf(shown string, all []form) pattern {
	p := pattern{text: `\A`}
	for i, lines := range gapLine.Split(shown, -1) {
		if i > 0 {
			p.text += `(?:.*\n)*?`
		}
		if lines != "" {
			p.add(strings.Join(strings.Fields(lines), " "), all)
			p.text += `\n`
		}
	}
	p.text = strings.ReplaceAll(p.text, " ", `\s`)
	return p
}

// add appends the pattern of a text without line breaks.
func (p *pattern) add(text string, all []form) {
	done := 0
	for _, v := range valuesIn(text, all) {
		p.text += literal(text[done:v.begin])
		example := text[v.begin:v.end]
		if v.form.reused {
			p.text += "(" + v.form.patternOf(example) + ")"
			p.examples = append(p.examples, example)
		} else {
			p.text += "(?:" + v.form.patternOf(example) + ")"
		}
		done = v.end
	}
	p.text += literal(text[done:])
}

// literal returns the pattern of a text in which only the gaps vary.
func literal(text string) string {
	quoted := regexp.QuoteMeta(gap)
	return strings.NewReplacer(" "+quoted, `(?: .*?)??`, quoted, `.*?`).Replace(regexp.QuoteMeta(text))
}
