package matching

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// accountNamed matches an account in the text of a transfer, with everything that an ID can have.
var accountNamed = lazyregexp.New(`(?i)\b(payer|provider)/([a-z0-9._-]+)`)

// accounts are those that can receive a deposit.
type accounts struct {
	exist    map[string]bool
	squeezed map[string][]string
	longest  int // of the squeezed names
}

func accountsOf(names []string) accounts {
	a := accounts{exist: map[string]bool{}, squeezed: map[string][]string{}}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		short := squeeze(name)
		a.exist[name], a.squeezed[short], a.longest = true, append(a.squeezed[short], name), max(a.longest, len(short))
	}
	return a
}

// written returns the first account in a text, whether or not it exists.
func written(text string) string {
	return strings.TrimRight(strings.ToLower(accountNamed.FindString(text)), "._-")
}

// in returns the account that the text of a transfer names, or the reason why it names none.
func (a accounts) in(text string) (account, problem string) {
	account, err := a.findInBothWays(text)
	if err != nil {
		return "", err.Error()
	}
	return account, ""
}

// findInBothWays is find for any text. An invisible mark or a wide digit can be a part of the name or follow it.
func (a accounts) findInBothWays(text string) (string, error) {
	if isASCII(text) {
		return a.find(text)
	}
	joined, err := a.find(narrow(text))
	apart, _ := a.find(invisible.ReplaceAllString(aroundSlash.ReplaceAllString(text, "/"), " "))
	if differ(joined, apart) {
		return "", fmt.Errorf("its text can mean %s or %s", apart, joined)
	}
	if apart != "" && errors.Is(err, errNoSuchAccount) {
		return apart, nil
	}
	return joined, err
}

var errNoSuchAccount = errors.New("which does not exist")

// find returns the account in a text. Banks break lines within words and replace signs such as "_". So a text that
// could also mean an account with a longer name has none.
func (a accounts) find(text string) (account string, err error) {
	for _, at := range accountNamed.FindAllStringIndex(text, -1) {
		named := written(text[at[0]:at[1]])
		if next, _ := utf8.DecodeRuneInString(text[at[1]:]); continuesName(text[at[1]-1], next) {
			named += string(next) + "..."
		}
		if !a.exist[named] {
			return "", fmt.Errorf("its text names %q, %w", named, errNoSuchAccount)
		}
		if account != "" && account != named {
			return "", fmt.Errorf("its text names %s and %s", account, named)
		}
		account = named
		rest := squeeze(text[at[0]:min(len(text), at[0]+4*a.longest)])
		for n := len(squeeze(named)); n <= min(len(rest), a.longest); n++ {
			for _, other := range a.squeezed[rest[:n]] {
				if other != named {
					return "", fmt.Errorf("its text can mean %s or %s", named, other)
				}
			}
		}
	}
	if account == "" {
		return "", errors.New("its text names no account such as payer/city")
	}
	return account, nil
}

// continuesName reports whether a character makes a word longer, as in "payer/müller". Other scripts begin a new word.
func continuesName(last byte, next rune) bool {
	isWide := next >= '！' && next <= '～'
	return isWord(last) && next >= utf8.RuneSelf && !isWide && unicode.In(next, unicode.Latin, unicode.Mn)
}

// squeeze returns the letters and digits of a text in lower case. Those of other scripts count if they look like one.
func squeeze(text string) string {
	if !isASCII(text) {
		text = lookalikes.Replace(strings.ToLower(narrow(text)))
	}
	return strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' {
			return c
		}
		return -1
	}, strings.ToLower(text))
}

var (
	// invisible matches direction marks, joiners and the like.
	invisible   = lazyregexp.New(`\p{Cf}`)
	aroundSlash = lazyregexp.New(`\p{Cf}*/\p{Cf}*`)
	// plainForms replaces the capitals of Turkish, and other forms of the slash and the dash.
	plainForms = strings.NewReplacer("İ", "I", "ı", "i", "∕", "/", "⁄", "/", "‐", "-", "−", "-")
	// lookalikes replaces Cyrillic and Greek letters whose capitals look like Latin ones, and Arabic digits.
	lookalikes = replacerOf("авекмнорстухіѕјαβεζηικμνορτυχ٠١٢٣٤٥٦٧٨٩۰۱۲۳۴۵۶۷۸۹", "abekmhopctyxisjabezhikmnoptyx01234567890123456789")
)

func replacerOf(from, to string) *strings.Replacer {
	var pairs []string
	for i, c := range []rune(from) {
		pairs = append(pairs, string(c), to[i:i+1])
	}
	return strings.NewReplacer(pairs...)
}

// narrow returns a text without invisible marks, and with ASCII instead of its wide and other forms.
func narrow(text string) string {
	if isASCII(text) {
		return text
	}
	return plainForms.Replace(norm.NFKC.String(invisible.ReplaceAllString(text, "")))
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf })
}
