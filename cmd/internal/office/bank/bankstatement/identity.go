package bankstatement

import (
	"crypto/sha256"
	"encoding/base32"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
	"github.com/tallyvault/tallyvault/cmd/internal/office/cell"
)

// Identity tells a movement from others with its day and amount, also across downloads. Apart from the time it has
// only digests of 20 bits, which reveal no name or number.
type Identity struct {
	layout string
	words  string   // of all its texts, in any order
	codes  []string // of each word with a digit, the longest word first; the last one may stand for several
	clock  string   // 15:04 or 15:04:05, or ""

	// The rest is not stored. The weights of the codes and the clock depend on the other rows of the download.
	weights map[string]weight
	small   []string // the codes that may be years or days
}

// weight is what a difference in a code or in the time proves.
type weight int

const (
	equal    weight = iota // there is no difference
	slight                 // nothing: all rows of the file have the cell, or it is a placeholder
	unproven               // two movements, if both a code and the time have this weight
	decisive               // two movements, unless they have a code in common
)

// WeakCells are the marks and texts of a table's row that prove less than the number of a receipt or the payer's text.
type WeakCells struct {
	Idle     []string // they say nothing of their own: the number of the row, a second balance, the cell with the time
	Fixed    []string // all rows of the file have them, and it has several
	Unproven []string // their columns have no known meaning
}

func (w WeakCells) weightOf(cell string) weight {
	switch {
	case slices.Contains(w.Fixed, cell):
		return slight
	case slices.Contains(w.Unproven, cell):
		return unproven
	}
	return decisive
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
	clockForm = lazyregexp.New(`^\d\d:\d\d(:\d\d)?$`)
	// fraction matches a number with decimals. That may be money or the number of a receipt, so it is a word and no code.
	fraction = lazyregexp.New(`\d[\d.,']*[.,]\d{1,3}\b`)
	// smallNumber matches a number that may count rows, pages or statements.
	smallNumber = lazyregexp.New(`^\d{1,4}$`)
	nonDigit    = lazyregexp.New(`\P{Nd}`)
	// noCode matches the placeholder for a code, such as PROV-0000.
	noCode = lazyregexp.New(`^(0|\D*000+\D*)$`)
	// noClock matches the times that banks write if they have none.
	noClock = lazyregexp.New(`^((00|12):00(:00)?|23:59(:00|:59)?)$`)
	// roundClock matches those of their scheduled runs.
	roundClock = lazyregexp.New(`^\d\d:[03]0(:00)?$`)
	// identityForm matches the result of [Identity.String].
	identityForm = lazyregexp.New(`^~([a-z2-7]{4}(?:\.[a-z2-7]{4})+)(?: (\d\d:\d\d(?::\d\d)?))?$`)
)

// Identity returns the identity of the movement.
func (m Movement) Identity() Identity {
	id := Identity{layout: digest(nil, m.Layout), weights: map[string]weight{}}
	words := m.words()
	codes := map[string]weight{}
	addCodes := func(cell string, list []string) {
		for _, code := range list {
			if noCode.MatchString(code) {
				words = append(words, code)
			} else {
				codes[code] = max(codes[code], m.Weak.weightOf(cell))
			}
		}
	}
	for _, text := range m.otherTexts() {
		if strings.ContainsFunc(text, unicode.IsLetter) {
			addCodes(text, codesOf(text))
		} else {
			words = append(words, wordsOf(text)...)
		}
	}
	for _, mark := range m.Marks {
		switch {
		case clockForm.MatchString(mark):
			id.clock = mark
			id.weights[mark] = m.Weak.weightOf(mark)
		case mark == "1", rounded.MatchString(mark): // the only row has that number
		case smallNumber.MatchString(mark), fraction.FindString(mark) == strings.TrimLeft(mark, "+-"):
			words = append(words, wordsOf(mark)...)
		case !strings.ContainsFunc(mark, unicode.IsLetter): // a spreadsheet may have grouped its digits
			addCodes(mark, wordsOf(nonDigit.ReplaceAllString(mark, "")))
		default:
			addCodes(mark, wordsOf(mark))
		}
	}
	slices.Sort(words)
	id.words = digest(m.Amount, strings.Join(words, " "))
	id.setCodes(m.Amount, codes)
	return id
}

// singleCodes is how many codes of a movement get a digest of their own. The others share one.
const singleCodes = 4

func (id *Identity) setCodes(amount *big.Int, codes map[string]weight) {
	list := slices.Sorted(maps.Keys(codes))
	slices.SortStableFunc(list, func(a, b string) int { return len(b) - len(a) })
	add := func(group ...string) {
		short := digest(amount, strings.Join(group, " "))
		id.codes = append(id.codes, short)
		if len(group) == 1 && smallNumber.MatchString(group[0]) {
			id.small = append(id.small, short)
		}
		id.weights[short] = decisive
		for _, code := range group {
			id.weights[short] = min(id.weights[short], codes[code])
		}
	}
	for _, code := range list[:min(len(list), singleCodes)] {
		add(code)
	}
	if len(list) > singleCodes {
		add(list[singleCodes:]...)
	}
}

// digestedDay matches the spellings of days that are no words of a row. References in the ledger depend on it, so it
// must not grow with the grammar of cells.
var digestedDay = lazyregexp.New(`^(\d{8}|\pL{3,}[-. ]*\d\d?[-., ]+\d{4}|(\d{1,4}[-./ ]+\d\d?[-./ ]+\d{1,4}|\d\d?[-. /]*\pL{3,}[-. /]*\d{2,4})([ T,].*)?)$`)

func isDigestedDay(text string) bool {
	const bytes = 40
	return len(text) <= bytes && digestedDay.MatchString(text) && cell.IsDay(text)
}

// otherTexts returns the texts of a movement without its marks, references, days and idle cells.
func (m Movement) otherTexts() []string {
	return slices.DeleteFunc(slices.Clone(m.Texts), func(text string) bool {
		if isDigestedDay(text) {
			return true
		}
		return slices.Contains(m.Marks, text) || slices.Contains(m.References, text) || slices.Contains(m.Weak.Idle, text)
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

// String returns the identity in at most 44 characters, such as "~k3fa.b2xq.7mde 09:41:07".
func (id Identity) String() string {
	digests := append([]string{id.layout, id.words}, id.codes...)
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

// Compare compares the identities of two movements with the same amount. They are different only if cells that are
// proven to identify a row differ. Any other difference within one layout is unclear.
func (id Identity) Compare(other Identity) Likeness {
	codes := min(id.weightBeyond(other), other.weightBeyond(id))
	clocks := id.weightOfClocks(other)
	both := min(codes, clocks) >= unproven
	sameSecond := id.clock == other.clock && id.hasSeconds()
	if id.layout != other.layout { // it may show more, fewer or other codes and words of one movement
		switch {
		case both && !id.sharesCode(other) && !mayBeZones(id.clock, other.clock):
			return Different
		case clocks != equal, codes != equal && !sameSecond:
			return Unclear
		}
		return Same
	}
	switch {
	case both, max(codes, clocks) == decisive && !id.sharesCode(other):
		return Different
	case max(codes, clocks) != equal, id.words != other.words:
		return Unclear
	case len(id.codes) != len(other.codes) && !sameSecond: // a spreadsheet may have rounded a long number
		return Unclear
	}
	return Same
}

func (id Identity) weightOf(part string) weight {
	if w, known := id.weights[part]; known {
		return w
	}
	return decisive // a stored identity leaves it to the other one
}

// weightBeyond returns the greatest weight of the codes that another identity lacks.
func (id Identity) weightBeyond(other Identity) (greatest weight) {
	for _, code := range id.codes {
		if !other.has(code) {
			greatest = max(greatest, id.weightOf(code))
		}
	}
	return greatest
}

// weightOfClocks returns the weight of the difference between two times.
func (id Identity) weightOfClocks(other Identity) weight {
	a, b := id.clock, other.clock
	inFiles := min(id.weightOf(a), other.weightOf(b))
	switch {
	case strings.HasPrefix(a, b), strings.HasPrefix(b, a):
		return equal
	case noClock.MatchString(a), noClock.MatchString(b):
		return slight
	case roundClock.MatchString(a), roundClock.MatchString(b), mayBeZones(a, b):
		return min(inFiles, unproven)
	}
	return inFiles
}

// sharesCode reports whether two identities have the same code, apart from those that many movements have.
func (id Identity) sharesCode(other Identity) bool {
	return slices.ContainsFunc(id.codes, func(code string) bool {
		return other.has(code) && !id.isCommon(code) && !other.isCommon(code)
	})
}

func (id Identity) isCommon(code string) bool {
	return id.weightOf(code) == slight || slices.Contains(id.small, code)
}

// hasSeconds reports whether the time is exact. Some banks write 00:00:00 or 12:00:00 into every row.
func (id Identity) hasSeconds() bool {
	return len(id.clock) == len(time.TimeOnly) && !strings.HasSuffix(id.clock, ":00")
}

func (id Identity) has(code string) bool { return slices.Contains(id.codes, code) }

// mayBeZones reports whether two times of day can be one moment in two time zones.
func mayBeZones(a, b string) bool {
	const short = len("15:04")
	one, _ := time.Parse("15:04", a[:short]) // both have the form of a clock
	other, _ := time.Parse("15:04", b[:short])
	sameSeconds := strings.HasPrefix(a[short:], b[short:]) || strings.HasPrefix(b[short:], a[short:])
	return sameSeconds && one.Sub(other)%(15*time.Minute) == 0
}
