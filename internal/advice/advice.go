// Package advice writes and reads the commands that texts suggest to people.
//
// The API has such a command as a string for a POSIX shell, and each of its words is written by [phrase.Quote].
package advice

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Program is the first word of this program's commands.
const Program = "tallyvault"

// A Line has the words of a command, without quotes.
type Line []string

// Command returns a command of this program. The verb may have several words, such as "claim sheet".
func Command(verb string, arguments ...string) Line {
	return slices.Concat(Line{Program}, strings.Fields(verb), arguments)
}

// With returns the command with one more flag. A switch has no value.
func (l Line) With(flag string, value ...string) Line {
	return slices.Concat(l, Line{"--" + flag}, value)
}

// String writes the command for a POSIX shell.
func (l Line) String() string {
	words := make([]string, len(l))
	for i, word := range l {
		words[i] = phrase.Quote(word)
	}
	return strings.Join(words, " ")
}

// Patterns of the parts of a text that users may have written.
const (
	// Quotation is text in double quotes. A command inside it is not ours.
	Quotation = `"(?:[^"\\\n]|\\.)*"`
	// QuotedWord is a value in single quotes, such as 'a b' or meter/'a b'. Piped text can break it behind an apostrophe.
	QuotedWord = `(?:\w+/)?'[^'\n]*'(?:\\''[^']*')*`
)

var (
	literalWord    = regexp.MustCompile(QuotedWord + `|[\w./:=@%+,-]+`) // a shell expands nothing in it
	programOrQuote = regexp.MustCompile(Quotation + `| ` + QuotedWord + `|(?:^|[\s(])` + Program + `\b`)
	spacedWord     = regexp.MustCompile(`^ (?:[.,:]*(?:` + QuotedWord + `|[^\s'.,:;()]))+`)
)

// Parse is the inverse of [Line.String]. It returns nil if the text has anything but literal words.
func Parse(text string) Line {
	words := literalWord.FindAllString(text, -1)
	if strings.Join(words, " ") != text {
		return nil
	}
	for i, word := range words {
		words[i] = Unquote(word)
	}
	return words
}

// Unquote returns the value of a plain word, or of one that matches [QuotedWord].
func Unquote(word string) string {
	prefix, inner, _ := strings.Cut(strings.TrimSuffix(word, "'"), "'")
	return prefix + strings.ReplaceAll(inner, `'\''`, "'")
}

// Start returns the place of the first command outside of quotes, or the length of the text.
func Start(text string) int {
	for end := 0; ; {
		found := programOrQuote.FindStringIndex(text[end:])
		if found == nil {
			return len(text)
		}
		end += found[1]
		if before, isCommand := strings.CutSuffix(text[:end], Program); isCommand {
			return len(before)
		}
	}
}

// NextWord returns the word behind the space that begins a text, with its quotes and without the punctuation of the
// sentence. It returns "" if the clause has ended.
func NextWord(text string) string { return strings.TrimPrefix(spacedWord.FindString(text), " ") }
