package bankstatement

import (
	"crypto/sha256"
	"encoding/base32"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/table"
)

// Identity tells a movement from others with its day and amount, also across downloads. Apart from the time it has
// only digests of 20 bits, which reveal no name or number.
type Identity struct {
	layout string
	words  string   // of all its texts, in any order
	codes  []string // of each word with a digit, the longest word first
	clock  string   // 15:04 or 15:04:05, or ""
}

// Likeness is the result of comparing two identities.
type Likeness int

// The results.
const (
	Same      Likeness = iota + 1 // nothing tells the movements apart
	Unclear                       // they differ in a way in which two downloads of one movement can differ
	Different                     // they are two movements
)

var (
	clockForm = regexp.MustCompile(`^\d\d:\d\d(:\d\d)?$`)
	// fraction matches a number with decimals. That is money, perhaps a second balance, and proves no difference.
	fraction = regexp.MustCompile(`\d[\d.,']*[.,]\d{1,3}\b`)
	// smallNumber matches a number that may count rows, pages or statements.
	smallNumber = regexp.MustCompile(`^\d{1,4}$`)
	// longNumber matches a cell with nothing but a longer one.
	longNumber = regexp.MustCompile(`^\d[\d /-]{4,}$`)
	nonDigit   = regexp.MustCompile(`\P{Nd}`)
	// identityForm matches the result of [Identity.String].
	identityForm = regexp.MustCompile(`^~([a-z2-7]{4}(?:\.[a-z2-7]{4})+)(?: (\d\d:\d\d(?::\d\d)?))?$`)
)

// Identity returns the identity of the movement.
func (m Movement) Identity() Identity {
	id := Identity{layout: digest(nil, m.Layout)}
	words := m.words()
	var codes []string
	for _, text := range m.otherTexts() {
		if longNumber.MatchString(text) {
			words = append(words, wordsOf(text)...)
		} else if strings.ContainsFunc(text, unicode.IsLetter) {
			codes = append(codes, codesOf(text)...)
		}
	}
	for _, mark := range m.Marks {
		switch {
		case clockForm.MatchString(mark):
			id.clock = mark
		case mark == "1", fraction.FindString(mark) == strings.TrimLeft(mark, "+-"):
		case smallNumber.MatchString(mark):
			words = append(words, mark)
		case rounded.MatchString(mark):
		case !strings.ContainsFunc(mark, unicode.IsLetter): // a spreadsheet may have grouped its digits
			codes = append(codes, wordsOf(nonDigit.ReplaceAllString(mark, ""))...)
		default:
			codes = append(codes, wordsOf(mark)...)
		}
	}
	slices.Sort(words)
	id.words = digest(m.Amount, strings.Join(words, " "))
	slices.Sort(codes)
	slices.SortStableFunc(codes, func(a, b string) int { return len(b) - len(a) })
	for _, code := range slices.Compact(codes) {
		id.codes = append(id.codes, digest(m.Amount, code))
	}
	return id
}

// otherTexts returns the texts of a movement without its marks, references and days.
func (m Movement) otherTexts() []string {
	return slices.DeleteFunc(slices.Clone(m.Texts), func(text string) bool {
		_, dayFirst := table.ParseDay(text, false)
		_, monthFirst := table.ParseDay(text, true)
		return dayFirst || monthFirst || slices.Contains(m.Marks, text) || slices.Contains(m.References, text)
	})
}

// words returns the sorted words of those that are no bare numbers.
func (m Movement) words() (list []string) {
	for _, text := range m.otherTexts() {
		if strings.ContainsFunc(text, unicode.IsLetter) {
			list = append(list, wordsOf(text)...)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// codesOf returns the words of a text that have a digit, apart from amounts.
func codesOf(text string) []string {
	return slices.DeleteFunc(wordsOf(fraction.ReplaceAllString(text, " ")), func(word string) bool {
		return !strings.ContainsFunc(word, unicode.IsDigit)
	})
}

// wordsOf splits a text into words in lower case. Banks drop dashes, and spreadsheets drop leading zeros.
func wordsOf(text string) []string {
	text = strings.ReplaceAll(strings.ToLower(text), "-", "")
	words := strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	for i, word := range words {
		words[i] = first(strings.TrimLeft(word, "0"), "0")
	}
	return words
}

// digest returns four characters for a text. The amount keeps one customer's number from having the same ones everywhere.
func digest(amount *big.Int, text string) string {
	sum := sha256.Sum256([]byte(amount.String() + " " + text))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:5])[:4])
}

// storedCodes is how many codes the text of an identity keeps.
const storedCodes = 4

// String returns the identity in at most 39 characters, such as "~k3fa.b2xq.7mde 09:41:07".
func (id Identity) String() string {
	digests := append([]string{id.layout, id.words}, id.codes[:min(len(id.codes), storedCodes)]...)
	return strings.TrimSpace("~" + strings.Join(digests, ".") + " " + id.clock)
}

// ParseIdentity reads the result of [Identity.String].
func ParseIdentity(text string) (Identity, bool) {
	part := identityForm.FindStringSubmatch(text)
	if part == nil {
		return Identity{}, false
	}
	digests := strings.Split(part[1], ".")
	return Identity{layout: digests[0], words: digests[1], codes: digests[2:], clock: part[2]}, true
}

// HasReferenceOf reports whether one of the codes is a reference that the bank gives a movement.
func (id Identity) HasReferenceOf(m Movement) bool {
	return slices.ContainsFunc(m.References, func(reference string) bool {
		words := wordsOf(reference)
		return len(words) == 1 && !smallNumber.MatchString(words[0]) && id.has(digest(m.Amount, words[0]))
	})
}

// Compare compares the identities of two movements with the same amount. Another layout may show more, fewer or other
// codes and words of one movement, so there it takes both the time and a code to prove two.
func (id Identity) Compare(other Identity) Likeness {
	otherCodes := !id.hasAll(other.codes) && !other.hasAll(id.codes)
	otherTime := !strings.HasPrefix(id.clock, other.clock) && !strings.HasPrefix(other.clock, id.clock)
	sameSecond := id.clock == other.clock && id.hasSeconds()
	if id.layout != other.layout {
		switch {
		case otherCodes && otherTime && !mayBeZones(id.clock, other.clock):
			return Different
		case otherTime, otherCodes && !sameSecond:
			return Unclear
		}
		return Same
	}
	switch {
	case otherCodes && sameSecond && slices.ContainsFunc(id.codes, other.has):
		return Unclear // a spreadsheet may have changed one code
	case otherCodes:
		return Different
	case otherTime && len(id.codes) > 0 && mayBeZones(id.clock, other.clock):
		return Unclear
	case otherTime:
		return Different
	case id.words != other.words && !sameSecond:
		return Unclear
	}
	return Same
}

// hasSeconds reports whether the time is exact. Some banks write 00:00:00 or 12:00:00 into every row.
func (id Identity) hasSeconds() bool {
	return len(id.clock) == len(time.TimeOnly) && !strings.HasSuffix(id.clock, ":00")
}

func (id Identity) has(code string) bool { return slices.Contains(id.codes, code) }

func (id Identity) hasAll(codes []string) bool {
	return !slices.ContainsFunc(codes, func(code string) bool { return !id.has(code) })
}

// mayBeZones reports whether two times of day can be one moment in two time zones.
func mayBeZones(a, b string) bool {
	const short = len("15:04")
	one, _ := time.Parse("15:04", a[:short]) // both have the form of a clock
	other, _ := time.Parse("15:04", b[:short])
	sameSeconds := strings.HasPrefix(a[short:], b[short:]) || strings.HasPrefix(b[short:], a[short:])
	return sameSeconds && one.Sub(other)%(15*time.Minute) == 0
}
