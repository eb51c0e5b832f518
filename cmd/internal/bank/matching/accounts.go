package matching

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// accountNamed matches an account in the text of a transfer, with everything that an ID can have.
var accountNamed = regexp.MustCompile(`(?i)\b(payer|provider)/([a-z0-9._-]+)`)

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

// in returns the account that the text of a transfer names. Banks break lines within words and
// replace signs such as "_". So a text that could also mean an account with a longer name has none.
func (a accounts) in(text string) (account, problem string) {
	for _, at := range accountNamed.FindAllStringIndex(text, -1) {
		named := written(text[at[0]:at[1]])
		if !a.exist[named] {
			return "", fmt.Sprintf("its text names %q, which does not exist", named)
		}
		if account != "" && account != named {
			return "", fmt.Sprintf("its text names %s and %s", account, named)
		}
		account = named
		rest := squeeze(text[at[0]:min(len(text), at[0]+4*a.longest)])
		for n := len(squeeze(named)); n <= min(len(rest), a.longest); n++ {
			for _, other := range a.squeezed[rest[:n]] {
				if other != named {
					return "", fmt.Sprintf("its text can mean %s or %s", named, other)
				}
			}
		}
	}
	if account == "" {
		return "", "its text names no account such as payer/city"
	}
	return account, ""
}

// squeeze returns the letters and digits of a text in lower case.
func squeeze(text string) string {
	return strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' {
			return c
		}
		return -1
	}, strings.ToLower(text))
}
