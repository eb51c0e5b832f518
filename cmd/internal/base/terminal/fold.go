package terminal

import (
	"regexp"
	"strings"
	"unicode/utf8"

	eastasian "golang.org/x/text/width"

	"github.com/tallyvault/tallyvault/internal/advice"
)

const (
	// step is the further indent of a continued line, and the least space behind a label.
	step = "  "
	// quoteMark begins each row that continues a quotation. A user wrote that text, and could imitate a line of ours.
	quoteMark = "> "
)

// Patterns of the parts of a line that stay together.
const (
	argument = `(?:` + systemArgument + `--[\w-]+ (?:` + advice.Quotation + `|\.+)|[.,;:]*(?:` + advice.QuotedWord + `|\$\([^)]*\)|[^ ".,;:(]))+`
	// program lists the beginnings of the commands that messages suggest.
	program      = `tallyvault|sudo|chmod|icacls|curl|df|ss|openssl|age -d|age-keygen|ssh-add|ssh-keygen`
	substitution = `(?:echo|eval) "\w{0,8}\$\([\w -]{1,30}\)"`
	// A command reaches to the end of its clause.
	command = `(?:<?\(?(?:` + program + `)(?: (?:` + argument + `))+|` + substitution + `)[^ "]*`
	amount  = `[^ "]*\d (?:[A-Z]{3}\b|%)[^ "]*`
	iban    = `"?[A-Z]{2}\d\d(?: [A-Z\d]{4}){2,}(?: [A-Z\d]{1,3}\b)?[^ ]*`
	word    = `(?:` + advice.Quotation + `|[^ ])+`
)

var (
	// linePart has three groups: the spaces before a part, then a command or else another part.
	linePart   = regexp.MustCompile(`( *)(?:(` + command + `)|(` + amount + `|` + word + `))`)
	spacedWord = regexp.MustCompile(`( *)([^ ]+)`)
	cellPart   = regexp.MustCompile(`( *)(` + iban + `|` + amount + `|[^ ]+)`)
	label      = regexp.MustCompile(`^ *[^ "]+(?: [^ "]+)*  +`)
	// pipePart matches a word or a command. It determines the bytes that programs read, so it must not change.
	pipePart = regexp.MustCompile(`\(?tallyvault(?: (?:'[^'\n]*'|[.,;:]*[^\s.,;:(])+)+\S*|\S+`)
)

// A part is text that is never broken.
type part struct {
	text   string
	space  string // stands before it within a row
	indent string // stands before it if it begins a further row
}

// Fold breaks the lines that are too long at spaces, with a hanging indent. Commands and words outside of quotations
// stay whole, even if they are wider than the terminal.
func (w Width) Fold(text string) string {
	if w == None {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !w.Fits(line) {
			end := len(strings.TrimRight(line, " ")) // a question ends with a space
			lines[i] = fill(w.parts(line[:end]), int(w), columns) + line[end:]
		}
	}
	return strings.Join(lines, "\n")
}

// Fits reports whether no line of a text is too long.
func (w Width) Fits(text string) bool {
	for line := range strings.SplitSeq(text, "\n") {
		if w != None && columns(line) > int(w) {
			return false
		}
	}
	return true
}

// Wrap breaks one line into rows without an indent, for a column of its own. It keeps words, amounts and IBANs whole,
// so a row can be too long. Only a URL, or text in a script without spaces, breaks between characters.
func (w Width) Wrap(line string) []string {
	if w.Fits(line) {
		return []string{line}
	}
	var parts []part
	for _, found := range cellPart.FindAllStringSubmatch(line, -1) {
		space, pieces := found[1], found[2:]
		if !w.Fits(found[2]) && (strings.Contains(found[2], "://") || strings.ContainsFunc(found[2], isWide)) {
			pieces = strings.Split(found[2], "")
		}
		for _, text := range pieces {
			parts = append(parts, part{space: space, text: text})
			space = ""
		}
	}
	return strings.Split(fill(parts, int(w), columns), "\n")
}

// Paragraph returns a text with a line end. For a terminal it is one line, which [Width.Fold] breaks later.
// For [None] it has rows of pipeWidth characters, and all except the first begin with indent.
func (w Width) Paragraph(text string, pipeWidth int, indent string) string {
	words := pipePart.FindAllString(text, -1)
	if w != None || len(words) == 0 {
		return strings.Join(words, " ") + "\n"
	}
	parts := []part{{text: words[0]}}
	for _, next := range words[1:] {
		parts = append(parts, part{text: next, space: " ", indent: indent})
	}
	return fill(parts, pipeWidth, utf8.RuneCountInString) + "\n"
}

// fill puts as many parts into each row as fit.
func fill(parts []part, width int, measure func(string) int) string {
	var b strings.Builder
	used := 0
	for i, p := range parts {
		next := p.space + p.text
		if i > 0 && used+measure(next) > width {
			b.WriteString("\n")
			next, used = p.indent+p.text, 0
		}
		b.WriteString(next)
		used += measure(next)
	}
	return b.String()
}

// parts divides a line at the places where it may break. A quotation stays whole if it fits a row.
func (w Width) parts(line string) []part {
	indent := w.hangingIndent(line)
	var parts []part
	for _, found := range linePart.FindAllStringSubmatch(line, -1) {
		p := part{space: found[1], text: found[2] + found[3], indent: indent}
		if strings.Contains(found[3], `"`) && !w.Fits(indent+p.text) {
			parts = append(parts, w.quotedParts(p)...)
		} else {
			parts = append(parts, p)
		}
	}
	return parts
}

// quotedParts divides a quotation into words. It divides a word that fits no row into characters, because the
// terminal would continue that word without the mark.
func (w Width) quotedParts(whole part) []part {
	indent := whole.indent + quoteMark
	var parts []part
	for _, found := range spacedWord.FindAllStringSubmatch(whole.text, -1) {
		space, pieces := found[1], found[2:]
		if !w.Fits(indent + found[2]) {
			pieces = strings.Split(found[2], "")
		}
		for _, text := range pieces {
			parts = append(parts, part{text: text, space: space, indent: indent})
			space = ""
		}
	}
	parts[0].space, parts[0].indent = whole.space, whole.indent
	return parts
}

// hangingIndent returns the indent that continues a line: below the value behind a short label, or else one step in.
func (w Width) hangingIndent(line string) string {
	if n := columns(label.FindString(line)); n > 0 && n <= int(w)/4 {
		return strings.Repeat(" ", n)
	}
	return line[:len(line)-len(strings.TrimLeft(line, " "))] + step
}

// firstWide is the first character that takes two columns. East Asian scripts and emoji come after it.
const firstWide = '\u1100'

// columns returns an upper bound of the columns that a text takes.
func columns(text string) int {
	n := 0
	for _, r := range text {
		n++
		if r >= firstWide {
			n++
		}
	}
	return n
}

// Shown returns the columns that a text takes in most terminals, for alignment.
func Shown(text string) int {
	n := 0
	for _, r := range text {
		n++
		if isWide(r) {
			n++
		}
	}
	return n
}

func isWide(r rune) bool {
	kind := eastasian.LookupRune(r).Kind()
	return kind == eastasian.EastAsianWide || kind == eastasian.EastAsianFullwidth
}
