package phrase

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// plainWord matches what a shell takes as it is.
var plainWord = regexp.MustCompile(`^[A-Za-z0-9_./:=@%+,-]+$`)

// Quote writes a text as one word for a POSIX shell. Every command that people are advised to copy needs it
// around text from others, such as the reference of a bank transfer: that could contain $(rm -rf ~).
// Control characters become spaces, since a line break in a terminal runs the line.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	text = strings.Map(func(c rune) rune {
		if Steers(c) || c == '\n' || c == '\t' {
			return ' '
		}
		return c
	}, text)
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Steers reports whether a character can control a terminal or change the direction of writing. Line breaks
// and tabs do not count.
func Steers(c rune) bool {
	return c != '\n' && c != '\t' && (unicode.IsControl(c) || unicode.Is(unicode.Bidi_Control, c) || c == utf8.RuneError)
}

// Escape makes text safe for a terminal. It writes control characters and marks that change the
// direction of writing as escape sequences such as \u202e. Names in files and answers of nodes
// are text from other people and could control the terminal.
func Escape(text string) string {
	if strings.IndexFunc(text, Steers) < 0 {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if Steers(r) {
			fmt.Fprintf(&b, "\\u%04x", r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
