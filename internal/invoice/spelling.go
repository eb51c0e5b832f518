package invoice

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// A spelling has the letters and digits of a text, in lower case. These examples are for "RE-2027/014".
type spelling struct {
	plain  string // re2027014
	short  string // re202714: without leading zeros
	spaced string // re 2027 14: likewise, but the days 2027-01-11 and 2027-11-01 stay apart
}

var (
	runOfOneKind = regexp.MustCompile(`\pL+|[0-9]+`)
	// A point ends a word only after a letter, as in "No.7". Between digits it belongs to a day or an amount.
	endOfWord = regexp.MustCompile(`(\pL)\.|[,;:#№()]`)
)

func spell(text string) spelling {
	text = norm.NFKC.String(strings.ReplaceAll(text, "№", " ")) // NFKC would turn the sign into letters
	runs := runOfOneKind.FindAllString(strings.Map(fold, text), -1)
	plain := strings.Join(runs, "")
	for i, run := range runs {
		runs[i] = strings.TrimLeft(run[:len(run)-1], "0") + run[len(run)-1:]
	}
	return spelling{plain, strings.Join(runs, ""), strings.Join(runs, " ")}
}

// fold returns a letter in lower case, and a digit of any script in ASCII.
func fold(c rune) rune {
	if !unicode.IsDigit(c) {
		return unicode.ToLower(unicode.ToUpper(c))
	}
	first := c // Unicode has the ten digits of each script in a row
	for unicode.IsDigit(first - 1) {
		first--
	}
	return '0' + (c-first)%10
}

func wordsOf(text string) (words []spelling) {
	for word := range strings.FieldsSeq(endOfWord.ReplaceAllString(text, "$1 ")) {
		if s := spell(word); s.plain != "" {
			words = append(words, s)
		}
	}
	return words
}

func (s spelling) isSameText(other spelling) bool {
	return s.plain == other.plain || s.spaced == other.spaced
}

func (s spelling) isSameNumber(other spelling) bool { return s.isAmong([]spelling{other}) }

// isAmong reports whether a number is one word, or several in a row.
func (s spelling) isAmong(words []spelling) bool {
	for i := range words {
		if beginsWith(words[i:], s.plain) || beginsWith(words[i:], s.short) {
			return true
		}
	}
	return false
}

// beginsWith reports whether the first words, each with or without its leading zeros, make up a number.
func beginsWith(words []spelling, number string) bool {
	for _, word := range words {
		rest, has := strings.CutPrefix(number, word.plain)
		if !has {
			rest, has = strings.CutPrefix(number, word.short)
		}
		if !has || rest == "" {
			return has
		}
		number = rest
	}
	return false
}
