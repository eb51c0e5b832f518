package matching

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
)

// index finds references in the texts of a bank, always in the same order.
type index struct {
	records map[string][]*Record // by reference, in lower case and without spaces and dashes
	files   map[string][]*Record // the payouts of a file of transfers, by its ID in that form
	lengths []int                // of both, the longest first
}

func indexOf(records []*Record) index {
	x := index{records: map[string][]*Record{}, files: map[string][]*Record{}}
	add := func(to map[string][]*Record, name string, r *Record) {
		if name = bare(name); name == "" {
			return
		}
		if to[name] = append(to[name], r); !slices.Contains(x.lengths, len(name)) {
			x.lengths = append(x.lengths, len(name))
		}
	}
	for _, r := range records {
		add(x.records, r.name(), r)
		if typed, err := url.PathUnescape(r.name()); err == nil && typed != r.name() { // it is in another alphabet
			add(x.records, typed, r)
		}
		add(x.files, payouts.FileOf(r.Reference), r)
	}
	slices.SortFunc(x.lengths, func(a, b int) int { return b - a })
	return x
}

// find returns the records and the files that texts mention. Banks break long texts anywhere and drop dashes, so
// neither count. But a reference ends between two digits only at one of them: "wire 12" does not mention "wire 1".
func (x index) find(texts []string) (records []*Record, files [][]*Record) {
	if len(x.lengths) == 0 {
		return nil, nil
	}
	cells := make([]spaced, len(texts))
	for i, text := range texts {
		cells[i] = newSpaced(text)
	}
	for _, n := range x.lengths {
		for _, cell := range cells {
			for begin := 0; begin+n <= len(cell.text); begin++ {
				if !cell.ends(begin, n) || !cell.ends(begin+n, n) {
					continue
				}
				records = append(records, x.records[cell.text[begin:begin+n]]...)
				if file := x.files[cell.text[begin:begin+n]]; file != nil {
					files = append(files, file)
				}
			}
		}
	}
	return records, files
}

// spaced is a text in lower case without its spaces and dashes.
type spaced struct {
	text string
	gaps []bool // places where one was
}

func newSpaced(text string) spaced {
	text = strings.ToLower(text)
	s := spaced{gaps: make([]bool, len(text)+1)}
	var b strings.Builder
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, "-", " ")) {
		s.gaps[b.Len()] = true
		b.WriteString(word)
	}
	s.text = b.String()
	return s
}

// shortReference is the length up to which a reference must be a word of its own.
const shortReference = 3

// ends reports whether a reference of this length can begin or end at a place.
func (s spaced) ends(at, length int) bool {
	if at == 0 || at == len(s.text) || s.gaps[at] {
		return true
	}
	before, after := s.text[at-1], s.text[at]
	if length <= shortReference {
		return !isWord(before) || !isWord(after)
	}
	return !isDigit(before) || !isDigit(after)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
func isWord(c byte) bool  { return isDigit(c) || c >= 'a' && c <= 'z' || c >= 0x80 }

func bare(text string) string { return newSpaced(text).text }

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
