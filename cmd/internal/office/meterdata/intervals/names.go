package intervals

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode"
)

const (
	// MaxMeterIDLength is the maximum length of a meter id.
	MaxMeterIDLength = 64
	// MaxQualityLength is the maximum length of a quality word.
	MaxQualityLength = 32
)

// ErrMeterName concerns names that cannot become ids.
var ErrMeterName = errors.New("invalid meter name")

// MeterID derives a meter id from the name in a file. It converts letters to lower case and
// replaces every character except a-z, 0-9, - _ and . by a hyphen. An id that would not
// start with a letter gets the prefix m-: "10006414" becomes "m-10006414". A name in another
// script than Latin gets a part of its hash instead, since hyphens alone would all be equal.
func MeterID(name string) (string, error) {
	name = strings.TrimSpace(name)
	if name == "" {
		return "", fmt.Errorf("%w: it is empty", ErrMeterName)
	}
	id := replaceSpecial(name)
	if strings.ContainsFunc(name, isOtherScript) {
		hash := sha256.Sum256([]byte(name))
		id = hex.EncodeToString(hash[:6])
	}
	if id[0] < 'a' || id[0] > 'z' {
		id = "m-" + id
	}
	if len(id) > MaxMeterIDLength {
		return "", fmt.Errorf("%w: the id of %.80q would be longer than %d characters", ErrMeterName, name, MaxMeterIDLength)
	}
	return id, nil
}

// isOtherScript reports whether a character is a letter that Latin text does not have.
func isOtherScript(r rune) bool {
	return unicode.IsLetter(r) && !unicode.Is(unicode.Latin, r) && r != 'µ' && r != 'ª' && r != 'º'
}

// QualityWord converts the quality mark of a value to a word that a reading can carry. It
// replaces characters like [MeterID], adds the prefix q- if the word would not start with a
// letter, and cuts long words. An empty mark stays empty.
func QualityWord(mark string) string {
	mark = strings.TrimSpace(mark)
	if mark == "" {
		return ""
	}
	word := replaceSpecial(mark)
	if word[0] < 'a' || word[0] > 'z' {
		word = "q-" + word
	}
	return word[:min(len(word), MaxQualityLength)]
}

// Qualities numbers the distinct quality words of many values.
type Qualities struct {
	Words   []string
	indexes map[string]uint16
}

// Index returns the index of a quality mark's word and adds new words. If all indexes are used,
// further words share the last one.
func (q *Qualities) Index(mark string) uint16 {
	if index, known := q.indexes[mark]; known {
		return index
	}
	word := QualityWord(mark)
	if index, known := q.indexes[word]; known {
		return index
	}
	if len(q.Words) > math.MaxUint16 {
		return math.MaxUint16
	}
	if q.indexes == nil {
		q.indexes = map[string]uint16{}
	}
	index := uint16(len(q.Words))
	q.Words, q.indexes[word] = append(q.Words, word), index
	return index
}

// replaceSpecial converts letters to lower case and replaces characters that an id cannot
// have by a hyphen.
func replaceSpecial(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9', r == '-', r == '_', r == '.':
			return r
		case r >= 'A' && r <= 'Z':
			return r - 'A' + 'a'
		}
		return '-'
	}, text)
}
