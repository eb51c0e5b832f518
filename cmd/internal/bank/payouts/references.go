package payouts

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallyvault/tallyvault/treasury"
)

// The beginnings of references that are derived from another one.
const (
	// ReturnOf begins the reference of a record that takes another one back. Under rules 1 it also begins the address
	// of the withdrawal that corrects a deposit, for which no transfer is made.
	ReturnOf = "return of "
	// CorrectionOf begins the reference of the record that replaces a wrong one.
	CorrectionOf = "correction of "
)

// IsCorrection reports whether an address is that of a withdrawal that corrects a deposit.
func IsCorrection(address string) bool { return strings.HasPrefix(strings.ToLower(address), ReturnOf) }

// Encode returns a reference in a form that the cluster accepts, which has only ASCII and the letters of Latin-1.
// Any other character becomes the %XX of its lower case, and a hash replaces the end of too long a reference.
// Spellings that differ in case or spaces still count as one. A reference that the cluster accepts stays as it is.
func Encode(reference string) string {
	if _, valid := treasury.NormalizeReference(reference); valid && len(reference) <= treasury.MaxReference {
		return reference
	}
	var b strings.Builder
	for _, c := range strings.Join(strings.Fields(reference), " ") {
		text := string(c)
		if c > unicode.MaxASCII {
			text = string(unicode.ToLower(c))
		}
		if _, valid := treasury.NormalizeReference(text); !valid && c > unicode.MaxASCII {
			text = "%" + strings.ReplaceAll(fmt.Sprintf("% X", text), " ", "%")
		}
		b.WriteString(text)
	}
	whole := b.String()
	if len(whole) <= treasury.MaxReference {
		return whole
	}
	sum := sha256.Sum256([]byte(strings.ToLower(whole)))
	hash := fmt.Sprintf("~%x", sum[:12])
	end := treasury.MaxReference - len(hash)
	for !utf8.RuneStart(whole[end]) {
		end--
	}
	return whole[:end] + hash
}

// Normal returns a reference as the cluster compares it.
func Normal(reference string) string {
	return strings.ToLower(strings.Join(strings.Fields(Encode(reference)), " "))
}
