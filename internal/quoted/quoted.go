// Package quoted writes text that users chose, for the people who must check it.
//
// Letters of every script stay readable. Invisible characters and look-alikes are escaped, following the checks for mixed
// scripts and numbers of Unicode's UTS 39. A word in a single script stays, even if it resembles a Latin word.
package quoted

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// pieces matches a word, or the characters between two words.
var pieces = regexp.MustCompile(`[\pL\pM\pN\p{Cf}]+|[^\pL\pM\pN\p{Cf}]+`)

// Text returns free text between double quotes, on one line. [strconv.Unquote] restores it.
func Text(s string) string {
	var b strings.Builder
	var cluster []rune // the last character and its marks, unless they were escaped
	for _, piece := range pieces.FindAllString(s, -1) {
		suspect := mixed(piece)
		for i, r := range piece {
			foreign := suspect && script(r) != nil && script(r) != unicode.Latin
			if foreign || !readable(r, cluster, piece[i:]) {
				b.WriteString(escapeFirst(piece[i:]))
				if r != ' ' {
					cluster = nil
				}
				continue
			}
			if !unicode.IsMark(r) {
				cluster = nil
			}
			cluster = append(cluster, r)
			b.WriteRune(r)
		}
	}
	return `"` + b.String() + `"`
}

// readable reports whether r, the first character of rest, can be shown after a cluster.
func readable(r rune, cluster []rune, rest string) bool {
	before := string(cluster)
	switch {
	case r == '\u200c':
		return disjoined.MatchString(before + rest)
	case r == '"', r == '\\', r == utf8.RuneError, misleads(r):
		return false
	case unicode.IsMark(r):
		return fits(r, cluster)
	case strings.ContainsRune(apostrophes, r):
		return !strings.ContainsAny(before, apostrophes)
	}
	return r != ' ' || before != " "
}

// escapeFirst returns the escape sequence for the first character or invalid byte of a text.
func escapeFirst(text string) string {
	_, size := utf8.DecodeRuneInString(text)
	if q := strconv.QuoteToASCII(text[:size]); q[1] == '\\' {
		return q[1 : len(q)-1]
	}
	return fmt.Sprintf(`\x%02x`, text[0])
}

// Name returns an ID unchanged, and quotes any other text.
func Name(s string) string {
	plain := strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._/-%", r)
	}) < 0
	if plain && s != "" {
		return s
	}
	return Text(s)
}
